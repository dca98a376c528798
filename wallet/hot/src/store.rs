//! The database of one wallet (SQLite through sqlx). All SQL of the wallet is in this module.
//!
//! One connection, WAL, `synchronous` FULL: a function that returned has made its change durable.

mod access;
mod account_backlog;
pub(crate) mod account_events;
pub(crate) mod accounts;
mod allocation;
pub(crate) mod approvals;
mod backlog;
mod batch;
mod change_set;
mod checkpoint;
mod commit;
mod conflicts;
mod connect;
mod consolidation;
mod contracts;
mod copies;
mod delivery;
mod excerpt;
mod first_address;
mod frozen;
mod gap_limit;
mod history;
mod inheritance;
mod labels;
mod min_fee;
mod network_times;
pub(crate) mod networks;
mod paid_scripts;
mod payment_list;
mod payments;
mod payout_file;
mod payout_queue;
mod payouts;
mod preload;
pub(crate) mod raw_list;
pub(crate) mod recipient_labels;
mod repeats;
mod requests;
mod responses;
pub(crate) mod restore;
pub(crate) mod restored_copy;
mod retirement;
mod revert;
mod rewind;
mod row;
mod schema;
mod siblings;
mod snapshot;
mod spare_address;
mod status;
pub(crate) mod summaries;
mod surplus;
#[cfg(test)]
mod tests;
mod tokens;
mod wal;
mod webhooks;
mod witness;
mod work;

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use sqlx::{Connection, Row, SqliteConnection};
use synod_service::atomic_file::private;
use synod_wallet_core::{
    ErrorKind,
    bitcoin::Txid,
    descriptors::Descriptors,
    wallet::{ChangeSet, SyncPosition, WalletError},
};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};

use self::batch::Batch;
pub use self::{
    accounts::AccountFilter,
    contracts::StoredSpend,
    payments::{EndReason, MAX_PAYMENTS_LISTED, NewPayment, PaymentRow},
    payouts::{MAX_QUEUED_PAYOUTS, NewPayout, PayoutFilter},
    responses::{Envelope, RequestKey, ResponseStore, StoredResponse},
    webhooks::{Reported, Webhook, WebhookStore},
    work::{Summary, Work},
};
pub(crate) use self::{
    delivery::Ending,
    labels::OnExisting,
    payment_list::Listed,
    payout_file::FileAdmission,
    payout_queue::UNECONOMICAL,
    payouts::{Admission, PayoutRow},
    restore::{NewSpend, Standing},
    status::Status,
};
use crate::clock::{Clock, Times};
pub use crate::request::state::PaymentState;

/// A sync that finds nothing stores its time only if the stored one is this old, in seconds.
const SYNC_TIME_INTERVAL: u32 = 60;

/// How long an operation waits for the connection, and a backup for another process.
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a database operation failed.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// SQLite or the system failed.
    #[error("wallet database: {0}")]
    Sql(#[from] sqlx::Error),
    /// The schema could not be brought up to date.
    #[error(transparent)]
    Schema(#[from] synod_schema::SchemaError),
    /// A stored value cannot be what it must be.
    #[error("the wallet database is corrupt: table {table}, {what}")]
    Broken {
        /// The table.
        table: &'static str,
        /// The column or the fault.
        what: &'static str,
    },
    /// The database belongs to other descriptors.
    #[error("the wallet database belongs to another wallet")]
    OtherWallet,
    /// The WAL of a program that did not close the database is beside another file, or none.
    #[error(
        "{0}-wal belongs to another version of {0}, or that file is missing or damaged, so nothing was opened; put that version back. Or move the -wal file away, which may hold the newest payments, and declare this copy with `synod-wallet payout queue --restored`"
    )]
    ForeignWal(PathBuf),
    /// A migration is due, and another process has the database open.
    #[error(
        "the wallet database needs a migration, but another program has it open; stop or upgrade that program, such as the wallet service or `synod up`"
    )]
    InUse,
    /// A coin is held by another payment.
    #[error("a coin is reserved by another payment")]
    Reserved,
    /// Another payment was made under the same request id.
    #[error("another payment was made under this request id")]
    RequestIdTaken,
    /// A payout of a batch was cancelled or paid since the batch was selected.
    #[error(
        "another process has cancelled or paid a payout of this batch; nothing was paid, try again"
    )]
    PayoutsChanged,
    /// The stored state is broken.
    #[error(transparent)]
    Wallet(#[from] WalletError),
}

impl StoreError {
    /// Returns whether the write that failed may be durable nevertheless: after an I/O error other than a failed write,
    /// such as a failed sync, the next start can find the commit in the log.
    pub(crate) fn may_have_committed(&self) -> bool {
        const SQLITE_IOERR: u32 = 10;
        const SQLITE_IOERR_WRITE: u32 = 778;
        let Self::Sql(error) = self else {
            return false;
        };
        result_code(error)
            .is_some_and(|code| code & 0xff == SQLITE_IOERR && code != SQLITE_IOERR_WRITE)
    }

    /// Returns whether the wallet was closed, for example to be renamed.
    pub fn is_closed(&self) -> bool {
        matches!(self, Self::Sql(sqlx::Error::PoolClosed))
    }

    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Sql(_) if self.is_closed() => "wallet-closed",
            Self::Sql(_) if self.is_held() => "wallet-held",
            Self::Sql(_) => "wallet-database",
            Self::Schema(_) => "wallet-database-schema",
            Self::Broken { .. } => "wallet-database-broken",
            Self::OtherWallet | Self::ForeignWal(_) => "wallet-database-mismatch",
            Self::InUse => "wallet-in-use",
            Self::Reserved => "coin-reserved",
            Self::RequestIdTaken => "request-id-taken",
            Self::PayoutsChanged => "payouts-changed",
            Self::Wallet(e) => e.code(),
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Sql(_) if self.is_closed() => ErrorKind::Closed,
            Self::Sql(_) if self.is_held() => ErrorKind::Busy,
            Self::Sql(_) | Self::Schema(_) => ErrorKind::Internal,
            Self::InUse | Self::PayoutsChanged | Self::RequestIdTaken => ErrorKind::Conflict,
            Self::Reserved => ErrorKind::Refused,
            Self::Broken { .. } | Self::OtherWallet | Self::ForeignWal(_) => ErrorKind::InvalidData,
            Self::Wallet(e) => e.kind(),
        }
    }
}

/// Returns SQLite's extended result code.
fn result_code(error: &sqlx::Error) -> Option<u32> {
    error.as_database_error()?.code()?.parse().ok()
}

/// What a sync has found out about the wallet's own spends.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// Unsent payments that the network has.
    pub(crate) arrived: Vec<Txid>,
    pub(crate) spends: Vec<NewSpend>,
}

/// An open wallet database.
#[derive(Debug, Clone)]
pub struct Store {
    /// `None` once closed. Speed: a pool would spawn a task and ping the connection's thread after each use.
    connection: Arc<Mutex<Option<SqliteConnection>>>,
    /// The time of the last sync that found nothing, which may not be stored.
    checked_at: Arc<AtomicU64>,
    /// `None` in the main database.
    link: Option<Arc<networks::Link>>,
    writer: Arc<commit::Writer>,
    access: Arc<access::Access>,
    pub(crate) clock: Clock,
}

impl Store {
    /// Returns the file of a wallet's database.
    pub fn path(directory: &Path, name: &str) -> PathBuf {
        directory.join(format!("{name}.sqlite"))
    }

    /// Opens the database, makes it where there is none, and checks that it is this wallet's. A copy begins a restore.
    ///
    /// # Errors
    /// When it belongs to other descriptors, or SQLite fails.
    pub async fn open(
        path: &Path,
        descriptors: &Descriptors,
        birthday: u32,
        clock: Clock,
    ) -> Result<Self, StoreError> {
        let connection = Box::pin(connect::connect(path)).await?;
        let store = Self {
            connection: Arc::new(Mutex::new(Some(connection))),
            checked_at: Arc::default(),
            link: None,
            writer: Arc::new(commit::Writer::of(path)),
            access: Arc::default(),
            clock,
        };
        store.claim(descriptors, birthday).await?;
        Box::pin(store.notice_copy()).await?;
        Ok(store)
    }

    /// Returns one of the clock's times as a parameter of a statement, in Unix seconds.
    fn now(&self, select: fn(Times) -> u64) -> i64 {
        select(self.clock.now()).cast_signed()
    }

    /// Returns the statements that store a change set, and list the transactions of `order` first.
    fn statements(&self, changes: Option<&ChangeSet>, order: &[Txid]) -> Result<Batch, StoreError> {
        let mut batch = change_set::statements(changes, order)?;
        network_times::insert(&mut batch, changes, self.clock.now());
        Ok(batch)
    }

    async fn save_changes(
        &self,
        connection: &mut SqliteConnection,
        changes: Option<&ChangeSet>,
    ) -> Result<(), StoreError> {
        self.statements(changes, &[])?.run(connection).await?;
        Ok(())
    }

    /// Waits for exclusive use of the connection. Changes go through `commit` instead.
    ///
    /// Correctness: its thread runs commands in order, so the rollback of a dropped transaction precedes the next use.
    async fn connection(&self) -> Result<MappedMutexGuard<'_, SqliteConnection>, sqlx::Error> {
        let guard = tokio::time::timeout(BUSY_TIMEOUT, self.connection.lock())
            .await
            .map_err(|_| sqlx::Error::PoolTimedOut)?;
        let mut connection =
            MutexGuard::try_map(guard, Option::as_mut).map_err(|_| sqlx::Error::PoolClosed)?;
        synod_schema::recover(&mut connection).await?;
        self.access.apply(&mut connection).await?;
        Ok(connection)
    }

    /// Writes whose database this is, or checks it.
    async fn claim(&self, descriptors: &Descriptors, birthday: u32) -> Result<(), StoreError> {
        let query = sqlx::query_as("SELECT external, internal FROM wallet WHERE id = 1");
        let stored: Option<(String, String)> =
            query.fetch_optional(&mut *self.connection().await?).await?;
        match stored {
            Some(it) if it.0 == descriptors.external() && it.1 == descriptors.internal() => Ok(()),
            Some(_) => Err(StoreError::OtherWallet),
            None => {
                let insert = "INSERT INTO wallet (id, network, external, internal, birthday, revision) \
                     VALUES (1, 'regtest', ?, ?, ?, 0)";
                let insert = sqlx::query(insert).bind(descriptors.external());
                let insert = insert.bind(descriptors.internal()).bind(birthday);
                self.run(insert).await.map(drop)
            }
        }
    }

    /// Returns the number of writes so far.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn revision(&self) -> Result<i64, StoreError> {
        let row = sqlx::query("SELECT revision FROM wallet WHERE id = 1")
            .fetch_one(&mut *self.connection().await?)
            .await?;
        Ok(row.try_get("revision")?)
    }

    /// Returns when the wallet was last synced (Unix seconds).
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn synced_at(&self) -> Result<Option<u64>, StoreError> {
        let row = sqlx::query("SELECT synced_at FROM wallet WHERE id = 1")
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let synced: Option<i64> = row.try_get("synced_at")?;
        let stored: Option<u64> = synced
            .map(|time| row::unsigned("wallet", "synced_at", time))
            .transpose()?;
        // A check that is further from the stored time precedes it: the clock has gone back since.
        let checked = self.checked_at.load(Ordering::Relaxed);
        let is_later = |time: u64| (time..time + u64::from(SYNC_TIME_INTERVAL)).contains(&checked);
        Ok(stored.map(|time| if is_later(time) { checked } else { time }))
    }

    /// Loads everything that BDK needs; `None` for a new wallet.
    ///
    /// # Errors
    /// When a row is broken or SQLite fails.
    pub async fn load(&self, descriptors: &Descriptors) -> Result<Option<ChangeSet>, StoreError> {
        let mut connection = self.connection().await?;
        change_set::load(&mut connection, descriptors).await
    }

    /// Returns how far the wallet is synced.
    ///
    /// # Errors
    /// When a value is broken or SQLite fails.
    pub async fn position(&self) -> Result<SyncPosition, StoreError> {
        let query = "SELECT synced_height, watched_external, watched_internal, coinbase_maturity \
             FROM wallet WHERE id = 1";
        let row = sqlx::query(query)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let number = |column| row::unsigned("wallet", column, row.try_get(column)?);
        let maybe_number = |column| {
            let number: Option<i64> = row.try_get(column)?;
            let number = number.map(|number| row::unsigned("wallet", column, number));
            number.transpose()
        };
        Ok(SyncPosition {
            height: maybe_number("synced_height")?,
            external: number("watched_external")?,
            internal: number("watched_internal")?,
            coinbase_maturity: maybe_number("coinbase_maturity")?,
        })
    }

    /// Stores a change set, in one transaction.
    ///
    /// # Errors
    /// When SQLite fails; nothing is stored then.
    pub async fn save(&self, changes: Option<&ChangeSet>) -> Result<i64, StoreError> {
        self.write(async |_| self.statements(changes, &[])).await
    }

    /// Stores what a sync found, how far it got, and when it was. Returns the new revision; `None` when the sync found
    /// nothing. `order` is that of the new transactions, where known; `findings` are what they mean for requests.
    ///
    /// Correctness: a sync restarts when another process has written meanwhile. One that found nothing must not count as a
    /// write, or concurrent syncs would restart each other forever.
    ///
    /// # Errors
    /// When SQLite fails; nothing is stored then.
    pub(crate) async fn save_sync(
        &self,
        changes: Option<&ChangeSet>,
        order: &[Txid],
        position: SyncPosition,
        findings: &Findings,
        now: u64,
    ) -> Result<Option<i64>, StoreError> {
        let Findings { arrived, spends } = findings;
        let now = row::signed("wallet", "synced_at", now)?;
        if changes.is_none() && arrived.is_empty() && self.touch_at(position, now).await? {
            self.checked_at.store(now.unsigned_abs(), Ordering::Relaxed);
            return Ok(None);
        }
        let accepted = Vec::from_iter(arrived.iter().map(|txid| (*txid, Ending::Accepted)));
        let revision = self.write(async |connection| {
            let mut batch = self.statements(changes, order)?;
            delivery::end_deliveries(connection, &mut batch, &accepted).await?;
            restore::record_spends(&mut batch, spends);
            batch
                .add("DELETE FROM expected_deposits WHERE expires_at <= ")
                .push_bind(self.now(|it| it.machine));
            batch
                .add("UPDATE wallet SET synced_at = ")
                .push_bind(now)
                .push(", synced_height = ")
                .push_bind(position.height)
                .push(", watched_external = ")
                .push_bind(position.external)
                .push(", watched_internal = ")
                .push_bind(position.internal)
                .push(", coinbase_maturity = ")
                .push_bind(position.coinbase_maturity);
            Ok(batch)
        });
        revision.await.map(Some)
    }

    /// Returns whether the wallet is synced to this position, and if so renews an old time of its last sync.
    async fn touch_at(&self, position: SyncPosition, now: i64) -> Result<bool, StoreError> {
        let query = "SELECT (synced_height, watched_external, watched_internal, coinbase_maturity) IS (?, ?, ?, ?), \
             abs(coalesce(synced_at, 0) - ?) >= ? FROM wallet";
        let (is_there, is_old): (bool, bool) = sqlx::query_as(query)
            .bind(position.height)
            .bind(position.external)
            .bind(position.internal)
            .bind(position.coinbase_maturity)
            .bind(now)
            .bind(SYNC_TIME_INTERVAL)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        if is_there && is_old {
            self.run(sqlx::query("UPDATE wallet SET synced_at = ?").bind(now))
                .await?;
        }
        Ok(is_there)
    }

    /// Returns whether no clone shares the connection.
    pub(crate) fn is_last(&self) -> bool {
        Arc::strong_count(&self.connection) == 1
    }

    /// Closes the database; what is written stays written without it.
    pub async fn close(&self) {
        // The guard makes a concurrent call wait until the files are closed.
        let mut guard = self.connection.lock().await;
        if let Some(connection) = guard.take()
            && let Err(error) = connection.close().await
        {
            tracing::debug!(%error, "the wallet database did not close cleanly");
        }
    }
}

/// Makes the file with mode 0600 before SQLite does with the system's default.
fn make_private(path: &Path) -> Result<(), StoreError> {
    // Closing any descriptor of the file would release the POSIX locks of this process's other connections.
    if path.exists() {
        return Ok(());
    }
    private::append(path)
        .map(drop)
        .map_err(|e| StoreError::Sql(sqlx::Error::Io(e)))
}
