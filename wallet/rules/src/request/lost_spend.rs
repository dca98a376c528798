//! A spend whose request was lost in a restore.

use std::collections::HashMap;

use synod_wallet_core::{
    bitcoin::{Address, Amount, ScriptBuf, Txid},
    likeness::{Likeness, compare},
    references::References,
};

use super::{BatchRequest, Payee, Request};

/// An output that a request wants; without an amount it is everything.
pub type Wanted = (ScriptBuf, Option<Amount>);

/// A spend of the wallet's coins that no attempt from before the restore has made.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct LostSpend {
    /// Its id.
    pub txid: Txid,
    /// The id of the first transaction of its payment.
    pub payment_id: Txid,
    /// The amounts that each script gets. The output with the references is left out, so that they never prevent a hold.
    pub outputs: HashMap<ScriptBuf, Vec<Amount>>,
    /// The references of its recipients.
    pub references: References,
    /// The scripts that need not be a recipient's: change and data.
    pub incidental: Vec<ScriptBuf>,
    /// Its fee; 0 if that is unknown.
    pub fee: Amount,
    /// Whether it has a conflict that can still vanish. It then holds requests, but cannot be claimed.
    pub is_displaced: bool,
    /// Whether it creates or spends stake.
    pub is_stake: bool,
    /// Whether it is known to have paid payouts: by its mark, by the operator's word, or because it has a `batch`.
    pub is_batch: bool,
    /// Whether `outputs` has only those that no payout has claimed.
    pub is_remainder: bool,
    /// The batch that it counts as, with its number: because it looks like a fee bump of it, or payouts have claimed it.
    pub batch: Option<(i64, BatchRequest)>,
}

impl LostSpend {
    /// Returns its number once a payout has claimed it.
    pub fn recovered_batch(&self) -> Option<i64> {
        let (number, batch) = self.batch.as_ref()?;
        batch.is_recovered.then_some(*number)
    }

    /// Returns whether it has the reference of each payee of a request, and none for the payees without one. Only then may
    /// the request claim it.
    pub fn has_references_of(&self, request: &Request) -> bool {
        let mut payees = request.purpose.payees().iter();
        payees.all(|(address, _)| self.references.get(address) == request.references.get(address))
    }

    /// Removes the outputs that payouts have claimed.
    pub fn remove_claimed(&mut self, claims: Vec<Wanted>) {
        for claim in claims {
            let is_reduced = self.count(&claim) == Some(0);
            if let Some(amounts) = self.outputs.get_mut(&claim.0)
                && let Some(at) = amounts
                    .iter()
                    .position(|it| is_reduced || Some(*it) == claim.1)
            {
                amounts.swap_remove(at);
            }
        }
    }

    /// Returns its outputs without change and data, sorted.
    pub fn recipients(&self) -> Vec<(&ScriptBuf, Amount)> {
        let paid = self
            .outputs
            .iter()
            .filter(|(script, _)| !self.incidental.contains(script));
        let mut paid = Vec::from_iter(
            paid.flat_map(|(script, amounts)| amounts.iter().map(move |it| (script, *it))),
        );
        paid.sort();
        paid
    }

    /// If it can have paid a payout, returns how often it has that output; 0 if a fee bump has reduced it.
    pub fn count(&self, wanted: &Wanted) -> Option<usize> {
        let amounts = self.outputs.get(&wanted.0)?;
        let count = amounts.iter().filter(|it| Some(**it) == wanted.1).count();
        (count > 0
            || self
                .deviation(std::slice::from_ref(wanted), false)
                .is_some())
        .then_some(count)
    }

    /// If it pays these recipients and no others, returns how far the amounts are from those without a fee bump.
    pub fn deviation(&self, wanted: &[Wanted], fee_from_amount: bool) -> Option<Amount> {
        let all = self
            .outputs
            .iter()
            .flat_map(|(script, amounts)| amounts.iter().map(move |it| (script, *it)));
        // A recipient can have one of the wallet's change addresses.
        let (paid, rest): (Vec<_>, Vec<_>) = all.partition(|(script, _)| {
            !self.incidental.contains(script) || wanted.iter().any(|(to, _)| to == *script)
        });
        let shortfall = match compare(
            wanted
                .iter()
                .map(|(to, amount)| (to, amount.map(Amount::to_sat))),
            paid.iter().map(|(to, amount)| (*to, Some(amount.to_sat()))),
        ) {
            Likeness::Same => Amount::ZERO,
            Likeness::Less(sat) => Amount::from_sat(sat),
            Likeness::OtherAmounts | Likeness::Included | Likeness::Different => return None,
        };
        let rest_of_fee = self.fee.checked_sub(shortfall)?;
        if fee_from_amount {
            // What is too little for change can cover the whole fee, and there may be no fee at all.
            (shortfall > Amount::ZERO || rest.is_empty() || self.fee == Amount::ZERO)
                .then_some(rest_of_fee)
        } else {
            // Without change, a fee bump can take its fee from the amount too.
            (shortfall == Amount::ZERO || paid.len() + rest.len() == 1).then_some(shortfall)
        }
    }
}

/// Returns the outputs that some payees want.
pub fn wanted(payees: &[Payee]) -> Vec<Wanted> {
    Vec::from_iter(payees.iter().filter_map(|(address, sat)| {
        let address = address.parse::<Address<_>>().ok()?.assume_checked();
        Some((address.script_pubkey(), sat.map(Amount::from_sat)))
    }))
}
