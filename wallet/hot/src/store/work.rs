//! What a service needs to know about a wallet that it has not opened.

use std::path::Path;

use sqlx::{Connection, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_wallet_core::bitcoin::{OutPoint, Txid};

use super::{Store, StoreError, row, wal};
use crate::marker::Marker;

/// What a wallet needs done even if no request uses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// It must follow the chain, for example because a payment is not in a block yet.
    Sync,
    /// It has webhook messages to deliver.
    Webhooks,
    /// Payouts are queued, payments may need a higher fee, a retry or an alert, or its surplus is swept.
    Payouts,
    /// It has reserved this coin for a PSBT, whose broadcast it must record.
    Draft(OutPoint),
    /// It has created a PSBT with this unsigned txid, which it must check before a broadcast, even if that was abandoned.
    Psbt(Txid),
}

/// A wallet has a kind of work if one of that kind's queries returns a row.
const QUERIES: &[(Work, &str)] = &[
    // A payment is followed up to six confirmations, so that it is sent again if a reorganization loses it.
    // A PSBT stays a draft, or is released, when its transaction reaches the network.
    (
        Work::Sync,
        "SELECT 1 FROM payments LEFT JOIN transactions USING (txid) WHERE state = 'signed' \
         OR (last_seen > coalesce(last_evicted, 0) AND txid NOT IN ( \
         SELECT txid FROM anchors JOIN blocks USING (height) \
         WHERE hash = block_hash AND height + 5 <= (SELECT max(height) FROM blocks))) LIMIT 1",
    ),
    // Under an engine with finality, it is followed until it is final.
    (
        Work::Sync,
        "SELECT 1 FROM engine CROSS JOIN payments CROSS JOIN anchors USING (txid) CROSS JOIN blocks USING (height) \
         WHERE has_finality AND hash = block_hash AND blocks.height > coalesce((SELECT height FROM last_final), 0) LIMIT 1",
    ),
    (
        Work::Payouts,
        "SELECT 1 FROM payouts WHERE stage = 'queued' LIMIT 1",
    ),
    (
        Work::Payouts,
        "SELECT 1 FROM payout_queue WHERE (settings ->> 'max_fee_rate_sat_vb' OR settings ->> 'retry_failed') \
         AND ((SELECT max(id) FROM payouts) > (SELECT payout FROM account_progress) \
         OR EXISTS (SELECT 1 FROM account_entries WHERE is_open AND kind = 'payout'))",
    ),
    (
        Work::Payouts,
        "SELECT 1 FROM unexplained_spends WHERE status = 'open' LIMIT 1",
    ),
    (
        Work::Sync,
        "SELECT 1 FROM payments JOIN requests USING (request) WHERE end_reason = 'conflicted' LIMIT 1",
    ),
    (Work::Payouts, "SELECT 1 FROM surplus_sweep"),
    (Work::Payouts, "SELECT 1 FROM restore WHERE is_reconciling"),
    // The first sync of a wallet from seed words shows whether it is a copy.
    (
        Work::Sync,
        "SELECT 1 FROM restore, restored_copy, wallet WHERE is_reconciling AND origin = 'seed' AND synced_at IS NULL",
    ),
    (Work::Payouts, "SELECT 1 FROM ended_attempts LIMIT 1"),
    // An older schema lacks that view until the wallet is opened.
    (
        Work::Payouts,
        "SELECT 1 FROM (SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'ended_attempts')) \
         CROSS JOIN payments WHERE state IN ('failed', 'released', 'replaced') LIMIT 1",
    ),
    // The migration of such a schema can make a spend unexplained again.
    (
        Work::Payouts,
        "SELECT 1 FROM (SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'ended_attempts')) \
         CROSS JOIN unexplained_spends LIMIT 1",
    ),
    (Work::Sync, "SELECT 1 FROM expected_deposits"),
    (
        Work::Payouts,
        "SELECT 1 FROM payments LEFT JOIN anchors USING (txid) WHERE EXISTS (SELECT 1 FROM requests WHERE raises_fee) \
         AND state IN ('signed', 'broadcast') AND height IS NULL LIMIT 1",
    ),
    (Work::Sync, "SELECT 1 FROM webhooks LIMIT 1"),
    (
        Work::Webhooks,
        "SELECT 1 FROM webhooks WHERE queued > finished LIMIT 1",
    ),
];

/// The state of a wallet's database.
#[derive(Debug, Default)]
pub struct Summary {
    /// The height of the chain at the last sync; `None` before the first.
    pub height: Option<u32>,
    /// The pending background work.
    pub work: Vec<Work>,
}

impl Store {
    /// Reads the summary of a database without loading, creating or migrating it. One of a release without markers gets
    /// its first, so that its copies are noticed even if it stays closed for long.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn summary(path: &Path) -> Result<Summary, StoreError> {
        if !path.exists() {
            return Ok(Summary::default());
        }
        let options = SqliteConnectOptions::new().filename(path);
        let mut connection = wal::connect(&options).await?;
        let height = "SELECT (SELECT coalesce(max(height), 0) FROM blocks) FROM wallet WHERE synced_at IS NOT NULL";
        let height = find_number(&mut connection, height).await?;
        let marked = "SELECT 1 FROM sqlite_schema WHERE name = 'marker'";
        if find_number(&mut connection, marked).await?.is_none() {
            Marker::of(path).begin();
        }
        let mut work = Vec::new();
        for &(kind, query) in QUERIES {
            if find_number(&mut connection, query).await?.is_some() {
                work.push(kind);
            }
        }
        let reserved: Vec<(Vec<u8>, u32)> = empty_if_missing(
            sqlx::query_as("SELECT txid, vout FROM reservations")
                .fetch_all(&mut connection)
                .await,
        )?;
        for (txid, vout) in reserved {
            let txid = row::hash("reservations", "txid", &txid)?;
            work.push(Work::Draft(OutPoint::new(txid, vout)));
        }
        let unsent = "SELECT txid FROM payments WHERE state IN ('draft', 'released') AND txid NOT IN (SELECT txid FROM anchors)";
        let psbts: Vec<Vec<u8>> =
            empty_if_missing(sqlx::query_scalar(unsent).fetch_all(&mut connection).await)?;
        for txid in psbts {
            work.push(Work::Psbt(row::hash("payments", "txid", &txid)?));
        }
        connection.close().await?;
        Ok(Summary { height, work })
    }
}

async fn find_number(
    connection: &mut SqliteConnection,
    query: &'static str,
) -> Result<Option<u32>, sqlx::Error> {
    empty_if_missing(sqlx::query_scalar(query).fetch_optional(connection).await)
}

/// A table that an older schema lacks counts as empty.
pub(super) fn empty_if_missing<T: Default>(
    result: Result<T, sqlx::Error>,
) -> Result<T, sqlx::Error> {
    match result {
        Err(sqlx::Error::Database(error)) if error.message().starts_with("no such table") => {
            Ok(T::default())
        }
        result => result,
    }
}
