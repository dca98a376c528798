//! The JSON of the Esplora API; field names and what is left out are exactly Esplora's.

use serde::Serialize;
use synod_explorer_index::explore::{Outspend, ScriptUse, TxStatus, TxView, Unspent};
use synod_explorer_index::store::{BlockRecord, ScriptStats};
use synod_primitives::{Transaction, TxIn, TxOut, hex};
use synod_script::{Asm, esplora_type};
use utoipa::ToSchema;

use super::scripts::{address_of, inner_scripts};

/// A transaction.
#[derive(Serialize, ToSchema)]
#[schema(as = Tx)]
pub(crate) struct TxBody {
    /// The transaction's id.
    txid: String,
    /// The version, signed.
    version: i32,
    /// The lock time: a height, or a Unix time if at least 500,000,000.
    locktime: u32,
    /// The inputs.
    vin: Vec<VinBody>,
    /// The outputs.
    vout: Vec<VoutBody>,
    /// The size in bytes, including witness data.
    size: usize,
    /// Weight units.
    weight: u64,
    /// The fee in satoshis; 0 for a coinbase transaction.
    fee: i64,
    /// Its status.
    status: StatusBody,
}

/// An input.
#[derive(Serialize, ToSchema)]
#[schema(as = Vin)]
pub(crate) struct VinBody {
    /// The transaction whose output is spent.
    txid: String,
    /// The index of the spent output.
    vout: u32,
    /// The spent output; null in a coinbase transaction.
    prevout: Option<VoutBody>,
    /// The unlocking script in hex.
    scriptsig: String,
    /// The unlocking script in assembly notation.
    scriptsig_asm: String,
    /// The witness items in hex; omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    witness: Vec<String>,
    /// True in a coinbase transaction.
    is_coinbase: bool,
    /// The sequence number.
    sequence: u32,
    /// The redeem script of a P2SH input in assembly notation.
    #[serde(skip_serializing_if = "Option::is_none")]
    inner_redeemscript_asm: Option<String>,
    /// The witness script of a P2WSH input in assembly notation.
    #[serde(skip_serializing_if = "Option::is_none")]
    inner_witnessscript_asm: Option<String>,
}

/// An output.
#[derive(Serialize, ToSchema)]
#[schema(as = Vout)]
pub(crate) struct VoutBody {
    /// The locking script in hex.
    scriptpubkey: String,
    /// The locking script in assembly notation.
    scriptpubkey_asm: String,
    /// The script type.
    scriptpubkey_type: &'static str,
    /// The address, where the script has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    scriptpubkey_address: Option<String>,
    /// The value in satoshis.
    value: i64,
}

/// The confirmation status of a transaction; the block fields are present only when it is confirmed.
#[derive(Serialize, ToSchema)]
#[schema(as = TxStatus)]
pub(crate) struct StatusBody {
    /// True on the active chain.
    confirmed: bool,
    /// The block's height.
    #[serde(skip_serializing_if = "Option::is_none")]
    block_height: Option<u32>,
    /// The block's hash.
    #[serde(skip_serializing_if = "Option::is_none")]
    block_hash: Option<String>,
    /// The block's time in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    block_time: Option<u32>,
}

/// The input that spends an output.
#[derive(Serialize, ToSchema)]
#[schema(as = Outspend)]
pub(crate) struct OutspendBody {
    /// True when a transaction of the chain or the mempool spends it.
    spent: bool,
    /// That transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    txid: Option<String>,
    /// The index of its input.
    #[serde(skip_serializing_if = "Option::is_none")]
    vin: Option<u32>,
    /// The status of the spending transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<StatusBody>,
}

/// A block without its transactions.
#[derive(Serialize, ToSchema)]
#[schema(as = Block)]
pub(crate) struct BlockBody {
    /// The hash.
    pub(crate) id: String,
    /// The height.
    pub(crate) height: u32,
    /// The version, signed.
    version: i32,
    /// The header's time in Unix seconds.
    pub(crate) timestamp: u32,
    /// The number of transactions.
    tx_count: u32,
    /// The size in bytes, including witness data.
    size: u64,
    /// Weight units.
    weight: u64,
    /// The Merkle root.
    merkle_root: String,
    /// The previous block's hash; null for the genesis block.
    previousblockhash: Option<String>,
    /// The median time past, in Unix seconds.
    mediantime: u32,
    /// The nonce.
    nonce: u32,
    /// The compact target as a number.
    bits: u32,
    /// The difficulty, relative to the minimum of Bitcoin's mainnet.
    difficulty: f64,
}

/// Totals of a script's outputs.
#[derive(Serialize, ToSchema)]
#[schema(as = Stats)]
pub(crate) struct StatsBody {
    /// The number of transactions that involve the script.
    tx_count: i64,
    /// The number of outputs that pay to it.
    funded_txo_count: i64,
    /// Their sum in satoshis.
    funded_txo_sum: i64,
    /// The number of its outputs that are spent.
    spent_txo_count: i64,
    /// Their sum in satoshis.
    spent_txo_sum: i64,
}

/// The totals of an address or script.
#[derive(Serialize, ToSchema)]
#[schema(as = ScriptStats)]
pub(crate) struct UseBody {
    /// The address, in responses for an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    /// The script hash, in responses for a script.
    #[serde(skip_serializing_if = "Option::is_none")]
    scripthash: Option<String>,
    /// Over the active chain.
    chain_stats: StatsBody,
    /// Over the mempool.
    mempool_stats: StatsBody,
}

/// An unspent output.
#[derive(Serialize, ToSchema)]
#[schema(as = Utxo)]
pub(crate) struct UtxoBody {
    /// Its transaction.
    txid: String,
    /// Its index.
    vout: u32,
    /// The status of its transaction.
    status: StatusBody,
    /// Its value in satoshis.
    value: i64,
}

impl TxBody {
    pub(crate) fn of(view: &TxView) -> Self {
        let tx = &view.transaction;
        let inputs = tx.inputs().iter().zip(&view.prevouts);
        Self {
            txid: tx.txid().to_string(),
            version: tx.version(),
            locktime: tx.lock_time(),
            vin: inputs
                .map(|(input, prevout)| VinBody::of(tx, input, prevout.as_ref()))
                .collect(),
            vout: tx.outputs().iter().map(VoutBody::of).collect(),
            size: tx.size(),
            weight: tx.weight().0,
            fee: view.fee_sat,
            status: StatusBody::of(&view.status),
        }
    }

    pub(crate) fn list(views: &[TxView]) -> Vec<Self> {
        views.iter().map(Self::of).collect()
    }
}

impl VinBody {
    fn of(transaction: &Transaction, input: &TxIn, prevout: Option<&TxOut>) -> Self {
        let inner = inner_scripts(input, prevout);
        Self {
            txid: input.prevout.txid.to_string(),
            vout: input.prevout.vout,
            prevout: prevout.map(VoutBody::of),
            scriptsig: hex::encode(input.script_sig.as_bytes()),
            scriptsig_asm: Asm(input.script_sig.as_bytes()).to_string(),
            witness: input.witness.iter().map(hex::encode).collect(),
            is_coinbase: transaction.is_coinbase(),
            sequence: input.sequence,
            inner_redeemscript_asm: inner.redeem.map(|script| Asm(&script).to_string()),
            inner_witnessscript_asm: inner.witness.map(|script| Asm(&script).to_string()),
        }
    }
}

impl VoutBody {
    pub(crate) fn of(output: &TxOut) -> Self {
        let script = output.script_pubkey.as_bytes();
        Self {
            scriptpubkey: hex::encode(script),
            scriptpubkey_asm: Asm(script).to_string(),
            scriptpubkey_type: esplora_type(script),
            scriptpubkey_address: address_of(script),
            value: output.value.sat(),
        }
    }
}

impl StatusBody {
    pub(crate) const UNCONFIRMED: Self = Self {
        confirmed: false,
        block_height: None,
        block_hash: None,
        block_time: None,
    };

    pub(crate) fn of(status: &TxStatus) -> Self {
        match status {
            TxStatus::Confirmed {
                number,
                block,
                time,
            } => Self {
                confirmed: true,
                block_height: Some(number.height()),
                block_hash: Some(block.to_string()),
                block_time: Some(*time),
            },
            TxStatus::Mempool { .. } | TxStatus::Stale | TxStatus::Left { .. } => Self::UNCONFIRMED,
        }
    }
}

impl OutspendBody {
    pub(crate) fn of(outspend: Option<&Outspend>) -> Self {
        Self {
            spent: outspend.is_some(),
            txid: outspend.map(|it| it.txid.to_string()),
            vin: outspend.map(|it| it.vin),
            status: outspend.map(|it| StatusBody::of(&it.status)),
        }
    }
}

impl BlockBody {
    pub(crate) fn of(record: &BlockRecord) -> Self {
        let header = &record.header;
        let previous = (record.height > 0).then(|| header.previous_block_hash.to_string());
        Self {
            id: record.hash.to_string(),
            height: record.height,
            version: header.version,
            timestamp: header.time,
            tx_count: record.tx_count,
            size: record.size,
            weight: record.weight,
            merkle_root: header.merkle_root.to_string(),
            previousblockhash: previous,
            mediantime: record.median_time,
            nonce: header.nonce,
            bits: header.bits.0,
            difficulty: header.bits.difficulty(),
        }
    }
}

impl StatsBody {
    fn of(stats: &ScriptStats) -> Self {
        Self {
            tx_count: stats.tx_count,
            funded_txo_count: stats.funded_count,
            funded_txo_sum: stats.funded_sat,
            spent_txo_count: stats.spent_count,
            spent_txo_sum: stats.spent_sat,
        }
    }
}

impl UseBody {
    pub(crate) fn of(
        address: Option<String>,
        scripthash: Option<String>,
        sums: &ScriptUse,
    ) -> Self {
        Self {
            address,
            scripthash,
            chain_stats: StatsBody::of(&sums.chain),
            mempool_stats: StatsBody::of(&sums.mempool),
        }
    }
}

impl UtxoBody {
    pub(crate) fn of(unspent: &Unspent) -> Self {
        Self {
            txid: unspent.outpoint.txid.to_string(),
            vout: unspent.outpoint.vout,
            status: StatusBody::of(&unspent.status),
            value: unspent.value_sat,
        }
    }
}
