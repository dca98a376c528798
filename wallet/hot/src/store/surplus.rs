//! Where the surplus goes.

use serde_json::json;
use synod_api::wallet::SurplusSweep;

use super::{Store, StoreError};

impl Store {
    /// Stores a sweep with the checksum of its target, or removes it.
    pub(crate) async fn set_sweep(
        &self,
        sweep: Option<(&SurplusSweep, &str)>,
    ) -> Result<(), StoreError> {
        let Some((sweep, checksum)) = sweep else {
            return self.execute("DELETE FROM surplus_sweep").await;
        };
        self.run(
            sqlx::query("REPLACE INTO surplus_sweep (id, sweep, checksum) VALUES (1, ?, ?)")
                .bind(json!(sweep).to_string())
                .bind(checksum),
        )
        .await?;
        Ok(())
    }

    pub(crate) async fn is_sweep_target(&self, checksum: &str) -> Result<bool, StoreError> {
        let query = sqlx::query_scalar("SELECT ? IN (SELECT checksum FROM surplus_sweep)");
        Ok(query
            .bind(checksum)
            .fetch_one(&mut *self.connection().await?)
            .await?)
    }

    pub(crate) async fn set_sweep_error(&self, error: Option<&str>) -> Result<(), StoreError> {
        self.run(
            sqlx::query("UPDATE surplus_sweep SET error = ?1 WHERE error IS NOT ?1").bind(error),
        )
        .await?;
        Ok(())
    }
}
