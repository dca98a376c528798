//! Payouts, and their assignment to batches.

use std::{collections::BTreeMap, ops::RangeInclusive};

use serde::{Deserialize, Serialize};
use sqlx::{QueryBuilder, Row, Sqlite, SqliteConnection, sqlite::SqliteRow};
use synod_api::wallet::PayoutState;
use synod_wallet_core::bitcoin::{Address, Amount, Txid, address::NetworkUnchecked, hashes::Hash};

use super::{
    NewPayment, Store, StoreError,
    row::{hash, signed, unsigned},
};

/// The most payouts that wait for a batch; further ones are refused.
pub const MAX_QUEUED_PAYOUTS: u32 = 10_000;

const TABLE: &str = "payouts";

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT *, (SELECT count(*) FROM payouts AS other WHERE other.batch = payouts.batch AND other.attempt = payouts.attempt \
             AND other.address = payouts.address AND other.amount_sat = payouts.amount_sat \
             AND other.id < payouts.id) AS duplicates FROM payouts ",
            $rest
        )
    };
}

/// A request to pay one recipient in a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewPayout {
    /// The idempotency key.
    pub request_id: Option<String>,
    /// The recipient.
    pub address: Address,
    /// What the recipient gets.
    pub amount: Amount,
    /// Its label.
    pub label: Option<String>,
    /// The caller's metadata.
    pub metadata: BTreeMap<String, String>,
}

/// Which payouts are listed.
#[derive(Debug, Clone, Default)]
pub struct PayoutFilter {
    /// Their state.
    pub state: Option<PayoutState>,
    /// Their idempotency key.
    pub request_id: Option<String>,
    /// The stable id of their batch.
    pub payment_id: Option<Txid>,
    /// Only those with a lower id.
    pub before: Option<i64>,
}

/// A stored payout.
#[derive(Debug, Clone)]
pub(crate) struct PayoutRow {
    pub(crate) id: i64,
    pub(crate) request: NewPayout,
    pub(crate) created_at: u64,
    pub(crate) is_cancelled: bool,
    /// Why it was set aside while it was queued.
    pub(crate) error: Option<String>,
    /// The number of the newest payment of its batch.
    pub(crate) attempt: Option<i64>,
    /// The earlier payouts of its batch with the same address and amount.
    pub(crate) duplicates: usize,
}

/// The result of queueing a payout.
#[derive(Debug)]
pub(crate) enum Admission {
    /// It was stored, now or by an earlier copy of the request.
    Stored(Box<PayoutRow>),
    /// As `Stored`, in a restored queue: the payout with this id may have been paid.
    Unreconciled(i64),
    RequestIdTaken,
    QueueFull,
}

/// The request of a payment that pays a batch, stored as JSON.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct BatchRequest {
    pub(crate) payouts: Vec<i64>,
    /// The numbers and txids of the earlier attempts, oldest first.
    pub(crate) earlier: Vec<(i64, Txid)>,
    /// Set if the transaction was found after a restore. `payouts` is then empty, since they are assigned one by one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_recovered: bool,
}

impl BatchRequest {
    /// Returns `None` for the request of any other spend.
    pub(crate) fn parse(request: &str) -> Option<Self> {
        serde_json::from_str(request).ok()
    }
}

impl Store {
    /// Queues payouts with one commit, and returns a result for each.
    pub(crate) async fn insert_payouts(
        &self,
        payouts: &[NewPayout],
        now: u64,
    ) -> Result<Vec<Admission>, StoreError> {
        self.write_unversioned(async |connection| {
let status = "SELECT (SELECT count(*) FROM payouts WHERE stage = 'queued'), is_restored FROM payout_queue";
let (mut queued, is_restored): (u32, bool) = sqlx::query_as(status).fetch_one(&mut *connection).await?;
let stored = |row: PayoutRow| if is_restored { Admission::Unreconciled(row.id) } else { Admission::Stored(Box::new(row)) };
            let mut admissions = Vec::new();
            for payout in payouts {
                let is_full = queued >= MAX_QUEUED_PAYOUTS;
                if !is_full && let Some(row) = insert(connection, payout, now).await? {
                    queued += 1;
                    admissions.push(stored(row));
                    continue;
                }
                let earlier =
                    sqlx::query(select!("WHERE request_id = ?")).bind(payout.request_id.as_deref());
                let earlier = earlier.fetch_optional(&mut *connection).await?;
                admissions.push(match earlier.as_ref().map(read).transpose()? {
                    Some(row) if row.request == *payout => stored(row),
                    None if is_full => Admission::QueueFull,
                    _ => Admission::RequestIdTaken,
                });
            }
            Ok(admissions)
        })
        .await
    }

    pub(crate) async fn find_payout(&self, id: i64) -> Result<Option<PayoutRow>, StoreError> {
        let row = sqlx::query(select!("WHERE id = ?"))
            .bind(id)
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        row.as_ref().map(read).transpose()
    }

    pub(crate) async fn find_payouts(&self, ids: &[i64]) -> Result<Vec<PayoutRow>, StoreError> {
        let query = sqlx::query(select!("WHERE id IN (SELECT value FROM json_each(?))"))
            .bind(serde_json::json!(ids).to_string());
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter().map(read).collect()
    }

    /// Returns the oldest queued payouts after an id whose amounts are in a range.
    pub(crate) async fn queued_payouts(
        &self,
        after: i64,
        amounts: RangeInclusive<Amount>,
        limit: u32,
    ) -> Result<Vec<PayoutRow>, StoreError> {
        let query = sqlx::query(select!(
            "WHERE stage = 'queued' AND id > ? AND amount_sat BETWEEN ? AND ? ORDER BY id LIMIT ?"
        ))
        .bind(after)
        .bind(signed(TABLE, "amount_sat", amounts.start().to_sat())?)
        .bind(signed(TABLE, "amount_sat", amounts.end().to_sat())?)
        .bind(limit);
        query
            .fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(read)
            .collect()
    }

    /// Returns all payouts of the batch that one is in, oldest first.
    pub(crate) async fn batch_payouts(&self, payout: i64) -> Result<Vec<PayoutRow>, StoreError> {
        let query = sqlx::query(select!(
            "WHERE (batch, attempt) = (SELECT batch, attempt FROM payouts WHERE id = ?) ORDER BY id"
        ))
        .bind(payout);
        query
            .fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(read)
            .collect()
    }

    /// Lists payouts, newest first. The states of batches are not stored, so each of them matches all payouts in a batch.
    pub(crate) async fn payouts(
        &self,
        filter: &PayoutFilter,
        limit: u32,
    ) -> Result<Vec<PayoutRow>, StoreError> {
        let mut query = QueryBuilder::<Sqlite>::new(select!("WHERE id < "));
        query.push_bind(filter.before.unwrap_or(i64::MAX));
        if let Some(state) = filter.state {
            query.push(" AND stage = ").push_bind(match state {
                PayoutState::Queued => "queued",
                PayoutState::Cancelled => "cancelled",
                _ => "batched",
            });
        }
        if let Some(request_id) = &filter.request_id {
            query
                .push(" AND request_id = ")
                .push_bind(request_id.clone());
        }
        if let Some(txid) = filter.payment_id {
            query
                .push(" AND batch IN (SELECT id FROM payments WHERE txid = ")
                .push_bind(txid.to_byte_array().to_vec())
                .push(")");
        }
        query.push(" ORDER BY id DESC LIMIT ").push_bind(limit);
        let rows = query
            .build()
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Returns the stored attempts of the batch with this first attempt.
    pub(crate) async fn batch_attempts(&self, first: Txid) -> Result<Vec<Txid>, StoreError> {
        let query = "SELECT txid, request FROM payments WHERE id = \
             (SELECT max(attempt) FROM payouts WHERE batch IN (SELECT id FROM payments WHERE txid = ?))";
        let query = sqlx::query(query).bind(first.to_byte_array().to_vec());
        let Some(newest) = query.fetch_optional(&mut *self.connection().await?).await? else {
            return Ok(Vec::new());
        };
        let request = BatchRequest::parse(newest.try_get("request")?).unwrap_or_default();
        let mut txids = Vec::from_iter(request.earlier.into_iter().map(|(_, txid)| txid));
        txids.push(hash("payments", "txid", newest.try_get("txid")?)?);
        Ok(txids)
    }

    /// Cancels a payout and takes it out of its batch, unless it has got a newer attempt than the given one.
    pub(crate) async fn cancel_payout(
        &self,
        id: i64,
        attempt: Option<i64>,
    ) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET stage = 'cancelled', batch = NULL, attempt = NULL, error = NULL \
             WHERE id = ? AND attempt IS ? AND stage != 'cancelled'";
        sqlx::query(update)
            .bind(id)
            .bind(attempt)
            .execute(&mut *self.connection().await?)
            .await?;
        Ok(())
    }
}

/// Assigns the payouts of a new payment to it, in the transaction that stores the payment.
///
/// Correctness: this fails if a payout was cancelled or got another attempt since it was selected, so the payment is never
/// stored or sent. It also fails if the payment has the request id of a payout.
pub(super) async fn assign(
    connection: &mut SqliteConnection,
    number: i64,
    payment: &NewPayment,
) -> Result<(), StoreError> {
    if let Some(request_id) = &payment.request_id {
        let taken = sqlx::query("SELECT 1 FROM payouts WHERE request_id = ?").bind(request_id);
        if taken.fetch_optional(&mut *connection).await?.is_some() {
            return Err(StoreError::RequestIdTaken);
        }
    }
    let Some(batch) = BatchRequest::parse(&payment.request) else {
        return Ok(());
    };
    let update = "UPDATE payouts SET stage = 'batched', batch = coalesce(batch, ?1), attempt = ?1 \
         WHERE id IN (SELECT value FROM json_each(?2, '$.payouts')) AND stage != 'cancelled' AND attempt IS ?3";
    let previous = batch.earlier.last().map(|(number, _)| *number);
    let updated = sqlx::query(update)
        .bind(number)
        .bind(&payment.request)
        .bind(previous)
        .execute(&mut *connection)
        .await?;
    if updated.rows_affected() != batch.payouts.len() as u64 {
        return Err(StoreError::PayoutsChanged);
    }
    if previous.is_none() {
        sqlx::query("UPDATE payout_queue SET batched_at = ?, error = NULL")
            .bind(signed(TABLE, "created_at", payment.created_at)?)
            .execute(connection)
            .await?;
    }
    Ok(())
}

/// Inserts a payout, unless its request id is in use.
///
/// Correctness: a restored wallet does not know the ids that were issued after its backup, so it counts on from the time in
/// microseconds. That stays below 2^53, which JavaScript represents exactly.
async fn insert(
    connection: &mut SqliteConnection,
    payout: &NewPayout,
    now: u64,
) -> Result<Option<PayoutRow>, StoreError> {
    let insert = "INSERT INTO payouts (request_id, address, amount_sat, label, created_at, metadata, id) SELECT ?1, ?2, ?3, ?4, ?5, ?6, \
         (SELECT max(CAST(unixepoch('subsec') * 1e6 AS INTEGER), coalesce((SELECT max(id) FROM payouts), 0) + 1) \
         FROM payout_queue WHERE backup_position IS NOT NULL) \
         WHERE NOT EXISTS (SELECT 1 FROM payouts WHERE request_id = ?1) \
         AND NOT EXISTS (SELECT 1 FROM payments WHERE request_id = ?1) \
         AND NOT EXISTS (SELECT 1 FROM contract_spends WHERE request_id = ?1)";
    let inserted = sqlx::query(insert)
        .bind(payout.request_id.as_deref())
        .bind(payout.address.to_string())
        .bind(signed(TABLE, "amount_sat", payout.amount.to_sat())?)
        .bind(payout.label.as_deref())
        .bind(signed(TABLE, "created_at", now)?)
        .bind(serde_json::json!(payout.metadata).to_string())
        .execute(connection)
        .await?;
    Ok((inserted.rows_affected() == 1).then(|| PayoutRow {
        id: inserted.last_insert_rowid(),
        request: payout.clone(),
        created_at: now,
        is_cancelled: false,
        error: None,
        attempt: None,
        duplicates: 0,
    }))
}

fn read(row: &SqliteRow) -> Result<PayoutRow, StoreError> {
    let address: Address<NetworkUnchecked> =
        row.try_get::<&str, _>("address")?
            .parse()
            .map_err(|_| StoreError::Broken {
                table: TABLE,
                what: "address",
            })?;
    Ok(PayoutRow {
        id: row.try_get("id")?,
        request: NewPayout {
            request_id: row.try_get("request_id")?,
            address: address.assume_checked(),
            amount: Amount::from_sat(unsigned(TABLE, "amount_sat", row.try_get("amount_sat")?)?),
            label: row.try_get("label")?,
            metadata: serde_json::from_str(row.try_get("metadata")?).map_err(|_| {
                StoreError::Broken {
                    table: TABLE,
                    what: "metadata",
                }
            })?,
        },
        created_at: unsigned(TABLE, "created_at", row.try_get("created_at")?)?,
        is_cancelled: row.try_get::<&str, _>("stage")? == "cancelled",
        error: row.try_get("error")?,
        attempt: row.try_get("attempt")?,
        duplicates: unsigned(TABLE, "duplicates", row.try_get("duplicates")?)?,
    })
}
