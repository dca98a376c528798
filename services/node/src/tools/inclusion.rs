//! Verifies that a transaction is in a block, for the proofs of records and payments.

use anyhow::{Result, ensure};
use bytes::Bytes;
use synod_api::{HashHex, HexBytes};
use synod_primitives::{Header, Transaction, Txid, sha256d};

use super::check_finality::decode_header;

/// Verifies the Merkle path from a transaction to a header, and returns that header.
pub(super) fn verify(
    transaction: &Transaction,
    position: u32,
    path: &[HashHex],
    header: &HexBytes,
) -> Result<Header> {
    // Security: the two hashes below an inner node can pose as a transaction that no block contains.
    ensure!(
        transaction.stripped_size() != 64,
        "its transaction has 64 bytes, so it may be an inner node of the Merkle tree"
    );
    let header = decode_header(header)?;
    ensure!(
        merkle_root(transaction.txid(), position, path)? == header.merkle_root.to_bytes(),
        "its Merkle path does not lead from the transaction to the header"
    );
    Ok(header)
}

pub(super) fn decode(bytes: &[u8]) -> Result<Transaction> {
    Ok(Transaction::decode(&Bytes::copy_from_slice(bytes))?)
}

/// Follows the path to the root. The proof does not state the size of the tree, so each step is checked instead.
fn merkle_root(txid: Txid, mut position: u32, path: &[HashHex]) -> Result<[u8; 32]> {
    let mut hash = txid.to_bytes();
    for sibling in path.iter().map(|it| it.to_internal()) {
        let is_left = position.is_multiple_of(2);
        // Security: the last hash of an odd row is paired with itself; its copy is at no position (CVE-2012-2459).
        ensure!(
            is_left || sibling != hash,
            "its position is past the block's last transaction"
        );
        let pair = if is_left {
            [hash, sibling]
        } else {
            [sibling, hash]
        };
        // Security: a transaction of 64 bytes can pose as two hashes, one of a forged transaction (CVE-2017-12842).
        // Two real hashes are a transaction once in a billion times.
        ensure!(
            decode(pair.as_flattened()).is_err(),
            "its Merkle path passes through a transaction of 64 bytes"
        );
        (hash, position) = (sha256d(pair.as_flattened()), position / 2);
    }
    ensure!(
        position == 0,
        "its position is too high for its Merkle path"
    );
    Ok(hash)
}
