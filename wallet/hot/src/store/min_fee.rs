//! The minimum fee rate of the database's network, in sat/kvB, if its chain spec sets one.

use super::{Store, StoreError};

impl Store {
    pub(crate) async fn min_fee(&self) -> Result<Option<u32>, StoreError> {
        Ok(sqlx::query_scalar("SELECT (SELECT sat_kvb FROM min_fee)")
            .fetch_one(&mut *self.connection().await?)
            .await?)
    }

    /// Writes only if the rate has changed.
    pub(crate) async fn set_min_fee(&self, sat_kvb: Option<u32>) -> Result<(), StoreError> {
        if self.min_fee().await? != sat_kvb {
            self.run(sqlx::query("REPLACE INTO min_fee VALUES (1, ?)").bind(sat_kvb))
                .await?;
        }
        Ok(())
    }
}
