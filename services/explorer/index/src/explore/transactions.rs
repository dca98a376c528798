//! Transactions with their prevouts and the spending status of their outputs.

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use synod_primitives::{Block, BlockHash, OutPoint, Transaction, TxOut, Txid};

use super::ExploreError;
use crate::pool::PoolEntry;
use crate::reward::{CoinbaseLayout, Reward};
use crate::snapshot::Snapshot;
use crate::store::{BlockRecord, Spender, StoredTransaction, TxNumber};

/// Where a transaction is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TxStatus {
    /// On the active chain.
    Confirmed {
        /// The transaction's block and position.
        number: TxNumber,
        /// The block's hash.
        block: BlockHash,
        /// The block's time in Unix seconds.
        time: u32,
    },
    /// In the mempool, first seen at a time in Unix seconds.
    Mempool {
        /// When it was first seen.
        seen_at: i64,
    },
    /// Only in a block that is not on the active chain.
    Stale,
    /// Nowhere any more: it left the mempool without a block, at a time in Unix seconds.
    Left {
        /// When it was first seen.
        seen_at: i64,
        /// When it left.
        left_at: i64,
    },
}

/// A transaction with what its inputs spend.
#[derive(Clone, Debug)]
pub struct TxView {
    /// The transaction.
    pub transaction: Transaction,
    /// What each input spends; nothing for a coinbase, and where it is not known.
    pub prevouts: Vec<Option<TxOut>>,
    /// Its fee; 0 unless [`Self::has_known_fee`].
    pub fee_sat: i64,
    /// Where the transaction is.
    pub status: TxStatus,
    /// What its outputs are, if it is a coinbase.
    pub layout: CoinbaseLayout,
}

/// The input that spends an output.
#[derive(Clone, Copy, Debug)]
pub struct Outspend {
    /// The transaction of the input.
    pub txid: Txid,
    /// The position of the input.
    pub vin: u32,
    /// Where the transaction is.
    pub status: TxStatus,
}

impl TxView {
    fn of_pool(entry: &PoolEntry) -> Self {
        Self {
            transaction: entry.transaction.clone(),
            prevouts: entry.prevouts.iter().cloned().map(Some).collect(),
            fee_sat: entry.fee_sat,
            layout: CoinbaseLayout::default(),
            status: TxStatus::Mempool {
                seen_at: entry.seen_at,
            },
        }
    }

    /// Its number in the active chain, if it is there.
    pub fn number(&self) -> Option<TxNumber> {
        match self.status {
            TxStatus::Confirmed { number, .. } => Some(number),
            _ => None,
        }
    }

    /// Classifies the outputs of a coinbase; `None` for other transactions.
    pub fn reward(&self) -> Option<Reward<'_>> {
        self.transaction
            .is_coinbase()
            .then(|| self.layout.reward(&self.transaction))
    }

    /// The sum of the outputs.
    pub fn output_sat(&self) -> i64 {
        self.transaction
            .outputs()
            .iter()
            .map(|output| output.value.sat())
            .sum()
    }

    /// Returns whether the amounts of all inputs are known.
    pub fn has_known_fee(&self) -> bool {
        self.transaction.is_coinbase() || self.prevouts.iter().all(Option::is_some)
    }

    /// The fee rate in satoshis a vbyte.
    pub fn fee_rate(&self) -> f64 {
        self.fee_sat as f64 / self.transaction.weight().vsize().max(1) as f64
    }
}

impl Snapshot {
    /// Finds a transaction of the active chain or the mempool.
    pub async fn tx(&mut self, txid: Txid) -> Result<Option<TxView>, ExploreError> {
        if let Some(entry) = self.pool.get(&txid) {
            return Ok(Some(TxView::of_pool(entry)));
        }
        match self.reader.transaction(txid).await? {
            Some(stored) => Ok(self.views(vec![stored]).await?.pop()),
            None => Ok(None),
        }
    }

    /// Finds out where a transaction is without reading it.
    pub async fn tx_status(&mut self, txid: Txid) -> Result<Option<TxStatus>, ExploreError> {
        if let Some(entry) = self.pool.get(&txid) {
            return Ok(Some(TxStatus::Mempool {
                seen_at: entry.seen_at,
            }));
        }
        let Some(number) = self.reader.number_of(txid).await? else {
            return Ok(None);
        };
        let statuses = self.tx_statuses(&[number]).await?;
        Ok(statuses.get(&number).copied())
    }

    /// Works out the statuses of numbers of the active chain.
    pub async fn tx_statuses(
        &mut self,
        numbers: &[TxNumber],
    ) -> Result<HashMap<TxNumber, TxStatus>, ExploreError> {
        let mut heights: Vec<u32> = numbers.iter().map(|number| number.height()).collect();
        heights.sort_unstable();
        heights.dedup();
        let stamps = self.reader.stamps(&heights).await?;
        let status = |number: &TxNumber| {
            let (block, time) = *stamps.get(&number.height())?;
            Some((
                *number,
                TxStatus::Confirmed {
                    number: *number,
                    block,
                    time,
                },
            ))
        };
        Ok(numbers.iter().filter_map(status).collect())
    }

    /// Adds what the inputs spend to transactions of the active chain.
    pub fn views(
        &mut self,
        stored: Vec<StoredTransaction>,
    ) -> BoxFuture<'_, Result<Vec<TxView>, ExploreError>> {
        Box::pin(async move {
            let numbers: Vec<TxNumber> = stored.iter().map(|row| row.number).collect();
            let statuses = self.tx_statuses(&numbers).await?;
            let spent: Vec<OutPoint> = stored
                .iter()
                .flat_map(|row| row.transaction.inputs())
                .map(|input| input.prevout)
                .filter(|outpoint| !outpoint.is_null())
                .collect();
            let outputs = self.reader.confirmed_prevouts(&spent).await?;
            let rules = match numbers.iter().any(|number| number.position() == 0) {
                true => Some(self.reader.coinbase_rules().await?),
                false => None,
            };
            Ok(stored
                .into_iter()
                .map(|row| TxView {
                    prevouts: row
                        .transaction
                        .inputs()
                        .iter()
                        .map(|input| outputs.get(&input.prevout).cloned())
                        .collect(),
                    status: statuses
                        .get(&row.number)
                        .copied()
                        .unwrap_or(TxStatus::Stale),
                    fee_sat: row.fee_sat,
                    layout: rules
                        .map(|it| it.at(row.number.height()))
                        .unwrap_or_default(),
                    transaction: row.transaction,
                })
                .collect())
        })
    }

    /// Reads transactions by their numbers, in the order asked for.
    pub async fn txs_at(&mut self, numbers: &[TxNumber]) -> Result<Vec<TxView>, ExploreError> {
        let stored = self.reader.transactions(numbers).await?;
        self.views(stored).await
    }

    /// Reads transactions of a block from a position on; the block may be stale.
    pub async fn block_txs(
        &mut self,
        record: &BlockRecord,
        from: u32,
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        match &record.stale {
            None => {
                let stored = self
                    .reader
                    .block_transactions(record.height, from, limit)
                    .await?;
                self.views(stored).await
            }
            Some((_, block)) => self.stale_txs(block, record.height, from, limit).await,
        }
    }

    /// Reads transactions of a stale block; what their inputs spend is looked up in the block, in
    /// the active chain and in the mempool.
    async fn stale_txs(
        &mut self,
        block: &Block,
        height: u32,
        from: u32,
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let transactions: Vec<&Transaction> = block
            .transactions()
            .iter()
            .skip(from as usize)
            .take(limit as usize)
            .collect();
        let wanted: Vec<OutPoint> = transactions
            .iter()
            .flat_map(|tx| tx.inputs())
            .map(|input| input.prevout)
            .collect();
        let outputs = self.reader.outputs(&wanted).await?;
        let inside: HashMap<Txid, &Transaction> = block
            .transactions()
            .iter()
            .map(|tx| (tx.txid(), tx))
            .collect();
        let layout = self.reader.coinbase_rules().await?.at(height);
        let pool = self.pool.clone();
        let find = |outpoint: &OutPoint| {
            let output = |tx: &Transaction| tx.outputs().get(outpoint.vout as usize).cloned();
            outputs
                .get(outpoint)
                .cloned()
                .or_else(|| inside.get(&outpoint.txid).and_then(|tx| output(tx)))
                .or_else(|| {
                    pool.get(&outpoint.txid)
                        .and_then(|entry| output(&entry.transaction))
                })
        };
        Ok(transactions
            .into_iter()
            .map(|transaction| {
                let inputs = transaction.inputs().iter();
                let prevouts: Vec<Option<TxOut>> =
                    inputs.map(|input| find(&input.prevout)).collect();
                let spent: Option<i64> = prevouts
                    .iter()
                    .map(|output| output.as_ref().map(|it| it.value.sat()))
                    .sum();
                let paid: i64 = transaction
                    .outputs()
                    .iter()
                    .map(|output| output.value.sat())
                    .sum();
                let transaction = transaction.clone();
                let fee_sat = spent.map_or(0, |spent| spent - paid);
                TxView {
                    transaction,
                    prevouts,
                    fee_sat,
                    layout: layout.clone(),
                    status: TxStatus::Stale,
                }
            })
            .collect())
    }

    /// Describes an unbroadcast transaction, by what its inputs spend as far as that is known.
    pub async fn preview(&mut self, transaction: Transaction) -> Result<TxView, ExploreError> {
        let inputs = transaction.inputs().iter();
        let wanted: Vec<OutPoint> = inputs.map(|input| input.prevout).collect();
        let confirmed = self.reader.outputs(&wanted).await?;
        let find = |outpoint: &OutPoint| {
            let parent = self.pool.get(&outpoint.txid).map(|it| &it.transaction);
            let waiting = parent.and_then(|tx| tx.outputs().get(outpoint.vout as usize));
            confirmed.get(outpoint).or(waiting).cloned()
        };
        let prevouts: Vec<Option<TxOut>> = wanted.iter().map(find).collect();
        let spent = prevouts
            .iter()
            .map(|output| Some(output.as_ref()?.value.sat()));
        let spent: Option<i64> = spent.sum();
        let paid: i64 = transaction.outputs().iter().map(|it| it.value.sat()).sum();
        Ok(TxView {
            layout: CoinbaseLayout::default(),
            transaction,
            prevouts,
            fee_sat: spent.map_or(0, |spent| spent - paid),
            status: TxStatus::Stale,
        })
    }

    /// Finds who spends each output of a transaction, in the active chain or the mempool.
    pub async fn outspends(
        &mut self,
        view: &TxView,
    ) -> Result<Vec<Option<Outspend>>, ExploreError> {
        let mut confirmed: HashMap<u32, Spender> = HashMap::new();
        if let Some(number) = view.number() {
            let spenders = self.reader.spenders(&[number]).await?;
            confirmed.extend(
                spenders
                    .into_iter()
                    .map(|((_, vout), spender)| (vout, spender)),
            );
        }
        let numbers: Vec<TxNumber> = confirmed.values().filter_map(|it| it.number).collect();
        let statuses = self.tx_statuses(&numbers).await?;
        let outputs = (0..).zip(view.transaction.outputs());
        Ok(outputs
            .map(|(vout, _)| {
                if let Some(spender) = confirmed.get(&vout) {
                    let status = spender
                        .number
                        .and_then(|number| statuses.get(&number).copied());
                    let Spender { txid, vin, .. } = *spender;
                    return status.map(|status| Outspend { txid, vin, status });
                }
                let (txid, vin) = self.pool.spender(&view.transaction.outpoint(vout))?;
                let seen_at = self.pool.get(&txid)?.seen_at;
                Some(Outspend {
                    txid,
                    vin,
                    status: TxStatus::Mempool { seen_at },
                })
            })
            .collect())
    }

    /// Lists the transactions that arrived last: of the mempool, then of the last blocks.
    pub async fn latest_txs(&mut self, limit: usize) -> Result<Vec<TxView>, ExploreError> {
        let pool = self.pool.clone();
        let mut views: Vec<TxView> = pool
            .recent()
            .take(limit)
            .map(|entry| TxView::of_pool(entry))
            .collect();
        let rest = u32::try_from(limit - views.len()).unwrap_or(0);
        if rest > 0 {
            let stored = self.reader.latest_payments(rest).await?;
            views.extend(self.views(stored).await?);
        }
        Ok(views)
    }

    /// Reads a transaction of the mempool.
    pub fn pool_view(entry: &PoolEntry) -> TxView {
        TxView::of_pool(entry)
    }
}
