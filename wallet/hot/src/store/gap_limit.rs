//! The gap limit of syncs. All networks share addresses, so the main database records it.

use synod_wallet_core::wallet::LOOKAHEAD;

use super::{Store, StoreError, row};

impl Store {
    pub(crate) async fn gap_limit(&self) -> Result<u32, StoreError> {
        let gap = sqlx::query_scalar("SELECT addresses FROM gap_limit")
            .fetch_optional(&mut *self.main().connection().await?)
            .await?;
        gap.map_or(Ok(LOOKAHEAD), |gap| {
            row::unsigned("gap_limit", "addresses", gap)
        })
    }

    pub(crate) async fn set_gap_limit(&self, gap: u32) -> Result<(), StoreError> {
        self.main()
            .run(sqlx::query("INSERT OR REPLACE INTO gap_limit VALUES (1, ?1)").bind(gap))
            .await?;
        Ok(())
    }
}
