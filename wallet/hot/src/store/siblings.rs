//! The coins and change scripts of a JSON-RPC wallet's other descriptors.

use synod_wallet_core::wallet::Sibling;

use super::{Store, StoreError};

impl Store {
    /// Stores siblings, and returns the new revision.
    pub(crate) async fn insert_siblings(&self, siblings: &[Sibling]) -> Result<i64, StoreError> {
        let references: Vec<String> = siblings.iter().map(ToString::to_string).collect();
        let references = serde_json::json!(references).to_string();
        self.write(async |connection| {
            sqlx::query(
                "INSERT OR IGNORE INTO siblings (reference) SELECT value FROM json_each(?)",
            )
            .bind(references)
            .execute(&mut *connection)
            .await?;
            Ok(())
        })
        .await
    }

    /// Returns all siblings.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn siblings(&self) -> Result<Vec<Sibling>, StoreError> {
        let references: Vec<String> = sqlx::query_scalar("SELECT reference FROM siblings")
            .fetch_all(&mut *self.connection().await?)
            .await?;
        let (table, what) = ("siblings", "reference");
        references
            .iter()
            .map(|text| {
                text.parse::<Sibling>()
                    .map_err(|()| StoreError::Broken { table, what })
            })
            .collect()
    }
}
