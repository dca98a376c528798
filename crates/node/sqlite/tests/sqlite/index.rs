//! Lookups as a node makes them: old headers, and the transaction index, whose newest part is in memory.

use std::path::Path;

use crate::chain::{blocks, connect, extend, identity, locations, open};
use synod_primitives::{Block, BlockHash};
use synod_sqlite::{DATABASE_FILE, Maintenance, Options, Reader, SqliteStorage, Store};
use synod_storage::{Batch, Storage as _, StorageError};
use tokio::runtime::Runtime;

/// A store as a node has it.
struct Node {
    storage: SqliteStorage,
    reader: Reader,
    maintenance: Maintenance,
    runtime: Runtime,
}

impl Node {
    fn start(directory: &Path) -> Self {
        let runtime = Runtime::new().expect("a runtime");
        let Store {
            writer,
            reader,
            maintenance,
            ..
        } = runtime.block_on(open(directory));
        let storage = SqliteStorage::new(writer, reader.clone());
        let mut storage = storage.expect("a thread");
        storage.load().expect("loads");
        Self {
            storage,
            reader,
            maintenance,
            runtime,
        }
    }

    /// Connects `chain[first..]` block by block.
    fn connect(&mut self, chain: &[Block], first: usize) {
        for height in first..chain.len() {
            let batch = Batch {
                coins: None,
                ..connect(&chain[..=height], height).core
            };
            self.storage.commit(batch).expect("commits");
            let status = self.runtime.block_on(self.reader.status()).expect("reads");
            assert_eq!(status.transactions_tip, Some(chain[height].hash()));
        }
    }

    /// Checks that the transactions of some blocks are found where they are, or not at all.
    fn assert_found(&self, blocks: &[Block], is_active: bool) {
        for (txid, location) in blocks.iter().flat_map(locations) {
            let found = self
                .runtime
                .block_on(self.reader.transaction_location(txid));
            assert_eq!(found.expect("reads"), is_active.then_some(location));
        }
    }

    fn commits(&self) -> u64 {
        self.runtime
            .block_on(self.reader.status())
            .expect("reads")
            .commits
    }
}

#[test]
fn a_block_takes_one_commit_and_its_transactions_are_found_at_once() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start(directory.path());
    // More blocks than stay in memory.
    let chain = blocks(249, 2);
    let before = node.commits();
    node.connect(&chain, 0);
    assert_eq!(node.commits() - before, 250 + 2);
    node.assert_found(&chain, true);
}

#[test]
fn a_reorganization_removes_transactions_from_the_memory_and_disk_indexes() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start(directory.path());
    let old = blocks(6, 3);
    node.connect(&old[..4], 0);
    // As at a start, all goes into the database.
    node.storage.load().expect("loads");
    node.connect(&old, 4);
    let new = extend(old[..2].to_vec(), 8, 1, 3);
    node.connect(&new, 2);
    node.assert_found(&old[2..], false);
    node.assert_found(&new, true);
}

#[test]
fn unflushed_index_entries_are_rebuilt_at_startup() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start(&directory.path().join("node"));
    let chain = blocks(5, 3);
    node.connect(&chain, 0);
    // A copy has what a crash would leave.
    let copy = directory.path().join("copy");
    node.runtime
        .block_on(node.maintenance.backup(&copy))
        .expect("copies");
    Node::start(&copy).assert_found(&chain, true);
}

#[test]
fn a_node_starts_without_space_for_its_index() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start(&directory.path().join("node"));
    node.connect(&blocks(20, 50), 0);
    let (copy, runtime) = (directory.path().join("copy"), &node.runtime);
    runtime
        .block_on(node.maintenance.backup(&copy))
        .expect("copies");
    let full = Options {
        size_limit: copy.join(DATABASE_FILE).metadata().expect("a file").len(),
        ..Options::default()
    };
    let store = runtime
        .block_on(Store::open(&copy, &identity(), &full))
        .expect("opens");
    let mut storage = SqliteStorage::new(store.writer, store.reader).expect("a thread");
    assert_eq!(
        storage.load().expect("loads").tip,
        node.storage.load().expect("loads").tip
    );
}

#[test]
fn old_headers_are_read_by_hash_and_height_and_damage_is_reported() {
    let directory = tempfile::tempdir().expect("a directory");
    let chain = blocks(5, 2);
    let hashes: Vec<_> = chain.iter().map(Block::hash).collect();
    let mut node = Node::start(directory.path());
    node.connect(&chain, 0);
    let storage = &mut node.storage;
    let active = storage.load_active(2..chain.len() as u32).expect("reads");
    assert!(active.iter().map(|record| &record.hash).eq(&hashes[2..]));
    assert_eq!(storage.load_subtree(hashes[2]).expect("reads"), active);
    assert_eq!(storage.load_header(hashes[2]), Ok(Some(active[0].clone())));
    assert_eq!(storage.load_header(BlockHash::ZERO), Ok(None));

    let database = rusqlite::Connection::open(directory.path().join(DATABASE_FILE)).expect("opens");
    let damage = "DELETE FROM active_chain WHERE height = 1;
        UPDATE active_chain SET header_id = 1 WHERE height = 2;
        UPDATE headers SET arrival = 99 WHERE height = 3";
    database.execute_batch(damage).expect("writes");
    for height in 1..=3 {
        let result = storage.load_active(height..height + 1);
        assert!(
            matches!(result, Err(StorageError::Corrupt(_))),
            "{result:?}"
        );
    }
}
