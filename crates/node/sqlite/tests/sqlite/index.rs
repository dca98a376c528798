//! The transaction index as a node keeps it: its newest part in memory, the rest in the database.

use std::path::Path;

use crate::chain::{blocks, connect, extend, locations, open};
use synod_primitives::Block;
use synod_sqlite::{Maintenance, Reader, SqliteStorage, Store};
use synod_storage::{Batch, Storage as _};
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
        let storage = SqliteStorage::new(writer, reader.clone(), runtime.handle().clone());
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
fn a_reorganisation_takes_transactions_out_of_both_parts() {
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
fn what_was_only_in_memory_is_found_again_at_the_next_start() {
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
