//! Locks, far addresses and size in a review.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Psbt, Sequence, absolute::LockTime},
};

use super::{ChainState, Finding, payment, reviewed};
use crate::{keys::ScriptKind, keystore::Revealed, wallet::tests::keys};

const KIND: ScriptKind = ScriptKind::Wpkh;
const NOW: u32 = 1_800_000_000;

fn warnings(psbt: &Psbt, height: Option<u32>, internal: u32) -> Vec<&'static str> {
    let mut review = reviewed(psbt, KIND, &[]);
    review.set_chain_state(ChainState {
        height,
        now_unix: NOW.into(),
        revealed: Revealed {
            external: 0,
            internal,
        },
    });
    review.warnings().iter().map(Finding::code).collect()
}

#[test]
fn a_lock_time_is_shown_and_warned_about_one_past_the_limit() {
    let mut psbt = payment(KIND);
    for (limit, height) in [(1_144, Some(1_000)), (100_000, None), (NOW + 86_400, None)] {
        psbt.unsigned_tx.lock_time = LockTime::from_consensus(limit);
        assert_eq!(warnings(&psbt, height, 0), [""; 0]);
        psbt.unsigned_tx.lock_time = LockTime::from_consensus(limit + 1);
        assert_eq!(warnings(&psbt, height, 0), ["distant-lock-time"]);
    }
    psbt.unsigned_tx.lock_time = LockTime::from_consensus(4_000_000);
    assert_eq!(
        reviewed(&psbt, KIND, &[]).locks,
        ["valid after block 4000000"]
    );
    // Final sequences turn the lock time off.
    psbt.unsigned_tx.input[0].sequence = Sequence::MAX;
    assert!(reviewed(&psbt, KIND, &[]).locks.is_empty() && warnings(&psbt, None, 0).is_empty());
}

#[test]
fn a_relative_lock_is_shown_and_warned_about_one_past_the_limit() {
    let mut psbt = payment(KIND);
    psbt.unsigned_tx.lock_time = LockTime::ZERO;
    for (limit, text) in [
        (Sequence::from_height(144), "144 blocks"),
        (Sequence::from_512_second_intervals(168), "1433 minutes"),
    ] {
        psbt.unsigned_tx.input[0].sequence = limit;
        assert!(reviewed(&psbt, KIND, &[]).locks[0].contains(text));
        assert_eq!(warnings(&psbt, None, 0), [""; 0]);
        psbt.unsigned_tx.input[0].sequence = Sequence(limit.0 + 1);
        assert_eq!(warnings(&psbt, None, 0), ["distant-relative-lock"]);
    }
}

#[test]
fn change_past_the_scans_of_sync_and_recovery_is_reported() {
    let with_change_at = |index: u32| {
        let mut psbt = payment(KIND);
        let change = psbt
            .outputs
            .iter()
            .position(|it| !it.bip32_derivation.is_empty());
        let change = change.expect("change");
        let script = keys(KIND)
            .descriptors()
            .script_at(KeychainKind::Internal, index);
        psbt.unsigned_tx.output[change].script_pubkey = script.expect("a script");
        for source in psbt.outputs[change].bip32_derivation.values_mut() {
            source.1 = format!("84'/1'/0'/1/{index}").parse().expect("a path");
        }
        psbt
    };
    assert_eq!(reviewed(&with_change_at(24), KIND, &[]).notes.len(), 0);
    assert_eq!(reviewed(&with_change_at(25), KIND, &[]).notes.len(), 1);
    assert_eq!(warnings(&with_change_at(499), None, 0), [""; 0]);
    assert_eq!(warnings(&with_change_at(500), None, 0), ["beyond-scan"]);
    assert_eq!(warnings(&with_change_at(9_000), None, 9_000), [""; 0]);
}

#[test]
fn a_transaction_that_nodes_would_not_relay_is_refused() {
    let mut psbt = payment(KIND);
    let mut output = psbt.unsigned_tx.output[0].clone();
    output.value = bdk_wallet::bitcoin::Amount::ZERO;
    // Outputs of 31 vB each.
    psbt.unsigned_tx.output.resize(3_300, output);
    psbt.outputs.resize(3_300, Default::default());
    let refusals = reviewed(&psbt, KIND, &[]).refusals(Default::default());
    assert_eq!(
        refusals.iter().map(Finding::code).collect::<Vec<_>>(),
        ["tx-too-large"]
    );
}
