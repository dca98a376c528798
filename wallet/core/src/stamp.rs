//! Document timestamps: a Merkle tree over the hashes of files, whose root a transaction publishes, and a receipt for each file.
//!
//! A receipt is an OpenTimestamps proof: operations that lead from the file's SHA-256 to the tree's root and, once the
//! transaction is confirmed, on through the transaction to the Merkle root of a block.

mod codec;
#[cfg(test)]
mod tests;

use bdk_wallet::bitcoin::{
    OutPoint, ScriptBuf, Transaction, TxMerkleNode, Txid, Witness,
    consensus::{deserialize, serialize},
    hashes::{Hash as _, sha256},
};
use opentimestamps::op::Op;

use crate::keys::AccountKeys;

/// The largest receipt, in bytes. One with the largest transaction and the deepest trees has less than half of this.
pub const MAX_RECEIPT_BYTES: usize = 16 * 1024;
/// The largest operand and the largest result of an operation, in bytes (OpenTimestamps: `MAX_RESULT_LENGTH`).
const MAX_MESSAGE_BYTES: usize = 4096;
/// The most operations before the locator, and after it. OpenTimestamps' readers accept 256 steps in all.
const MAX_OPERATIONS: usize = 120;

const NONCE_DOMAIN: &[u8] = b"synod/stamp/nonce";

type Nonce = [u8; 16];

/// Why a receipt cannot be read or made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StampError {
    /// The bytes are not an OpenTimestamps proof.
    #[error("invalid receipt: {0}")]
    Malformed(&'static str),
    /// The proof uses parts of the format that this program does not write.
    #[error("unsupported receipt: {0}; it was not written by `stamp`")]
    Unsupported(&'static str),
    /// The proof would exceed the limits of the format.
    #[error(
        "the proof exceeds the receipt format's limits ({MAX_MESSAGE_BYTES} bytes of transaction, {MAX_OPERATIONS} operations)"
    )]
    TooLarge,
    /// The transaction does not publish the root.
    #[error("the transaction does not contain the timestamp")]
    NotCommitted,
    /// There is no file to stamp.
    #[error("there is no file to stamp")]
    Empty,
    /// The operating system has no randomness for the nonces.
    #[error("the system's random generator failed")]
    NoRandomness,
}

/// The Merkle tree over the files of one transaction.
///
/// Security: a leaf is the hash of a file's hash and a secret nonce, so the siblings in a receipt reveal nothing about other
/// files, not even to someone who can guess them.
#[derive(Debug, Clone)]
pub struct Batch {
    files: Vec<(sha256::Hash, Nonce)>,
    /// The levels below the root, leaves first. The last node of an odd level moves up unchanged.
    levels: Vec<Vec<sha256::Hash>>,
    root: sha256::Hash,
}

impl Batch {
    /// Builds the tree over the SHA-256 hashes of files.
    ///
    /// # Errors
    /// When there are none, or the system has no randomness.
    pub fn new(digests: &[sha256::Hash]) -> Result<Self, StampError> {
        let mut nonces = vec![Nonce::default(); digests.len()];
        getrandom::fill(nonces.as_flattened_mut()).map_err(|_| StampError::NoRandomness)?;
        Self::with_nonces(digests.iter().copied().zip(nonces).collect())
    }

    /// Builds the same tree each time that a request is repeated. The nonces are derived from the wallet's private key.
    ///
    /// # Errors
    /// When there are no hashes.
    pub fn for_request(
        digests: &[sha256::Hash],
        request_id: &str,
        keys: &AccountKeys,
    ) -> Result<Self, StampError> {
        let files = (0_u64..).zip(digests).map(|(position, digest)| {
            let input = [
                &position.to_le_bytes()[..],
                &digest[..],
                request_id.as_bytes(),
            ]
            .concat();
            let secret = keys.keyed_hash(NONCE_DOMAIN, sha256::Hash::hash(&input).as_byte_array());
            let nonce: Nonce = std::array::from_fn(|at| secret[at]);
            (*digest, nonce)
        });
        Self::with_nonces(files.collect())
    }

    fn with_nonces(files: Vec<(sha256::Hash, Nonce)>) -> Result<Self, StampError> {
        let join = |left: &[u8], right: &[u8]| sha256::Hash::hash(&[left, right].concat());
        let leaves = files.iter().map(|(digest, nonce)| join(&digest[..], nonce));
        let (mut levels, mut level) = (Vec::new(), leaves.collect::<Vec<_>>());
        while level.len() > 1 {
            let above = level.chunks(2).map(|pair| match pair {
                [left, right] => join(&left[..], &right[..]),
                odd => odd[0],
            });
            let above = above.collect();
            levels.push(std::mem::replace(&mut level, above));
        }
        let root = *level.first().ok_or(StampError::Empty)?;
        Ok(Self {
            files,
            levels,
            root,
        })
    }

    /// Returns the root, which the transaction publishes.
    pub fn root(&self) -> sha256::Hash {
        self.root
    }

    /// Returns the pending receipt of the file at a position.
    ///
    /// # Panics
    /// When the batch has no such position.
    pub fn receipt(&self, position: usize, locator: Locator) -> Receipt {
        let (digest, nonce) = self.files[position];
        let mut path = vec![Op::Append(nonce.to_vec()), Op::Sha256];
        for (depth, level) in self.levels.iter().enumerate() {
            let position = position >> depth;
            if let Some(sibling) = level.get(position ^ 1) {
                path.extend([join_sibling(position, &sibling[..]), Op::Sha256]);
            }
        }
        Receipt {
            digest,
            path,
            stamp: Stamp {
                root: self.root,
                locator,
            },
            block: None,
        }
    }
}

/// Where to look for the transaction of a timestamp.
///
/// It names a coin and not a txid, because a fee bump changes the txid, and so does signing inputs without SegWit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Locator {
    /// A coin that the transaction spends.
    pub input: OutPoint,
    /// The network's chain id, unless it was unknown.
    pub chain_id: Option<[u8; 32]>,
}

/// What the receipts of one batch share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Stamp {
    /// The root of the batch.
    pub root: sha256::Hash,
    /// Where its transaction is.
    pub locator: Locator,
}

impl Stamp {
    /// Returns whether a transaction publishes the root.
    pub fn is_in(&self, transaction: &Transaction) -> bool {
        let script = ScriptBuf::new_op_return(self.root.to_byte_array());
        transaction
            .output
            .iter()
            .any(|it| it.script_pubkey == script)
    }

    /// Returns the proof that leads from the root through a transaction and its Merkle branch to a block. The branch lists the
    /// siblings from the bottom, and `position` is the transaction's index in the block.
    ///
    /// # Errors
    /// [`StampError::NotCommitted`]; [`StampError::TooLarge`] for a branch that no block has.
    pub fn prove(
        &self,
        transaction: &Transaction,
        (position, branch): (usize, &[Txid]),
        height: u32,
    ) -> Result<BlockProof, StampError> {
        if branch.len() >= u32::BITS as usize {
            return Err(StampError::TooLarge);
        }
        let mut stripped = transaction.clone();
        for input in &mut stripped.input {
            input.witness = Witness::new();
        }
        let (bytes, root) = (serialize(&stripped), &self.root[..]);
        let start = bytes.windows(root.len()).position(|it| it == root);
        let start = start.filter(|_| self.is_in(transaction));
        let start = start.ok_or(StampError::NotCommitted)?;
        let mut operations = vec![
            Op::Prepend(bytes[..start].to_vec()),
            Op::Append(bytes[start + root.len()..].to_vec()),
            Op::Sha256,
            Op::Sha256,
        ];
        for (depth, sibling) in branch.iter().enumerate() {
            let join = join_sibling(position >> depth, &sibling[..]);
            operations.extend([join, Op::Sha256, Op::Sha256]);
        }
        BlockProof::new(self.root, operations, height)
    }
}

/// The path from the root of a batch to a block. It proves nothing until `merkle_root` is found in the header at `height`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockProof {
    operations: Vec<Op>,
    /// The block's height.
    pub height: u32,
    /// The result of the path.
    pub merkle_root: TxMerkleNode,
    /// The transaction that the path leads through, if it begins with one.
    pub txid: Option<Txid>,
}

impl BlockProof {
    fn new(root: sha256::Hash, operations: Vec<Op>, height: u32) -> Result<Self, StampError> {
        let unhashed = operations.split(|it| *it == Op::Sha256).next();
        let transaction = execute(root, unhashed.unwrap_or_default());
        let transaction = deserialize::<Transaction>(&transaction).ok();
        Ok(Self {
            height,
            merkle_root: TxMerkleNode::from_byte_array(hash_of(root, &operations)?.to_byte_array()),
            txid: transaction.map(|it| it.compute_txid()),
            operations,
        })
    }
}

/// The timestamp of one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    digest: sha256::Hash,
    /// The operations from the digest to the root.
    path: Vec<Op>,
    stamp: Stamp,
    block: Option<BlockProof>,
}

impl Receipt {
    /// Returns the SHA-256 of the file.
    pub fn digest(&self) -> sha256::Hash {
        self.digest
    }

    /// Returns the root that the file's hash leads to, and where it is published.
    pub fn stamp(&self) -> Stamp {
        self.stamp
    }

    /// Returns the path to a block; `None` while the receipt is pending.
    pub fn block(&self) -> Option<&BlockProof> {
        self.block.as_ref()
    }

    /// Returns the receipt with another path to a block, which [`Stamp::prove`] made for its root.
    ///
    /// # Errors
    /// [`StampError::TooLarge`] when the format cannot hold the transaction; [`StampError::NotCommitted`] for the path of
    /// another root.
    pub fn complete(&self, block: &BlockProof) -> Result<Self, StampError> {
        check_limits(&block.operations)?;
        if hash_of(self.stamp.root, &block.operations)?[..] != block.merkle_root[..] {
            return Err(StampError::NotCommitted);
        }
        Ok(Self {
            block: Some(block.clone()),
            ..self.clone()
        })
    }
}

/// Returns the operation that joins the node at a position with its sibling.
fn join_sibling(position: usize, sibling: &[u8]) -> Op {
    if position.is_multiple_of(2) {
        Op::Append(sibling.to_vec())
    } else {
        Op::Prepend(sibling.to_vec())
    }
}

/// Checks a path that starts at a hash against the limits of the format, without executing it.
fn check_limits(operations: &[Op]) -> Result<(), StampError> {
    let mut length = sha256::Hash::LEN;
    let fits = operations.iter().all(|operation| {
        length = match operation {
            Op::Append(bytes) | Op::Prepend(bytes) => length + bytes.len(),
            _ => sha256::Hash::LEN,
        };
        length <= MAX_MESSAGE_BYTES
    });
    (fits && operations.len() <= MAX_OPERATIONS)
        .then_some(())
        .ok_or(StampError::TooLarge)
}

fn execute(start: sha256::Hash, operations: &[Op]) -> Vec<u8> {
    let start = start[..].to_vec();
    operations
        .iter()
        .fold(start, |message, it| it.execute(&message))
}

fn hash_of(start: sha256::Hash, operations: &[Op]) -> Result<sha256::Hash, StampError> {
    sha256::Hash::from_slice(&execute(start, operations))
        .map_err(|_| StampError::Malformed("a path does not end in a hash"))
}
