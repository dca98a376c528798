//! The coinbase outputs that are first balances on the database's chain.

use synod_api::node::Allocation;

use super::{Store, StoreError};

impl Store {
    /// Returns an empty allocation until one is stored.
    pub(crate) async fn allocation(&self) -> Result<Allocation, StoreError> {
        let stored: Option<String> = sqlx::query_scalar("SELECT allocation FROM wallet")
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let Some(json) = stored else {
            return Ok(Allocation::default());
        };
        serde_json::from_str(&json).map_err(|_| StoreError::Broken {
            table: "wallet",
            what: "allocation",
        })
    }

    pub(crate) async fn set_allocation(&self, allocation: Allocation) -> Result<(), StoreError> {
        self.run(
            sqlx::query("UPDATE wallet SET allocation = ?")
                .bind(serde_json::json!(allocation).to_string()),
        )
        .await?;
        Ok(())
    }
}
