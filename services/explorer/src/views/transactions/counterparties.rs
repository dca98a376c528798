//! The senders and recipients of a transaction.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use synod_explorer_index::explore::{NamedWallet, TxView};
use synod_explorer_index::names::Names;
use synod_primitives::{Script, TxOut};

use crate::views::scripts::address_of;

/// A script, with the sum of its inputs or of its outputs.
pub(crate) struct Party<'v> {
    pub(crate) script: &'v Script,
    pub(crate) amount_sat: i64,
}

impl Party<'_> {
    pub(crate) fn address(&self) -> Option<String> {
        address_of(self.script.as_bytes())
    }
}

/// Lists the scripts that a transaction spends from, the largest amount first.
pub(crate) fn senders(view: &TxView) -> Vec<Party<'_>> {
    by_script(view.prevouts.iter().flatten())
}

/// Lists the scripts that a transaction pays, without recognized change, the largest amount first.
pub(crate) fn recipients<'v>(view: &'v TxView, names: &Names) -> Vec<Party<'v>> {
    by_script(change_and_paid(view, names).1.into_iter())
}

/// Splits the spendable outputs into those that return to a spent script or to the [`payer`], and the others.
pub(crate) fn change_and_paid<'v>(
    view: &'v TxView,
    names: &Names,
) -> (Vec<&'v TxOut>, Vec<&'v TxOut>) {
    let payer = payer(view, names);
    let prevouts = view.prevouts.iter().flatten();
    let sources: HashSet<&[u8]> = prevouts
        .map(|output| output.script_pubkey.as_bytes())
        .collect();
    view.transaction
        .outputs()
        .iter()
        .filter(|output| !synod_script::is_unspendable(output.script_pubkey.as_bytes()))
        .partition(|output| {
            sources.contains(output.script_pubkey.as_bytes())
                || payer.as_ref().is_some_and(|wallet| owns(wallet, output))
        })
}

/// Returns the named wallet that all inputs belong to.
pub(crate) fn payer(view: &TxView, names: &Names) -> Option<Arc<NamedWallet>> {
    let first = view.prevouts.first()?.as_ref()?;
    let wallet = names.wallet_with_address(&address_of(first.script_pubkey.as_bytes())?)?;
    let owns_all = view
        .prevouts
        .iter()
        .all(|prevout| prevout.as_ref().is_some_and(|output| owns(&wallet, output)));
    owns_all.then_some(wallet)
}

fn owns(wallet: &NamedWallet, output: &TxOut) -> bool {
    address_of(output.script_pubkey.as_bytes()).is_some_and(|address| wallet.has_address(&address))
}

fn by_script<'v>(outputs: impl Iterator<Item = &'v TxOut>) -> Vec<Party<'v>> {
    let mut sums: BTreeMap<&[u8], Party<'v>> = BTreeMap::new();
    for output in outputs {
        let script = &output.script_pubkey;
        let party = sums.entry(script.as_bytes()).or_insert(Party {
            script,
            amount_sat: 0,
        });
        party.amount_sat += output.value.sat();
    }
    let mut parties: Vec<Party<'v>> = sums.into_values().collect();
    parties.sort_by_key(|party| Reverse(party.amount_sat));
    parties
}
