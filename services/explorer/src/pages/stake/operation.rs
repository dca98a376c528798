//! What a transaction does with stake, in a few words.

use std::collections::BTreeSet;

use synod_explorer_index::explore::TxView;
use synod_explorer_index::names::Names;
use synod_explorer_index::stake::accused;
use synod_explorer_index::stake::tag::{REDELEGATE, RENEW, SLASH, UNBOND, WITHDRAW};
use synod_primitives::{TxOut, Witness};
use synod_seal::{DelegateHash, StakeKind, StakeProgram};

use super::{delegate_link, owner_link};
use crate::pages::common::html::{self, Html};
use crate::state::Explorer;
use crate::texts::Texts;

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
    let spent = |pattern| phrase(pattern, view.prevouts.iter().flatten(), offender, names, t);
    let created = |pattern, kind| {
        let outputs = view.transaction.outputs().iter();
        let outputs =
            outputs.filter(|output| program(output).is_some_and(|stake| stake.kind == kind));
        phrase(pattern, outputs, None, names, t)
    };
    let bonded = |pattern| created(pattern, StakeKind::Bonded);
    let phrases = match tag {
        Some(UNBOND) => [created(t.unbonds, StakeKind::Unbonding), bonded(t.stakes)],
        Some(REDELEGATE) => [bonded(t.redelegates), None],
        Some(SLASH) => [spent(t.slashes), bonded(t.stakes)],
        Some(WITHDRAW) => [spent(t.withdraws), bonded(t.stakes)],
        Some(RENEW) => [bonded(t.renews), None],
        _ => [bonded(t.stakes), None],
    };
    phrases.into_iter().flatten().collect()
}

/// Says whose stake an output is, and with which validator; `None` if it holds none, or the network has no stake.
/// `is_coinbase` is about the transaction that created it, which an input does not show.
pub(crate) fn name_output(
    output: &TxOut,
    is_coinbase: Option<bool>,
    explorer: &Explorer,
    t: &Texts,
) -> Option<Html> {
    let stake = program(output)?;
    explorer
        .follower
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
        ("validator", delegate_link(stake.delegate, &explorer.names)),
    ];
    Some(html::sentence(pattern, &values))
}

/// Fills in the sum and the validators of the stake among `outputs`; `None` if there is none.
fn phrase<'v>(
    pattern: &str,
    outputs: impl Iterator<Item = &'v TxOut>,
    offender: Option<DelegateHash>,
    names: &Names,
    t: &Texts,
) -> Option<Html> {
    let (delegates, amounts): (BTreeSet<DelegateHash>, Vec<i64>) = outputs
        .filter_map(|output| {
            Some((
                offender.unwrap_or(program(output)?.delegate),
                output.value.sat(),
            ))
        })
        .unzip();
    let validator = match delegates.len() {
        0 | 1 => delegate_link(*delegates.first()?, names),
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
