//! Payments under concurrency, dropped futures, refusals and reorganizations.

use std::{future::poll_fn, pin::pin, task::Poll};

use futures_util::future::join_all;
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_wallet_core::bitcoin::FeeRate;
use synod_wallet_hot::{hot::Paid, store::PaymentState};

use crate::{
    hot_wallet::{bump, request},
    mock_explorer::MockExplorer,
    shortcuts::{Shortcuts as _, TestPayment},
    support::{TestWallet, explorer, funded, keys, open},
};

async fn pay(test: &TestWallet, request: &TestPayment) -> Result<Paid, &'static str> {
    test.wallet
        .pay(&keys(1), Some(&test.explorer), request)
        .await
        .map_err(|error| error.code())
}

/// Polls a future this many times and drops it. Returns whether it completed.
async fn completes_within(polls: u64, future: impl Future) -> bool {
    let (mut future, mut left) = (pin!(future), polls);
    poll_fn(|context| {
        left -= 1;
        match future.as_mut().poll(context) {
            Poll::Pending if left > 0 => Poll::Pending,
            result => Poll::Ready(result.is_ready()),
        }
    })
    .await
}

#[tokio::test]
async fn a_sync_that_is_dropped_at_any_await_loses_no_deposit() {
    let test = TestWallet::new(&[1_000]).await;
    let address = test.wallet.new_address().await.expect("an address").address;
    for polls in 1.. {
        test.mock.fund(&address, &[1_000]);
        let is_complete = completes_within(polls, test.wallet.refresh(&test.explorer)).await;
        test.sync().await;
        let stored = open(test.directory.path())
            .await
            .balance()
            .await
            .expect("a balance");
        let expected = 1_000 * (polls + 1);
        assert_eq!(
            (test.spendable().await, stored.spendable_sat),
            (expected, expected)
        );
        if is_complete {
            break;
        }
    }
}

#[tokio::test]
async fn a_payment_that_is_dropped_at_any_await_is_paid_once_by_its_retry() {
    let test = TestWallet::new(&[10_000_000]).await;
    let mut paid = Vec::new();
    for polls in 1.. {
        let order = request(20_000, Some(&format!("order-{polls}")));
        let is_complete = completes_within(polls, pay(&test, &order)).await;
        paid.push(pay(&test, &order).await.expect("paid").txid);
        assert_eq!(test.mock.chain().posted, paid);
        let stored = open(test.directory.path())
            .await
            .balance()
            .await
            .expect("a balance");
        assert_eq!(test.wallet.balance().await.expect("a balance"), stored);
        if is_complete {
            break;
        }
    }
}

#[tokio::test]
async fn the_migration_repairs_a_database_that_lacks_synced_transactions() {
    let test = TestWallet::new(&[1_000]).await;
    let options = SqliteConnectOptions::new().filename(test.directory.path().join("shop.sqlite"));
    let mut database = SqliteConnection::connect_with(&options)
        .await
        .expect("opens");
    let damage = "DELETE FROM transactions; DELETE FROM anchors; DELETE FROM payment_list; \
        DROP INDEX tracked_payments; ALTER TABLE payments DROP is_tracked";
    for statements in [
        damage,
        include_str!("../../../../migrations/wallet/0009_attempts.sql"),
    ] {
        sqlx::raw_sql(statements)
            .execute(&mut database)
            .await
            .expect("runs");
    }
    assert_eq!(test.spendable().await, 0);
    test.sync().await;
    assert_eq!(test.spendable().await, 1_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_payments_from_one_coin_and_two_processes_all_succeed() {
    let test = TestWallet::new(&[1_000_000]).await;
    let other = open(test.directory.path()).await;
    let (keys, order) = (keys(1), request(20_000, None));
    let payments = [&test.wallet, &other]
        .repeat(6)
        .into_iter()
        .map(async |wallet| {
            wallet.refresh(&test.explorer).await.expect("syncs");
            wallet
                .pay(&keys, Some(&test.explorer), &order)
                .await
                .expect("paid")
        });
    assert!(
        join_all(payments)
            .await
            .iter()
            .all(|paid| paid.unsent.is_none())
    );
    assert_eq!(test.mock.chain().posted.len(), 12);
}

#[tokio::test(flavor = "multi_thread")]
async fn chained_payments_beyond_the_mempool_limit_survive_a_reorganization() {
    for mock in [MockExplorer::start(), MockExplorer::start_plain()] {
        let (directory, explorer) = (tempfile::tempdir().expect("a directory"), explorer(&mock));
        let wallet = funded(&mock, directory.path(), &[1_000_000]).await;
        mock.chain().chain_limit = Some(4);
        for _ in 0..3 {
            for _ in 0..4 {
                wallet
                    .pay(&keys(1), Some(&explorer), &request(20_000, None))
                    .await
                    .expect("paid");
            }
            mock.mine();
        }
        wallet.refresh(&explorer).await.expect("syncs");
        let paid = std::mem::take(&mut mock.chain().posted);
        mock.reorganize(3);
        mock.lose_mempool();
        for _ in 0..3 {
            wallet.refresh(&explorer).await.expect("syncs");
            mock.mine();
        }
        assert_eq!(mock.chain().posted, paid);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_definite_refusal_of_the_first_submission_fails_a_payment() {
    let test = TestWallet::new(&[1_000_000]).await;
    let order = request(20_000, Some("order"));
    for reason in ["bad-txns-inputs-missingorspent", "mempool full"] {
        test.mock.chain().rejects = Some(reason);
        let unsent = pay(&test, &order).await.expect("stored").unsent;
        assert!(unsent.expect("unsent").to_string().contains(reason));
        test.sync().await;
    }
    test.mock.chain().rejects = None;
    test.sync().await;
    assert_eq!(test.states().await, [PaymentState::Broadcast]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payment_waits_for_a_deposit_that_a_reorganization_removed() {
    let test = TestWallet::new(&[1_000_000]).await;
    let order = request(20_000, Some("order"));
    let paid = pay(&test, &order).await.expect("paid");
    let child = pay(&test, &request(30_000, None)).await.expect("paid");
    let deposit = test
        .mock
        .transaction(paid.transaction.input[0].previous_output.txid);
    test.mock.reorganize(1);
    test.mock.lose_mempool();
    test.sync().await;
    assert_eq!(test.wallet.balance().await.expect("a balance").total_sat, 0);
    assert!(pay(&test, &order).await.expect("repeated").unsent.is_some());
    test.mock.chain().accept(deposit).expect("accepted");
    test.sync().await;
    assert!(test.mock.chain().has(child.txid));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_original_that_beat_its_fee_bump_survives_a_reorganization() {
    let test = TestWallet::new(&[1_000_000]).await;
    let paid = pay(&test, &request(20_000, None)).await.expect("paid");
    let higher = bump(paid.txid, FeeRate::from_sat_per_vb_u32(5));
    test.wallet
        .amend(&keys(1), Some(&test.explorer), &higher)
        .await
        .expect("bumped");
    test.mock.lose_mempool();
    test.mock
        .chain()
        .accept(paid.transaction)
        .expect("accepted");
    test.mock.mine();
    test.sync().await;
    test.mock.reorganize(1);
    test.mock.lose_mempool();
    test.sync().await;
    assert!(test.mock.chain().has(paid.txid));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fee_bump_by_another_copy_is_the_same_payment() {
    let test = TestWallet::new(&[1_000_000]).await;
    let order = request(20_000, Some("order"));
    let stored = test
        .wallet
        .pay(&keys(1), None, &order)
        .await
        .expect("stored");
    test.mock
        .chain()
        .accept(stored.transaction)
        .expect("accepted");
    let directory = tempfile::tempdir().expect("a directory");
    let copy = open(directory.path()).await;
    copy.refresh(&test.explorer).await.expect("syncs");
    let higher = bump(stored.txid, FeeRate::from_sat_per_vb_u32(5));
    let bumped = copy
        .amend(&keys(1), Some(&test.explorer), &higher)
        .await
        .expect("bumped");
    test.mock.mine();
    test.sync().await;
    assert_eq!(
        pay(&test, &order).await.expect("repeated").txid,
        bumped.txid
    );
    assert!(test.wallet.take_notices().await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_retry_of_an_abandoned_payment_waits_until_that_cannot_confirm() {
    let test = TestWallet::new(&[1_000_000]).await;
    let order = request(20_000, Some("order"));
    let stored = test
        .wallet
        .pay(&keys(1), None, &order)
        .await
        .expect("stored");
    test.wallet
        .deliveries()
        .give_up(stored.txid, None)
        .await
        .expect("abandoned");
    pay(&test, &request(30_000, None)).await.expect("paid");
    for _ in 0..6 {
        assert_eq!(pay(&test, &order).await.err(), Some("payment-undecided"));
        test.mock.mine();
        test.sync().await;
    }
    assert!(!pay(&test, &order).await.expect("paid").is_repeat);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_retry_returns_the_earlier_attempt_that_has_just_reached_the_network() {
    let test = TestWallet::new(&[1_000_000]).await;
    let order = request(20_000, Some("order"));
    let stored = test
        .wallet
        .pay(&keys(1), None, &order)
        .await
        .expect("stored");
    test.wallet
        .deliveries()
        .give_up(stored.txid, None)
        .await
        .expect("abandoned");
    // A later lock time makes each retry another transaction.
    test.mock.mine();
    test.sync().await;
    test.mock.chain().rejects = Some("insufficient fee");
    assert_eq!(pay(&test, &order).await.err(), Some("tx-rejected"));

    test.mock.chain().rejects = None;
    test.mock
        .chain()
        .accept(stored.transaction)
        .expect("accepted");
    test.mock.chain().rejects = Some("insufficient fee");
    let paid = pay(&test, &order).await.expect("paid");
    assert_eq!((paid.txid, paid.is_repeat), (stored.txid, true));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_equal_payment_under_another_key_does_not_pay_a_rejected_one() {
    let test = TestWallet::new(&[1_000_000]).await;
    test.mock.chain().rejects = Some("mempool full");
    let first = request(20_000, Some("first"));
    assert_eq!(pay(&test, &first).await.err(), Some("tx-rejected"));
    test.mock.chain().rejects = None;
    pay(&test, &request(20_000, Some("second")))
        .await
        .expect("paid");
    pay(&test, &first).await.expect("paid");
    assert_eq!(test.mock.chain().posted.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deposit_that_a_reorganization_moves_to_a_lower_block_stays_confirmed() {
    let test = TestWallet::new(&[1_000]).await;
    let address = test.wallet.new_address().await.expect("an address").address;
    test.mock.mine();
    test.mock.fund(&address, &[50_000]);
    test.sync().await;
    test.mock.shorten(2);
    // The wallet keeps 32 recent blocks, and older ones only if they have its transactions.
    for _ in 0..40 {
        test.mock.mine();
        test.sync().await;
    }
    let stored = open(test.directory.path()).await.balance().await;
    assert_eq!(stored.expect("a balance").confirmed_sat, 51_000);
}

#[tokio::test]
async fn the_migration_finds_the_deposits_that_a_restored_wallet_has_missed() {
    let test = TestWallet::new(&[1_000]).await;
    let options = SqliteConnectOptions::new().filename(test.directory.path().join("shop.sqlite"));
    let mut database = SqliteConnection::connect_with(&options)
        .await
        .expect("opens");
    let missed = "DELETE FROM transactions; DELETE FROM anchors; DELETE FROM payment_list; \
        UPDATE wallet SET watched_external = 500, revision = revision + 1";
    let migration = include_str!("../../../../migrations/wallet/0012_rescan.sql");
    for (statements, expected) in [(missed, 0), (migration, 1_000)] {
        sqlx::raw_sql(statements)
            .execute(&mut database)
            .await
            .expect("runs");
        test.sync().await;
        assert_eq!(test.spendable().await, expected);
    }
}
