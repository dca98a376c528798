//! One block, for its page, its JSON and its CSV file.

use synod_explorer_index::explore::{ExploreError, TxStatus, TxView};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_primitives::{BlockHash, Txid};

use super::finalizers::{self, BlockFinalizers};
use super::{ChainBlock, Coinbases, find};
use crate::views::Views;
use crate::views::paging::Part;
use crate::views::paths::ROWS;
use crate::views::transactions::lists::FiledTx;
use crate::views::transactions::{ListedTx, TransactionSummary};

/// A block that was found, in the state of the index that has it.
pub(crate) struct FoundBlock {
    snapshot: Snapshot,
    pub(crate) record: BlockRecord,
}

/// All that a block's page says of it.
pub(crate) struct BlockView {
    pub(crate) record: BlockRecord,
    pub(crate) tip_height: u32,
    pub(crate) coinbase: Option<TxView>,
    pub(crate) finalizers: Option<BlockFinalizers>,
    /// The block of the active chain at its height.
    pub(crate) active: Option<BlockHash>,
    pub(crate) stale_siblings: Vec<BlockHash>,
    pub(crate) next: Option<BlockHash>,
    /// The virtual size and the fee of each transaction after the coinbase; empty for a stale block.
    pub(crate) payments: Vec<(u64, i64)>,
    /// `None` for a block that the explorer did not see as it came.
    pub(crate) audit: Option<BlockAudit>,
    pub(crate) part: Part,
    pub(crate) transactions: Vec<ListedTx>,
}

/// How a block differs from what the mempool would have made.
pub(crate) struct BlockAudit {
    pub(crate) expected_count: u64,
    /// How many of the expected transactions it has.
    pub(crate) found_count: u64,
    pub(crate) differences: Vec<Difference>,
    /// The differences beyond a page.
    pub(crate) omitted_count: usize,
}

pub(crate) struct Difference {
    pub(crate) kind: DifferenceKind,
    pub(crate) txid: Txid,
    pub(crate) fee_sat: i64,
    pub(crate) vsize: u64,
}

#[derive(Clone, Copy)]
pub(crate) enum DifferenceKind {
    Missing,
    Early,
    Unseen,
}

impl FoundBlock {
    /// Finds a block by its hash or its height. The inner error is the height of the tip.
    pub(crate) async fn find(
        explorer: &Views,
        name: &str,
    ) -> Result<Result<Self, u32>, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let (found, tip) = (find(&mut snapshot, name).await?, snapshot.tip.height);
        Ok(found.map(|record| Self { snapshot, record }).ok_or(tip))
    }

    /// Reads the page that has the transaction at the position `from`.
    pub(crate) async fn view(self, explorer: &Views, from: u32) -> Result<BlockView, ExploreError> {
        let Self {
            mut snapshot,
            record,
        } = self;
        let part = Part::with(from as usize, record.tx_count as usize);
        let views = snapshot
            .block_txs(&record, part.first as u32, ROWS as u32)
            .await?;
        let mut stale_siblings = snapshot.reader.stale_at(record.height).await?;
        stale_siblings.retain(|hash| *hash != record.hash);
        let payments = match record.stale {
            Some(_) => Vec::new(),
            None => {
                snapshot
                    .reader
                    .block_transactions(record.height, 1, record.tx_count)
                    .await?
            }
        };
        Ok(BlockView {
            tip_height: snapshot.tip.height,
            coinbase: match part.first {
                0 => views.first().cloned(),
                _ => snapshot.block_txs(&record, 0, 1).await?.pop(),
            },
            finalizers: finalizers::find(explorer, &mut snapshot, &record).await?,
            active: snapshot
                .reader
                .block_at(record.height)
                .await?
                .map(|it| it.hash),
            stale_siblings,
            next: snapshot.next_block(&record).await?,
            payments: payments
                .iter()
                .map(|it| (it.transaction.weight().vsize(), it.fee_sat))
                .collect(),
            audit: audit(&mut snapshot, &record).await?,
            part,
            transactions: ListedTx::list(explorer, &snapshot, views),
            record,
        })
    }

    pub(crate) async fn body(mut self, explorer: &Views) -> Result<ChainBlock, ExploreError> {
        let coinbases =
            Coinbases::read(explorer, &mut self.snapshot, vec![self.record.height]).await?;
        let mut block = coinbases.block(&self.record, self.snapshot.tip.height);
        block.finalized_by = finalizers::find(explorer, &mut self.snapshot, &self.record).await?;
        Ok(block)
    }

    pub(crate) async fn txid_at(mut self, position: u32) -> Result<Option<Txid>, ExploreError> {
        let found = self.snapshot.block_txs(&self.record, position, 1).await?;
        Ok(found.first().map(|view| view.transaction.txid()))
    }

    pub(crate) async fn summaries(
        mut self,
        explorer: &Views,
        from: u32,
        limit: u32,
    ) -> Result<Vec<TransactionSummary>, ExploreError> {
        let mut views = self.snapshot.block_txs(&self.record, from, limit).await?;
        if self.record.stale.is_some() {
            // Its transactions may be in another block or in the mempool by now.
            for view in &mut views {
                let current = self.snapshot.tx_status(view.transaction.txid()).await?;
                view.status = current.unwrap_or(TxStatus::Stale);
            }
        }
        TransactionSummary::list(explorer, &mut self.snapshot, &views).await
    }

    pub(crate) async fn all_transactions(
        mut self,
        explorer: &Views,
    ) -> Result<Vec<FiledTx>, ExploreError> {
        let views = self.snapshot.block_txs(&self.record, 0, u32::MAX).await?;
        Ok(FiledTx::list(
            explorer,
            &self.snapshot,
            views.into_iter().enumerate(),
        ))
    }
}

async fn audit(
    snapshot: &mut Snapshot,
    record: &BlockRecord,
) -> Result<Option<BlockAudit>, ExploreError> {
    let Some(audit) = snapshot.reader.audit(record.hash).await? else {
        return Ok(None);
    };
    let mut differences = Vec::from_iter(audit.missing.iter().take(ROWS).map(|it| Difference {
        kind: DifferenceKind::Missing,
        txid: it.txid,
        fee_sat: it.fee_sat,
        vsize: it.vsize.unsigned_abs(),
    }));
    let early = audit.early.iter().map(|at| (*at, DifferenceKind::Early));
    let unseen = audit.unseen.iter().map(|at| (*at, DifferenceKind::Unseen));
    for (at, kind) in early.chain(unseen).take(ROWS - differences.len()) {
        for view in snapshot.block_txs(record, at, 1).await? {
            differences.push(Difference {
                kind,
                txid: view.transaction.txid(),
                fee_sat: view.fee_sat,
                vsize: view.transaction.weight().vsize(),
            });
        }
    }
    let expected_count = u64::try_from(audit.expected_count).unwrap_or(0);
    let all = audit.missing.len() + audit.early.len() + audit.unseen.len();
    Ok(Some(BlockAudit {
        expected_count,
        found_count: expected_count - audit.missing.len() as u64,
        omitted_count: all.saturating_sub(differences.len()),
        differences,
    }))
}
