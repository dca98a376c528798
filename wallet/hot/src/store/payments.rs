//! Payments and the coins that they reserve.

use std::str::FromStr;

use serde::Serialize;
use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_wallet_core::{
    bitcoin::{OutPoint, Psbt, Transaction, Txid, consensus::deserialize, hashes::Hash},
    psbt::encode_base64,
    wallet::ChangeSet,
};

use super::{
    Batch, Store, StoreError, StoredResponse, change_set, payment_list,
    row::{hash, signed, unsigned},
    save_changes,
};

/// Most payments that one call lists, newest first.
pub const MAX_PAYMENTS_LISTED: u32 = 1000;

/// The state of a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PaymentState {
    /// A PSBT is out to be signed elsewhere.
    Draft,
    /// Signed and kept; not known to have reached the network.
    Signed,
    /// The network has it.
    Broadcast,
    /// The network refused it.
    Failed,
    /// A draft that expired, was used up or was given up.
    Released,
    /// A transaction with a higher fee took its place.
    Replaced,
}

impl PaymentState {
    const ALL: [(Self, &'static str); 6] = [
        (Self::Draft, "draft"),
        (Self::Signed, "signed"),
        (Self::Broadcast, "broadcast"),
        (Self::Failed, "failed"),
        (Self::Released, "released"),
        (Self::Replaced, "replaced"),
    ];

    /// Returns the name as it is stored.
    pub fn as_str(self) -> &'static str {
        Self::ALL
            .iter()
            .find(|(state, _)| *state == self)
            .map_or("", |(_, name)| name)
    }
}

impl FromStr for PaymentState {
    type Err = StoreError;

    fn from_str(name: &str) -> Result<Self, StoreError> {
        let found = Self::ALL.iter().find(|(_, known)| *known == name);
        found.map(|(state, _)| *state).ok_or(StoreError::Broken {
            table: "payments",
            what: "state",
        })
    }
}

/// A payment to be stored with the coins that it holds.
#[derive(Debug, Clone)]
pub struct NewPayment {
    /// The response to replay for the request that has created it.
    pub response: Option<StoredResponse>,
    /// The caller's id; a second payment under it is refused.
    pub request_id: Option<String>,
    /// The request as text, which is compared when the id is reused.
    pub request: String,
    /// The request's options as text.
    pub options: String,
    /// Whether it spends none of the wallet's coins, so that syncs do not notice its loss.
    pub is_tracked: bool,
    /// The label of the transaction.
    pub label: Option<String>,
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
    /// The caller's id.
    pub request_id: Option<String>,
    /// The request.
    pub request: String,
    /// The request's options; `None` if an earlier version stored the payment.
    pub options: Option<String>,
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

/// The column list in one place, as a literal, so that no statement is put together at run time.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, coalesce(request_id, retried_request_id) AS caller_id, request, options, \
             state, txid, raw, error, created_at, expires_at FROM payments ",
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
                // Correctness: the request may have been cancelled while this retry was built.
                if let Some(request_id) = &draft.request_id
                    && super::accounts::is_request_cancelled(connection, request_id).await?
                {
                    return Err(StoreError::RequestIdTaken);
                }
                id = insert(connection, draft).await?;
                super::payouts::assign(connection, id, draft).await?;
                super::responses::save(connection, draft.response.as_ref()).await?;
                if let Some(psbt) = &draft.unsigned {
                    super::responses::insert_psbt(connection, id, &encode_base64(psbt)).await?;
                }
                let mut batch = change_set::statements(changes, &[])?;
                if !is_listed {
                    batch.run(connection).await?;
                    let unsigned = draft.unsigned.as_ref().map(|psbt| &psbt.unsigned_tx);
                    payment_list::append(connection, draft.txid, unsigned).await?;
                }
                if let Some(label) = &draft.label {
                    super::labels::label_payment(&mut batch, draft.txid, label);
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
            save_changes(connection, changes).await?;
            let update = "UPDATE payments SET state = ?, error = ? WHERE id = ?";
            sqlx::query(update)
                .bind(state.as_str())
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

    /// Finds a payment by the caller's id.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn find_request(&self, request_id: &str) -> Result<Option<PaymentRow>, StoreError> {
        let query = select!("WHERE request_id = ?");
        sqlx::query(query)
            .bind(request_id)
            .fetch_optional(&mut *self.connection().await?)
            .await?
            .map(|row| read(&row))
            .transpose()
    }

    /// Returns the attempts that were stored under a request id, newest first.
    pub(crate) async fn attempts(&self, request_id: &str) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!("WHERE request_id = ?1 OR retried_request_id = ?1 ORDER BY id DESC");
        let rows = sqlx::query(query)
            .bind(request_id)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Finds a payment by its number.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn find_payment(&self, id: i64) -> Result<Option<PaymentRow>, StoreError> {
        let query = select!("WHERE id = ?");
        sqlx::query(query)
            .bind(id)
            .fetch_optional(&mut *self.connection().await?)
            .await?
            .map(|row| read(&row))
            .transpose()
    }

    /// Lists the payments in one state, oldest first.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn payments_in(&self, state: PaymentState) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!("WHERE state = ? ORDER BY id LIMIT ?");
        sqlx::query(query)
            .bind(state.as_str())
            .bind(MAX_PAYMENTS_LISTED)
            .fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(read)
            .collect()
    }

    /// Lists payments older than `before`, newest first.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn payments(
        &self,
        before: Option<i64>,
        limit: u32,
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = select!("WHERE id < ? ORDER BY id DESC LIMIT ?");
        let query = sqlx::query(query)
            .bind(before.unwrap_or(i64::MAX))
            .bind(limit.min(MAX_PAYMENTS_LISTED));
        query
            .fetch_all(&mut *self.connection().await?)
            .await?
            .iter()
            .map(read)
            .collect()
    }
}

async fn insert(connection: &mut SqliteConnection, draft: &NewPayment) -> Result<i64, StoreError> {
    let state = if draft.raw.is_some() {
        PaymentState::Signed
    } else {
        PaymentState::Draft
    };
    // The id of a payment that was rejected or given up passes to its retry.
    let pass = "UPDATE payments SET retried_request_id = request_id, request_id = NULL \
         WHERE request_id = ? AND state IN ('failed', 'released')";
    if let Some(request_id) = &draft.request_id {
        sqlx::query(pass)
            .bind(request_id)
            .execute(&mut *connection)
            .await?;
    }
    let insert = "INSERT INTO payments (request_id, request, state, txid, raw, created_at, expires_at, options, is_tracked) \
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) RETURNING id";
    let expires_at = draft
        .expires_at
        .map(|time| signed("payments", "expires_at", time))
        .transpose()?;
    let row = sqlx::query(insert)
        .bind(draft.request_id.as_deref())
        .bind(&draft.request)
        .bind(state.as_str())
        .bind(draft.txid.to_byte_array().to_vec())
        .bind(draft.raw.as_deref())
        .bind(signed("payments", "created_at", draft.created_at)?)
        .bind(expires_at)
        .bind(&draft.options)
        .bind(draft.is_tracked)
        .fetch_one(connection)
        .await;
    let row = row.map_err(|e| {
        if is_unique(&e) {
            StoreError::RequestIdTaken
        } else {
            e.into()
        }
    })?;
    Ok(row.try_get("id")?)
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
        request_id: row.try_get("caller_id")?,
        options: row.try_get("options")?,
        request: row.try_get("request")?,
        state: row.try_get::<&str, _>("state")?.parse()?,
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
