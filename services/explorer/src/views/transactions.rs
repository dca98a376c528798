//! Transactions, with their state and their parties.

pub(crate) mod counterparties;
pub(crate) mod details;
pub(crate) mod draft;
pub(crate) mod filters;
pub(crate) mod lists;
pub(crate) mod page;
pub(crate) mod payments;
pub(crate) mod proof;

use std::collections::BTreeMap;

use serde::Serialize;
use synod_explorer_index::explore::{Conflict, ExploreError, TxKind, TxStatus, TxView};
use synod_explorer_index::names::Names;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::Dropped;
use synod_primitives::{Script, Transaction, Txid, hex};
use synod_references::Reference;
use utoipa::ToSchema;

use self::counterparties::Party;
use super::blocks::{BlockProposer, Coinbases};
use super::scripts::address_of;
use crate::state::consensus_health::ConsensusHealth;
use crate::views::Views;

/// Finds a transaction wherever it is or was.
pub(super) async fn find(
    snapshot: &mut Snapshot,
    txid: Txid,
    dropped: Option<Dropped>,
) -> Result<Option<TxView>, ExploreError> {
    if let Some(view) = snapshot.tx(txid).await? {
        return Ok(Some(view));
    }
    if let Some(view) = snapshot.gone_tx(txid, dropped).await? {
        return Ok(Some(view));
    }
    // Correctness: it may have left the mempool after this reader began and before it took the view.
    snapshot.reader.restart().await?;
    snapshot.gone_tx(txid, None).await
}

/// Finds what has replaced a transaction that is gone, among its `rivals` in the order of time. After several fee bumps
/// that is the last one, which pays.
pub(crate) fn replacement(view: &TxView, rivals: &[Conflict]) -> Option<Txid> {
    let is_gone = matches!(view.status, TxStatus::Stale | TxStatus::Left { .. });
    let last = rivals.last()?.txid;
    (is_gone && last != view.transaction.txid()).then_some(last)
}

/// Returns the references of a transaction by output index.
pub(crate) fn references(transaction: &Transaction) -> BTreeMap<usize, Reference> {
    let outputs = transaction.outputs().iter();
    synod_references::read(outputs.map(|it| it.script_pubkey.as_bytes()))
}

/// Returns whether the network has stake. On others, the scripts of stake are ordinary witness programs.
pub(crate) fn has_stake(explorer: &Views) -> bool {
    explorer
        .network()
        .is_some_and(|network| network.has_validators())
}

/// Returns the hash in hex that a timestamp publishes.
pub(crate) fn timestamp_hash(view: &TxView) -> Option<String> {
    view.timestamp_hash().map(hex::encode)
}

/// Returns whether a transaction is in the chain or in the mempool.
pub(crate) async fn is_current(explorer: &Views, txid: Txid) -> Result<bool, ExploreError> {
    Ok(explorer.snapshot().await?.tx_status(txid).await?.is_some())
}

/// How far a transaction has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Final,
    /// With its confirmations.
    Confirmed(u32),
    /// In the mempool, and expected in a block; 0 is the next one.
    Projected(usize),
    /// In the mempool, with no block to expect it in.
    Waiting,
    /// In the mempool of a network that makes no blocks.
    Halted,
    Stale,
    Dropped,
}

/// A transaction as every page and list has it.
pub(crate) struct ListedTx {
    pub(crate) view: TxView,
    pub(crate) stage: Stage,
}

impl ListedTx {
    pub(super) fn list(explorer: &Views, snapshot: &Snapshot, views: Vec<TxView>) -> Vec<Self> {
        let health = explorer.consensus_health();
        views
            .into_iter()
            .map(|view| Self::new(view, snapshot, health))
            .collect()
    }

    fn new(view: TxView, snapshot: &Snapshot, health: ConsensusHealth) -> Self {
        let stage = match view.status {
            TxStatus::Confirmed { number, .. }
                if Some(number.height()) <= snapshot.pool.final_height =>
            {
                Stage::Final
            }
            TxStatus::Confirmed { number, .. } => {
                Stage::Confirmed(snapshot.tip.height.saturating_sub(number.height()) + 1)
            }
            TxStatus::Mempool { .. } if health.is_halted() => Stage::Halted,
            TxStatus::Mempool { .. } if health == ConsensusHealth::SettingsDiffer => Stage::Waiting,
            TxStatus::Mempool { .. } => {
                let block = snapshot
                    .pool
                    .projection()
                    .block_of(&view.transaction.txid());
                block.map_or(Stage::Waiting, Stage::Projected)
            }
            TxStatus::Stale => Stage::Stale,
            TxStatus::Left { .. } => Stage::Dropped,
        };
        Self { view, stage }
    }
}

/// The most senders, and the most recipients, that a summary lists.
const MAX_PARTIES: usize = 20;

/// A transaction with its status and counterparties.
#[derive(Serialize, ToSchema)]
pub(crate) struct TransactionSummary {
    /// Its id.
    pub(crate) txid: String,
    /// Its label; null if it has none.
    name: Option<String>,
    /// What it does.
    pub(crate) kind: TxKind,
    /// The hash that it publishes, if it has the form of a timestamp: 32 bytes of data and at most one other output.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    timestamp_hash: Option<String>,
    /// Where it is.
    pub(crate) status: TransactionState,
    /// 0 unless it is confirmed.
    pub(crate) confirmations: u32,
    /// Whether its block is final. Always false under proof of work.
    pub(crate) is_final: bool,
    /// Null unless it is confirmed.
    pub(crate) block: Option<TransactionBlock>,
    /// The Unix time of its block, or else of its arrival in the mempool; null if it is stale.
    pub(crate) time: Option<i64>,
    /// Its fee; null only if it is stale, and a coin that it spends has left the chain too.
    pub(crate) fee_sat: Option<i64>,
    /// Its own fee rate, without ancestors and descendants; null if the fee is.
    fee_rate_sat_vb: Option<f64>,
    /// Virtual bytes.
    vsize: u64,
    /// Only in `/v1/wallet`: what it adds to that wallet; negative for what it takes, including the fee.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(crate) net_sat: Option<i64>,
    /// The number of scripts that it spends from.
    sender_count: usize,
    /// In a list up to 20 of them, otherwise all; the largest amount first.
    pub(crate) senders: Vec<Counterparty>,
    /// The number of scripts that it pays, without change to a sender or to the same demo wallet.
    recipient_count: usize,
    /// In a list up to 20 of them, otherwise all; the largest amount first. Change to a new address looks like a payment and is listed.
    pub(crate) recipients: Vec<Counterparty>,
}

/// On the active chain, in the mempool, only in a stale block, or replaced or evicted from the mempool.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TransactionState {
    Confirmed,
    Unconfirmed,
    Stale,
    Dropped,
}

/// The block of a transaction.
#[derive(Serialize, ToSchema)]
pub(crate) struct TransactionBlock {
    /// Its height.
    pub(crate) height: u32,
    /// Its hash.
    hash: String,
    /// The transaction's position in it; 0 is the coinbase.
    position: u32,
    /// Null for block 0, bootstrap blocks, and a miner without an address.
    proposer: Option<BlockProposer>,
}

/// A script and an amount.
#[derive(Serialize, ToSchema)]
pub(crate) struct Counterparty {
    /// Null for a script without an address.
    pub(crate) address: Option<String>,
    /// The name that the pages show; null if it has none.
    pub(crate) name: Option<String>,
    /// The locking script in hex.
    pub(crate) script: String,
    /// The amount.
    pub(crate) amount_sat: i64,
}

impl Counterparty {
    pub(crate) fn new(script: &Script, amount_sat: i64, names: &Names) -> Self {
        let address = address_of(script.as_bytes());
        Self {
            name: address.as_deref().and_then(|address| names.of(address)),
            address,
            script: hex::encode(script.as_bytes()),
            amount_sat,
        }
    }

    pub(crate) fn list(parties: &[Party<'_>], names: &Names) -> Vec<Self> {
        parties
            .iter()
            .map(|party| Self::new(party.script, party.amount_sat, names))
            .collect()
    }
}

impl TransactionSummary {
    pub(super) async fn list(
        explorer: &Views,
        snapshot: &mut Snapshot,
        views: &[TxView],
    ) -> Result<Vec<Self>, ExploreError> {
        let mut summaries = Self::complete(explorer, snapshot, views).await?;
        for summary in &mut summaries {
            summary.senders.truncate(MAX_PARTIES);
            summary.recipients.truncate(MAX_PARTIES);
        }
        Ok(summaries)
    }

    /// Summarizes transactions with all their senders and recipients.
    async fn complete(
        explorer: &Views,
        snapshot: &mut Snapshot,
        views: &[TxView],
    ) -> Result<Vec<Self>, ExploreError> {
        let heights = views
            .iter()
            .filter_map(|view| Some(view.number()?.height()))
            .collect();
        let coinbases = Coinbases::read(explorer, snapshot, heights).await?;
        let tip = snapshot.tip.height;
        Ok(views
            .iter()
            .map(|view| Self::new(explorer, view, &coinbases, tip))
            .collect())
    }

    pub(super) fn new(
        explorer: &Views,
        view: &TxView,
        coinbases: &Coinbases<'_>,
        tip: u32,
    ) -> Self {
        let (status, block) = match view.status {
            TxStatus::Confirmed { number, block, .. } => {
                let block = TransactionBlock {
                    height: number.height(),
                    hash: block.to_string(),
                    position: number.position(),
                    proposer: coinbases.proposer_at(number.height()),
                };
                (TransactionState::Confirmed, Some(block))
            }
            TxStatus::Mempool { .. } => (TransactionState::Unconfirmed, None),
            TxStatus::Stale => (TransactionState::Stale, None),
            TxStatus::Left { .. } => (TransactionState::Dropped, None),
        };
        let height = block.as_ref().map(|block| block.height);
        let txid = view.transaction.txid().to_string();
        let senders = counterparties::senders(view);
        let recipients = counterparties::recipients(view, &explorer.names);
        Self {
            name: explorer.names.of(&txid),
            txid,
            timestamp_hash: timestamp_hash(view),
            kind: TxKind::of(view, has_stake(explorer)),
            status,
            confirmations: height.map_or(0, |height| tip.saturating_sub(height) + 1),
            is_final: height.is_some_and(|height| coinbases.is_final(height)),
            block,
            time: view.time(),
            fee_sat: view.has_known_fee().then_some(view.fee_sat),
            fee_rate_sat_vb: view.has_known_fee().then(|| view.fee_rate()),
            vsize: view.transaction.weight().vsize(),
            net_sat: None,
            sender_count: senders.len(),
            senders: Counterparty::list(&senders, &explorer.names),
            recipient_count: recipients.len(),
            recipients: Counterparty::list(&recipients, &explorer.names),
        }
    }
}
