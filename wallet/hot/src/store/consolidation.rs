//! The drafts of consolidations.

use super::{Store, StoreError};

impl Store {
    /// Releases all of them; returns their numbers and the new revision.
    pub(crate) async fn release_consolidations(&self) -> Result<(Vec<i64>, i64), StoreError> {
        const RELEASE: &str = "UPDATE payments SET state = 'released' WHERE state = 'draft' \
             AND (SELECT kind FROM requests WHERE request = payments.request) = 'consolidation' RETURNING id";
        let mut released: Vec<i64> = Vec::new();
        let revision = self
            .write(async |connection| {
                released = sqlx::query_scalar(RELEASE)
                    .fetch_all(&mut *connection)
                    .await?;
                sqlx::query(
                    "DELETE FROM reservations WHERE payment IN (SELECT value FROM json_each(?))",
                )
                .bind(serde_json::json!(released).to_string())
                .execute(connection)
                .await?;
                Ok(())
            })
            .await?;
        released.sort_unstable();
        Ok((released, revision))
    }
}
