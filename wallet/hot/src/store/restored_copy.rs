//! The beginning of a restore, what the copy had then, and what was confirmed since (ADR 47).

use std::path::Path;

use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_wallet_core::{
    bdk_wallet::{chain::DescriptorExt as _, descriptor::ExtendedDescriptor},
    bitcoin::{Txid, hashes::Hash as _},
    descriptors::Descriptors,
};

use super::{Store, StoreError, row::hash};

/// Begins a restore of the origin `?1`, and voids the confirmations of an earlier one.
///
/// A restored backup is noticed as copied files too, which is no second restore.
///
/// Correctness: a copy without payouts may be of a recovered wallet, and then has batches among its own transactions.
const BEGIN: &str = "REPLACE INTO restored_copy (id, origin, last_request, last_payment, last_position, revealed) \
     SELECT 1, iif(NOT is_reconciling OR (?1, (SELECT origin FROM restored_copy)) = ('files', 'backup'), ?1, 'other'), \
     (SELECT coalesce(max(request), 0) FROM requests), (SELECT coalesce(max(id), 0) FROM payments), \
     (SELECT coalesce(max(position), 0) FROM payment_list), \
     (SELECT json_group_object(hex(descriptor_id), last_index) FROM revealed) FROM restore; \
     DELETE FROM confirmations; \
     UPDATE restore SET is_reconciling = 1, lacks_addresses = 1, \
     backup_position = iif(EXISTS (SELECT 1 FROM payouts), coalesce(backup_position, 0), 0)";

/// What a copy had when its restore began.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RestoredCopy {
    pub(crate) last_request: i64,
    pub(crate) last_payment: i64,
    pub(crate) last_position: i64,
    /// Whether the move of all coins is irreversible, or was waived.
    pub(crate) is_moved: bool,
    /// Whether it comes from seed words.
    pub(crate) is_recovered: bool,
    /// Whether it may be the newest state of the wallet: it was not declared restored, and its original was not being restored.
    pub(crate) may_be_newest: bool,
}

/// Something that was repeated or confirmed during a restore.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Confirmation<'a> {
    /// The request with this number is still to be paid.
    Request(i64),
    /// This transaction or PSBT is still to be sent.
    Payment(Txid),
    /// The token with this id is valid.
    Token(&'a str),
    /// This unmarked transaction is a batch.
    Batch(Txid),
}

impl Confirmation<'_> {
    fn row(self) -> (&'static str, String) {
        match self {
            Self::Request(number) => ("request", number.to_string()),
            Self::Payment(txid) => ("payment", txid.to_string()),
            Self::Token(id) => ("token", id.to_owned()),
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
    /// Begins the restore of copied files.
    pub(crate) async fn begin_reconciliation(&self) -> Result<(), StoreError> {
        self.begin_restore("files").await
    }

    /// Begins the restore of a wallet from seed words. A sync that finds no transaction ends it.
    pub(crate) async fn begin_recovery(&self) -> Result<(), StoreError> {
        self.begin_restore("seed").await
    }

    /// Begins a restore, unless one is open. That one then ends only by its steps.
    pub(crate) async fn declare_restored(&self) -> Result<(), StoreError> {
        if self.restored_copy().await?.is_some() {
            self.execute("UPDATE restored_copy SET origin = 'other' WHERE origin != 'other'")
                .await
        } else {
            self.begin_restore("other").await
        }
    }

    async fn begin_restore(&self, origin: &str) -> Result<(), StoreError> {
        self.write_unversioned(async |connection| {
            sqlx::query(BEGIN).bind(origin).execute(connection).await?;
            Ok(())
        })
        .await
    }

    /// Ends a restore as if it had not begun.
    pub(crate) async fn cancel_restore(&self) -> Result<(), StoreError> {
        let update = "UPDATE restore SET is_backup = 0, is_reconciling = 0, lacks_addresses = 0, \
             watched_from = coalesce(watched_from, (SELECT (SELECT max(height) FROM blocks) FROM wallet WHERE synced_at IS NOT NULL)), \
             backup_position = iif((SELECT origin FROM restored_copy) = 'seed', NULL, backup_position)";
        self.execute(update).await
    }

    /// Ends the restore of a wallet from seed words, if the sync that has just ended has found no history.
    pub(crate) async fn cancel_needless_recovery(&self) -> Result<(), StoreError> {
        let query = "SELECT 1 FROM restore, restored_copy WHERE is_reconciling AND origin = 'seed' \
             AND NOT EXISTS (SELECT 1 FROM payment_list)";
        let found = sqlx::query(query)
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        match found {
            Some(_) => self.cancel_restore().await,
            None => Ok(()),
        }
    }

    /// Returns what the copy had, if a restore is open.
    pub(crate) async fn restored_copy(&self) -> Result<Option<RestoredCopy>, StoreError> {
        let query = "SELECT last_request, last_payment, last_position, is_moved, origin = 'seed', origin != 'other' \
             FROM restore, restored_copy WHERE is_reconciling";
        let row: Option<(i64, i64, i64, bool, bool, bool)> = sqlx::query_as(query)
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        let Some((
            last_request,
            last_payment,
            last_position,
            is_moved,
            is_recovered,
            may_be_newest,
        )) = row
        else {
            return Ok(None);
        };
        Ok(Some(RestoredCopy {
            last_request,
            last_payment,
            last_position,
            is_moved,
            is_recovered,
            may_be_newest,
        }))
    }

    /// Returns the index of the last receiving address that the copy had issued.
    pub(crate) async fn last_copied_address(
        &self,
        descriptors: &Descriptors,
    ) -> Result<Option<u32>, StoreError> {
        let receiving = descriptors.external().parse::<ExtendedDescriptor>();
        let id = receiving
            .map_err(|_| StoreError::OtherWallet)?
            .descriptor_id();
        let query = "SELECT value FROM restored_copy, json_each(revealed) WHERE key = hex(?)";
        let query = sqlx::query_scalar(query).bind(id.0.to_byte_array().to_vec());
        Ok(query.fetch_optional(&mut *self.connection().await?).await?)
    }

    pub(crate) async fn mark_addresses_known(&self) -> Result<(), StoreError> {
        let update = "UPDATE restored_copy SET addresses_position = (SELECT coalesce(max(position), 0) FROM payment_list) \
             WHERE (SELECT lacks_addresses FROM restore); UPDATE restore SET lacks_addresses = 0 WHERE lacks_addresses";
        self.execute(update).await
    }

    pub(crate) async fn mark_moved(&self) -> Result<(), StoreError> {
        self.execute("UPDATE restored_copy SET is_moved = 1").await
    }

    /// Records a confirmation, if a restore is open.
    pub(crate) async fn confirm(&self, confirmation: Confirmation<'_>) -> Result<(), StoreError> {
        confirm(&mut *self.connection().await?, confirmation).await
    }

    pub(crate) async fn is_confirmed(
        &self,
        confirmation: Confirmation<'_>,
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
    confirmation: Confirmation<'_>,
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
    let begin = sqlx::query(BEGIN).bind("backup");
    begin.execute(&mut connection).await?;
    connection.close().await
}
