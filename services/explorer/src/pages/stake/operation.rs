//! What a transaction does with stake, in a few words.

use std::collections::BTreeSet;

use synod_explorer_index::explore::TxView;
use synod_explorer_index::names::Names;
use synod_explorer_index::stake::tag::{RENEW, SLASH};
use synod_explorer_index::stake::{StakeEventKind, accused, operations_of};
use synod_primitives::{TxOut, Witness};
use synod_seal::{DelegateHash, StakeKind, StakeProgram};

use super::{owner_link, validator_link};
use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::Views;

/// The stake that an output holds.
pub(crate) fn program(output: &TxOut) -> Option<StakeProgram> {
    StakeProgram::of_script(output.script_pubkey.as_bytes())
}

/// Returns a phrase for each stake operation of a transaction.
pub(crate) fn describe(view: &TxView, names: &Names, t: &Texts) -> Vec<Html> {
    let mut inputs = view.transaction.inputs().iter().zip(&view.prevouts);
    let witness = inputs
        .find(|(_, prevout)| prevout.as_ref().and_then(program).is_some())
        .map(|(input, _)| &input.witness);
    let tag = witness.and_then(Witness::last);
    // Redelegated stake is slashed for a key that its script no longer names.
    let offender = witness.filter(|_| tag == Some(SLASH)).and_then(accused);
    let bonded = |pattern| {
        let outputs = view.transaction.outputs().iter();
        phrase(
            pattern,
            stakes(outputs.filter(|it| is_bonded(it)), None),
            names,
            t,
        )
    };
    // These leave out what goes back to the same validator.
    let operations = operations_of(view);
    let moved = |pattern, kinds: &[StakeEventKind]| {
        let found = operations.iter().filter(|(kind, ..)| kinds.contains(kind));
        phrase(
            pattern,
            found.map(|(_, delegate, sat)| (*delegate, *sat)),
            names,
            t,
        )
    };
    // Votes under `dpos` have no unbonding period.
    let withdraws = match view.prevouts.iter().flatten().any(is_bonded) {
        true => t.unbonds,
        false => t.withdraws,
    };
    let phrases = match tag {
        Some(SLASH) => {
            let spent = stakes(view.prevouts.iter().flatten(), offender);
            vec![phrase(t.slashes, spent, names, t), bonded(t.stakes)]
        }
        Some(RENEW) => vec![bonded(t.renews)],
        _ => vec![
            moved(t.unbonds, &[StakeEventKind::Unbond]),
            moved(withdraws, &[StakeEventKind::Withdraw]),
            moved(t.redelegates, &[StakeEventKind::RedelegateIn]),
            moved(t.stakes, &[StakeEventKind::Bond, StakeEventKind::Delegate]),
        ],
    };
    phrases.into_iter().flatten().collect()
}

fn is_bonded(output: &TxOut) -> bool {
    program(output).is_some_and(|stake| stake.kind == StakeKind::Bonded)
}

/// Iterates over the validator, or else the `offender`, and the satoshis of the stake among `outputs`.
fn stakes<'v>(
    outputs: impl Iterator<Item = &'v TxOut>,
    offender: Option<DelegateHash>,
) -> impl Iterator<Item = (DelegateHash, i64)> {
    outputs.filter_map(move |output| {
        let delegate = offender.unwrap_or(program(output)?.delegate);
        Some((delegate, output.value.sat()))
    })
}

/// Says whose stake an output is, and with which validator; `None` if it holds none, or the network has no stake.
/// `is_coinbase` is about the transaction that created it, which an input does not show.
pub(crate) fn name_output(
    output: &TxOut,
    is_coinbase: Option<bool>,
    explorer: &Views,
    t: &Texts,
) -> Option<Html> {
    let stake = program(output)?;
    explorer
        .network()
        .filter(|network| network.has_validators())?;
    let pattern = match stake.kind {
        StakeKind::Bonded => t.staking.bonded_output,
        _ if stake.delegate.is_key() => t.staking.unbonding_output,
        _ if is_coinbase == Some(true) => t.staking.reward_output,
        _ if is_coinbase == Some(false) => t.staking.remainder_output,
        StakeKind::Unbonding => t.staking.locked_output,
    };
    let values = [
        ("owner", owner_link(stake.owner, &explorer.names)),
        ("validator", validator_link(stake.delegate, &explorer.names)),
    ];
    Some(html::sentence(pattern, &values))
}

/// Fills in the sum and the validators of some stake; `None` if there is none.
fn phrase(
    pattern: &str,
    stakes: impl Iterator<Item = (DelegateHash, i64)>,
    names: &Names,
    t: &Texts,
) -> Option<Html> {
    let (delegates, amounts): (BTreeSet<DelegateHash>, Vec<i64>) = stakes.unzip();
    let validator = match delegates.len() {
        0 | 1 => validator_link(*delegates.first()?, names),
        count => html::sentence(
            t.several_validators,
            &[("count", html::text(&count.to_string()))],
        ),
    };
    let amount = html::amount(amounts.iter().sum());
    Some(html::sentence(
        pattern,
        &[("amount", amount), ("validator", validator)],
    ))
}
