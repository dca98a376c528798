//! A transaction of the mempool.

use std::sync::Arc;

use synod_primitives::{Script, Transaction, TxOut, sha256};

use crate::kv::{KvWrite, payload_of};

/// Sequence numbers up to this one allow a replacement (BIP125).
const MAX_REPLACEABLE_SEQUENCE: u32 = 0xffff_fffd;

/// Returns the key under which everything about a locking script is found.
pub fn script_key(script: &Script) -> [u8; 32] {
    sha256(script.as_bytes())
}

/// An unconfirmed transaction with what its inputs spend.
#[derive(Clone, Debug)]
pub struct PoolEntry {
    /// The transaction.
    pub transaction: Transaction,
    /// What each input spends, in the inputs' order.
    pub prevouts: Vec<TxOut>,
    /// Its fee.
    pub fee_sat: i64,
    /// Unix seconds at which the explorer saw it first.
    pub seen_at: i64,
    /// Its place in the order of arrival.
    pub arrival: u64,
    /// The scripts that it pays or spends from, each once.
    pub scripts: Vec<[u8; 32]>,
    /// What it writes to a key-value store.
    pub(crate) write: Option<Arc<KvWrite>>,
}

impl PoolEntry {
    /// Makes an entry; the view gives it its arrival number.
    pub fn new(transaction: &Transaction, prevouts: Vec<TxOut>, seen_at: i64) -> Self {
        let sum = |outputs: &[TxOut]| {
            outputs
                .iter()
                .fold(0i64, |sum, output| sum.saturating_add(output.value.sat()))
        };
        let transaction = transaction.detach();
        let fee_sat = sum(&prevouts) - sum(transaction.outputs());
        let mut scripts: Vec<_> = prevouts
            .iter()
            .chain(transaction.outputs())
            .filter(|output| !synod_script::is_unspendable(output.script_pubkey.as_bytes()))
            .map(|output| script_key(&output.script_pubkey))
            .collect();
        scripts.sort_unstable();
        scripts.dedup();
        let write = payload_of(&transaction).zip(prevouts.first());
        let write = write.map(|(payload, spent)| KvWrite {
            txid: transaction.txid(),
            author: spent.script_pubkey.as_bytes().to_vec(),
            payload,
        });
        Self {
            transaction,
            prevouts,
            fee_sat,
            seen_at,
            arrival: 0,
            scripts,
            write: write.map(Arc::new),
        }
    }

    /// The virtual size in vbytes.
    pub fn vsize(&self) -> u64 {
        self.transaction.weight().vsize()
    }

    /// The fee rate in satoshis a vbyte, of this transaction alone.
    pub fn fee_rate(&self) -> f64 {
        self.fee_sat as f64 / self.vsize().max(1) as f64
    }

    /// What the transaction adds to and takes from a script: sums of outputs and of inputs.
    pub fn effect_on(&self, script: &[u8; 32]) -> (Flow, Flow) {
        let flow = |outputs: &[TxOut]| {
            let matching = outputs
                .iter()
                .filter(|output| script_key(&output.script_pubkey) == *script);
            matching.fold(Flow::default(), |flow, output| Flow {
                count: flow.count + 1,
                sat: flow.sat + output.value.sat(),
            })
        };
        (flow(self.transaction.outputs()), flow(&self.prevouts))
    }
}

/// Outputs of one script: how many and how much.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Flow {
    pub count: i64,
    pub sat: i64,
}

/// Returns whether an input signals that the transaction may be replaced (BIP125).
pub fn is_replaceable(transaction: &Transaction) -> bool {
    transaction
        .inputs()
        .iter()
        .any(|input| input.sequence <= MAX_REPLACEABLE_SEQUENCE)
}
