//! The attempts of requests, and the coins that they reserve.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use sqlx::{
    Row, Sqlite, SqliteConnection,
    query::Query,
    sqlite::{SqliteArguments, SqliteRow},
};
use synod_wallet_core::{
    bitcoin::{OutPoint, Psbt, Transaction, Txid, consensus::deserialize, hashes::Hash},
    psbt::encode_base64,
    wallet::ChangeSet,
};

use super::{
    Batch, Store, StoreError, StoredResponse,
    accounts::name,
    payment_list, preload, requests,
    row::{hash, signed, txid_list, unsigned, variant},
};
use crate::{
    clock::Times,
    request::{Instruction, Request, state::PaymentState},
};

/// Most payments that one call lists, newest first.
pub const MAX_PAYMENTS_LISTED: u32 = 1000;

/// Why an attempt has ended, unless its owner ended it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EndReason {
    /// Its first submission was definitely refused.
    Rejected,
    /// A snapshot revert has undone it.
    Undone,
    /// It or an ancestor has a conflict. It is sent again if that vanishes.
    Conflicted,
    /// As `Conflicted`, but it is never sent again.
    #[serde(rename = "lost")]
    Void,
}

/// A payment to be stored with the coins that it holds.
#[derive(Debug, Clone)]
pub struct NewPayment {
    /// The response to replay for the request that has created it.
    pub response: Option<StoredResponse>,
    /// What it is an attempt of.
    pub request: Request,
    /// Whether it spends none of the wallet's coins, so that syncs do not notice its loss.
    pub is_tracked: bool,
    /// The transaction's id.
    pub txid: Txid,
    /// The signed transaction; `None` while it is a draft.
    pub raw: Option<Vec<u8>>,
    /// The PSBT of a draft.
    pub unsigned: Option<Psbt>,
    /// The coins that it spends.
    pub coins: Vec<OutPoint>,
    /// When it was made (Unix seconds).
    pub created_at: u64,
    /// When its coins are free again, for a draft (Unix seconds).
    pub expires_at: Option<u64>,
}

/// A stored payment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PaymentRow {
    /// Its number.
    pub id: i64,
    /// What it is an attempt of.
    pub request: Request,
    /// Why it has ended.
    pub end_reason: Option<EndReason>,
    /// Its state.
    pub state: PaymentState,
    /// The transaction's id.
    pub txid: Txid,
    /// The signed transaction.
    pub transaction: Option<Transaction>,
    /// Why the network refused it.
    pub error: Option<String>,
    /// When it was made (Unix seconds).
    pub created_at: u64,
    /// When its coins are free again, for a draft (Unix seconds).
    pub expires_at: Option<u64>,
}

impl PaymentRow {
    /// Returns the numbers and txids of the batches that it retries, and its own.
    pub(crate) fn lineage(&self) -> Vec<(i64, Txid)> {
        let earlier = self
            .request
            .purpose
            .batch()
            .map_or(&[][..], |it| &it.earlier);
        [earlier, &[(self.id, self.txid)]].concat()
    }
}

/// The column list in one place, as a literal, so that no statement is put together at run time.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT * FROM payments CROSS JOIN requests USING (request) ",
            $rest
        )
    };
}
pub(super) use select;

impl Store {
    /// Stores a payment, holds its coins and stores what changed in the wallet, all in one transaction.
    ///
    /// # Errors
    /// [`StoreError::Reserved`] when a coin is held already, [`StoreError::RequestIdTaken`] when the id was used.
    pub async fn insert_payment(
        &self,
        draft: &NewPayment,
        changes: Option<&ChangeSet>,
    ) -> Result<(i64, i64), StoreError> {
        // Saving a change set lists its transactions.
        let is_listed = changes.is_some_and(|changes| {
            changes
                .tx_graph
                .txs
                .iter()
                .any(|it| it.compute_txid() == draft.txid)
        });
        let mut id = 0;
        let revision = self
            .write(async |connection| {
                id = insert(connection, draft, self.now(|it| it.machine)).await?;
                super::payouts::assign(connection, id, draft, self.now(|it| it.business)).await?;
                super::responses::save(
                    connection,
                    draft.response.as_ref(),
                    self.now(|it| it.machine),
                )
                .await?;
                if let Some(psbt) = &draft.unsigned {
                    super::responses::insert_psbt(connection, id, &encode_base64(psbt)).await?;
                }
                let mut batch = self.statements(changes, &[])?;
                if !is_listed {
                    batch.run(connection).await?;
                    let unsigned = draft.unsigned.as_ref().map(|psbt| &psbt.unsigned_tx);
                    payment_list::append(connection, draft.txid, unsigned).await?;
                }
                if let Some(label) = &draft.request.label {
                    super::labels::label_payment(&mut batch, draft.txid, label);
                }
                if let Some(bumped) = draft.request.purpose.bumped() {
                    super::restore::record_bump(&mut batch, bumped, draft.txid);
                }
                hold(&mut batch, id, &draft.coins);
                Ok(batch)
            })
            .await
            .map_err(explain_held)?;
        Ok((id, revision))
    }

    /// Ends a payment: sets its state, frees its coins, stores what changed in the wallet.
    ///
    /// # Errors
    /// When SQLite fails; nothing is stored then.
    pub async fn end_payment(
        &self,
        id: i64,
        state: PaymentState,
        error: Option<&str>,
        changes: Option<&ChangeSet>,
    ) -> Result<i64, StoreError> {
        self.write(async |connection| {
            self.save_changes(connection, changes).await?;
            let update = "UPDATE payments SET state = ?, error = ? WHERE id = ?";
            sqlx::query(update)
                .bind(name(state))
                .bind(error)
                .bind(id)
                .execute(&mut *connection)
                .await?;
            sqlx::query("DELETE FROM reservations WHERE payment = ?")
                .bind(id)
                .execute(connection)
                .await?;
            Ok(())
        })
        .await
    }

    /// Allows the request of a draft another attempt.
    pub(crate) async fn allow_retry(&self, draft: i64) -> Result<(), StoreError> {
        let update = "UPDATE requests SET is_single = 0 WHERE request = (SELECT request FROM payments WHERE id = ? AND state = 'draft')";
        self.run(sqlx::query(update).bind(draft)).await.map(drop)
    }

    /// Counts the signed payments without an error that were stored in the last `seconds`.
    pub(crate) async fn count_in_flight(&self, seconds: u32) -> Result<u32, StoreError> {
        let query = "SELECT count(*) FROM payments WHERE state = 'signed' AND error IS NULL AND coalesce(stored_at, created_at) > ?";
        Ok(sqlx::query_scalar(query)
            .bind(self.now(|it| it.machine) - i64::from(seconds))
            .fetch_one(&mut *self.connection().await?)
            .await?)
    }

    /// Returns the coins that payments hold, with the payment.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn reserved(&self) -> Result<Vec<(OutPoint, i64)>, StoreError> {
        let rows = sqlx::query("SELECT txid, vout, payment FROM reservations ORDER BY txid, vout");
        let coin = |row: &SqliteRow| {
            let txid = hash("reservations", "txid", row.try_get("txid")?)?;
            let vout = unsigned("reservations", "vout", row.try_get("vout")?)?;
            Ok((OutPoint::new(txid, vout), row.try_get("payment")?))
        };
        rows.fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(coin)
            .collect()
    }

    pub(super) async fn fetch_payments(
        &self,
        query: Query<'static, Sqlite, SqliteArguments>,
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let rows = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter().map(read).collect()
    }

    /// Returns the attempts of a stored request, oldest first.
    pub(crate) async fn attempts(&self, request: &Request) -> Result<Vec<PaymentRow>, StoreError> {
        if let Some(rows) = preload::find(|it| it.attempts.get(&request.number)) {
            return Ok(rows);
        }
        let query = sqlx::query(select!("WHERE request = ? ORDER BY id"));
        self.fetch_payments(query.bind(request.number)).await
    }

    /// Returns all attempts of the requests that have some transactions, oldest first.
    pub(crate) async fn attempts_beside(
        &self,
        txids: &[Txid],
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!(
            "WHERE request IN (SELECT request FROM payments WHERE txid IN (SELECT unhex(value) FROM json_each(?))) ORDER BY +id"
        );
        self.fetch_payments(sqlx::query(query).bind(txid_list(txids)))
            .await
    }

    /// Returns the attempts of all requests with a key.
    pub(crate) async fn attempts_by_key(&self, key: &str) -> Result<Vec<PaymentRow>, StoreError> {
        let query = "SELECT * FROM requests CROSS JOIN payments USING (request) WHERE key = ? AND NOT is_undone";
        self.fetch_payments(sqlx::query(query).bind(key)).await
    }

    /// Returns the payments with a txid, newest first: one, or several if the same PSBT was created again.
    pub(crate) async fn payments_of(&self, txid: Txid) -> Result<Vec<PaymentRow>, StoreError> {
        if let Some(rows) = preload::find(|it| it.payments.get(&txid)) {
            return Ok(rows);
        }
        let query = sqlx::query(select!("WHERE txid = ? ORDER BY id DESC LIMIT 100"));
        self.fetch_payments(query.bind(&txid[..])).await
    }

    pub(crate) async fn find_payment(&self, id: i64) -> Result<Option<PaymentRow>, StoreError> {
        let query = sqlx::query(select!("WHERE id = ?")).bind(id);
        Ok(self.fetch_payments(query).await?.pop())
    }

    /// Lists the payments in one state, oldest first.
    pub(crate) async fn payments_in(
        &self,
        state: PaymentState,
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = sqlx::query(select!("WHERE state = ? ORDER BY id LIMIT ?")).bind(name(state));
        self.fetch_payments(query.bind(MAX_PAYMENTS_LISTED)).await
    }

    /// Returns the fee bumps, cancellations and children among some transactions.
    pub(crate) async fn amendments_among(
        &self,
        txids: &[Txid],
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!(
            "WHERE txid IN (SELECT unhex(value) FROM json_each(?)) AND kind = 'amendment' ORDER BY id DESC"
        );
        self.fetch_payments(sqlx::query(query).bind(txid_list(txids)))
            .await
    }

    /// Returns the transactions that were signed in a period, without the settled ones that are confirmed.
    pub(crate) async fn signed_in(
        &self,
        period: &RangeInclusive<u64>,
    ) -> Result<Vec<Txid>, StoreError> {
        let query = "SELECT DISTINCT txid FROM payments INDEXED BY payments_by_time WHERE created_at BETWEEN ? AND ? AND raw IS NOT NULL \
             AND NOT EXISTS (SELECT 1 FROM checkpoint_transactions WHERE txid = payments.txid AND location = 'block') ORDER BY txid";
        let [since, until] = super::summaries::bounds(period);
        let query = sqlx::query_scalar(query).bind(since).bind(until);
        let txids: Vec<Vec<u8>> = query.fetch_all(&mut *self.connection().await?).await?;
        txids
            .iter()
            .map(|txid| hash("payments", "txid", txid))
            .collect()
    }

    /// Lists payments older than `before`, newest first.
    pub(crate) async fn payments(
        &self,
        before: Option<i64>,
        limit: u32,
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = sqlx::query(select!("WHERE id < ? ORDER BY id DESC LIMIT ?"))
            .bind(before.unwrap_or(i64::MAX))
            .bind(limit.min(MAX_PAYMENTS_LISTED));
        self.fetch_payments(query).await
    }
}

/// Stores a request, and begins the statement that inserts its next attempt. The caller adds the other columns.
///
/// Correctness: the request may have been cancelled, or have got another attempt, since this one was built.
async fn begin_attempt<'b>(
    connection: &mut SqliteConnection,
    batch: &'b mut Batch,
    request: &Request,
    now: i64,
) -> Result<&'b mut sqlx::QueryBuilder<Sqlite>, StoreError> {
    let stored = requests::find(connection, request).await?;
    if let Some(stored) = stored.as_ref().filter(|it| !it.purpose.is_prebuilt()) {
        let query = sqlx::query("SELECT state FROM payments WHERE request = ? ORDER BY id DESC");
        let newest = query.bind(stored.number).fetch_one(connection).await?;
        let state: PaymentState = variant("payments", "state", &newest)?;
        if stored.instruction != Instruction::Pay || !state.is_given_up() {
            return Err(StoreError::RequestIdTaken);
        }
    }
    let number = stored.and_then(|it| it.number);
    requests::put(batch, number, request, now);
    let insert = "INSERT INTO payments (request, state, txid, raw, created_at, stored_at, expires_at, is_tracked) SELECT coalesce(";
    Ok(batch
        .add(insert)
        .push_bind(number)
        .push(", last_insert_rowid()), "))
}

async fn insert(
    connection: &mut SqliteConnection,
    draft: &NewPayment,
    stored_at: i64,
) -> Result<i64, StoreError> {
    let state = draft.raw.as_ref().map_or("draft", |_| "signed");
    let mut batch = Batch::default();
    let now = signed("payments", "created_at", draft.created_at)?;
    begin_attempt(connection, &mut batch, &draft.request, now)
        .await?
        .separated(", ")
        .push_bind(state)
        .push_bind(&draft.txid[..])
        .push_bind(draft.raw.as_deref())
        .push_bind(now)
        .push_bind(stored_at)
        .push_bind(draft.expires_at.map(u64::cast_signed))
        .push_bind(draft.is_tracked)
        .push_unseparated(" RETURNING id");
    Ok(batch.fetch_number(connection).await?)
}

/// Stores a transaction that the wallet has as an attempt of a request, and returns its number.
pub(super) async fn adopt(
    connection: &mut SqliteConnection,
    request: &Request,
    txid: Txid,
    state: PaymentState,
    now: Times,
) -> Result<i64, StoreError> {
    let mut batch = Batch::default();
    begin_attempt(connection, &mut batch, request, now.network.cast_signed())
        .await?
        .push_bind(name(state))
        .push(", txid, raw, ")
        .push_bind(now.network.cast_signed())
        .push(", ")
        .push_bind(now.machine.cast_signed())
        .push(", NULL, 0 FROM transactions WHERE txid = ")
        .push_bind(&txid[..])
        .push(" RETURNING id");
    Ok(batch.fetch_number(connection).await?)
}

fn hold(batch: &mut Batch, payment: i64, coins: &[OutPoint]) {
    let statement = ("INSERT INTO reservations (txid, vout, payment) ", "");
    let rows = Vec::from_iter(coins.iter().map(|coin| (*coin, payment)));
    batch.add_rows(statement, &rows, |row, (coin, payment)| {
        row.push_bind(coin.txid.to_byte_array().to_vec())
            .push_bind(coin.vout)
            .push_bind(*payment);
    });
}

/// Recognizes the failure of [`hold`] among those of its batch.
fn explain_held(error: StoreError) -> StoreError {
    match error {
        StoreError::Sql(error)
            if is_unique(&error) && error.to_string().contains("reservations.") =>
        {
            StoreError::Reserved
        }
        error => error,
    }
}

fn is_unique(error: &sqlx::Error) -> bool {
    error
        .as_database_error()
        .is_some_and(sqlx::error::DatabaseError::is_unique_violation)
}

pub(super) fn read(row: &SqliteRow) -> Result<PaymentRow, StoreError> {
    let raw: Option<&[u8]> = row.try_get("raw")?;
    let transaction = raw.map(deserialize).transpose();
    let expires_at: Option<i64> = row.try_get("expires_at")?;
    Ok(PaymentRow {
        id: row.try_get("id")?,
        request: requests::read(row)?,
        state: variant("payments", "state", row)?,
        end_reason: variant("payments", "end_reason", row)?,
        txid: hash("payments", "txid", row.try_get("txid")?)?,
        transaction: transaction.map_err(|_| StoreError::Broken {
            table: "payments",
            what: "raw",
        })?,
        error: row.try_get("error")?,
        created_at: unsigned("payments", "created_at", row.try_get("created_at")?)?,
        expires_at: expires_at
            .map(|time| unsigned("payments", "expires_at", time))
            .transpose()?,
    })
}
