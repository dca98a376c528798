//! What decides whether a transaction in the chain opens a restore (ADR 55).

use synod_wallet_core::{bitcoin::Txid, descriptors::Descriptors};
use synod_wallet_rules::witness::{Custody, Keys};

use super::{
    Store, StoreError,
    networks::receiving_id,
    row::{hash, txid_list},
};

impl Store {
    /// Returns who uses the keys, and the time before which a spend counts as older than the wallet's upgrade.
    pub(crate) async fn key_use(&self, custody: Custody) -> Result<(Keys, u64), StoreError> {
        let query = sqlx::query_scalar("SELECT is_upgrading FROM watch");
        let is_upgrading: bool = query.fetch_one(&mut *self.connection().await?).await?;
        // A clock that was ahead at the upgrade must not excuse the spends until that time.
        let query = sqlx::query_as(
            "SELECT is_used_elsewhere, is_served, iif(upgraded_at > ?, 0, upgraded_at) FROM key_use",
        );
        let (is_used_elsewhere, is_served, upgraded_at): (_, _, u64) = query
            .bind(self.now(|it| it.machine))
            .fetch_one(&mut *self.main().connection().await?)
            .await?;
        let keys = Keys {
            custody,
            is_used_elsewhere,
            is_served,
        };
        Ok((keys, if is_upgrading { u64::MAX } else { upgraded_at }))
    }

    pub(crate) async fn mark_served(&self) -> Result<(), StoreError> {
        let query = sqlx::query_scalar("SELECT is_served FROM key_use");
        if query
            .fetch_one(&mut *self.main().connection().await?)
            .await?
        {
            return Ok(());
        }
        self.main()
            .execute("UPDATE key_use SET is_served = 1")
            .await
    }

    /// Records a spend that would have opened a restore in the service; `None` forgets it.
    pub(crate) async fn set_missed_spend(&self, txid: Option<Txid>) -> Result<(), StoreError> {
        let update =
            sqlx::query("UPDATE watch SET missed_spend = ?").bind(txid.map(|it| it[..].to_vec()));
        self.run(update).await.map(drop)
    }

    pub(crate) async fn missed_spend(&self) -> Result<Option<Txid>, StoreError> {
        let query = sqlx::query_scalar("SELECT missed_spend FROM watch");
        let found: Option<Vec<u8>> = query.fetch_one(&mut *self.connection().await?).await?;
        found
            .map(|it| hash("watch", "missed_spend", &it))
            .transpose()
    }

    /// Returns whether the chain or the operator has opened a restore on any network, and none has ended since.
    pub(crate) async fn is_stale(&self) -> Result<bool, StoreError> {
        let query = sqlx::query_scalar("SELECT is_stale FROM key_use");
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }

    pub(crate) async fn set_used_elsewhere(&self, is_used: bool) -> Result<(), StoreError> {
        let update = sqlx::query("UPDATE key_use SET is_used_elsewhere = ?").bind(is_used);
        self.main().run(update).await.map(drop)
    }

    /// Returns whether the keys may have a history on a network without a database; `None` in a new main database.
    pub(crate) async fn has_past(&self) -> Result<Option<bool>, StoreError> {
        let query = sqlx::query_scalar("SELECT has_past FROM key_use");
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }

    pub(crate) async fn set_has_past(&self, has_past: bool) -> Result<(), StoreError> {
        let update = sqlx::query("UPDATE key_use SET has_past = ?").bind(has_past);
        self.main().run(update).await.map(drop)
    }

    /// Makes the new database of a further network open a restore once its chain shows a history.
    pub(super) async fn begin_watching(&self) -> Result<(), StoreError> {
        self.execute("UPDATE watch SET is_watching = 1; UPDATE restore SET watched_from = 0")
            .await
    }

    /// Records the unsigned txid of a transaction that the wallet signs, on whichever network it is sent.
    pub(crate) async fn expect_signature(&self, txid: Txid) -> Result<(), StoreError> {
        let insert = sqlx::query("INSERT OR IGNORE INTO signed_spends VALUES (?)").bind(&txid[..]);
        self.main().run(insert).await.map(drop)
    }

    /// Returns whether the wallet has built, signed or explained one of some transactions.
    pub(crate) async fn knows_spend(&self, txids: &[Txid]) -> Result<bool, StoreError> {
        let query = "SELECT EXISTS (SELECT 1 FROM (SELECT unhex(value) AS wanted FROM json_each(?)) \
             WHERE EXISTS (SELECT 1 FROM payments WHERE txid = wanted) OR EXISTS (SELECT 1 FROM signed_spends WHERE txid = wanted) \
             OR EXISTS (SELECT 1 FROM unexplained_spends WHERE txid = wanted AND status != 'open'))";
        // Earlier releases stored the payments of all networks in the main database.
        for store in [self]
            .into_iter()
            .chain(self.link.as_ref().map(|_| self.main()))
        {
            let query = sqlx::query_scalar(query).bind(txid_list(txids));
            if query.fetch_one(&mut *store.connection().await?).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns a spend after a position in the list of payments that was unexplained, and is now claimed or dismissed.
    pub(crate) async fn find_settled_spend(&self, after: i64) -> Result<Option<Txid>, StoreError> {
        let query = "SELECT txid FROM unexplained_spends CROSS JOIN payment_list USING (txid) \
             WHERE status IN ('explained', 'dismissed') AND position > ? LIMIT 1";
        let query = sqlx::query_scalar(query).bind(after);
        let row: Option<Vec<u8>> = query.fetch_optional(&mut *self.connection().await?).await?;
        row.map(|txid| hash("unexplained_spends", "txid", &txid))
            .transpose()
    }

    /// Returns the index of the last receiving address that any network's database has stored as revealed.
    pub(crate) async fn last_issued(
        &self,
        descriptors: &Descriptors,
    ) -> Result<Option<u32>, StoreError> {
        let own = self.last_revealed(&receiving_id(descriptors)?).await?;
        Ok(own.max(self.revealed_elsewhere().await?))
    }
}
