//! Carries the transactions that a test has dropped over a restart, after which wallets would broadcast them again.

use bytes::Bytes;
use synod_node_core::{Node, StorageError};
use synod_primitives::Txid;

use crate::locks::read;

/// The record with their ids, 32 bytes each. It is empty while the node runs.
pub(crate) const RECORD: &str = "dropped_transactions";

/// Writes the record when the node stops.
pub(crate) fn save(node: &mut Node) -> Result<(), StorageError> {
    let mempool = node.mempool();
    let txids: Vec<u8> = read(&mempool)
        .dropped()
        .iter()
        .flat_map(|txid| txid.to_bytes())
        .collect();
    if txids.is_empty() {
        return Ok(());
    }
    node.set_record(RECORD, txids.into())
}

/// Drops the transactions of the record again, and empties it.
pub(crate) fn restore(node: &mut Node, record: &[u8]) -> Result<(), StorageError> {
    if record.is_empty() {
        return Ok(());
    }
    for txid in record.as_chunks::<32>().0 {
        node.drop_transaction(Txid::from_bytes(*txid));
    }
    node.set_record(RECORD, Bytes::new())
}
