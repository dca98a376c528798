//! Replaced and dropped transactions, and those that conflict with them.

use std::collections::{HashSet, VecDeque};

use synod_primitives::{OutPoint, Transaction, Txid};

use super::{ExploreError, TxStatus, TxView};
use crate::reward::CoinbaseLayout;
use crate::snapshot::Snapshot;
use crate::store::{Dropped, LeftTransaction};

/// The most lost ancestors that are searched for a conflict, each of which may need a stale block decoded. Past it, a
/// transaction counts as dropped. Ancestors in the chain or the mempool do not count.
const MAX_LOST_ANCESTORS: usize = 100;

/// A transaction among those that spend the same coins, of which one at most stays.
#[derive(Clone, Copy, Debug)]
pub struct Conflict {
    /// Its id.
    pub txid: Txid,
    /// Its fee.
    pub fee_sat: i64,
    /// Its virtual bytes.
    pub vsize: u64,
    /// Where the transaction is.
    pub status: TxStatus,
}

impl Conflict {
    /// Describes a transaction.
    pub fn of(view: &TxView) -> Self {
        Self {
            txid: view.transaction.txid(),
            fee_sat: view.fee_sat,
            vsize: view.transaction.weight().vsize(),
            status: view.status,
        }
    }

    fn of_left(left: &LeftTransaction) -> Self {
        Self {
            txid: left.txid,
            fee_sat: left.fee_sat,
            vsize: u64::try_from(left.vsize).unwrap_or(0),
            status: TxStatus::Left {
                seen_at: left.seen_at,
                left_at: left.left_at,
            },
        }
    }

    /// The fee rate in satoshis a vbyte.
    pub fn fee_rate(&self) -> f64 {
        self.fee_sat as f64 / self.vsize.max(1) as f64
    }
}

impl Snapshot {
    /// Finds a transaction that is gone: it left the mempool, or its block left the active chain.
    pub async fn gone_tx(
        &mut self,
        txid: Txid,
        dropped: Option<Dropped>,
    ) -> Result<Option<TxView>, ExploreError> {
        if let Some((left, transaction, prevouts)) = self.reader.left_transaction(txid).await? {
            return Ok(Some(TxView {
                transaction,
                prevouts: prevouts.into_iter().map(Some).collect(),
                fee_sat: left.fee_sat,
                status: Conflict::of_left(&left).status,
                layout: CoinbaseLayout::default(),
            }));
        }
        let Some(dropped) = dropped else {
            return Ok(None);
        };
        let Some(record) = self.reader.block(dropped.block).await? else {
            return Ok(None);
        };
        let position = record.stale.as_ref().and_then(|(_, block)| {
            let mut transactions = (0..).zip(block.transactions());
            transactions.find(|(_, tx)| tx.txid() == txid)
        });
        let Some((position, _)) = position else {
            return Ok(None);
        };
        Ok(self.block_txs(&record, position, 1).await?.pop())
    }

    /// Lists what spent or spends the same coins as a transaction, in the order of time, with itself.
    pub async fn rivals(&mut self, view: &TxView) -> Result<Vec<Conflict>, ExploreError> {
        if view.transaction.is_coinbase() {
            return Ok(vec![Conflict::of(view)]);
        }
        let txid = view.transaction.txid();
        let inputs = view.transaction.inputs().iter();
        let coins: Vec<OutPoint> = inputs.map(|input| input.prevout).collect();
        let left = self.reader.left_spenders(&coins).await?;
        let mut rivals: Vec<Conflict> = left.iter().map(Conflict::of_left).collect();
        let is_gone = matches!(view.status, TxStatus::Stale | TxStatus::Left { .. });
        if !is_gone {
            rivals.retain(|rival| rival.txid != txid);
        }
        if !rivals.iter().any(|rival| rival.txid == txid) {
            rivals.push(Conflict::of(view));
        }
        if is_gone
            && let Some(by) = self.replaced_by(&view.transaction).await?
            && let Some(view) = self.tx(by).await?
        {
            rivals.retain(|rival| rival.txid != by);
            rivals.push(Conflict::of(&view));
        }
        Ok(rivals)
    }

    /// Finds what conflicts with a transaction that is gone, or with one of its ancestors that are gone too.
    pub async fn conflict(&mut self, gone: &Transaction) -> Result<Option<TxView>, ExploreError> {
        let (mut queue, mut visited) = (VecDeque::from([gone.clone()]), HashSet::new());
        let mut lost_count = 0;
        while let Some(transaction) = queue.pop_front() {
            if let Some(by) = self.replaced_by(&transaction).await? {
                return self.tx(by).await;
            }
            for input in transaction.inputs() {
                let parent = input.prevout.txid;
                if lost_count < MAX_LOST_ANCESTORS
                    && visited.insert(parent)
                    && self.tx_status(parent).await?.is_none()
                {
                    lost_count += 1;
                    let dropped = self.reader.last_drop(parent).await?;
                    let view = self.gone_tx(parent, dropped).await?;
                    queue.extend(view.map(|it| it.transaction));
                }
            }
        }
        Ok(None)
    }

    /// Finds the transaction that took another one with it: one whose outputs it spends, and which is
    /// gone as well.
    pub async fn lost_parent(&mut self, view: &TxView) -> Result<Option<Txid>, ExploreError> {
        let mut parents: Vec<Txid> = view
            .transaction
            .inputs()
            .iter()
            .map(|input| input.prevout.txid)
            .collect();
        parents.dedup();
        for parent in parents {
            let is_gone = self.reader.left_transaction(parent).await?.is_some();
            if is_gone && self.tx_status(parent).await?.is_none() {
                return Ok(Some(parent));
            }
        }
        Ok(None)
    }
}
