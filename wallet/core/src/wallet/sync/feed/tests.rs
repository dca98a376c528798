use bdk_wallet::bitcoin::ScriptBuf;

use super::*;
use crate::{
    keys::ScriptKind,
    wallet::{
        LOOKAHEAD, Location,
        tests::{funded, payment_to},
    },
};

const NOW: u64 = 1_700_000_000;

/// Returns a synced wallet with 1,000 satoshis, one of its scripts, and an empty change that follows.
fn synced() -> (Wallet, ScriptBuf, ChainChange) {
    let mut wallet = funded(ScriptKind::Wpkh, &[1_000]);
    let (script, tip) = (wallet.new_address().address.script_pubkey(), wallet.tip());
    wallet.set_position(SyncPosition {
        height: Some(tip.height),
        ..SyncPosition::default()
    });
    wallet.take_changes();
    (
        wallet,
        script,
        ChainChange {
            previous_tip: tip,
            tip,
            ..ChainChange::default()
        },
    )
}

/// All deposits spend the same coin.
fn deposit(script: &ScriptBuf, sat: u64) -> (Txid, Transaction) {
    let transaction = payment_to(script, &[sat], 2);
    (transaction.compute_txid(), transaction)
}

#[test]
fn payments_of_others_cause_no_write() {
    let (mut wallet, _, mut change) = synced();
    change.added.push(deposit(&ScriptBuf::new(), 500));
    assert_eq!(wallet.apply_change(&change, NOW), Some(Applied::default()));
    assert!(wallet.take_changes().is_none());
}

#[test]
fn a_stale_feed_update_adds_history_and_does_not_undo_a_replacement() {
    let (mut wallet, script, mut change) = synced();
    let (original, replacement) = (deposit(&script, 500), deposit(&script, 400));
    wallet.apply_unconfirmed(replacement.1, NOW);
    change.added.push(original.clone());
    assert_eq!(wallet.apply_change(&change, NOW + 1), None);
    wallet.record_past(change.transactions(), NOW + 1);
    let observation = wallet.observe(None);
    assert_eq!(observation.balance.total_sat, 1_400);
    let first = observation.transactions[0];
    assert_eq!((first.txid, first.location), (original.0, Location::Gone));
}

#[test]
fn a_feed_update_with_a_mismatched_previous_tip_is_refused() {
    let (mut wallet, _, mut change) = synced();
    change.previous_tip.height -= 1;
    assert_eq!(wallet.apply_change(&change, NOW), None);
}

#[test]
fn new_scripts_need_a_sync_only_for_a_transaction_that_the_feed_lacked() {
    let (mut wallet, script, mut change) = synced();
    let asked = wallet.new_scripts(LOOKAHEAD).expect("none is watched");
    let (txid, transaction) = deposit(&script, 500);
    let response = ScriptUpdate {
        common: None,
        confirmed: Vec::new(),
        covered: change.tip,
        tip: change.tip,
        coinbase_maturity: None,
        pending: vec![(txid, Some(transaction.clone()))],
    };
    assert!(!wallet.accept_new_scripts(&asked, response.clone()));
    change.added.push((txid, transaction));
    wallet.apply_change(&change, NOW).expect("it follows");
    assert!(wallet.accept_new_scripts(&asked, response));
    assert!(wallet.new_scripts(LOOKAHEAD).is_none());
}

#[test]
fn a_transaction_is_verified_from_its_arrival_in_the_feed_until_its_removal() {
    let (mut wallet, script, mut change) = synced();
    let (txid, transaction) = deposit(&script, 500);
    wallet.apply_unconfirmed(transaction.clone(), NOW);
    assert_eq!(wallet.unverified(), BTreeSet::from([txid]));
    change.added.push((txid, transaction.clone()));
    wallet.apply_change(&change, NOW).expect("it follows");
    assert!(wallet.unverified().is_empty());
    change.added.clear();
    change.removed.insert(txid);
    wallet.apply_change(&change, NOW).expect("it follows");
    wallet.apply_unconfirmed(transaction, NOW);
    assert_eq!(wallet.unverified(), BTreeSet::from([txid]));
}

/// An unbonding touches none of the wallet's scripts, and its withdrawal pays one.
#[test]
fn a_parent_that_no_sync_reports_is_not_waited_for() {
    let (mut wallet, script, mut change) = synced();
    let parent = deposit(&ScriptBuf::new(), 500);
    let mut child = payment_to(&script, &[400], 2);
    child.input[0].previous_output.txid = parent.0;
    child.input[0].previous_output.vout = 0;
    wallet.apply_unconfirmed(parent.1.clone(), NOW);
    change.added = vec![parent];
    wallet.apply_change(&change, NOW).expect("it follows");
    change.added = vec![(child.compute_txid(), child)];
    wallet.apply_change(&change, NOW + 1).expect("it follows");
    assert_eq!(wallet.unverified(), BTreeSet::new());
}
