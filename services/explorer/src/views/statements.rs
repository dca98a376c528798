//! Statements: the balances, rewards and transactions of a period.

use std::ops::Range;

use serde::Serialize;
use synod_api::KeyHashHex;
use synod_explorer_index::explore::{
    Account, ExploreError, ScanReport, ScanTurn, StatementEntry, StatementTotals,
};
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::Staker;
use synod_explorer_index::store::TxNumber;
use synod_service::page::Paged;
use utoipa::ToSchema;

use super::filter::{Dates, ScriptId};
use super::paging::{BATCH, Batches};
use super::wallet_scan::{self, GapLimit};
use crate::texts::Texts;
use crate::views::Views;

/// Whose statement it is.
pub(crate) enum Subject {
    Script(ScriptId),
    /// With the stake of an owner.
    Wallet(String, Option<KeyHashHex>, Option<GapLimit>),
    Staker(Staker),
}

/// The owner of a wallet's stake: the given one, or else that of a demo wallet.
pub(crate) fn stake_owner(
    explorer: &Views,
    wallet: &str,
    given: Option<KeyHashHex>,
) -> Option<KeyHashHex> {
    given.or_else(|| explorer.names.stake_owner(wallet)?.parse().ok())
}

/// The totals of a period, and a page of its transactions.
#[derive(Serialize, ToSchema)]
pub(crate) struct AccountStatement {
    /// The first block of the period; null if it has none.
    first_height: Option<u32>,
    /// The last one.
    last_height: Option<u32>,
    /// The sums of the whole period, not only of this page.
    pub(crate) totals: StatementTotals,
    /// The positive part of `transfers_sat`. Null like `sent_sat`.
    pub(crate) received_sat: Option<i64>,
    /// What the period's transactions took, with their fees and without their change. Null if the account has spent in the
    /// period, and its addresses have more than 5,000 transactions in it; add up the entries then.
    pub(crate) sent_sat: Option<i64>,
    /// The transactions, the oldest first.
    pub(crate) items: Vec<StatementEntry>,
    /// Where the scan of a wallet stopped; absent for other subjects.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(crate) scan: Option<ScanReport>,
}

/// A statement whose entries have not been read yet.
pub(crate) struct OpenStatement {
    snapshot: Snapshot,
    account: Account,
    blocks: Range<TxNumber>,
    pub(crate) totals: StatementTotals,
    pub(crate) scan: Option<ScanReport>,
    _turn: Option<ScanTurn>,
}

impl OpenStatement {
    /// The inner error says what is wrong with a wallet.
    pub(crate) async fn new(
        explorer: &Views,
        subject: &Subject,
        dates: &Dates,
        t: &Texts,
    ) -> Result<Result<Self, String>, ExploreError> {
        let (mut report, mut turn) = (None, None);
        let (mut snapshot, scripts, staker) = match subject {
            Subject::Script(script) => (explorer.snapshot().await?, vec![script.key], None),
            Subject::Staker(staker) => (explorer.snapshot().await?, Vec::new(), Some(*staker)),
            Subject::Wallet(query, owner, gap_limit) => {
                let found = match wallet_scan::scan(explorer, query, *gap_limit, t).await? {
                    Ok(found) => found,
                    Err(reason) => return Ok(Err(reason)),
                };
                (report, turn) = (Some(found.wallet.report), Some(found.turn));
                let addresses = found.wallet.addresses.iter();
                (
                    found.snapshot,
                    addresses.map(|it| script_key(&it.script)).collect(),
                    stake_owner(explorer, query, *owner).map(Staker::Owner),
                )
            }
        };
        let account = snapshot.account(scripts, staker).await?;
        let blocks = snapshot.blocks_of(&dates.seconds()).await?;
        let totals = snapshot.statement_totals(&account, &blocks).await?;
        Ok(Ok(Self {
            snapshot,
            account,
            blocks,
            totals,
            scan: report,
            _turn: turn,
        }))
    }

    /// Reads all entries, between one for the `opening` and one for the `closing` balance.
    pub(crate) async fn entries(
        mut self,
        explorer: &Views,
        dates: &Dates,
    ) -> Result<Batches<StatementEntry>, ExploreError> {
        let (Range { start, end }, totals) = (self.blocks, self.totals);
        let (first_time, last_time) =
            period(&mut self.snapshot, dates, explorer.clock.now()).await?;
        let balance = |kind, time, balance_sat| StatementEntry {
            kind,
            time,
            balance_sat,
            ..StatementEntry::default()
        };
        let read = move |snapshot, from: (Account, TxNumber)| async move {
            let is_first = from.1 == start;
            let (mut rows, next) = batch(snapshot, from, end).await?;
            if is_first {
                let time = first_time
                    .or(rows.first().map(|row| row.time))
                    .unwrap_or(last_time);
                rows.insert(0, balance("opening", time, totals.opening_sat));
            }
            if next.is_none() {
                rows.push(balance("closing", last_time, totals.closing_sat));
            }
            Ok((rows, next))
        };
        Batches::read(explorer, (self.snapshot, (self.account, start)), read).await
    }

    pub(crate) async fn page(
        mut self,
        cursor: Option<i64>,
        limit: u32,
    ) -> Result<Paged<AccountStatement>, ExploreError> {
        let Range { start, end } = self.blocks;
        let from = cursor
            .map_or(start, TxNumber::from_column)
            .clamp(start, end);
        let (items, next) = self
            .snapshot
            .statement_entries(&self.account, from..end, limit)
            .await?;
        let sent_sat = self
            .snapshot
            .sent_sat(&self.account, &self.blocks, &self.totals)
            .await?;
        let body = AccountStatement {
            first_height: (start < end).then(|| start.height()),
            last_height: (start < end).then(|| end.height() - 1),
            totals: self.totals,
            received_sat: sent_sat.map(|sent_sat| self.totals.transfers_sat + sent_sat),
            sent_sat,
            items,
            scan: self.scan,
        };
        Ok(Paged {
            body,
            next_cursor: next.map(|next| next.column().to_string()),
        })
    }
}

/// Returns the first second of a period, if it has one, and the last that has passed.
async fn period(
    snapshot: &mut Snapshot,
    dates: &Dates,
    now: i64,
) -> Result<(Option<i64>, i64), ExploreError> {
    let tip = snapshot.reader.block_at(snapshot.tip.height).await?;
    let (seconds, now) = (
        dates.seconds(),
        tip.map_or(now, |it| now.max(it.header.time.into())),
    );
    Ok((
        (seconds.start > 0).then_some(seconds.start),
        now.max(seconds.start).min(seconds.end - 1),
    ))
}

/// Reads the entries of a script without the totals.
pub(crate) async fn history_of(
    explorer: &Views,
    script: [u8; 32],
    dates: &Dates,
) -> Result<Batches<StatementEntry>, ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let account = snapshot.account(vec![script], None).await?;
    let Range { start, end } = snapshot.blocks_of(&dates.seconds()).await?;
    Batches::read(
        explorer,
        (snapshot, (account, start)),
        move |snapshot, from| batch(snapshot, from, end),
    )
    .await
}

async fn batch(
    mut snapshot: Snapshot,
    (account, from): (Account, TxNumber),
    end: TxNumber,
) -> Result<(Vec<StatementEntry>, Option<(Account, TxNumber)>), ExploreError> {
    let (rows, next) = snapshot
        .statement_entries(&account, from..end, BATCH)
        .await?;
    Ok((rows, next.map(|next| (account, next))))
}
