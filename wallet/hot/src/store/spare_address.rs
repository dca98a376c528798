//! The one receiving address that may be shown more than once.

use super::{Store, StoreError};

impl Store {
    pub(crate) async fn spare_address(&self) -> Result<Option<u32>, StoreError> {
        let query = sqlx::query_scalar("SELECT address_index FROM spare_address");
        Ok(query.fetch_optional(&mut *self.connection().await?).await?)
    }

    pub(crate) async fn set_spare_address(&self, index: u32) -> Result<(), StoreError> {
        let query = sqlx::query("REPLACE INTO spare_address VALUES (1, ?)").bind(index);
        self.run(query).await?;
        Ok(())
    }
}
