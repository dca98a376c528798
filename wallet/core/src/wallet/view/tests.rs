use bdk_wallet::{
    bitcoin::{BlockHash, hashes::Hash as _},
    chain::{BlockId, ConfirmationBlockTime},
};

use super::*;
use crate::{
    keys::ScriptKind,
    wallet::tests::{funded, pay, payment_to},
};

/// Confirms the first unconfirmed transactions in a new block.
fn mine(wallet: &mut Wallet, count: usize, now: u64) {
    let anchor = ConfirmationBlockTime {
        block_id: BlockId {
            height: wallet.height() + 1,
            hash: BlockHash::hash(&now.to_le_bytes()),
        },
        confirmation_time: now,
    };
    let mined = wallet.view().unconfirmed().into_iter().take(count);
    let mined = mined
        .map(|known| (known.transaction.as_ref().clone(), anchor))
        .collect();
    wallet.accept_confirmed(mined);
}

#[test]
fn after_any_operation_the_view_equals_a_rebuilt_one() {
    for seed in 0..60 {
        let mut wallet = funded(ScriptKind::Wpkh, &[50_000; 3]);
        let script = wallet.new_address().address.script_pubkey();
        for step in 2..60 {
            let now = u64::from(step);
            let choices = BlockHash::hash(format!("{seed} {step}").as_bytes()).to_byte_array();
            let choose = |index: usize, count: usize| usize::from(choices[index]) % count.max(1);
            let mut new = payment_to(&script, &[now, 1_000], step);
            let coins = Vec::from_iter(wallet.view().coins.keys().copied());
            if let Some(coin) = coins.get(choose(0, coins.len()))
                && choose(1, 10) < 7
            {
                new.input[0].previous_output = *coin;
            }
            let unconfirmed = wallet.view().unconfirmed();
            let pending = unconfirmed
                .get(choose(2, unconfirmed.len()))
                .map(|known| known.transaction.as_ref().clone());
            match (choose(3, 12), pending) {
                (0, Some(old)) => wallet.mark_evicted(old.compute_txid(), now),
                (1, Some(old)) => wallet.apply_unconfirmed(
                    Transaction {
                        input: old.input,
                        ..new
                    },
                    now,
                ),
                (2, Some(old)) => wallet.apply_unsent(Transaction {
                    input: old.input,
                    ..new
                }),
                (3 | 4, Some(old)) => wallet.apply_unconfirmed(old, now),
                (5 | 6, _) => mine(&mut wallet, 1 + choose(4, 4), now),
                (7, _) => {
                    let height = wallet.height().saturating_sub(1);
                    wallet
                        .blocks
                        .truncate(height, &mut wallet.staged.local_chain);
                    wallet.view.clear();
                }
                (8 | 9, _) => wallet.apply_unsent(new),
                _ => wallet.apply_unconfirmed(new, now),
            }
            assert_eq!(
                wallet.view(),
                &CanonicalView::new(&wallet),
                "seed {seed}, step {step}"
            );
        }
    }
}

#[test]
fn sent_rejected_replaced_and_confirmed_payments_need_no_rebuild() {
    let assert_updates = |wallet: &Wallet| {
        let (view, changed) = wallet
            .view
            .outdated
            .lock()
            .expect("not poisoned")
            .take()
            .expect("a previous view");
        assert_eq!(view.updated(wallet, changed).as_ref(), Some(wallet.view()));
    };
    let mut wallet = funded(ScriptKind::Wpkh, &[500_000]);
    for now in 1..3 {
        let rejected = pay(&mut wallet, 2_000).expect("funds").unsigned_tx;
        wallet.apply_unsent(rejected.clone());
        assert_updates(&wallet);
        wallet.mark_evicted(rejected.compute_txid(), now);
        assert_updates(&wallet);
        let transaction = pay(&mut wallet, 1_000).expect("funds").unsigned_tx;
        wallet.apply_unsent(transaction.clone());
        assert_updates(&wallet);
        wallet.apply_unconfirmed(transaction, now);
        assert_updates(&wallet);
    }
    // The second deposit replaces the first.
    let script = wallet.new_address().address.script_pubkey();
    for sat in [9_000, 8_000] {
        wallet.apply_unconfirmed(payment_to(&script, &[sat], 77), 3);
        assert_updates(&wallet);
        assert_eq!(wallet.balance().pending_sat, sat);
    }
    mine(&mut wallet, 3, 4);
    assert_updates(&wallet);
}
