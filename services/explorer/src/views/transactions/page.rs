//! All that a transaction's page says of it.

use std::sync::Arc;

use synod_api::records::RecordWrite;
use synod_explorer_index::explore::{
    BranchProof, ChannelStep, Conflict, ExploreError, Outspend, Settlement, TxStatus, TxView,
};
use synod_explorer_index::kv::payload_of;
use synod_explorer_index::pool::PoolEntry;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{BlockRecord, Dropped};
use synod_primitives::Txid;

use super::{ListedTx, find, replacement};
use crate::views::Views;

/// The outputs whose spenders are looked at for a channel that they closed.
const MAX_FUNDED: usize = 8;

pub(crate) struct TransactionView {
    pub(crate) tx: ListedTx,
    pub(crate) tip_height: u32,
    /// The last reorganization that took it off the chain.
    pub(crate) dropped: Option<Dropped>,
    /// It and the transactions that spend the same coins, in the order of time.
    pub(crate) rivals: Vec<Conflict>,
    /// The parent that it left with, unless it was replaced.
    pub(crate) lost_parent: Option<Txid>,
    pub(crate) spends: Vec<Option<Outspend>>,
    pub(crate) settlement: Settlement,
    /// The block in which it is expected; 0 is the next one.
    pub(crate) projected_block: Option<usize>,
    /// Whether a forced close of a payment channel spends it.
    pub(crate) funds_channel: bool,
    /// The outcome of what it writes to a store.
    pub(crate) write: Option<RecordWrite>,
    pub(crate) inclusion: Option<(BranchProof, BlockRecord)>,
    pub(crate) family: Option<Family>,
}

/// The unconfirmed transactions that a miner chooses together.
pub(crate) struct Family {
    pub(crate) own: Arc<PoolEntry>,
    pub(crate) ancestors: Vec<Arc<PoolEntry>>,
    pub(crate) descendants: Vec<Arc<PoolEntry>>,
    /// The fee rate that a miner sees, in sat/vB.
    pub(crate) effective_rate: f64,
}

impl TransactionView {
    pub(crate) async fn load(explorer: &Views, txid: Txid) -> Result<Option<Self>, ExploreError> {
        let snapshot = &mut explorer.snapshot().await?;
        let dropped = snapshot.reader.last_drop(txid).await?;
        let Some(view) = find(snapshot, txid, dropped).await? else {
            return Ok(None);
        };
        let (rivals, spends) = (
            snapshot.rivals(&view).await?,
            snapshot.outspends(&view).await?,
        );
        let is_gone = matches!(view.status, TxStatus::Stale | TxStatus::Left { .. });
        Ok(Some(Self {
            tip_height: snapshot.tip.height,
            dropped,
            lost_parent: match is_gone && replacement(&view, &rivals).is_none() {
                true => snapshot.lost_parent(&view).await?,
                false => None,
            },
            settlement: snapshot.settlement(&view).await?,
            projected_block: snapshot
                .pool
                .get(&txid)
                .and_then(|_| snapshot.pool.projection().block_of(&txid)),
            funds_channel: ChannelStep::of(&view.transaction).is_none()
                && funds_channel(snapshot, &spends).await?,
            write: match !is_gone && payload_of(&view.transaction).is_some() {
                true => snapshot.kv_write(txid).await?,
                false => None,
            },
            inclusion: inclusion(snapshot, &view).await?,
            family: family(snapshot, txid),
            rivals,
            spends,
            tx: ListedTx::new(view, snapshot, explorer.consensus_health()),
        }))
    }
}

/// Finds the block of a confirmed transaction, and the path to its Merkle root.
pub(super) async fn inclusion(
    snapshot: &mut Snapshot,
    view: &TxView,
) -> Result<Option<(BranchProof, BlockRecord)>, ExploreError> {
    let Some(proof) = snapshot.branch_proof(view).await? else {
        return Ok(None);
    };
    let block = snapshot.reader.block_at(proof.height).await?;
    Ok(block.map(|block| (proof, block)))
}

async fn funds_channel(
    snapshot: &mut Snapshot,
    spends: &[Option<Outspend>],
) -> Result<bool, ExploreError> {
    for spend in spends.iter().take(MAX_FUNDED).flatten() {
        let Some(spender) = snapshot.tx(spend.txid).await? else {
            continue;
        };
        let spender = &spender.transaction;
        let input = spender.inputs().get(spend.vin as usize);
        if input.and_then(|it| ChannelStep::of_input(it, spender.lock_time()))
            == Some(ChannelStep::ForcedClose)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn family(snapshot: &Snapshot, txid: Txid) -> Option<Family> {
    let pool = &snapshot.pool;
    let (own, ancestors, descendants) = (
        pool.get(&txid)?.clone(),
        pool.ancestors(txid),
        pool.descendants(txid),
    );
    (!ancestors.is_empty() || !descendants.is_empty()).then(|| Family {
        own,
        ancestors,
        descendants,
        effective_rate: pool.projection().place_of(&txid).map_or(0.0, |it| it.rate),
    })
}
