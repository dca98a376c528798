//! The invariants of the journal.

use serde_json::{Value, json};

use super::account::CHANGE;
use super::entry::Entry;
use super::ledger::Ledger;
use super::storage::replay;

/// The highest index in an entry that is replayed. More keys would only take longer.
const MAX_INDEX: u32 = 8;

/// Checks that the entries of a journal's line round-trip, and that any wallet that they build can be queried.
pub fn journal(bytes: &[u8]) {
    let Ok(mut entries) = serde_json::from_slice::<Vec<Entry>>(bytes) else {
        return;
    };
    entries.retain(|entry| match entry {
        Entry::Descriptor(role) => role.range.end.max(role.next).max(role.lookahead) <= MAX_INDEX,
        Entry::Issued { next, .. } => *next <= MAX_INDEX,
        _ => true,
    });
    let stored: Vec<Value> = entries.iter().map(|entry| json!(entry)).collect();
    let again: Vec<Entry> = serde_json::from_value(json!(stored)).expect("written entries parse");
    assert_eq!(json!(again), json!(stored));
    let mut ledger = Ledger::default();
    if replay(&mut ledger, stored).is_err() || ledger.tip.is_none() {
        return;
    }
    assert!(!ledger.flags.has_account || ledger.keychains.all.len() > CHANGE);
    for keychain in &ledger.keychains.all {
        assert!(keychain.role.next <= keychain.role.range.end);
    }
    for record in &ledger.records {
        _ = (ledger.fee(&record.transaction), ledger.is_trusted(record));
        assert!(
            !ledger
                .direct_conflicts(&record.transaction)
                .contains(&record.txid)
        );
    }
    for coin in ledger.coins() {
        assert_eq!(ledger.own_output(coin.outpoint), Some(coin.output));
    }
}
