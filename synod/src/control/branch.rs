//! Builds the blocks of a competing branch, as another miner would.

use std::collections::HashSet;

use synod_api::HashHex;
use synod_miner::kernel::{Job, Kernel, Target};
use synod_primitives::{
    Amount, Block, BlockHash, CompactTarget, Header, MerkleRoot, Script, Transaction, TxOut, Txid,
    sha256d,
};

/// The tag in the coinbases of these blocks.
const MARK: &[u8] = b"/reorg/";
/// The prefix of the witness commitment (BIP141).
const COMMITMENT: [u8; 6] = [0x6a, 0x24, 0xaa, 0x21, 0xa9, 0xed];
/// The largest push whose opcode is its length.
const MAX_PLAIN_PUSH: u8 = 75;

/// A block that still needs its parent and its work.
pub(super) struct Draft {
    /// The coinbase of a block of the same height; the new one pays the same scripts.
    pub(super) coinbase: Transaction,
    pub(super) payments: Vec<Transaction>,
    /// The total value of the coinbase.
    pub(super) reward: Amount,
    pub(super) version: i32,
    pub(super) time: u32,
    pub(super) bits: CompactTarget,
}

impl Draft {
    /// Searches the nonce with which the block follows `previous`; `None` if the target is invalid.
    pub(super) fn solve(&self, previous: BlockHash) -> Option<Block> {
        let target = self.bits.to_target().ok()?.to_be_bytes();
        for extra in 0u32.. {
            let block = self.build(previous, extra);
            let mut header = *block.header();
            // Speed: this branch has to outrun the miner.
            let job = Job::new(&header.encode(), Target::from_be_bytes(target));
            if let Some(nonce) = Kernel::fastest().search(&job, 0, u32::MAX) {
                header.nonce = nonce;
                return Some(Block::new(header, block.transactions().to_vec()));
            }
        }
        None
    }

    fn build(&self, previous: BlockHash, extra: u32) -> Block {
        let mut header = Header {
            version: self.version,
            previous_block_hash: previous,
            merkle_root: MerkleRoot::ZERO,
            time: self.time,
            bits: self.bits,
            nonce: 0,
        };
        let mut transactions = vec![self.coinbase.clone()];
        transactions.extend(self.payments.iter().cloned());
        // The coinbase counts as zeros in this root, so any will do.
        let witness_root = Block::new(header, transactions.clone()).witness_root().hash;
        transactions[0] = self.new_coinbase(witness_root, extra);
        let root = Block::new(header, transactions.clone()).merkle_root().hash;
        header.merkle_root = MerkleRoot::from_bytes(root);
        Block::new(header, transactions)
    }

    fn new_coinbase(&self, witness_root: [u8; 32], extra: u32) -> Transaction {
        let known = &self.coinbase;
        let mut inputs = known.inputs().to_vec();
        let mut outputs = known.outputs().to_vec();
        if let Some(input) = inputs.first_mut() {
            let height = height_push(input.script_sig.as_bytes());
            // Derived from the competing block, so the two always differ.
            let own = &known.txid().to_bytes()[..8];
            input.script_sig = Script::new([height, own, &extra.to_le_bytes(), MARK].concat());
            if let Some(reserved) = input.witness.last() {
                let commitment = sha256d(&[&witness_root[..], reserved].concat());
                commit(&mut outputs, &commitment);
            }
        }
        pay(&mut outputs, self.reward);
        Transaction::new(known.version(), inputs, outputs, known.lock_time())
    }
}

/// Returns the height with which a coinbase's script begins (BIP34).
fn height_push(script: &[u8]) -> &[u8] {
    let size = match script.first() {
        Some(length @ 1..=MAX_PLAIN_PUSH) => usize::from(*length) + 1,
        _ => 1,
    };
    script.get(..size).unwrap_or(script)
}

/// Replaces the witness commitment, if any.
fn commit(outputs: &mut [TxOut], commitment: &[u8; 32]) {
    let is_commitment = |it: &&mut TxOut| it.script_pubkey.as_bytes().starts_with(&COMMITMENT);
    if let Some(output) = outputs.iter_mut().rev().find(is_commitment) {
        output.script_pubkey = Script::new([&COMMITMENT[..], commitment].concat());
    }
}

/// Adjusts the largest output so that the total is `reward`.
fn pay(outputs: &mut [TxOut], reward: Amount) {
    let total: i64 = outputs.iter().map(|it| it.value.sat()).sum();
    if let Some(output) = outputs.iter_mut().max_by_key(|it| it.value) {
        output.value = Amount::from_sat(output.value.sat() + reward.sat() - total);
    }
}

/// Selects the transactions of the replaced blocks that are mined again.
#[derive(Default)]
pub(super) struct Choice {
    /// Leaves out all of them.
    pub(super) leaves_all: bool,
    /// The omitted transactions, in chain order.
    left_out: Vec<Txid>,
    /// The same, and what has to be left out.
    dropped: HashSet<Txid>,
}

impl Choice {
    pub(super) fn new(dropped: impl Iterator<Item = Txid>, leaves_all: bool) -> Self {
        Self {
            leaves_all,
            left_out: Vec::new(),
            dropped: dropped.collect(),
        }
    }

    /// Returns what is left out, as the API shows it.
    pub(super) fn left_out_ids(&self) -> Vec<HashHex> {
        let ids = self.left_out.iter();
        ids.map(|it| HashHex::from_internal(it.to_bytes()))
            .collect()
    }

    /// Returns whether a payment is mined again. Descendants of a dropped payment are dropped too.
    pub(super) fn keeps(&mut self, payment: &Transaction) -> bool {
        let spends_dropped = |it: &synod_primitives::TxIn| self.dropped.contains(&it.prevout.txid);
        let is_kept = !self.leaves_all
            && !self.dropped.contains(&payment.txid())
            && !payment.inputs().iter().any(spends_dropped);
        if !is_kept {
            self.dropped.insert(payment.txid());
            self.left_out.push(payment.txid());
        }
        is_kept
    }
}
