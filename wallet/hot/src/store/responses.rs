//! What a caller that has lost a response can fetch again: responses by idempotency key, and the PSBTs of drafts.

use sqlx::SqliteConnection;

use super::{Store, StoreError, row::signed};

/// How long a response is kept, in seconds (30 days).
const RETENTION: i64 = 30 * 24 * 3600;

/// The response to a successful request.
#[derive(Clone)]
pub struct StoredResponse {
    /// Identifies the request.
    pub fingerprint: String,
    /// The HTTP status.
    pub status: u16,
    /// The body, which may contain a secret.
    pub body: Vec<u8>,
}

/// The stored responses of a wallet. Writes do not change the wallet's revision.
#[derive(Debug, Clone, Copy)]
pub struct ResponseStore<'a>(pub(crate) &'a Store);

/// # Errors
/// When SQLite fails.
impl ResponseStore<'_> {
    /// Finds the response to an idempotency key.
    pub async fn find(self, route: &str, key: &str) -> Result<Option<StoredResponse>, StoreError> {
        let query =
            "SELECT fingerprint, status, body FROM responses WHERE route = ? AND request_id = ?";
        let row: Option<(String, u16, Vec<u8>)> = sqlx::query_as(query)
            .bind(route)
            .bind(key)
            .fetch_optional(&mut *self.0.connection().await?)
            .await?;
        Ok(row.map(|(fingerprint, status, body)| StoredResponse {
            fingerprint,
            status,
            body,
        }))
    }

    /// Stores a response, and deletes the expired ones.
    pub async fn insert(
        self,
        route: &str,
        key: &str,
        response: &StoredResponse,
        now: u64,
    ) -> Result<(), StoreError> {
        let now = signed("responses", "created_at", now)?;
        let statements = "DELETE FROM responses WHERE created_at < ?; \
             INSERT INTO responses (route, request_id, fingerprint, status, body, created_at) VALUES (?, ?, ?, ?, ?, ?)";
        sqlx::query(statements)
            .bind(now - RETENTION)
            .bind(route)
            .bind(key)
            .bind(&response.fingerprint)
            .bind(response.status)
            .bind(&response.body)
            .bind(now)
            .execute(&mut *self.0.connection().await?)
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
