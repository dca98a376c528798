use futures_util::FutureExt as _;
use synod_chainspec::genesis_block;
use synod_ledger::CoinScript;
use synod_primitives::{Amount, Header, Txid, Work};
use synod_storage::{BlockStatus, HeaderRecord};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::*;
use crate::{Identity, Options, Store};

/// Bytes that the database may take: room for a few small blocks.
const SIZE_LIMIT: u64 = 1 << 20;

struct Fixture {
    storage: SqliteStorage,
    reader: Reader,
    directory: TempDir,
    runtime: Runtime,
}

impl Fixture {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let runtime = Runtime::new().expect("a runtime");
        let identity = Identity {
            network: "regtest".to_owned(),
            chain_id: [1; 32],
            genesis: genesis_block().hash(),
        };
        let options = Options {
            size_limit: SIZE_LIMIT,
            ..Options::default()
        };
        let store = runtime.block_on(Store::open(directory.path(), &identity, &options));
        let Store { writer, reader, .. } = store.expect("opens");
        let storage = SqliteStorage::new(writer, reader.clone());
        Self {
            storage: storage.expect("a thread"),
            reader,
            directory,
            runtime,
        }
    }
}

/// A deferred batch with one block of about `size` bytes.
fn batch(number: u32, size: usize) -> (BlockHash, Batch) {
    let header = Header {
        nonce: number,
        ..*genesis_block().header()
    };
    let mut raw = header.encode().to_vec();
    raw.resize(raw.len() + size, number as u8);
    let hash = header.block_hash();
    let record = HeaderRecord {
        hash,
        header,
        height: Height(number),
        chainwork: Work::ZERO,
        status: BlockStatus::Stored,
        arrival: number.into(),
        transaction_count: 1,
    };
    let batch = Batch {
        headers: vec![record],
        blocks: vec![(hash, raw.into())],
        durability: Durability::Deferred,
        ..Batch::default()
    };
    (hash, batch)
}

fn outpoint(number: u8) -> OutPoint {
    OutPoint::new(Txid::from_bytes([number; 32]), 0)
}

fn coin(sat: i64) -> Coin {
    Coin {
        value: Amount::from_sat(sat),
        script_pubkey: CoinScript::new(&[0x51]),
        height: Height(1),
        is_coinbase: false,
    }
}

fn flush(tip: BlockHash, inserts: &[(u8, i64)], deletes: &[u8]) -> CoinsFlush {
    CoinsFlush {
        tip,
        inserts: inserts
            .iter()
            .map(|(number, sat)| (outpoint(*number), coin(*sat)))
            .collect(),
        deletes: deletes.iter().map(|number| outpoint(*number)).collect(),
    }
}

#[test]
fn a_deferred_commit_is_visible_to_later_reads() {
    let mut fixture = Fixture::new();
    let (first, batch_of_first) = batch(1, 1000);
    let coins = Some(flush(first, &[(1, 10), (2, 20)], &[]));
    let written = fixture.storage.commit(Batch {
        coins,
        ..batch_of_first
    });
    assert_eq!(written, Ok(()));
    let found = fixture
        .storage
        .load_coins(&[outpoint(1), outpoint(2), outpoint(3)]);
    assert_eq!(
        found,
        Ok(vec![(outpoint(1), coin(10)), (outpoint(2), coin(20))])
    );
    let raw = fixture.storage.load_block(first).expect("reads");
    assert_eq!(raw.expect("stored").len(), 1080);
}

#[test]
fn deferred_commits_on_a_full_disk_stay_queued_and_the_next_commit_reports_the_error() {
    let mut fixture = Fixture::new();
    let (first, batch_of_first) = batch(1, 1000);
    let coins = Some(flush(first, &[(1, 10), (2, 20), (3, 30)], &[]));
    let small = Batch {
        coins,
        ..batch_of_first
    };
    assert_eq!(fixture.storage.commit(small), Ok(()));

    let (second, batch_of_second) = batch(2, 2 * SIZE_LIMIT as usize);
    let coins = Some(flush(second, &[(1, 11), (4, 40)], &[2]));
    let large = Batch {
        coins,
        ..batch_of_second
    };
    assert_eq!(fixture.storage.commit(large), Ok(()), "nobody waits for it");

    let (third, batch_of_third) = batch(3, 1000);
    let coins = Some(flush(third, &[(2, 22)], &[4]));
    let after = Batch {
        coins,
        ..batch_of_third
    };
    let refused = fixture.storage.commit(after);
    assert!(matches!(refused, Err(StorageError::Full(_))), "{refused:?}");

    for (hash, size) in [
        (first, 1080),
        (second, 80 + 2 * SIZE_LIMIT as usize),
        (third, 1080),
    ] {
        let raw = fixture.storage.load_block(hash).expect("reads");
        assert_eq!(raw.expect("kept").len(), size);
    }
    let asked: Vec<OutPoint> = (1..=4).map(outpoint).collect();
    let found = fixture.storage.load_coins(&asked);
    let expected = [(1, 11), (2, 22), (3, 30)].map(|(number, sat)| (outpoint(number), coin(sat)));
    assert_eq!(found, Ok(expected.to_vec()));
    let retried = fixture.storage.retry();
    assert!(matches!(retried, Err(StorageError::Full(_))), "{retried:?}");
}

#[test]
fn a_subtree_has_all_later_headers_or_is_reported_as_damaged() {
    for lost_id in [3, 4] {
        let mut fixture = Fixture::new();
        let mut records = Vec::new();
        for number in 1..=4 {
            let (_, mut batch) = batch(number, 0);
            batch.blocks.clear();
            records.extend(batch.headers.clone());
            fixture.storage.commit(batch).expect("written");
        }
        let root = records[1].hash;
        assert_eq!(
            fixture.storage.load_subtree(root).expect("read"),
            records[1..]
        );

        let path = fixture.directory.path().join(crate::DATABASE_FILE);
        let other = rusqlite::Connection::open(path).expect("opens");
        other
            .execute("DELETE FROM headers WHERE id = ?", [lost_id])
            .expect("deleted");
        let read = fixture.storage.load_subtree(root);
        assert!(matches!(read, Err(StorageError::Corrupt(_))), "{read:?}");
    }
}

/// After a failed start, a program shuts its runtime down while the chain thread is still working.
#[test]
fn storage_works_after_the_runtime_that_opened_it_has_shut_down() {
    let mut fixture = Fixture::new();
    drop(fixture.runtime);
    let (hash, batch) = batch(1, 1000);
    let raw = batch.blocks[0].1.clone();
    assert_eq!(fixture.storage.commit(batch), Ok(()));
    assert_eq!(fixture.storage.load_block(hash), Ok(Some(raw)));
}

#[test]
fn clients_that_hold_every_connection_do_not_stop_the_storage() {
    let mut fixture = Fixture::new();
    let hold = |_| fixture.runtime.block_on(fixture.reader.snapshot());
    let held: Result<Vec<_>, _> = (0..Options::default().read_connections).map(hold).collect();
    let held = held.expect("free connections");
    // Too large for a lookup, which needs no pool.
    let (hash, batch) = batch(1, 20_000);
    fixture.storage.load().expect("loads");
    fixture.storage.commit(batch).expect("commits");
    fixture.storage.retry().expect("written");
    assert!(fixture.storage.load_block(hash).expect("reads").is_some());
    assert_eq!(
        fixture.storage.load_coins(&[outpoint(1)]).expect("reads"),
        []
    );
    // A connection returns to its pool in a task.
    let _context = fixture.runtime.enter();
    drop(held);
}

#[test]
fn lookups_do_not_wait_for_the_connections_of_long_reads() {
    let mut fixture = Fixture::new();
    let (hash, batch) = batch(1, 100);
    let raw = batch.blocks[0].1.clone();
    fixture.storage.commit(batch).expect("commits");
    fixture.storage.retry().expect("written");
    let reader = &fixture.reader;
    fixture.runtime.block_on(async {
        let mut held = Vec::new();
        for _ in 0..Options::default().read_connections {
            held.push(reader.snapshot().await.expect("a free connection"));
        }
        assert_eq!(reader.header(hash).await.expect("reads").hash, hash);
        let range = reader.block_range(hash, 4..80).await.expect("reads");
        assert_eq!(range, Some(raw.slice(4..80)));
        assert_eq!(reader.block(hash).await.expect("reads"), Some(raw));
        let location = reader.transaction_location(outpoint(1).txid).await;
        assert_eq!(location.expect("reads"), None);
        reader.active_hash(Height(0)).await.expect("reads");
        reader.index_progress().await.expect("reads");
    });
}

#[test]
fn scans_take_one_connection_in_all() {
    let fixture = Fixture::new();
    let reader = &fixture.reader;
    fixture.runtime.block_on(async {
        let connections = Options::default().read_connections;
        let scan = |_| Box::pin(reader.scan_coins(|_, _| Ok(())));
        let mut scans: Vec<_> = (0..connections).map(scan).collect();
        // Each scan asks for what it needs, and is then left waiting with it.
        for scan in &mut scans {
            assert!(scan.as_mut().now_or_never().is_none());
        }
        let mut held = Vec::new();
        for _ in 1..connections {
            held.push(reader.snapshot().await.expect("a free connection"));
        }
    });
}
