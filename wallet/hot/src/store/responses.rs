//! What a caller that has lost a response can fetch again: responses by idempotency key, and the PSBTs of drafts.

use std::fmt;

use serde::Serialize;
use serde_json::{Value, json};
use sqlx::SqliteConnection;
use synod_wallet_core::{labels::LabelKind, wallet::ChangeSet};

use super::{Store, StoreError, labels::label_address};

/// How long a response is kept, in seconds (30 days).
const RETENTION: i64 = 30 * 24 * 3600;
/// How long a deposit is expected after a labelled address was issued, in seconds (one day).
const DEPOSIT_WAIT: i64 = 24 * 3600;

/// A request with an idempotency key.
#[derive(Debug, Clone)]
pub struct RequestKey {
    /// The route's path pattern.
    pub route: String,
    /// The caller's key.
    pub id: String,
    /// A hash of the request.
    pub fingerprint: String,
    /// Present if the response lists several transactions.
    pub envelope: Option<Envelope>,
}

/// A response with a placeholder for the transaction that is being built.
#[derive(Debug, Clone)]
pub struct Envelope {
    /// The HTTP status.
    pub(crate) status: u16,
    pub(crate) body: Value,
    /// The JSON pointer to the placeholder.
    pub(crate) slot: String,
}

impl Envelope {
    /// Sets those fields of the placeholder that `values` has.
    fn fill(&mut self, values: &Value) {
        let fields = self
            .body
            .pointer_mut(&self.slot)
            .and_then(Value::as_object_mut);
        for (name, field) in fields.into_iter().flatten() {
            if let Some(value) = values.get(name) {
                field.clone_from(value);
            }
        }
    }
}

impl RequestKey {
    pub(crate) fn within(&self, envelope: Envelope) -> Self {
        Self {
            envelope: Some(envelope),
            ..self.clone()
        }
    }

    /// Returns its response if it has an envelope. The body is rendered when the payment has its number.
    pub(crate) fn enveloped(&self, transaction: &Value) -> Option<StoredResponse> {
        let mut key = self.clone();
        let envelope = key.envelope.as_mut()?;
        envelope.fill(transaction);
        let status = envelope.status;
        Some(StoredResponse {
            key,
            status,
            body: Vec::new(),
        })
    }

    /// Returns its response with status 200.
    pub fn ok(&self, body: &impl Serialize) -> StoredResponse {
        StoredResponse {
            key: self.clone(),
            status: 200,
            body: serde_json::to_vec(body).expect("the API's types serialize to JSON"),
        }
    }

    /// Returns its response with status 201.
    pub fn created(&self, body: &impl Serialize) -> StoredResponse {
        StoredResponse {
            status: 201,
            ..self.ok(body)
        }
    }
}

/// The response to a successful request.
#[derive(Clone)]
pub struct StoredResponse {
    /// The request.
    pub key: RequestKey,
    /// The HTTP status.
    pub status: u16,
    /// The body, which may contain a secret.
    pub body: Vec<u8>,
}

impl fmt::Debug for StoredResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoredResponse")
            .field("key", &self.key)
            .finish_non_exhaustive()
    }
}

/// The stored responses of a wallet. Writes do not change the wallet's revision.
#[derive(Debug, Clone, Copy)]
pub struct ResponseStore<'a>(pub(crate) &'a Store);

/// # Errors
/// When SQLite fails.
impl ResponseStore<'_> {
    /// Finds the response to an idempotency key.
    pub async fn find(self, key: &RequestKey) -> Result<Option<StoredResponse>, StoreError> {
        let query =
            "SELECT fingerprint, status, body FROM responses WHERE route = ? AND request_id = ?";
        let row: Option<(String, u16, Vec<u8>)> = sqlx::query_as(query)
            .bind(&key.route)
            .bind(&key.id)
            .fetch_optional(&mut *self.0.connection().await?)
            .await?;
        Ok(row.map(|(fingerprint, status, body)| StoredResponse {
            key: RequestKey {
                fingerprint,
                ..key.clone()
            },
            status,
            body,
        }))
    }

    /// Stores the response of a request that has created nothing, or updates the one that was stored with its effect.
    pub async fn save(self, response: &StoredResponse) -> Result<(), StoreError> {
        let now = self.0.now(|it| it.machine);
        self.0
            .write_unversioned(async |connection| save(connection, Some(response), now).await)
            .await
    }

    /// Deletes the response of a request whose effect was undone.
    pub(crate) async fn delete(self, key: &RequestKey) -> Result<(), StoreError> {
        self.0
            .run(
                sqlx::query("DELETE FROM responses WHERE route = ? AND request_id = ?")
                    .bind(&key.route)
                    .bind(&key.id),
            )
            .await?;
        Ok(())
    }

    /// Returns the PSBT of the payment with this number, while that is a draft.
    pub async fn draft_psbt(self, payment: i64) -> Result<Option<String>, StoreError> {
        let query = "SELECT psbt FROM draft_psbts JOIN payments ON id = payment WHERE id = ? AND state = 'draft'";
        Ok(sqlx::query_scalar(query)
            .bind(payment)
            .fetch_optional(&mut *self.0.connection().await?)
            .await?)
    }
}

impl Store {
    /// Stores a new address with its label and its response. Returns the new revision.
    pub(crate) async fn save_address(
        &self,
        changes: Option<&ChangeSet>,
        address: &str,
        label: Option<&str>,
        response: Option<&StoredResponse>,
    ) -> Result<i64, StoreError> {
        if let (Some(main), Some(label)) = (self.label_owner(LabelKind::Addr), label) {
            main.set_label(address, label).await?;
        }
        self.write(async |connection| {
            self.save_changes(connection, changes).await?;
            if let Some(label) = label {
                label_address(connection, address, label).await?;
                sqlx::query("REPLACE INTO expected_deposits VALUES (1, ?)")
                    .bind(self.now(|it| it.machine) + DEPOSIT_WAIT)
                    .execute(&mut *connection)
                    .await?;
            }
            save(connection, response, self.now(|it| it.machine)).await
        })
        .await
    }
}

/// Stores or updates a response, and deletes the expired ones. An envelope describes the payment that was just inserted.
pub(super) async fn save(
    connection: &mut SqliteConnection,
    response: Option<&StoredResponse>,
    now: i64,
) -> Result<(), StoreError> {
    let Some(StoredResponse { key, status, body }) = response else {
        return Ok(());
    };
    let mut body = body.clone();
    if let Some(mut envelope) = key.envelope.clone() {
        let payment: i64 = sqlx::query_scalar("SELECT max(id) FROM payments")
            .fetch_one(&mut *connection)
            .await?;
        envelope.fill(&json!({"payment": payment}));
        body = envelope.body.to_string().into_bytes();
    }
    let statements = "DELETE FROM responses WHERE created_at < ?; \
         INSERT INTO responses (route, request_id, fingerprint, status, body, created_at) VALUES (?, ?, ?, ?, ?, ?) \
         ON CONFLICT DO UPDATE SET status = excluded.status, body = excluded.body WHERE (status, body) != (excluded.status, excluded.body)";
    sqlx::query(statements)
        .bind(now - RETENTION)
        .bind(&key.route)
        .bind(&key.id)
        .bind(&key.fingerprint)
        .bind(*status)
        .bind(body)
        .bind(now)
        .execute(connection)
        .await?;
    Ok(())
}

/// Stores the PSBT of a new draft, and deletes those of drafts that have ended.
pub(super) async fn insert_psbt(
    connection: &mut SqliteConnection,
    payment: i64,
    psbt: &str,
) -> Result<(), StoreError> {
    let statements = "DELETE FROM draft_psbts WHERE payment NOT IN (SELECT id FROM payments WHERE state = 'draft'); \
         INSERT INTO draft_psbts (payment, psbt) VALUES (?, ?)";
    sqlx::query(statements)
        .bind(payment)
        .bind(psbt)
        .execute(connection)
        .await?;
    Ok(())
}
