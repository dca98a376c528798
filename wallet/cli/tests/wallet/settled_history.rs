//! A wallet that opens from a checkpoint gives the same results as one that loads everything.

use std::{collections::BTreeSet, future::pending, path::Path, sync::Arc};

use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_wallet_core::{
    bdk_wallet::{KeychainKind, chain::BlockId},
    bitcoin::{
        Address, Amount, FeeRate, ScriptBuf,
        hashes::{Hash as _, sha256},
    },
    psbt::Overrides,
    stake::{Delegate, StakeKind, StakeProgram},
    wallet::{ChainChange, Funding, HistoryEntry, Recipient},
};
use synod_wallet_hot::{
    explorer::Explorer,
    history::{Order, Selection, csv},
    hot::{
        AccountIndex, Accounts, AmendRequest, Amendment, HotWallet, PageRange, PaymentFilter,
        RecentWallet, SyncScope,
    },
    store::{AccountFilter, Store},
};

use crate::{
    consolidation::call,
    mock_explorer::MockExplorer,
    running::Running,
    shortcuts::{Shortcuts as _, TestPayment},
    support::{TestWallet, foreign, keys, open},
};

pub(crate) fn own(index: u32) -> Address {
    keys(1)
        .descriptors()
        .address_at(KeychainKind::External, index)
        .expect("an address")
}

pub(crate) fn request(id: &str, sat: Option<u64>) -> TestPayment {
    TestPayment {
        recipients: vec![Recipient {
            address: foreign(2),
            amount: sat.map(Amount::from_sat),
            reference: None,
        }],
        fee_rate: FeeRate::BROADCAST_MIN,
        funding: Funding {
            is_repeatable: true,
            ..Funding::default()
        },
        request_id: Some(id.to_owned()),
        overrides: Overrides::default(),
    }
}

/// Adds enough history for a checkpoint, and gives it six confirmations.
pub(crate) fn settle(mock: &MockExplorer, address: &Address) {
    mock.fund_from_many(address, 400_000, 500);
    for _ in 0..5 {
        mock.mine();
    }
}

pub(crate) async fn checkpoint(wallet: &HotWallet) -> Option<u32> {
    wallet
        .read_recent(RecentWallet::checkpoint_height)
        .await
        .expect("loaded")
}

/// Opens a backup of a wallet in which no checkpoint can exist. It counts as the original, so it holds no payment back.
async fn reference(wallet: &HotWallet, directory: &Path) -> HotWallet {
    let path = Store::path(directory, "shop");
    let mut progress = synod_wallet_offline::backup::Progress::on_stderr();
    let copies = wallet.copy_databases(&mut progress).await.expect("a copy");
    std::fs::copy(copies.path(".sqlite"), &path).expect("a copy");
    let mut database = SqliteConnection::connect_with(&SqliteConnectOptions::new().filename(path))
        .await
        .expect("connected");
    let statements = "UPDATE restore SET is_reconciling = 0, lacks_addresses = 0; DELETE FROM checkpoint; \
         CREATE TRIGGER never BEFORE INSERT ON checkpoint BEGIN SELECT RAISE(IGNORE); END";
    sqlx::raw_sql(statements)
        .execute(&mut database)
        .await
        .expect("executed");
    database.close().await.expect("closed");
    synod_wallet_hot::marker::accept_databases(directory).expect("accepted");
    open(directory).await
}

/// Returns what a wallet shows without its history, including the PSBT that spends all its coins.
pub(crate) async fn present(wallet: &HotWallet) -> Value {
    let mut psbts = Vec::new();
    for sat in [None, Some(1000)] {
        let preview = wallet.preview(&request("preview", sat)).await;
        psbts.push(
            preview
                .map(|it| sha256::Hash::hash(&it.review.psbt().serialize()))
                .map_err(|error| error.code()),
        );
    }
    json!({
        "balance": wallet.balance().await.expect("a balance"),
        "coins": wallet.coins().await.expect("coins"),
        "addresses": format!("{:?}", wallet.addresses().await.expect("addresses")),
        "stake": format!("{:?}", wallet.stake_scripts().await.expect("scripts")),
        "psbts": psbts,
    })
}

fn all<S>() -> AccountFilter<S> {
    AccountFilter {
        state: None,
        reference: None,
        from: None,
        limit: 1000,
    }
}

/// Returns the export, payments, deposits and withdrawals, without the times at which the wallet happened to sync.
async fn past(wallet: &HotWallet, explorer: &Explorer) -> Value {
    let everything = PageRange {
        from: None,
        limit: 1000,
    };
    let mut payments = wallet
        .list_payments(&PaymentFilter::default(), everything, None)
        .await
        .expect("payments")
        .items;
    for described in &mut payments {
        described.payment.created_at = None;
    }
    let page = wallet.history_page(everything).await.expect("a page").items;
    let oldest = Selection {
        order: Order::Oldest,
        ..Selection::default()
    };
    let (mut oldest, total) = oldest.read_first(wallet, 3).await.expect("a history");
    oldest.retain(|entry| entry.height.is_some());
    let mut history = Selection::default().read(wallet).await.expect("a history");
    let confirmed = Vec::from_iter(history.iter().filter_map(|it| it.height.and(Some(it.txid))));
    history.sort_by_key(|entry| entry.txid);
    for entry in &mut history {
        entry.time = entry.height.and(entry.time);
    }
    let accounts = Accounts::new(wallet, explorer, explorer.finality().await)
        .await
        .expect("accounts");
    AccountIndex::default()
        .update(accounts)
        .await
        .expect("indexed");
    let mut deposits = accounts.deposits(&all()).await.expect("deposits");
    for deposit in &mut deposits.items {
        deposit.first_seen_at = deposit.first_seen_at.and(Some(0));
    }
    json!({
        "statements": statements(wallet, explorer, &history).await,
        "outputs": format!("{:?}", wallet.raw_coins().await.expect("outputs")),
        "raw": raw_transactions(wallet).await,
        "payments": payments,
        "page": Vec::from_iter(page.iter().map(|it| (it.txid, it.net_sat, it.confirmations))),
        "order": (oldest, total, confirmed),
        "export": csv::text(&history, &wallet.bookings(&history, None).await.expect("bookings"), None),
        "deposits": deposits,
        "withdrawals": accounts.withdrawals(&all()).await.expect("withdrawals"),
    })
}

/// Checks the order of the raw transactions, and returns them by txid. Within a block, their order depends on when the wallet happened to sync.
async fn raw_transactions(wallet: &HotWallet) -> Vec<String> {
    let entries = wallet.raw_transactions().await.expect("a list");
    let mut all = wallet.describe_raw(entries).await.expect("described");
    assert!(all.is_sorted_by_key(|it| (it.confirmations.abs(), !it.transaction.is_coinbase())));
    all.sort_by_key(|it| it.txid);
    let rows = all.iter().map(|it| {
        let state = (
            it.confirmations,
            it.is_active,
            it.is_trusted,
            it.is_immature,
        );
        format!("{:?}", (it.txid, state, it.sent, &it.keys, &it.conflicts))
    });
    rows.collect()
}

/// Returns the totals and the confirmed rows of the statements that begin and end at some of the history's blocks.
async fn statements(
    wallet: &HotWallet,
    explorer: &Explorer,
    history: &[HistoryEntry],
) -> Vec<Value> {
    let times = BTreeSet::from_iter(history.iter().filter_map(|it| it.time));
    let middle = times.iter().nth(times.len() / 2).map(|time| *time..=*time);
    let mut statements = Vec::new();
    for (since, until) in [(None, None), (middle.clone(), None), (None, middle)] {
        let selection = Selection {
            since,
            until,
            ..Selection::default()
        };
        let mut statement = wallet
            .statement(&selection, Some(explorer))
            .await
            .expect("a statement");
        statement.rows.retain(|it| it.height.is_some());
        statements.push(json!(statement));
    }
    statements
}

/// Syncs a newly opened wallet and its reference, and compares them. Returns the checkpoint after the sync.
async fn compare(test: &TestWallet, scope: SyncScope, case: &str) -> Option<u32> {
    let directory = tempfile::tempdir().expect("a directory");
    let complete = reference(&test.wallet, directory.path()).await;
    let synced = open(test.directory.path()).await;
    // Both see the chain before either sends a payment again.
    for wallet in [&synced, &complete] {
        wallet
            .syncer()
            .sync_scripts(&test.explorer, scope)
            .await
            .expect("synced");
    }
    assert_eq!(present(&synced).await, present(&complete).await, "{case}");
    for wallet in [&synced, &complete] {
        wallet
            .syncer()
            .finish(&test.explorer)
            .await
            .expect("synced");
    }
    let reopened = open(test.directory.path()).await;
    assert_eq!(present(&reopened).await, present(&complete).await, "{case}");
    let height = checkpoint(&reopened).await;
    assert_eq!(
        past(&reopened, &test.explorer).await,
        past(&complete, &test.explorer).await,
        "{case}"
    );
    // Reading the past has neither loaded all of it nor changed the coins.
    assert_eq!(checkpoint(&reopened).await, height, "{case}");
    assert_eq!(present(&reopened).await, present(&complete).await, "{case}");
    height
}

/// Receives or pays, as two random bytes decide.
async fn transact(test: &TestWallet, id: &str, [kind, size]: [u8; 2]) {
    let (address, sat) = (own(u32::from(size % 20)), 20_000 + 1000 * u64::from(size));
    let (wallet, explorer) = (open(test.directory.path()).await, Some(&test.explorer));
    match kind % 5 {
        0 => _ = test.mock.reward(&address, sat),
        1 => _ = test.mock.pay(&address, &[sat, 30_000]),
        kind => {
            let Ok(paid) = wallet
                .pay(&keys(1), explorer, &request(id, Some(sat)))
                .await
            else {
                return;
            };
            if kind == 2 {
                let bump = AmendRequest {
                    txid: paid.txid,
                    amendment: Amendment::Bump,
                    fee_rate: None,
                    cancels_later: false,
                    fee_from_amount: false,
                    overrides: Overrides::default(),
                };
                let order = wallet.amendment(explorer, &bump).await.expect("a bump");
                let _ = wallet
                    .pay_order(&keys(1), explorer, &order, pending())
                    .await;
            }
        }
    }
}

#[tokio::test]
async fn random_histories_and_reorganizations_give_the_results_of_a_complete_wallet() {
    for seed in synod_harness::sweep_seeds("SYNOD_CHECKPOINT_SEEDS", 0..1) {
        let test = TestWallet::new(&[900_000, 50_000]).await;
        test.mock.chain().coinbase_maturity = Some(9);
        test.mock.chain().page = (seed % 3) as usize;
        let mut heights = BTreeSet::new();
        for step in 0..15 {
            let case = format!("seed {seed}, step {step}");
            let random = sha256::Hash::hash(case.as_bytes()).to_byte_array();
            for at in [0, 2] {
                transact(
                    &test,
                    &format!("{case}, {at}"),
                    [random[at], random[at + 1]],
                )
                .await;
            }
            match step % 5 {
                0 | 2 => settle(&test.mock, &own(u32::from(random[4] % 20))),
                1 => _ = test.mock.mine(),
                kind => {
                    let deepest = if kind == 3 {
                        6
                    } else {
                        test.mock.chain().tip() as usize - 1
                    };
                    test.mock.reorganize(1 + usize::from(random[4]) % deepest);
                    test.mock.drop_stale_rewards();
                    if random[5].is_multiple_of(2) {
                        test.mock.lose_mempool();
                    }
                }
            }
            heights.extend(compare(&test, SyncScope::Incremental, &case).await);
        }
        assert!(heights.len() >= 6, "seed {seed}: {heights:?}");
    }
}

#[tokio::test]
async fn a_checkpoint_lasts_until_its_own_block_is_replaced() {
    let test = TestWallet::new(&[900_000]).await;
    settle(&test.mock, &own(1));
    test.sync().await;
    // The forks are at the heights 2, 1 and 0. Blocks 1 and 2 each have a transaction.
    for (depth, expected) in [(5, Some(2)), (7, Some(1)), (9, None)] {
        test.mock.reorganize(depth);
        assert_eq!(
            compare(&test, SyncScope::Incremental, "reorganized").await,
            expected
        );
    }
}

#[tokio::test]
async fn a_deep_reorganization_unsettles_only_the_blocks_above_its_fork() {
    for loses_mempool in [false, true] {
        let test = TestWallet::new(&[900_000, 800_000, 700_000]).await;
        // A replaced payment, a payment and a reward settle on each side of the fork.
        for side in ["below", "above"] {
            for kind in [2, 3, 0] {
                transact(&test, &format!("{side} {kind}"), [kind, 7]).await;
            }
            settle(&test.mock, &own(1));
            test.sync().await;
        }
        let height = checkpoint(&test.wallet).await.unwrap();
        let depth = test.mock.chain().tip() - height + 2;
        test.mock.reorganize(depth as usize);
        test.mock.drop_stale_rewards();
        if loses_mempool {
            test.mock.lose_mempool();
        }
        let copy = tempfile::tempdir().unwrap();
        let complete = reference(&test.wallet, copy.path()).await;
        for wallet in [&test.wallet, &complete] {
            let synced = wallet
                .syncer()
                .sync_scripts(&test.explorer, SyncScope::Incremental);
            synced.await.unwrap();
        }
        let rewound = checkpoint(&test.wallet).await;
        assert!(rewound.is_some_and(|it| it < height - 1), "{rewound:?}");
        assert_eq!(present(&test.wallet).await, present(&complete).await);
        assert_eq!(
            past(&test.wallet, &test.explorer).await,
            past(&complete, &test.explorer).await
        );
        settle(&test.mock, &own(1));
        compare(&test, SyncScope::Incremental, "settled again").await;
    }
}

#[tokio::test]
async fn the_change_feed_reorganizes_below_the_checkpoint() {
    let test = TestWallet::new(&[900_000]).await;
    settle(&test.mock, &own(1));
    test.sync().await;
    assert_eq!(checkpoint(&test.wallet).await, Some(2));
    let previous_tip = test.wallet.read_recent(RecentWallet::tip).await.unwrap();
    let change = ChainChange {
        previous_tip,
        tip: BlockId {
            height: 8,
            ..BlockId::default()
        },
        fork_height: Some(1),
        ..ChainChange::default()
    };
    assert_eq!(
        test.wallet
            .syncer()
            .apply_changes(&[Arc::new(change)], false)
            .await
            .unwrap(),
        1
    );
    assert_eq!(checkpoint(&test.wallet).await, Some(1));
    let balance = open(test.directory.path()).await.balance().await.unwrap();
    assert_eq!(
        (balance.confirmed_sat, balance.total_sat),
        (900_000, 900_000)
    );
}

#[tokio::test]
async fn the_change_feed_does_not_disconnect_a_final_block() {
    let test = TestWallet::new(&[900_000]).await;
    test.mock.mine();
    test.sync().await;
    test.mock.chain().final_height = Some(1);
    test.wallet
        .final_height(Some(&test.explorer))
        .await
        .unwrap();
    for (fork_height, applied) in [(0, 0), (1, 1)] {
        let change = ChainChange {
            previous_tip: test.wallet.read_recent(RecentWallet::tip).await.unwrap(),
            tip: BlockId {
                height: 3,
                ..BlockId::default()
            },
            fork_height: Some(fork_height),
            ..ChainChange::default()
        };
        let (changes, syncer) = ([Arc::new(change)], test.wallet.syncer());
        assert_eq!(
            syncer.apply_changes(&changes, false).await.unwrap(),
            applied
        );
        assert_eq!(test.wallet.balance().await.unwrap().confirmed_sat, 900_000);
    }
}

#[tokio::test]
async fn the_final_height_of_another_branch_makes_nothing_final() {
    let test = TestWallet::new(&[900_000]).await;
    test.mock.reorganize(1);
    test.mock.chain().final_height = Some(2);
    let height = test.wallet.final_height(Some(&test.explorer)).await;
    assert_eq!(height.unwrap(), None);
}

#[tokio::test]
async fn a_rescan_finds_coins_below_the_checkpoint() {
    let test = TestWallet::new(&[900_000]).await;
    test.mock.fund(&own(40), &[7000]);
    test.mock.fund(&own(120), &[600]);
    settle(&test.mock, &own(1));
    test.sync().await;
    // This payment brings the first address into the lookahead.
    test.mock.fund(&own(20), &[50_000]);
    for (scope, sat) in [
        (SyncScope::Incremental, 1_357_000),
        (SyncScope::Everything(100), 1_357_600),
    ] {
        assert_eq!(compare(&test, scope, "rescanned").await, Some(4));
        assert_eq!(test.spendable().await, sat);
    }
}

#[tokio::test]
async fn a_rescan_loads_the_history_only_if_the_wallet_lacks_a_part_of_it() {
    let test = TestWallet::new(&[900_000]).await;
    test.mock.chain().page = 1;
    settle(&test.mock, &own(1));
    let hidden = test.mock.pay(&own(2), &[7000]);
    test.mock.mine();
    test.sync().await;
    let rescan = async || {
        let wallet = open(test.directory.path()).await;
        let synced = wallet.sync(&test.explorer, SyncScope::Everything(100));
        synced.await.unwrap();
        (
            checkpoint(&wallet).await,
            wallet.balance().await.unwrap().confirmed_sat,
        )
    };
    assert_eq!(rescan().await, (Some(2), 1_307_000));
    // This is what an explorer leaves behind that has omitted the transaction.
    let options = SqliteConnectOptions::new().filename(Store::path(test.directory.path(), "shop"));
    let mut database = SqliteConnection::connect_with(&options).await.unwrap();
    sqlx::query("DELETE FROM anchors WHERE txid = ?")
        .bind(hidden.as_byte_array().as_slice())
        .execute(&mut database)
        .await
        .unwrap();
    database.close().await.unwrap();
    assert_eq!(rescan().await, (None, 1_307_000));
}

#[tokio::test]
async fn a_settled_request_is_not_paid_again() {
    let test = TestWallet::new(&[900_000]).await;
    let (payment, explorer) = (request("rent", None), Some(&test.explorer));
    let first = test.wallet.pay(&keys(1), explorer, &payment).await.unwrap();
    settle(&test.mock, &own(1));
    test.sync().await;
    let wallet = open(test.directory.path()).await;
    assert!(
        !wallet
            .read_recent(|it| it.is_loaded(first.txid))
            .await
            .unwrap()
    );
    let again = wallet.pay(&keys(1), explorer, &payment).await.unwrap();
    assert_eq!(
        (again.txid, again.fee_sat, again.is_repeat),
        (first.txid, first.fee_sat, true)
    );
}

#[tokio::test]
async fn settled_stake_and_record_markers_are_still_recognized() {
    let test = TestWallet::new(&[900_000]).await;
    let owner = keys(1).descriptors().stake_owner().unwrap().hash();
    let stake = StakeProgram {
        kind: StakeKind::Bonded,
        owner,
        delegate: Delegate([7; 20]),
    };
    let (review, _) = test
        .wallet
        .draft(&request("bond", Some(100_000)))
        .await
        .unwrap();
    let mut bond = review.psbt().unsigned_tx.clone();
    bond.output[0].script_pubkey = stake.script();
    test.mock.chain().accept(bond).unwrap();
    test.sync().await;
    let payload: ScriptBuf = synod_records::Payload::Marker.to_script().unwrap().into();
    let record = test
        .wallet
        .read(|it| it.build_record(&payload, None, FeeRate::BROADCAST_MIN))
        .await;
    test.mock
        .chain()
        .accept(record.unwrap().unwrap().unsigned_tx)
        .unwrap();
    settle(&test.mock, &own(1));
    assert_eq!(
        compare(&test, SyncScope::Incremental, "settled").await,
        Some(2)
    );
    assert!(test.wallet.balance().await.unwrap().frozen_sat > 0);
    assert!(test.wallet.stake_scripts().await.unwrap().is_some());
}

#[tokio::test]
async fn psbts_before_and_after_a_checkpoint_have_different_change_addresses() {
    let test = TestWallet::new(&[900_000]).await;
    let mut scripts = BTreeSet::new();
    for id in ["before", "after"] {
        let (review, _) = test.wallet.draft(&request(id, Some(1000))).await.unwrap();
        assert!(scripts.insert(review.psbt().unsigned_tx.output[1].script_pubkey.clone()));
        settle(&test.mock, &own(1));
        test.sync().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_shows_a_balance_and_pays_without_loading_the_history() {
    let running = Running::start().await;
    running.faucet(&[900_000]).await;
    let wallet = running.wallets.find("faucet").await.unwrap();
    settle(
        &running.mock,
        &wallet.hot().new_address().await.unwrap().address,
    );
    running.client().balance("faucet").await.unwrap();
    assert_eq!(checkpoint(wallet.hot()).await, Some(2));
    let payment = json!({"recipients": [{"address": foreign(2), "amount_sat": 5000}]});
    for (path, body) in [
        ("coins/consolidate", json!({})),
        ("addresses", json!({})),
        ("payments", payment),
    ] {
        let (status, response) = call(&running, path, Some(body)).await;
        assert!(status < 202, "{response}");
        running.client().balance("faucet").await.unwrap();
        assert_eq!(checkpoint(wallet.hot()).await, Some(2), "{path}");
    }
    running.stop().await;
}
