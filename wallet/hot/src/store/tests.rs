mod copies;
mod intake;
mod wal;

use synod_wallet_core::{
    bdk_wallet::{
        KeychainKind, Update,
        chain::{BlockId, CheckPoint, ConfirmationBlockTime, Merge, TxUpdate},
    },
    bitcoin::{
        Amount, BlockHash, OutPoint, Transaction, TxIn, TxOut, Txid, absolute,
        constants::genesis_block, hashes::Hash, transaction::Version,
    },
    keys::{AccountKeys, ScriptKind},
    wallet::Wallet,
};

use super::*;
use crate::{
    clock::Clock,
    request::{Purpose, Request},
};

fn descriptors(n: u8) -> Descriptors {
    AccountKeys::from_seed(&[n; 32], ScriptKind::Tr, 0)
        .expect("keys")
        .descriptors()
}

async fn store() -> (tempfile::TempDir, Store) {
    let directory = tempfile::tempdir().expect("temporary directory");
    let store = Store::open(
        &directory.path().join("a.sqlite"),
        &descriptors(1),
        0,
        Clock::system(),
    )
    .await
    .expect("opens");
    (directory, store)
}

/// Change sets with every part that BDK fills.
fn change_sets() -> Vec<ChangeSet> {
    let mut wallet = Wallet::create(&descriptors(1)).expect("wallet");
    let mut sets = vec![wallet.take_changes().expect("created")];
    let script = wallet.new_address().address.script_pubkey();
    sets.push(wallet.take_changes().expect("revealed"));
    let transaction = Transaction {
        version: Version::TWO,
        lock_time: absolute::LockTime::ZERO,
        input: vec![TxIn {
            previous_output: OutPoint::new(Txid::hash(b"x"), 3),
            ..TxIn::default()
        }],
        output: vec![TxOut {
            value: Amount::from_sat(1_000_000),
            script_pubkey: script,
        }],
    };
    wallet.apply_unconfirmed(transaction.clone(), 50);
    sets.push(wallet.take_changes().expect("seen"));
    wallet.mark_evicted(transaction.compute_txid(), 60);
    sets.push(wallet.take_changes().expect("evicted"));
    for branch in [b"a", b"b"] {
        let blocks = [
            BlockId {
                height: 0,
                hash: genesis_block(synod_wallet_core::NETWORK).block_hash(),
            },
            BlockId {
                height: 5,
                hash: BlockHash::hash(branch),
            },
        ];
        let anchor = ConfirmationBlockTime {
            block_id: blocks[1],
            confirmation_time: 70,
        };
        let mut tx_update = TxUpdate::default();
        tx_update
            .anchors
            .insert((anchor, transaction.compute_txid()));
        let previous = TxOut {
            value: Amount::from_sat(1_000_100),
            script_pubkey: Default::default(),
        };
        tx_update
            .txouts
            .insert(transaction.input[0].previous_output, previous);
        let chain = CheckPoint::from_block_ids(blocks).ok();
        wallet
            .apply(
                Update {
                    tx_update,
                    chain,
                    ..Update::default()
                },
                80,
            )
            .expect("connects");
        sets.push(wallet.take_changes().expect("confirmed"));
    }
    sets
}

#[tokio::test]
async fn incrementally_saved_change_sets_are_loaded_merged() {
    let (_directory, store) = store().await;
    assert_eq!(store.load(&descriptors(1)).await.expect("readable"), None);
    let mut expected = ChangeSet::default();
    for (n, changes) in (1i64..).zip(change_sets()) {
        assert_eq!(store.save(Some(&changes)).await.expect("saved"), n);
        expected.merge(changes);
        let mut loaded = store
            .load(&descriptors(1))
            .await
            .expect("readable")
            .expect("stored");
        // A removed block is stored as its absence.
        expected.local_chain.blocks.retain(|_, hash| hash.is_some());
        loaded.descriptor.clone_from(&expected.descriptor);
        loaded
            .change_descriptor
            .clone_from(&expected.change_descriptor);
        assert_eq!(loaded, expected, "part {n}");
    }
    assert_eq!(expected.tx_graph.anchors.len(), 2);
    assert!(!expected.tx_graph.txouts.is_empty() && !expected.tx_graph.last_evicted.is_empty());
}

#[tokio::test]
async fn the_loaded_descriptors_are_the_wallets_own() {
    let (_directory, store) = store().await;
    store.save(change_sets().first()).await.expect("saved");
    let loaded = store
        .load(&descriptors(1))
        .await
        .expect("readable")
        .expect("stored");
    let wallet = Wallet::load(&descriptors(1), loaded).expect("loads");
    let first = descriptors(1)
        .address_at(KeychainKind::External, 0)
        .expect("address");
    assert!(wallet.is_own(&first));
}

#[tokio::test]
async fn the_last_revealed_address_index_never_decreases() {
    let (_directory, store) = store().await;
    let sets = change_sets();
    store.save(Some(&sets[0])).await.expect("saved");
    let mut changes = sets[1].clone();
    for (wanted, stored) in [(7, 7), (3, 7), (8, 8)] {
        for index in changes.indexer.last_revealed.values_mut() {
            *index = wanted;
        }
        store.save(Some(&changes)).await.expect("saved");
        let loaded = store
            .load(&descriptors(1))
            .await
            .expect("readable")
            .expect("stored");
        assert!(
            loaded
                .indexer
                .last_revealed
                .values()
                .all(|index| *index == stored)
        );
    }
}

#[tokio::test]
async fn setting_a_label_does_not_change_the_store_revision() {
    let (_directory, store) = store().await;
    let before = store.revision().await.expect("readable");
    let coin = format!("{}:0", "0a".repeat(32));
    store.set_label(&coin, "rent").await.expect("set");
    assert_eq!(store.revision().await.expect("readable"), before);
    let label = store.label(&coin).await.expect("readable");
    assert_eq!(label.as_deref(), Some("rent"));
    assert_eq!(store.label("bcrt1").await.expect("readable"), None);
}

fn draft(n: u8, coins: &[u32], request_id: Option<&str>) -> NewPayment {
    NewPayment {
        response: None,
        request: Request::new(request_id.map(str::to_owned), Purpose::Consolidation),
        is_tracked: false,
        txid: Txid::hash(&[n]),
        raw: None,
        unsigned: None,
        coins: coins
            .iter()
            .map(|vout| OutPoint::new(Txid::hash(b"coin"), *vout))
            .collect(),
        created_at: 1,
        expires_at: Some(2),
    }
}

#[tokio::test]
async fn a_coin_is_reserved_by_one_payment_and_a_conflicting_insert_is_rolled_back() {
    let (_directory, store) = store().await;
    let (first, _) = store
        .insert_payment(&draft(1, &[0, 1], Some("a")), None)
        .await
        .expect("held");
    let second = store
        .insert_payment(&draft(2, &[2, 1], Some("b")), None)
        .await
        .map_err(|e| e.code());
    assert_eq!(second, Err("coin-reserved"));
    assert_eq!(store.reserved().await.expect("readable").len(), 2);
    let found = store.find_request(&draft(2, &[], Some("b")).request).await;
    assert!(found.expect("readable").is_none());
    let same = store
        .insert_payment(&draft(3, &[5], Some("a")), None)
        .await
        .map_err(|e| e.code());
    assert_eq!(same, Err("request-id-taken"));
    store
        .end_payment(first, PaymentState::Released, Some("why"), None)
        .await
        .expect("ended");
    assert!(store.reserved().await.expect("readable").is_empty());
    store
        .insert_payment(&draft(2, &[2, 1], Some("b")), None)
        .await
        .expect("free again");
    let row = store
        .find_payment(first)
        .await
        .expect("readable")
        .expect("kept");
    assert_eq!(
        (row.state, row.error.as_deref()),
        (PaymentState::Released, Some("why"))
    );
}

#[tokio::test]
async fn payments_are_listed_newest_first_by_pages() {
    let (_directory, store) = store().await;
    for n in 0..5 {
        store
            .insert_payment(&draft(n, &[], None), None)
            .await
            .expect("stored");
    }
    let ids = |rows: Vec<PaymentRow>| rows.into_iter().map(|row| row.id).collect::<Vec<_>>();
    assert_eq!(ids(store.payments(None, 2).await.expect("page")), [5, 4]);
    assert_eq!(
        ids(store.payments(Some(4), 10).await.expect("page")),
        [3, 2, 1]
    );
}

#[tokio::test]
async fn a_corrupt_row_is_an_error_that_names_its_table_and_column() {
    let (_directory, store) = store().await;
    for changes in change_sets() {
        store.save(Some(&changes)).await.expect("saved");
    }
    sqlx::query("UPDATE transactions SET raw = x'00'")
        .execute(&mut *store.connection().await.expect("open"))
        .await
        .expect("damaged");
    let error = store
        .load(&descriptors(1))
        .await
        .expect_err("damaged")
        .to_string();
    assert!(
        error.contains("transactions") && error.contains("raw"),
        "{error}"
    );
}

#[tokio::test]
async fn the_database_file_is_private() {
    use std::os::unix::fs::PermissionsExt;
    let (directory, _store) = store().await;
    for entry in std::fs::read_dir(directory.path()).expect("directory") {
        let entry = entry.expect("entry");
        let mode = entry.metadata().expect("file").permissions().mode();
        assert_eq!(mode & 0o077, 0, "{:?}", entry.file_name());
    }
}

#[tokio::test]
async fn the_migration_lists_existing_transactions_by_time() {
    let (_directory, store) = store().await;
    let old = "DROP TABLE payment_list; INSERT INTO transactions (txid, raw, first_seen) VALUES \
        (zeroblob(32), x'00', 30), (unhex(printf('%064d', 1)), x'00', NULL), (unhex(printf('%064d', 2)), x'00', 10), \
        (unhex(printf('%064d', 3)), NULL, 40); \
        INSERT INTO anchors VALUES (unhex(printf('%064d', 1)), zeroblob(32), 5, 20);";
    for script in [
        old,
        include_str!("../../../../migrations/wallet/0008_payment_list.sql"),
    ] {
        sqlx::raw_sql(script)
            .execute(&mut *store.connection().await.expect("open"))
            .await
            .expect("runs");
    }
    let listed = store.payment_list(i64::MAX, 100).await.expect("readable");
    let last_bytes: Vec<u8> = listed
        .iter()
        .map(|it| it.txid.to_byte_array()[31])
        .collect();
    assert_eq!(last_bytes, [0, 1, 2]);
}

#[tokio::test]
async fn the_status_reports_reservations_and_open_payments() {
    let (_directory, store) = store().await;
    let flags = async || {
        let status = store.status().await.expect("readable");
        (status.has_reservations, status.has_open_payments)
    };
    assert_eq!(flags().await, (false, false));
    let (id, _) = store
        .insert_payment(&draft(1, &[], None), None)
        .await
        .expect("stored");
    assert_eq!(flags().await, (false, true));
    store
        .end_payment(id, PaymentState::Released, None, None)
        .await
        .expect("ended");
    for (n, is_tracked) in [(2, false), (3, true)] {
        let signed = NewPayment {
            raw: Some(vec![0]),
            is_tracked,
            ..draft(n, &[0], None)
        };
        store.insert_payment(&signed, None).await.expect("stored");
        assert_eq!(flags().await, (true, true));
        store
            .end_delivery(&[(signed.txid, Ending::Accepted)], None)
            .await
            .expect("settled");
        assert_eq!(flags().await, (false, is_tracked));
    }
}

#[tokio::test]
async fn the_earliest_first_seen_and_the_latest_last_seen_and_last_evicted_are_kept() {
    let (_directory, store) = store().await;
    store.save(change_sets().first()).await.expect("saved");
    let txid = Txid::hash(b"seen");
    for time in [20, 10, 30, 25] {
        let mut changes = ChangeSet::default();
        changes.tx_graph.first_seen.insert(txid, time);
        changes.tx_graph.last_seen.insert(txid, time);
        changes.tx_graph.last_evicted.insert(txid, time + 1);
        store.save(Some(&changes)).await.expect("saved");
    }
    let loaded = store.load(&descriptors(1)).await.expect("readable");
    let graph = loaded.expect("stored").tx_graph;
    let times = [graph.first_seen, graph.last_seen, graph.last_evicted];
    assert_eq!(times.map(|column| column[&txid]), [10, 30, 31]);
}

#[tokio::test]
async fn a_dropped_write_is_rolled_back_before_the_next_use() {
    let (_directory, store) = store().await;
    let written = tokio::sync::Notify::new();
    let write = store.write(async |connection| {
        sqlx::query("UPDATE wallet SET revision = 7")
            .execute(connection)
            .await?;
        written.notify_one();
        std::future::pending::<Result<(), StoreError>>().await
    });
    tokio::select! {
        result = write => panic!("the write ended: {result:?}"),
        () = written.notified() => {}
    }
    assert_eq!(store.revision().await.expect("readable"), 0);
    assert_eq!(store.save(None).await.expect("saved"), 1);
}

#[tokio::test]
async fn closing_a_store_closes_its_clones() {
    let (_directory, store) = store().await;
    store.clone().close().await;
    assert_eq!(
        store.revision().await.map_err(|e| e.code()),
        Err("wallet-closed")
    );
}

#[tokio::test]
async fn a_batch_that_fails_or_is_dropped_stores_nothing() {
    let (_directory, store) = store().await;
    let changes = change_sets().remove(0);
    let failed = store.write(async |_| {
        let mut batch = change_set::statements(Some(&changes), &[])?;
        batch.add("INSERT INTO wallet SELECT * FROM wallet");
        Ok(batch)
    });
    assert!(failed.await.is_err());
    let has_run = tokio::sync::Notify::new();
    let dropped = store.write(async |connection| {
        let mut batch = change_set::statements(Some(&changes), &[])?;
        batch.run(connection).await?;
        has_run.notify_one();
        std::future::pending::<()>().await;
        Ok(batch)
    });
    tokio::select! {
        result = dropped => panic!("the write ended: {result:?}"),
        () = has_run.notified() => {}
    }
    assert!(store.load(&descriptors(1)).await.expect("read").is_none());
    assert_eq!(store.save(Some(&changes)).await.expect("saved"), 1);
}

#[tokio::test]
async fn a_new_database_takes_nothing_from_files_that_a_crash_left() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = |name: &str| directory.path().join(name);
    std::fs::write(file("b.sqlite-wal"), "").expect("written");
    std::fs::write(file("c.sqlite.empty"), "cut off").expect("written");
    for name in ["b.sqlite", "c.sqlite"] {
        let opened = Store::open(&file(name), &descriptors(2), 0, Clock::system()).await;
        opened.expect("opens");
    }
    assert!(!file("c.sqlite.empty").exists());
}
