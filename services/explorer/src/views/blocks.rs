//! Blocks, with their proposers and seals.

pub(crate) mod block;
pub(crate) mod block_filter;
pub(crate) mod finalizers;
pub(crate) mod list;
pub(crate) mod miner_shares;
pub(crate) mod proposer_ids;
pub(crate) mod series;

use std::collections::HashMap;

use serde::Serialize;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::reward::CoinbaseRules;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{BlockRecord, TxNumber};
use synod_explorer_index::text;
use synod_primitives::{BlockHash, Transaction, hex};
use synod_seal::{Mode, find_seal};
use utoipa::ToSchema;

use self::finalizers::BlockFinalizers;
use self::proposer_ids::proposer_id;
use super::scripts::address_of;
use crate::views::Views;

async fn find(snapshot: &mut Snapshot, name: &str) -> Result<Option<BlockRecord>, ExploreError> {
    if let Ok(hash) = name.parse::<BlockHash>() {
        return snapshot.block(hash).await;
    }
    match name.parse() {
        Ok(height) => Ok(snapshot.reader.block_at(height).await?),
        Err(_) => Ok(None),
    }
}

/// A block with its finality and proposer.
#[derive(Serialize, ToSchema)]
pub(crate) struct ChainBlock {
    /// Its height.
    pub(crate) height: u32,
    /// Its hash.
    hash: String,
    /// The hash of its parent; null for block 0.
    previous_hash: Option<String>,
    /// Its timestamp in Unix seconds.
    time: u32,
    /// The median time past in Unix seconds.
    median_time: u32,
    /// When the explorer saw it arrive, in Unix seconds; null if it was catching up.
    seen_at: Option<i64>,
    /// Whether a reorganization has removed it from the active chain.
    is_stale: bool,
    /// 1 for the tip, 0 for a stale block.
    confirmations: u32,
    /// Whether it is final. Always false under proof of work.
    is_final: bool,
    /// Null for block 0, bootstrap blocks, and a miner without an address.
    proposer: Option<BlockProposer>,
    /// Null under proof of work.
    seal: Option<BlockSeal>,
    /// Absent in lists, under `pow` and `dpos`, and until the votes are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(crate) finalized_by: Option<BlockFinalizers>,
    /// The number of transactions, including the coinbase.
    tx_count: u32,
    /// Bytes.
    size: u64,
    /// Weight units.
    weight: u64,
    /// The fees of its transactions.
    fees_sat: i64,
    /// The sum of its outputs.
    output_sat: i64,
    /// The subsidy and fees, without first balances.
    reward_sat: i64,
    /// Null for an empty or stale block.
    median_fee_rate_sat_vb: Option<f64>,
    /// The text in the coinbase's unlocking script.
    coinbase_text: String,
    /// The header in hex.
    header: String,
}

/// The miner, validator or member that produced or signed a block.
#[derive(Serialize, ToSchema)]
pub(crate) struct BlockProposer {
    /// A miner's payout address, a validator's delegate hash, or a member's key.
    pub(crate) id: String,
    /// The name that the pages show; null if it has none.
    pub(crate) name: Option<String>,
}

/// The seal of a block.
#[derive(Serialize, ToSchema)]
pub(crate) struct BlockSeal {
    /// The sealing key.
    key: String,
    /// Whether that is the network's bootstrap key.
    is_bootstrap: bool,
    /// The slot (`pos`, `dpos`), term (`raft`), ballot (`paxos`) or height (`bft`).
    slot: u64,
    /// The round under `bft`, otherwise 0.
    round: u32,
}

/// The coinbases of some blocks of the active chain, and the names of their proposers.
pub(super) struct Coinbases<'e> {
    explorer: &'e Views,

    /// Correctness: it is the snapshot's, since the index may have switched branches meanwhile.
    final_height: Option<u32>,
    rules: CoinbaseRules,
    by_height: HashMap<u32, Transaction>,
}

impl<'e> Coinbases<'e> {
    /// Knows which blocks are final, and no proposer.
    pub(crate) fn none(explorer: &'e Views, snapshot: &Snapshot) -> Self {
        Self {
            explorer,
            final_height: snapshot.pool.final_height,
            rules: CoinbaseRules::default(),
            by_height: HashMap::new(),
        }
    }

    pub(crate) async fn read(
        explorer: &'e Views,
        snapshot: &mut Snapshot,
        mut heights: Vec<u32>,
    ) -> Result<Self, ExploreError> {
        heights.dedup();
        let numbers: Vec<TxNumber> = heights
            .iter()
            .map(|height| TxNumber::new(*height, 0))
            .collect();
        let stored = snapshot.reader.transactions(&numbers).await?;
        let rules = snapshot.reader.coinbase_rules().await?;
        let by_height = stored
            .into_iter()
            .map(|row| (row.number.height(), row.transaction))
            .collect();
        Ok(Self {
            explorer,
            final_height: snapshot.pool.final_height,
            rules,
            by_height,
        })
    }

    pub(crate) fn is_final(&self, height: u32) -> bool {
        Some(height) <= self.final_height
    }

    pub(crate) fn proposer_at(&self, height: u32) -> Option<BlockProposer> {
        self.proposer(height, self.by_height.get(&height)?)
    }

    fn proposer(&self, height: u32, coinbase: &Transaction) -> Option<BlockProposer> {
        let id = proposer_id(self.explorer, coinbase, &self.rules.at(height))?;
        let name = self.explorer.names.of_validator(&id);
        Some(BlockProposer { id, name })
    }

    pub(crate) fn block(&self, record: &BlockRecord, tip: u32) -> ChainBlock {
        let (coinbase, confirmations) = match &record.stale {
            Some((_, block)) => (block.transactions().first(), 0),
            None => (
                self.by_height.get(&record.height),
                tip.saturating_sub(record.height) + 1,
            ),
        };
        let input = coinbase.and_then(|coinbase| coinbase.inputs().first());
        let seal = coinbase.and_then(|coinbase| find_seal(coinbase).ok());
        let rates = record.rates.filter(|_| record.tx_count > 1);
        ChainBlock {
            height: record.height,
            hash: record.hash.to_string(),
            previous_hash: (record.height > 0)
                .then(|| record.header.previous_block_hash.to_string()),
            time: record.header.time,
            median_time: record.median_time,
            seen_at: record.seen_at,
            is_stale: record.stale.is_some(),
            confirmations,
            is_final: record.stale.is_none() && self.is_final(record.height),
            proposer: coinbase.and_then(|coinbase| self.proposer(record.height, coinbase)),
            seal: seal.map(|seal| BlockSeal {
                key: seal.key.to_string(),
                is_bootstrap: seal.mode == Mode::Bootstrap,
                slot: seal.slot.0,
                round: seal.round,
            }),
            finalized_by: None,
            tx_count: record.tx_count,
            size: record.size,
            weight: record.weight,
            fees_sat: record.fees_sat,
            output_sat: record.output_sat,
            reward_sat: coinbase.map_or(0, |it| self.rules.at(record.height).reward(it).sat()),
            median_fee_rate_sat_vb: rates.map(|rates| rates.median()),
            coinbase_text: input
                .map(|input| text::coinbase_note(input.script_sig.as_bytes()))
                .unwrap_or_default(),
            header: hex::encode(record.header.encode()),
        }
    }
}

/// Returns the address that the last block paid.
pub(crate) async fn last_payout(explorer: &Views) -> Result<Option<String>, ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let coinbase = snapshot
        .reader
        .block_transactions(snapshot.tip.height, 0, 1)
        .await?;
    let mut outputs = coinbase.iter().flat_map(|it| it.transaction.outputs());
    Ok(outputs.find_map(|it| address_of(it.script_pubkey.as_bytes())))
}
