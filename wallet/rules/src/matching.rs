//! Matching requests to lost spends, by their recipients and amounts.

use std::collections::HashMap;

use synod_wallet_core::{
    bitcoin::{Amount, ScriptBuf, Txid},
    likeness::{Likeness, compare},
};

use crate::request::{
    Request,
    lost_spend::{LostSpend, Wanted, wanted},
};

/// Returns the oldest of the unclaimed spends that fit a direct payment best.
///
/// Correctness: if a request claimed the spend of a similar request, the similar request would be paid again.
pub fn match_payment<'s>(
    spends: &'s [LostSpend],
    wanted: &[Wanted],
    fee_from_amount: bool,
) -> Option<&'s LostSpend> {
    let unclaimed = spends.iter().filter(|it| it.batch.is_none());
    let fitting = unclaimed.filter_map(|it| Some((it.deviation(wanted, fee_from_amount)?, it)));
    Some(
        fitting
            .min_by_key(|(deviation, it)| (it.is_displaced, it.is_batch, *deviation))?
            .1,
    )
}

/// Returns a spend that may have paid a direct payment, or one of its recipients.
pub fn suspect<'s>(
    spends: &'s [LostSpend],
    wanted: &[Wanted],
    fee_from_amount: bool,
) -> Option<&'s LostSpend> {
    let pays_one =
        |it: &&LostSpend| it.is_remainder && wanted.iter().any(|to| it.count(to) > Some(0));
    match_payment(spends, wanted, fee_from_amount).or_else(|| spends.iter().find(pays_one))
}

/// Returns the first of some spends that has paid a payee file, alone or together with the others, as batches do.
pub fn match_file(spends: &[LostSpend], file: &Request, fee_from_amount: bool) -> Option<Txid> {
    let wanted = wanted(file.purpose.payees());
    let spends = Vec::from_iter(
        spends
            .iter()
            .filter(|it| !file.differs_from(&it.references)),
    );
    let whole = spends
        .iter()
        .find(|it| it.deviation(&wanted, fee_from_amount).is_some());
    let rows = wanted
        .iter()
        .map(|(to, amount)| (to, amount.map(Amount::to_sat)));
    let paid = spends.iter().flat_map(|it| it.recipients());
    let paid = paid.map(|(to, amount)| (to, Some(amount.to_sat())));
    let has_all = matches!(compare(rows, paid), Likeness::Same | Likeness::Included);
    let pays_one = |it: &&&LostSpend| has_all && wanted.iter().any(|to| it.count(to) > Some(0));
    Some(whole.or_else(|| spends.iter().find(pays_one))?.txid)
}

/// Returns the oldest spend that can have paid a payout.
pub fn match_payout<'s>(spends: &'s [LostSpend], wanted: &Wanted) -> Option<&'s LostSpend> {
    spends.iter().find(|it| it.count(wanted).is_some())
}

/// Returns whether several requests compete for a spend's outputs: at least one of them could claim the spend, and it has too few
/// outputs to have paid them all.
///
/// A fee can reduce the amount, so outputs are also counted by address alone. For example, one output of 49,000 sat cannot
/// have paid both 50,000 and 40,000 sat to its address.
pub fn is_contested(paid: &[Wanted], claimable: &[Wanted], others: &[Wanted]) -> bool {
    let (paid, others) = (count_outputs(paid), count_outputs(others));
    count_outputs(claimable).iter().any(|(output, count)| {
        let owed = count + others.get(output).unwrap_or(&0);
        owed > 1 && Some(&owed) > paid.get(output)
    })
}

/// Counts each output under its script and amount, and under its script alone.
fn count_outputs(outputs: &[Wanted]) -> HashMap<(&ScriptBuf, Option<Amount>), usize> {
    let mut counts = HashMap::new();
    for (script, amount) in outputs {
        *counts.entry((script, None)).or_default() += 1;
        if amount.is_some() {
            *counts.entry((script, *amount)).or_default() += 1;
        }
    }
    counts
}
