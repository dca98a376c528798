//! Whether the first receiving address was handed out. All networks share addresses, so the main database records it.

use super::{Store, StoreError};

impl Store {
    /// Settles an unknown case: no payer has the address.
    pub(crate) async fn mark_first_address_reserved(&self) -> Result<(), StoreError> {
        self.main().run(sqlx::query(
            "UPDATE wallet SET is_first_address_issued = 0 WHERE is_first_address_issued IS NULL",
        )).await?;
        Ok(())
    }

    pub(crate) async fn mark_first_address_unknown(&self) -> Result<(), StoreError> {
        self.main().run(sqlx::query(
            "UPDATE wallet SET is_first_address_issued = NULL WHERE is_first_address_issued = 0",
        )).await?;
        Ok(())
    }

    /// Returns `None` if the keys were in use without this record.
    pub(crate) async fn is_first_address_issued(&self) -> Result<Option<bool>, StoreError> {
        let query = sqlx::query_scalar("SELECT is_first_address_issued FROM wallet");
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }
}
