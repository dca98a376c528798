//! The beginning of a restore, what the copy had then, and what was confirmed since (ADR 47).

use std::path::Path;

use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_wallet_core::{bitcoin::Txid, descriptors::Descriptors};
use synod_wallet_rules::restore::Cause;

use super::{Store, StoreError, networks::receiving_id, row::hash};

/// Begins a restore of the origin `?1`, which is an alarm if `?2`, and voids the confirmations of an earlier one.
///
/// A restored backup is noticed as copied files too, which is no second restore.
///
/// Correctness: a copy without payouts may be of a recovered wallet, and then has batches among its own transactions.
const BEGIN: &str = "REPLACE INTO restored_copy (id, origin, last_request, last_payment, last_position, revealed) \
     SELECT 1, iif(NOT is_reconciling OR (?1, (SELECT origin FROM restored_copy)) = ('files', 'backup'), ?1, 'other'), \
     (SELECT coalesce(max(request), 0) FROM requests), (SELECT coalesce(max(id), 0) FROM payments), \
     (SELECT coalesce(max(position), 0) FROM payment_list), \
     (SELECT json_group_object(hex(descriptor_id), last_index) FROM revealed) FROM restore; \
     DELETE FROM confirmations; DELETE FROM spare_address; UPDATE watch SET is_alarmed = ?2, missed_spend = NULL, is_watching = is_watching OR ?1 = 'seed'; \
     UPDATE restore SET is_reconciling = 1, lacks_addresses = 1, \
     backup_position = iif(EXISTS (SELECT 1 FROM payouts), coalesce(backup_position, 0), 0)";

/// Holds back what all networks share: the tokens and the addresses. The parameter says that the wallet is not the newest.
const SUSPEND: &str = "UPDATE tokens SET state = 'suspended' WHERE state = 'valid'; UPDATE key_use SET lacks_index = 1, is_stale = is_stale OR ?";

/// Something that was repeated or confirmed during a restore.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Confirmation {
    /// The request with this number is still to be paid.
    Request(i64),
    /// This transaction or PSBT is still to be sent.
    Payment(Txid),
    /// This unmarked transaction is a batch.
    Batch(Txid),
}

impl Confirmation {
    fn row(self) -> (&'static str, String) {
        match self {
            Self::Request(number) => ("request", number.to_string()),
            Self::Payment(txid) => ("payment", txid.to_string()),
            Self::Batch(txid) => ("batch", txid.to_string()),
        }
    }
}

/// A transaction that was listed no earlier than the first one that this copy has built during its restore.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LaterEntry {
    pub(crate) txid: Txid,
    /// Whether this copy has built it during the restore.
    pub(crate) is_built: bool,
    /// Whether a sync of all issued addresses had ended without it. Each spend begins with a sync.
    pub(crate) is_news: bool,
}

impl Store {
    /// Begins a restore, also if one is open.
    ///
    /// Correctness: what is shared is held back first, so that a crash in between leaves no token valid. A marker affects only its
    /// own database: otherwise a test network's database that is opened a month after a move would stop the shop.
    pub(crate) async fn begin_restore(&self, cause: Cause) -> Result<(), StoreError> {
        let (origin, shared) = match cause {
            Cause::Backup => ("backup", Some(self)),
            Cause::Files => ("files", Some(self)),
            Cause::Unsynced => ("seed", None),
            Cause::Seed => ("seed", Some(self.main())),
            Cause::Spend | Cause::Declared => ("other", Some(self.main())),
        };
        if let Some(store) = shared {
            let is_stale = !matches!(cause, Cause::Backup | Cause::Files);
            store.run(sqlx::query(SUSPEND).bind(is_stale)).await?;
        }
        let begin = sqlx::query(BEGIN).bind(origin).bind(cause == Cause::Spend);
        self.run(begin).await.map(drop)
    }

    /// Begins a restore, unless one is open. That one then ends only by its steps.
    pub(crate) async fn declare_restored(&self) -> Result<(), StoreError> {
        if self.restore().await?.is_open() {
            self.main()
                .execute("UPDATE key_use SET is_stale = 1 WHERE NOT is_stale")
                .await?;
            let update = "UPDATE restored_copy SET origin = 'other' WHERE origin != 'other'; UPDATE watch SET is_alarmed = 0 WHERE is_alarmed";
            self.execute(update).await
        } else {
            self.begin_restore(Cause::Declared).await
        }
    }

    /// Ends a restore as if it had not begun. If it is that of seed words, they have no history on any network.
    pub(crate) async fn cancel_restore(&self, cause: Cause) -> Result<(), StoreError> {
        let is_recovery = matches!(cause, Cause::Unsynced | Cause::Seed);
        let update = "UPDATE restore SET is_backup = 0, is_reconciling = 0, lacks_addresses = 0, \
             watched_from = coalesce(watched_from, (SELECT (SELECT max(height) FROM blocks) FROM wallet WHERE synced_at IS NOT NULL)), \
             backup_position = iif(?1, NULL, backup_position); UPDATE watch SET is_alarmed = 0, is_watching = is_watching AND NOT ?1";
        self.run(sqlx::query(update).bind(is_recovery)).await?;
        if is_recovery {
            self.set_has_past(false).await?;
        }
        Ok(())
    }

    /// Takes back what a restore has held back of all networks.
    pub(crate) async fn lift_suspension(&self) -> Result<(), StoreError> {
        let update = "UPDATE tokens SET state = 'valid' WHERE state = 'suspended'; UPDATE key_use SET lacks_index = 0, is_stale = 0";
        self.main().execute(update).await
    }

    /// Acts on a sync of a wallet from seed words. Without a history its restore ends, until the chain shows one.
    pub(super) async fn review_recovery(&self) -> Result<(), StoreError> {
        let query = sqlx::query_as(
            "SELECT EXISTS (SELECT 1 FROM payment_list), lacks_addresses FROM restore",
        );
        let found = query.fetch_one(&mut *self.connection().await?).await?;
        match found {
            (false, _) => {
                let update = "UPDATE restore SET is_reconciling = 0, lacks_addresses = 0, watched_from = 0, backup_position = NULL \
                     WHERE (SELECT origin FROM restored_copy) = 'seed' AND NOT EXISTS (SELECT 1 FROM payment_list)";
                self.execute(update).await
            }
            (true, true) => {
                self.main()
                    .execute("UPDATE key_use SET lacks_index = 1 WHERE NOT lacks_index")
                    .await
            }
            (true, false) => Ok(()),
        }
    }

    /// Returns the index of the last receiving address that the copy had issued.
    pub(crate) async fn last_copied_address(
        &self,
        descriptors: &Descriptors,
    ) -> Result<Option<u32>, StoreError> {
        let query = "SELECT value FROM restored_copy, json_each(revealed) WHERE key = hex(?)";
        let query = sqlx::query_scalar(query).bind(receiving_id(descriptors)?);
        Ok(query.fetch_optional(&mut *self.connection().await?).await?)
    }

    pub(crate) async fn mark_addresses_known(&self) -> Result<(), StoreError> {
        let update = "UPDATE restored_copy SET addresses_position = (SELECT coalesce(max(position), 0) FROM payment_list) \
             WHERE (SELECT lacks_addresses FROM restore); UPDATE restore SET lacks_addresses = 0 WHERE lacks_addresses";
        self.execute(update).await?;
        self.main()
            .execute("UPDATE key_use SET lacks_index = 0 WHERE lacks_index")
            .await
    }

    /// Returns whether an address that the wallet would issue next may have been issued, on any network.
    pub(crate) async fn lacks_index(&self) -> Result<bool, StoreError> {
        let query = sqlx::query_as("SELECT lacks_addresses, lacks_index FROM restore, key_use");
        let (own, shared): (bool, bool) = query.fetch_one(&mut *self.connection().await?).await?;
        if own || self.link.is_none() {
            return Ok(own || shared);
        }
        let query = sqlx::query_scalar("SELECT lacks_index FROM key_use");
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }

    pub(crate) async fn mark_moved(&self) -> Result<(), StoreError> {
        self.execute("UPDATE restored_copy SET is_moved = 1 WHERE NOT is_moved")
            .await
    }

    /// Records a confirmation, if a restore is open.
    pub(crate) async fn confirm(&self, confirmation: Confirmation) -> Result<(), StoreError> {
        self.write_unversioned(async |connection| confirm(connection, confirmation).await)
            .await
    }

    pub(crate) async fn is_confirmed(
        &self,
        confirmation: Confirmation,
    ) -> Result<bool, StoreError> {
        let (kind, id) = confirmation.row();
        let query = "SELECT EXISTS (SELECT 1 FROM confirmations WHERE kind = ? AND id = ?)";
        let query = sqlx::query_scalar(query).bind(kind).bind(id);
        Ok(query.fetch_one(&mut *self.connection().await?).await?)
    }

    /// Returns whether each payout in the newest attempt of a batch is confirmed; `first` is its first attempt.
    pub(crate) async fn is_batch_confirmed(&self, first: Txid) -> Result<bool, StoreError> {
        let query = "WITH members AS (SELECT request, attempt FROM payouts WHERE batch IN (SELECT id FROM payments WHERE txid = ?)) \
             SELECT coalesce(min(EXISTS (SELECT 1 FROM confirmations WHERE kind = 'request' AND id = CAST(request AS TEXT))), 0) \
             FROM members WHERE attempt = (SELECT max(attempt) FROM members)";
        let query = sqlx::query_scalar(query).bind(&first[..]);
        Ok(query.fetch_one(&mut *self.connection().await?).await?)
    }

    /// Lists the first transaction that this copy has built during its restore, and all after it.
    pub(crate) async fn later_entries(&self) -> Result<Vec<LaterEntry>, StoreError> {
        let query = "WITH built AS MATERIALIZED (SELECT position FROM payment_list AS own \
             WHERE position > (SELECT last_position FROM restored_copy) AND txid NOT IN (SELECT txid FROM unexplained_spends) \
             AND EXISTS (SELECT 1 FROM payments WHERE txid = own.txid AND id > (SELECT last_payment FROM restored_copy))) \
             SELECT txid, position IN built, coalesce(position > (SELECT min(position) FROM built \
             WHERE position > (SELECT addresses_position FROM restored_copy, restore WHERE NOT lacks_addresses)), 0) \
             FROM payment_list WHERE position >= (SELECT min(position) FROM built) ORDER BY position";
        let rows: Vec<(Vec<u8>, bool, bool)> = sqlx::query_as(query)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.into_iter()
            .map(|(txid, is_built, is_news)| {
                Ok(LaterEntry {
                    txid: hash("payment_list", "txid", &txid)?,
                    is_built,
                    is_news,
                })
            })
            .collect()
    }
}

/// As [`Store::confirm`], in the caller's transaction.
pub(super) async fn confirm(
    connection: &mut SqliteConnection,
    confirmation: Confirmation,
) -> Result<(), StoreError> {
    let (kind, id) = confirmation.row();
    let insert =
        "INSERT OR IGNORE INTO confirmations SELECT ?, ? FROM restore WHERE is_reconciling";
    let query = sqlx::query(insert).bind(kind).bind(id);
    query.execute(connection).await?;
    Ok(())
}

/// Begins the restore in the database of a backup, which will not learn what the original does.
pub(super) async fn mark_backup(path: &Path) -> Result<(), sqlx::Error> {
    let options = SqliteConnectOptions::new().pragma("synchronous", "OFF");
    let mut connection = SqliteConnection::connect_with(&options.filename(path)).await?;
    let update = "UPDATE restore SET backup_position = (SELECT coalesce(max(position), 0) FROM payment_list), is_backup = 1 \
         WHERE NOT is_reconciling";
    sqlx::query(update).execute(&mut connection).await?;
    let begin = sqlx::query(BEGIN).bind("backup").bind(false);
    begin.execute(&mut connection).await?;
    sqlx::query(SUSPEND)
        .bind(false)
        .execute(&mut connection)
        .await?;
    connection.close().await
}
