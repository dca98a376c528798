//! Whether the first receiving address was handed out. All networks share addresses, so the main database records it.

use super::{Store, StoreError};

impl Store {
    pub(crate) async fn mark_first_address_issued(&self) -> Result<(), StoreError> {
        sqlx::query("UPDATE wallet SET is_first_address_issued = 1")
            .execute(&mut *self.main().connection().await?)
            .await?;
        Ok(())
    }

    /// Returns `None` for a wallet that is older than this record.
    pub(crate) async fn is_first_address_issued(&self) -> Result<Option<bool>, StoreError> {
        let query = sqlx::query_scalar("SELECT is_first_address_issued FROM wallet");
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }
}
