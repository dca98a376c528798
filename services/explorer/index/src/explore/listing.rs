//! The list of all transactions, filtered by kind, address and date.

use std::ops::Range;

use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use synod_primitives::TxOut;
use synod_references::Reference;
use synod_seal::StakeProgram;
use utoipa::ToSchema;

use super::{ExploreError, TxStatus, TxView};
use crate::kv::payload_of;
use crate::snapshot::Snapshot;
use crate::store::TxNumber;

/// How far a block's timestamp may be ahead of the clock.
const MAX_FUTURE_S: u32 = 7200;
/// The blocks that determine a median time past.
const MEDIAN_SPAN: u32 = 11;
/// The most transactions or headers that one query reads.
const BATCH: u32 = 250;

/// What a transaction does. The first kind that applies is its kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = TransactionKind)]
pub enum TxKind {
    /// Pays a block's reward.
    Coinbase,
    /// Creates or spends stake.
    Stake,
    /// Writes to a key-value store.
    Record,
    /// Anything else.
    Payment,
}

impl TxKind {
    /// Classifies a transaction. On a network without stake, the scripts of stake are ordinary witness programs.
    pub fn of(view: &TxView, has_stake: bool) -> Self {
        let is_stake =
            |output: &TxOut| StakeProgram::of_script(output.script_pubkey.as_bytes()).is_some();
        let mut outputs = view
            .prevouts
            .iter()
            .flatten()
            .chain(view.transaction.outputs());
        if view.transaction.is_coinbase() {
            Self::Coinbase
        } else if has_stake && outputs.any(is_stake) {
            Self::Stake
        } else if payload_of(&view.transaction).is_some() {
            Self::Record
        } else {
            Self::Payment
        }
    }

    /// Returns its name in queries and responses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Coinbase => "coinbase",
            Self::Stake => "stake",
            Self::Record => "record",
            Self::Payment => "payment",
        }
    }
}

fn clamp(time: i64) -> u32 {
    u32::try_from(time.max(0)).unwrap_or(u32::MAX)
}

/// Which transactions are listed.
#[derive(Clone, Debug)]
pub struct TxFilter {
    /// `None` for all but coinbases.
    pub kind: Option<TxKind>,
    /// Unix seconds: the time of the block, or of the arrival in the mempool.
    pub period: Range<i64>,
    /// The hash of a script that they pay or spend from.
    pub script: Option<[u8; 32]>,
    /// A reference that one of their outputs has. With it, the caller compares `script` with that output.
    pub reference: Option<Reference>,
    /// Lists the mempool in place of the chain.
    pub is_unconfirmed: bool,
    /// Whether the network has stake.
    pub has_stake: bool,
}

impl TxFilter {
    fn matches(&self, view: &TxView) -> bool {
        let is_of_kind = |kind| kind == TxKind::of(view, self.has_stake);
        view.time().is_some_and(|time| self.period.contains(&time))
            && self.kind.is_none_or(is_of_kind)
    }
}

impl TxView {
    /// Returns the hash that it publishes, if it is a timestamp.
    pub fn timestamp_hash(&self) -> Option<[u8; 32]> {
        let (_, hash) = crate::terms::timestamp(&self.transaction)?;
        (TxKind::of(self, false) == TxKind::Payment).then_some(hash)
    }

    /// Returns the Unix time of its block, or else of its arrival in the mempool.
    pub fn time(&self) -> Option<i64> {
        match self.status {
            TxStatus::Confirmed { time, .. } => Some(time.into()),
            TxStatus::Mempool { seen_at } | TxStatus::Left { seen_at, .. } => Some(seen_at),
            TxStatus::Stale => None,
        }
    }
}

/// A page of transactions, the newest first.
#[derive(Debug)]
pub struct TxPage {
    /// The transactions.
    pub views: Vec<TxView>,
    /// For each of them, the cursor that continues after it.
    pub cursors: Vec<u64>,
    /// The cursor of the next page; `None` on the last.
    pub next_cursor: Option<u64>,
}

impl Snapshot {
    /// Lists up to `limit` transactions. A cursor is a position in the chain or in the order of arrival, so new
    /// transactions do not shift the pages.
    pub fn list_txs<'s>(
        &'s mut self,
        filter: &'s TxFilter,
        cursor: Option<u64>,
        limit: usize,
    ) -> BoxFuture<'s, Result<TxPage, ExploreError>> {
        Box::pin(async move {
            let before = cursor.unwrap_or(u64::MAX);
            let mut found = if filter.is_unconfirmed {
                self.unconfirmed_before(filter, before, limit + 1)
            } else {
                self.confirmed_before(filter, before, limit + 1).await?
            };
            let has_more = found.len() > limit;
            found.truncate(limit);
            Ok(TxPage {
                next_cursor: found.last().map(|(cursor, _)| *cursor).filter(|_| has_more),
                cursors: found.iter().map(|(cursor, _)| *cursor).collect(),
                views: found.into_iter().map(|(_, view)| view).collect(),
            })
        })
    }

    fn unconfirmed_before(
        &self,
        filter: &TxFilter,
        before: u64,
        count: usize,
    ) -> Vec<(u64, TxView)> {
        let entries: Box<dyn Iterator<Item = _> + '_> = match (&filter.reference, &filter.script) {
            (Some(reference), _) => {
                let txids = self.pool.lookup.with_reference(reference.as_str());
                Box::new(txids.filter_map(|txid| self.pool.get(txid)))
            }
            (None, Some(script)) => Box::new(self.pool.of_script(script).rev()),
            (None, None) => Box::new(self.pool.arrived_before(before)),
        };
        entries
            .skip_while(|entry| entry.arrival >= before)
            .map(|entry| (entry.arrival, Self::pool_view(entry)))
            .filter(|(_, view)| filter.matches(view))
            .take(count)
            .collect()
    }

    async fn confirmed_before(
        &mut self,
        filter: &TxFilter,
        before: u64,
        count: usize,
    ) -> Result<Vec<(u64, TxView)>, ExploreError> {
        let heights = self.heights_in(&filter.period).await?;
        let before = TxNumber::from_column(i64::try_from(before).unwrap_or(i64::MAX));
        let mut range = TxNumber::new(heights.start, 0)..TxNumber::new(heights.end, 0).min(before);
        let batch = u32::try_from(count).unwrap_or(BATCH).min(BATCH);
        let mut found = Vec::new();
        while found.len() < count {
            let (reader, are_coinbases) = (&mut self.reader, filter.kind == Some(TxKind::Coinbase));
            let numbers = match (&filter.reference, &filter.script) {
                (Some(reference), _) => {
                    reader
                        .with_reference(reference.as_str().as_bytes(), range.clone(), batch)
                        .await?
                }
                (None, Some(script)) => {
                    reader
                        .script_candidates(script, are_coinbases, range.clone(), batch)
                        .await?
                }
                (None, None) => reader.candidates(filter.kind, range.clone(), batch).await?,
            };
            let Some(last) = numbers.last() else { break };
            range.end = *last;
            for view in self.txs_at(&numbers).await? {
                if let Some(number) = view.number().filter(|_| filter.matches(&view)) {
                    found.push((number.column().unsigned_abs(), view));
                }
            }
        }
        Ok(found)
    }

    /// Returns heights that include every block of a period. Timestamps may go backward, so they can include others.
    async fn heights_in(&mut self, period: &Range<i64>) -> Result<Range<u32>, ExploreError> {
        let last = match clamp(period.end) {
            u32::MAX => self.tip.height,
            // Each later block is younger than this block's median time.
            end => self.first_since(end).await?,
        };
        let first = self.first_dated_from(clamp(period.start)).await?;
        Ok(first..last + 1)
    }

    /// Returns the blocks from the first one dated in a period to the first one dated after it. Consecutive periods leave no
    /// gap and do not overlap, even where timestamps go backward.
    pub async fn blocks_of(
        &mut self,
        period: &Range<i64>,
    ) -> Result<Range<TxNumber>, ExploreError> {
        let start = self.first_dated_from(clamp(period.start)).await?;
        let end = self.first_dated_from(clamp(period.end)).await?;
        Ok(TxNumber::new(start, 0)..TxNumber::new(end.max(start), 0))
    }

    /// Finds the first block whose own time is at least `time`; the height after the tip if there is none.
    async fn first_dated_from(&mut self, time: u32) -> Result<u32, ExploreError> {
        match time {
            0 => return Ok(0),
            u32::MAX => return Ok(self.tip.height + 1),
            _ => {}
        }
        let earliest = self.first_since(time.saturating_sub(MAX_FUTURE_S)).await?;
        let mut height = earliest.saturating_sub(MEDIAN_SPAN);
        loop {
            let headers = self.reader.headers_from(height, BATCH).await?;
            if headers.is_empty() {
                return Ok(height);
            }
            for header in headers {
                if header.time >= time {
                    return Ok(height);
                }
                height += 1;
            }
        }
    }
}
