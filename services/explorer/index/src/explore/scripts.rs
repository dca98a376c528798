//! Queries by locking script: totals, history, unspent outputs.

use std::collections::HashSet;

use synod_primitives::{OutPoint, Txid};

use super::{ExploreError, TxStatus, TxView};
use crate::snapshot::Snapshot;
use crate::store::{HistoryRow, ScriptStats, TxNumber};

/// Unspent outputs in one response; a wallet gets all of them or an error, never a partial list.
const MAX_UNSPENT: usize = 50_000;

/// The sums of a script over the chain and over the mempool.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ScriptUse {
    /// Of confirmed transactions.
    pub chain: ScriptStats,
    /// Of unconfirmed ones.
    pub mempool: ScriptStats,
}

impl ScriptUse {
    /// The balance over the chain alone.
    pub fn confirmed_sat(&self) -> i64 {
        self.chain.funded_sat - self.chain.spent_sat
    }

    /// What the mempool would change of it.
    pub fn pending_sat(&self) -> i64 {
        self.mempool.funded_sat - self.mempool.spent_sat
    }
}

/// An output that nothing spends, not even the mempool.
#[derive(Clone, Copy, Debug)]
pub struct Unspent {
    /// Its transaction and position.
    pub outpoint: OutPoint,
    /// Its amount.
    pub value_sat: i64,
    /// Where the transaction is.
    pub status: TxStatus,
}

/// Where a page of unspent outputs begins; the newest come first, unconfirmed ones before all others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CoinCursor {
    /// After so many unconfirmed ones.
    Unconfirmed(usize),
    /// After an output of the active chain.
    Confirmed(TxNumber, u32),
}

/// What a transaction did to the balance of a script.
#[derive(Clone, Copy, Debug)]
pub struct BalanceChange {
    pub txid: Txid,
    pub status: TxStatus,
    pub sat: i64,
}

impl Snapshot {
    /// Lists some of a script's outputs that no block spends; the mempool may spend confirmed ones.
    pub async fn coins(
        &mut self,
        script: &[u8; 32],
        place: CoinCursor,
        limit: usize,
    ) -> Result<Vec<Unspent>, ExploreError> {
        let (mut coins, before) = match place {
            CoinCursor::Unconfirmed(seen) => {
                let coins = self.pool_unspent(script).rev();
                (coins.skip(seen).take(limit).collect(), None)
            }
            CoinCursor::Confirmed(number, vout) => (Vec::new(), Some((number, vout))),
        };
        let missing = u32::try_from(limit - coins.len()).unwrap_or(u32::MAX);
        if missing > 0 {
            let rows = self.reader.unspent_before(script, before, missing).await?;
            let numbers: Vec<TxNumber> = rows.iter().map(|row| row.number).collect();
            let statuses = self.tx_statuses(&numbers).await?;
            coins.extend(rows.iter().filter_map(|row| {
                Some(Unspent {
                    outpoint: OutPoint::new(row.txid, row.vout),
                    value_sat: row.value_sat,
                    status: statuses.get(&row.number).copied()?,
                })
            }));
        }
        Ok(coins)
    }

    /// Sums up what happened to a script.
    pub async fn script_use(&mut self, script: &[u8; 32]) -> Result<ScriptUse, ExploreError> {
        let chain = self.reader.script_stats(script).await?;
        Ok(self.with_mempool(script, chain))
    }

    /// Adds a script's sums over the mempool to those over the chain.
    pub(super) fn with_mempool(&self, script: &[u8; 32], chain: ScriptStats) -> ScriptUse {
        let mempool = self.pool.sums_of(script).stats;
        ScriptUse { chain, mempool }
    }

    /// Lists a script's transactions in the mempool in the order of arrival.
    pub fn script_pool_txs(&self, script: &[u8; 32], limit: usize) -> Vec<TxView> {
        self.pool
            .of_script(script)
            .take(limit)
            .map(|entry| Self::pool_view(entry))
            .collect()
    }

    /// Lists a page of a script's history, which has this order: the first `pool_limit` unconfirmed transactions, the
    /// confirmed ones from the newest, and then the other unconfirmed ones.
    ///
    /// Wallets rely on the first page having the newest confirmed transactions, however many are unconfirmed.
    ///
    /// # Errors
    /// [`ExploreError::AfterTxidGone`] if `after` is unknown, or a reorganization has moved it to the mempool.
    pub async fn script_txs(
        &mut self,
        script: &[u8; 32],
        after: Option<Txid>,
        pool_limit: usize,
        chain_limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let pool = self.pool.clone();
        let unconfirmed = |start| -> Vec<TxView> {
            let entries = pool.of_script(script).skip(start).take(pool_limit);
            entries.map(|entry| Self::pool_view(entry)).collect()
        };
        let start = after.map_or(Some(0), |txid| {
            let position = pool
                .of_script(script)
                .position(|entry| entry.transaction.txid() == txid);
            position.map(|position| position + 1)
        });
        if let Some(start) = start {
            if let Some(txid) = after
                && self.reader.last_drop(txid).await?.is_some()
            {
                // Correctness: if no page ends here, the client saw it in a block, and has not seen all that precedes it now.
                let is_page_end = (start.is_multiple_of(pool_limit)
                    || pool.of_script(script).nth(start).is_none())
                    && (start > pool_limit
                        || self.reader.script_stats(script).await?.tx_count == 0);
                if !is_page_end {
                    return Err(ExploreError::AfterTxidGone);
                }
            }
            let mut views = unconfirmed(start);
            if start <= pool_limit {
                views.extend(self.script_chain_txs(script, None, chain_limit).await?);
            }
            return Ok(views);
        }
        let mut views = self.script_chain_txs(script, after, chain_limit).await?;
        if views.len() < chain_limit as usize && self.place_before(script, after).await?.is_some() {
            views.extend(unconfirmed(pool_limit));
        }
        Ok(views)
    }

    /// Lists a script's confirmed transactions after one of them, the newest first.
    ///
    /// # Errors
    /// [`ExploreError::AfterTxidGone`] if `after` is unknown, or a reorganization has moved it to the mempool.
    pub async fn script_chain_txs(
        &mut self,
        script: &[u8; 32],
        after: Option<Txid>,
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let Some(before) = self.place_before(script, after).await? else {
            return Ok(Vec::new());
        };
        let rows = self.reader.script_history(script, before, limit).await?;
        let numbers: Vec<TxNumber> = rows.iter().map(|row| row.number).collect();
        self.txs_at(&numbers).await
    }

    /// Finds where to go on in a script's confirmed history after one of its transactions; `None` after another script's,
    /// or after an unconfirmed one, which BDK sends for a script that has no others.
    ///
    /// Correctness: clients read an empty page as the end, so an id that a reorganization has removed is an error.
    async fn place_before(
        &mut self,
        script: &[u8; 32],
        after: Option<Txid>,
    ) -> Result<Option<Option<TxNumber>>, ExploreError> {
        let Some(txid) = after else {
            return Ok(Some(None));
        };
        if let Some(number) = self.reader.number_of(txid).await? {
            let is_own = self.reader.is_in_history(script, number).await?;
            return Ok(is_own.then_some(Some(number)));
        }
        let is_unconfirmed = (self.pool.get(&txid)).is_some_and(|it| it.scripts.contains(script));
        if is_unconfirmed
            && (self.reader.last_drop(txid).await?.is_none()
                || self.reader.script_stats(script).await?.tx_count == 0)
        {
            return Ok(None);
        }
        Err(ExploreError::AfterTxidGone)
    }

    /// Lists how a script's confirmed transactions changed its balance, the newest first.
    pub async fn script_changes(
        &mut self,
        script: &[u8; 32],
        after: Option<Txid>,
        limit: u32,
    ) -> Result<Vec<BalanceChange>, ExploreError> {
        let Some(before) = self.place_before(script, after).await? else {
            return Ok(Vec::new());
        };
        let rows = self.reader.script_history(script, before, limit).await?;
        let numbers: Vec<TxNumber> = rows.iter().map(|row| row.number).collect();
        let (statuses, txids) = (
            self.tx_statuses(&numbers).await?,
            self.reader.txids(&numbers).await?,
        );
        let change = |row: &HistoryRow| {
            Some(BalanceChange {
                txid: *txids.get(&row.number)?,
                status: *statuses.get(&row.number)?,
                sat: row.funded_sat - row.spent_sat,
            })
        };
        Ok(rows.iter().filter_map(change).collect())
    }

    /// Lists what single transactions did to a script, the newest first.
    pub async fn script_history(
        &mut self,
        script: &[u8; 32],
        before: Option<TxNumber>,
        limit: u32,
    ) -> Result<Vec<HistoryRow>, ExploreError> {
        Ok(self.reader.script_history(script, before, limit).await?)
    }

    /// Lists a script's outputs that nothing spends: confirmed ones first.
    ///
    /// # Errors
    /// More of them than one response may have.
    pub async fn unspent(&mut self, script: &[u8; 32]) -> Result<Vec<Unspent>, ExploreError> {
        let ScriptUse { chain, mempool } = self.script_use(script).await?;
        let confirmed = chain.funded_count - chain.spent_count;
        let count = confirmed + mempool.funded_count - mempool.spent_count;
        if count.unsigned_abs() > MAX_UNSPENT as u64 {
            return Err(ExploreError::TooMany { limit: MAX_UNSPENT });
        }
        let mut unspent = match u32::try_from(confirmed).unwrap_or(u32::MAX) {
            0 => Vec::new(),
            limit => self.oldest_unspent(script, limit).await?,
        };
        self.reader
            .charge(mempool.tx_count.unsigned_abs() as usize)
            .await?;
        unspent.extend(self.pool_unspent(script));
        Ok(unspent)
    }

    /// Reads a script's oldest `limit` outputs that no block spends, and returns those that the mempool does not spend.
    pub async fn oldest_unspent(
        &mut self,
        script: &[u8; 32],
        limit: u32,
    ) -> Result<Vec<Unspent>, ExploreError> {
        let rows = self.reader.unspent(script, limit).await?;
        let numbers: HashSet<TxNumber> = rows.iter().map(|row| row.number).collect();
        let statuses = self
            .tx_statuses(&numbers.into_iter().collect::<Vec<_>>())
            .await?;
        let unspent = rows
            .iter()
            .filter_map(|row| {
                let outpoint = OutPoint::new(row.txid, row.vout);
                let status = statuses.get(&row.number).copied()?;
                let is_spent = self.pool.spender(&outpoint).is_some();
                let value_sat = row.value_sat;
                (!is_spent).then_some(Unspent {
                    outpoint,
                    value_sat,
                    status,
                })
            })
            .collect();
        Ok(unspent)
    }

    /// Goes through a script's outputs of the mempool that nothing spends, in the order of arrival.
    pub fn pool_unspent(&self, script: &[u8; 32]) -> impl DoubleEndedIterator<Item = Unspent> {
        self.pool.of_script(script).flat_map(move |entry| {
            let mut unspent = Vec::new();
            for (vout, output) in (0..).zip(entry.transaction.outputs()) {
                let outpoint = entry.transaction.outpoint(vout);
                let is_own = crate::pool::script_key(&output.script_pubkey) == *script;
                if is_own && self.pool.spender(&outpoint).is_none() {
                    unspent.push(Unspent {
                        outpoint,
                        value_sat: output.value.sat(),
                        status: TxStatus::Mempool {
                            seen_at: entry.seen_at,
                        },
                    });
                }
            }
            unspent
        })
    }
}
