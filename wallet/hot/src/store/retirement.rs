//! Whether the wallet is retired. All networks share addresses, so the main database records it, beside the queue's settings.

use super::{Store, StoreError};

impl Store {
    /// Returns the name of the wallet that has replaced this one.
    pub(crate) async fn successor(&self) -> Result<Option<String>, StoreError> {
        let query = sqlx::query_scalar("SELECT settings ->> 'successor' FROM payout_queue");
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }

    pub(crate) async fn set_successor(&self, name: Option<&str>) -> Result<(), StoreError> {
        self.main().run(sqlx::query(
            "UPDATE payout_queue SET settings = json_patch(settings, json_object('successor', ?))",
        )
        .bind(name)).await?;
        Ok(())
    }
}
