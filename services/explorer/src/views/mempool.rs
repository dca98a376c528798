//! The mempool, and the blocks that it would make.

use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::pool::{PoolView, ProjectedBlock};
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Txid;

use super::Views;
use super::paging::{BATCH, Batches, Part};
use super::transactions::ListedTx;
use super::transactions::lists::FiledTx;
use crate::state::fees::rate_within;

/// The transactions that are listed unless a part of all is asked for.
const LATEST: usize = 16;

/// The mempool in a few numbers.
pub(crate) struct MempoolSummary {
    pub(crate) tx_count: usize,
    pub(crate) vsize: u64,
    pub(crate) fees_sat: i64,
    /// The fee rate for the next block in sat/vB; `None` while it is unknown.
    pub(crate) next_rate: Option<f64>,
    pub(crate) blocks: Vec<Projected>,
}

/// A block that the mempool would make. Its fee rates are in sat/vB.
pub(crate) struct Projected {
    pub(crate) tx_count: usize,
    pub(crate) vsize: u64,
    pub(crate) fees_sat: i64,
    pub(crate) median_rate: f64,
    /// The lowest and the highest.
    pub(crate) rates: [f64; 2],
}

impl Projected {
    fn of(block: &ProjectedBlock) -> Self {
        let rates = block.rate_range();
        Self {
            tx_count: block.tx_count,
            vsize: block.vsize,
            fees_sat: block.fees_sat,
            median_rate: block.median_rate(),
            rates: [rates.first(), rates.last()].map(|rate| rate.copied().unwrap_or(0.0)),
        }
    }
}

impl MempoolSummary {
    pub(super) async fn of(explorer: &Views, pool: &PoolView) -> Self {
        let fees = explorer.state.fee_estimates().await.ok();
        Self {
            tx_count: pool.len(),
            vsize: pool.vsize(),
            fees_sat: pool.fees_sat(),
            next_rate: fees.map(|fees| rate_within(&fees, 1)),
            blocks: pool.projection().blocks.iter().map(Projected::of).collect(),
        }
    }
}

pub(crate) struct MempoolView {
    pub(crate) summary: MempoolSummary,
    /// Fee rates, each with the virtual bytes that wait at it.
    pub(crate) histogram: Vec<(f64, u64)>,
    pub(crate) transactions: Vec<ListedTx>,
    /// Which of all transactions these are; `None` for the newest.
    pub(crate) part: Option<Part>,
}

impl MempoolView {
    /// Lists the newest transactions, or some of all in the order in which miners take them.
    pub(crate) async fn load(explorer: &Views, from: Option<usize>) -> Result<Self, ExploreError> {
        let snapshot = explorer.snapshot().await?;
        let (pool, order) = (&snapshot.pool, &snapshot.pool.projection().order);
        let part = from.map(|from| Part::with(from, order.len()));
        let txids = match part {
            Some(part) => order[part.rows()].to_vec(),
            None => pool
                .recent()
                .take(LATEST)
                .map(|it| it.transaction.txid())
                .collect(),
        };
        let (transactions, histogram) = (
            listed(explorer, &snapshot, txids.iter()),
            pool.histogram().rates().collect(),
        );
        Ok(Self {
            summary: MempoolSummary::of(explorer, pool).await,
            histogram,
            transactions,
            part,
        })
    }
}

fn listed<'t>(
    explorer: &Views,
    snapshot: &Snapshot,
    txids: impl Iterator<Item = &'t Txid>,
) -> Vec<ListedTx> {
    let views = txids.filter_map(|txid| Some(Snapshot::pool_view(snapshot.pool.get(txid)?)));
    ListedTx::list(explorer, snapshot, views.collect())
}

pub(crate) struct ProjectedView {
    pub(crate) block: Projected,
    /// The id, the virtual size and the fee rate of each of its transactions.
    pub(crate) members: Vec<(Txid, u64, f64)>,
    pub(crate) part: Part,
    pub(crate) transactions: Vec<ListedTx>,
}

impl ProjectedView {
    /// Reads a block by its index, the next one by 0. The inner error is the number of blocks.
    pub(crate) async fn load(
        explorer: &Views,
        index: usize,
        from: usize,
    ) -> Result<Result<Self, usize>, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let pool = snapshot.pool.clone();
        let projection = pool.projection();
        let Some(block) = projection.blocks.get(index) else {
            return Ok(Err(projection.blocks.len()));
        };
        snapshot.reader.charge(block.tx_count).await?;
        let members = projection
            .of_block(index)
            .filter_map(|(txid, rate)| Some((*txid, pool.get(txid)?.vsize(), rate)));
        let members = Vec::from_iter(members);
        let part = Part::with(from, members.len());
        let transactions = listed(
            explorer,
            &snapshot,
            members[part.rows()].iter().map(|it| &it.0),
        );
        Ok(Ok(Self {
            block: Projected::of(block),
            members,
            part,
            transactions,
        }))
    }
}

/// Reads one state of the mempool, in the order in which miners take its transactions.
pub(crate) async fn all(explorer: &Views) -> Result<Batches<FiledTx>, ExploreError> {
    let snapshot = explorer.snapshot().await?;
    let (shared, pool) = (explorer.clone(), snapshot.pool.clone());
    let read = move |snapshot: Snapshot, from: usize| {
        let (projection, end) = (pool.projection(), from + BATCH as usize);
        let views = projection
            .order
            .iter()
            .take(end)
            .skip(from)
            .filter_map(|txid| {
                let block = projection.block_of(txid).map_or(0, |index| index + 1);
                Some((block, Snapshot::pool_view(pool.get(txid)?)))
            });
        std::future::ready(Ok((
            FiledTx::list(&shared, &snapshot, views),
            (end < projection.order.len()).then_some(end),
        )))
    };
    Batches::read(explorer, (snapshot, 0), read).await
}
