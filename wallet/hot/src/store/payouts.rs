//! Payouts, and their assignment to batches.

use std::collections::BTreeMap;

use sqlx::{
    QueryBuilder, Row, Sqlite, SqliteConnection,
    query::Query,
    sqlite::{SqliteArguments, SqliteRow},
};
use synod_api::wallet::{PayoutDecision, PayoutHold, PayoutState, TokenLimits};
use synod_wallet_core::{
    bitcoin::{Address, Amount, Txid, address::NetworkUnchecked, hashes::Hash},
    references::{Reference, References},
};

use super::{
    Batch, NewPayment, PaymentRow, Store, StoreError, approvals, payments, requests,
    restored_copy::{Confirmation, confirm},
    row::{json, signed, unsigned},
};
use crate::{
    clock::Clock,
    request::{Caller, Purpose, Request, lost_spend::Wanted},
};

/// The most payouts that wait for a batch; further ones are refused.
pub const MAX_QUEUED_PAYOUTS: u32 = 10_000;

const TABLE: &str = "payouts";

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT *, (SELECT count(*) FROM payouts AS other WHERE other.batch = payouts.batch AND other.attempt = payouts.attempt \
             AND other.address = payouts.address AND other.amount_sat = payouts.amount_sat \
             AND other.id < payouts.id) AS duplicates FROM payouts CROSS JOIN requests USING (request) ",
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
    /// The public text that the payee sees.
    pub reference: Option<Reference>,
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
    pub(crate) request: Request,
    pub(crate) address: Address,
    pub(crate) amount: Amount,
    pub(crate) created_at: u64,
    /// Whether it was reported as cancelled, which is final.
    pub(crate) is_cancelled: bool,
    /// Why it was set aside while it was queued.
    pub(crate) error: Option<String>,
    /// The number of the newest payment of its batch.
    pub(crate) attempt: Option<i64>,
    /// The earlier payouts of its batch with the same address and amount.
    pub(crate) duplicates: usize,
    /// The limits of its token. The addresses are not stored.
    pub(crate) limits: Option<TokenLimits>,
    pub(crate) hold: Option<PayoutHold>,
    pub(crate) decision: Option<PayoutDecision>,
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

impl PayoutRow {
    /// Returns the row of a payout that is yet to get its id.
    pub(crate) fn new(payout: NewPayout, caller: &Caller, now: u64) -> Self {
        let payee = (payout.address.to_string(), Some(payout.amount.to_sat()));
        Self {
            id: 0,
            request: Request {
                label: payout.label,
                metadata: payout.metadata,
                references: References::from_iter(payout.reference.map(|it| (payee.0.clone(), it))),
                ..Request::new(payout.request_id, Purpose::Payout([payee])).by(caller)
            },
            address: payout.address,
            amount: payout.amount,
            created_at: now,
            is_cancelled: false,
            error: None,
            attempt: None,
            duplicates: 0,
            limits: caller.limits().cloned(),
            hold: None,
            decision: None,
        }
    }

    pub(crate) fn reference(&self) -> Option<&Reference> {
        self.request.references.values().next()
    }

    pub(crate) fn output(&self) -> Wanted {
        (self.address.script_pubkey(), Some(self.amount))
    }
}

impl Store {
    /// Queues payouts with one commit, and returns a result for each.
    pub(crate) async fn insert_payouts(
        &self,
        payouts: Vec<PayoutRow>,
    ) -> Result<Vec<Admission>, StoreError> {
        self.write_unversioned(async |connection| admit_all(connection, payouts, &self.clock).await)
            .await
    }

    async fn fetch_payouts(
        &self,
        query: Query<'_, Sqlite, SqliteArguments>,
    ) -> Result<Vec<PayoutRow>, StoreError> {
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter().map(read).collect()
    }

    pub(crate) async fn find_payouts(&self, ids: &[i64]) -> Result<Vec<PayoutRow>, StoreError> {
        let query = sqlx::query(select!("WHERE id IN (SELECT value FROM json_each(?))"))
            .bind(serde_json::json!(ids).to_string());
        self.fetch_payouts(query).await
    }

    /// Returns the queued payouts that are held or to be cancelled, and `with_payable` the others too.
    pub(crate) async fn held_payouts(
        &self,
        with_payable: bool,
    ) -> Result<Vec<PayoutRow>, StoreError> {
        let query = select!("WHERE stage = 'queued' AND (? OR instruction != 'pay')");
        self.fetch_payouts(sqlx::query(query).bind(with_payable))
            .await
    }

    /// Returns the oldest payable payouts after an id.
    pub(crate) async fn queued_payouts(
        &self,
        after: i64,
        limit: u32,
    ) -> Result<Vec<PayoutRow>, StoreError> {
        let query = sqlx::query(select!(
            "WHERE stage = 'queued' AND hold IS NULL AND instruction = 'pay' AND id > ? ORDER BY id LIMIT ?"
        ))
        .bind(after)
        .bind(limit);
        self.fetch_payouts(query).await
    }

    /// Returns whether a queued payout is set aside for a reason.
    pub(crate) async fn is_any_set_aside(&self, reason: Option<&str>) -> Result<bool, StoreError> {
        let query = "SELECT EXISTS (SELECT 1 FROM payouts WHERE stage = 'queued' AND error = ?)";
        let query = sqlx::query_scalar(query).bind(reason);
        Ok(query.fetch_one(&mut *self.connection().await?).await?)
    }

    /// Returns the payouts of the batch that one is in, unless they are to be cancelled, oldest first.
    pub(crate) async fn batch_payouts(&self, payout: i64) -> Result<Vec<PayoutRow>, StoreError> {
        let query = sqlx::query(select!(
            "WHERE (batch, attempt) = (SELECT batch, attempt FROM payouts WHERE id = ?) AND instruction = 'pay' ORDER BY id"
        ))
        .bind(payout);
        self.fetch_payouts(query).await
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
            query.push(match state {
                PayoutState::Queued => " AND stage = 'queued'",
                PayoutState::Cancelled => " AND instruction = 'cancel'",
                _ => " AND stage = 'batched'",
            });
        }
        if let Some(key) = &filter.request_id {
            query
                .push(" AND request IN (SELECT request FROM requests WHERE key = ")
                .push_bind(key)
                .push(")");
        }
        if let Some(txid) = filter.payment_id {
            query
                .push(" AND batch IN (SELECT id FROM payments WHERE txid = ")
                .push_bind(txid.to_byte_array().to_vec())
                .push(")");
        }
        query.push(" ORDER BY id DESC LIMIT ").push_bind(limit);
        self.fetch_payouts(query.build()).await
    }

    /// Returns the newest attempt of the batch with this first attempt.
    pub(crate) async fn newest_batch(&self, first: Txid) -> Result<Option<PaymentRow>, StoreError> {
        let query = payments::select!(
            "WHERE id = (SELECT max(attempt) FROM payouts WHERE batch IN (SELECT id FROM payments WHERE txid = ?))"
        );
        let query = sqlx::query(query).bind(&first[..]);
        Ok(self.fetch_payments(query).await?.pop())
    }

    /// Cancels a payout and takes it out of its batch, unless it has got a newer attempt than the given one.
    pub(crate) async fn cancel_payout(
        &self,
        id: i64,
        attempt: Option<i64>,
    ) -> Result<(), StoreError> {
        let update = "UPDATE payouts SET stage = 'cancelled', batch = NULL, attempt = NULL, error = NULL \
             WHERE id = ? AND attempt IS ? AND stage != 'cancelled'";
        self.run(sqlx::query(update).bind(id).bind(attempt)).await?;
        Ok(())
    }
}

/// Assigns the payouts of a new payment to it, in the transaction that stores the payment.
///
/// Correctness: this fails if a payout was cancelled or got another attempt since it was selected, so the payment is never
/// stored or sent.
pub(super) async fn assign(
    connection: &mut SqliteConnection,
    number: i64,
    payment: &NewPayment,
    business_time: i64,
) -> Result<(), StoreError> {
    let Some(batch) = payment.request.purpose.batch() else {
        return Ok(());
    };
    let update = "UPDATE payouts SET stage = 'batched', batch = coalesce(batch, ?1), attempt = ?1 \
         WHERE id IN (SELECT value FROM json_each(?2)) AND attempt IS ?3 AND (hold IS NULL OR stage = 'batched') \
         AND (SELECT instruction FROM requests WHERE request = payouts.request) = 'pay'";
    let previous = batch.earlier.last().map(|(number, _)| *number);
    let updated = sqlx::query(update)
        .bind(number)
        .bind(serde_json::json!(batch.payouts).to_string())
        .bind(previous)
        .execute(&mut *connection)
        .await?;
    if updated.rows_affected() != batch.payouts.len() as u64 {
        return Err(StoreError::PayoutsChanged);
    }
    if previous.is_none() {
        sqlx::query("UPDATE payout_queue SET batched_at = ?, error = NULL")
            .bind(business_time)
            .execute(connection)
            .await?;
    }
    Ok(())
}

/// Queues payouts in the caller's transaction, and returns a result for each.
pub(super) async fn admit_all(
    connection: &mut SqliteConnection,
    payouts: Vec<PayoutRow>,
    clock: &Clock,
) -> Result<Vec<Admission>, StoreError> {
    // Speed: the range of the queued ids is at least their number, so they are counted only if the queue may become full.
    let status = "SELECT iif(span <= ?, span, (SELECT count(*) FROM payouts WHERE stage = 'queued') \
             - (SELECT count(*) FROM payouts INDEXED BY held_payouts WHERE stage = 'queued' AND hold IS NOT NULL)), is_reconciling \
             FROM restore, (SELECT coalesce((SELECT max(id) FROM payouts) - min(id) + 1, 0) AS span FROM payouts WHERE stage = 'queued')";
    let safe_span = MAX_QUEUED_PAYOUTS.saturating_sub(crate::responses::count(payouts.len()));
    let (mut queued, is_restored): (u32, bool) = sqlx::query_as(status)
        .bind(safe_span)
        .fetch_one(&mut *connection)
        .await?;
    let mut admissions = Vec::new();
    for payout in payouts {
        admissions.push(match admit(connection, payout, &mut queued, clock).await {
            Ok(Some(row)) if is_restored => Admission::Unreconciled(row.id),
            Ok(Some(row)) => Admission::Stored(Box::new(row)),
            Ok(None) => Admission::QueueFull,
            Err(StoreError::RequestIdTaken) => Admission::RequestIdTaken,
            Err(error) => return Err(error),
        });
    }
    Ok(admissions)
}

/// Returns the stored payout that one repeats, and releases it during a restore; or else inserts it and counts it as `queued`; `None` if the queue is full.
///
/// Correctness: a restored wallet does not know the ids that were issued after its backup, so it counts on from the time in
/// microseconds. That stays below 2^53, which JavaScript represents exactly.
async fn admit(
    connection: &mut SqliteConnection,
    mut payout: PayoutRow,
    queued: &mut u32,
    clock: &Clock,
) -> Result<Option<PayoutRow>, StoreError> {
    let (request, mut batch) = (&payout.request, Batch::default());
    if let Some(stored) = requests::find(connection, request).await? {
        if (&stored.label, &stored.metadata) != (&request.label, &request.metadata) {
            return Err(StoreError::RequestIdTaken);
        }
        if let Some(number) = stored.number {
            confirm(connection, Confirmation::Request(number)).await?;
        }
        let query = sqlx::query(select!("WHERE request = ?")).bind(stored.number);
        return read(&query.fetch_one(connection).await?).map(Some);
    }
    let (now, time) = (clock.now(), clock.since_epoch());
    let usage = approvals::usage_before(connection, &payout, now).await?;
    if *queued >= MAX_QUEUED_PAYOUTS || usage.queued >= approvals::MAX_TOKEN_PAYOUTS {
        return Ok(None);
    }
    let insert = "INSERT INTO payouts (request, id, address, amount_sat, created_at, queued_at) SELECT last_insert_rowid(), (SELECT max(";
    let rest_of_id = ", coalesce((SELECT max(id) FROM payouts), 0) + 1) \
         FROM restore WHERE backup_position IS NOT NULL OR EXISTS (SELECT 1 FROM unexplained_spends WHERE status = 'open')), ";
    requests::put(&mut batch, None, request, now.network.cast_signed());
    batch
        .add(insert)
        .push_bind(i64::try_from(time.as_micros()).unwrap_or(0))
        .push(rest_of_id)
        .separated(", ")
        .push_bind(payout.address.to_string())
        .push_bind(signed(TABLE, "amount_sat", payout.amount.to_sat())?)
        .push_bind(signed(TABLE, "created_at", payout.created_at)?)
        .push_bind(now.business.cast_signed())
        .push_unseparated(" RETURNING id");
    payout.id = batch.fetch_number(connection).await?;
    payout.hold = approvals::apply_limits(connection, &payout, &usage, now).await?;
    *queued += u32::from(payout.hold.is_none());
    Ok(Some(payout))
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
        request: requests::read(row)?,
        address: address.assume_checked(),
        amount: Amount::from_sat(unsigned(TABLE, "amount_sat", row.try_get("amount_sat")?)?),
        created_at: unsigned(TABLE, "created_at", row.try_get("created_at")?)?,
        is_cancelled: row.try_get::<&str, _>("stage")? == "cancelled",
        error: row.try_get("error")?,
        attempt: row.try_get("attempt")?,
        limits: json(TABLE, "limits", row)?,
        hold: json(TABLE, "hold", row)?,
        decision: json(TABLE, "decision", row)?,
        duplicates: unsigned(TABLE, "duplicates", row.try_get("duplicates")?)?,
    })
}
