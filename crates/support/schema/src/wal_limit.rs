//! Bounds a write-ahead log (WAL), also while reads overlap.
//!
//! SQLite starts a WAL anew only once all of it is merged into the database and no reader needs it. While reads overlap
//! and commits go on, that never happens. So the writer pauses until the open reads have ended; new ones do not wait.

use std::io::ErrorKind;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sqlx::{AssertSqlSafe, SqliteConnection};
use tokio::time::{Instant, sleep};

/// Within its range, the limit is this fraction of the database's size.
const DATABASE_DIVISOR: u64 = 4;
/// How far a WAL may grow past its limit before the writer pauses, and between two pauses. A smaller limit takes its place.
const SLACK_BYTES: u64 = 4 << 20;
/// How long a pause lasts before long reads are cut off.
const GRACE: Duration = Duration::from_secs(2);
/// The longest pause.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// The time between two checkpoints of a pause.
const RETRY: Duration = Duration::from_millis(5);

/// Runs the checkpoints of a writing connection that has `wal_autocheckpoint = 0`.
#[derive(Debug)]
pub struct WalLimit {
    database: PathBuf,
    wal: PathBuf,
    bytes: RangeInclusive<u64>,
    cutoff: ReadCutoff,
    /// What the last checkpoint found, if readers were in its way.
    blocked: Option<Blocked>,
    /// The connection's `busy_timeout`, while a checkpoint has replaced it.
    busy_timeout_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug)]
struct Blocked {
    /// The frames that were merged. The number stays the same for as long as the oldest read lasts.
    merged: i64,
    /// The size of the WAL above which the writer pauses.
    pause_bytes: u64,
}

/// The result of a checkpoint.
#[derive(Clone, Copy, Debug)]
struct Checkpoint {
    merged: i64,
    /// Whether the database file has all frames.
    is_whole: bool,
    /// Whether the next commit starts the WAL anew.
    is_reset: bool,
}

/// Tells the long reads of this process to end, because the writer has waited too long for them.
#[derive(Clone, Debug, Default)]
pub struct ReadCutoff(Arc<AtomicBool>);

impl ReadCutoff {
    /// Returns whether a long read must fail now, with an error that lets its caller repeat it.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Keeps a [`ReadCutoff`] active until it is dropped.
struct ActiveCutoff(ReadCutoff);

impl ActiveCutoff {
    fn begin(cutoff: &ReadCutoff) -> Self {
        cutoff.0.store(true, Ordering::Relaxed);
        Self(cutoff.clone())
    }
}

impl Drop for ActiveCutoff {
    fn drop(&mut self) {
        self.0.0.store(false, Ordering::Relaxed);
    }
}

impl WalLimit {
    /// Limits the WAL of the file `database` to a quarter of that file's size, but within `bytes`.
    #[must_use]
    pub fn new(database: &Path, bytes: RangeInclusive<u64>) -> Self {
        let mut wal = database.as_os_str().to_owned();
        wal.push("-wal");
        Self {
            database: database.to_owned(),
            wal: wal.into(),
            bytes,
            cutoff: ReadCutoff::default(),
            blocked: None,
            busy_timeout_ms: None,
        }
    }

    /// Returns what long reads should check as they go.
    #[must_use]
    pub fn cutoff(&self) -> ReadCutoff {
        self.cutoff.clone()
    }

    /// Runs a checkpoint if the WAL is above its limit; returns whether that has merged all of it into the database file.
    /// Call it between any two transactions. Below the limit it only reads file sizes.
    ///
    /// It waits, for up to five seconds, only if reads have ended and others have kept the WAL growing. So one long read,
    /// such as a backup, delays no commit, and the WAL grows until that read ends.
    ///
    /// If the future is dropped, the connection may have no `busy_timeout` until the next call.
    ///
    /// # Errors
    /// SQLite or the disk fails. No commit is lost.
    pub async fn enforce(
        &mut self,
        connection: &mut SqliteConnection,
    ) -> Result<bool, sqlx::Error> {
        self.restore_timeout(connection).await?;
        let wal_bytes = length(&self.wal)?;
        let Some(limit) = self.exceeded_limit(wal_bytes)? else {
            self.blocked = None;
            return Ok(false);
        };
        set(connection, "journal_size_limit", limit.into()).await?;
        let mut last = self.checkpoint(connection).await?;
        let mut pause_bytes = wal_bytes + SLACK_BYTES.min(limit);
        match self.blocked {
            Some(before) if wal_bytes > before.pause_bytes && last.merged != before.merged => {
                last = self.pause(connection, last).await?;
            }
            Some(before) => pause_bytes = before.pause_bytes,
            None => {}
        }
        self.blocked = (!last.is_reset).then_some(Blocked {
            merged: last.merged,
            pause_bytes,
        });
        Ok(last.is_whole)
    }

    fn exceeded_limit(&self, wal_bytes: u64) -> Result<Option<u64>, sqlx::Error> {
        let (least, most) = (*self.bytes.start(), *self.bytes.end());
        if wal_bytes <= least {
            return Ok(None);
        }
        let share = length(&self.database)? / DATABASE_DIVISOR;
        Ok(Some(share.min(most).max(least)).filter(|limit| wal_bytes > *limit))
    }

    /// Repeats the checkpoint until no reader needs the WAL.
    ///
    /// Correctness: SQLite's own wait is for one of a few locks, which later readers can keep taken for good.
    async fn pause(
        &mut self,
        connection: &mut SqliteConnection,
        mut last: Checkpoint,
    ) -> Result<Checkpoint, sqlx::Error> {
        let (began, mut cutoff) = (Instant::now(), None);
        while !last.is_reset && began.elapsed() < MAX_PAUSE {
            if began.elapsed() >= GRACE {
                cutoff.get_or_insert_with(|| ActiveCutoff::begin(&self.cutoff));
            }
            sleep(RETRY).await;
            last = self.checkpoint(connection).await?;
        }
        Ok(last)
    }

    /// Merges as much as the readers allow, without waiting for them.
    async fn checkpoint(
        &mut self,
        connection: &mut SqliteConnection,
    ) -> Result<Checkpoint, sqlx::Error> {
        let timeout = sqlx::query_scalar("PRAGMA busy_timeout").persistent(false);
        self.busy_timeout_ms = Some(timeout.fetch_one(&mut *connection).await?);
        set(connection, "busy_timeout", 0).await?;
        let restart = sqlx::query_as("PRAGMA wal_checkpoint(RESTART)");
        let restarted = restart.fetch_one(&mut *connection).await;
        self.restore_timeout(connection).await?;
        let (is_busy, mut frames, mut merged): (bool, i64, i64) = restarted?;
        if is_busy {
            // Correctness: without the write lock, its counts miss what another process has committed meanwhile.
            let count = sqlx::query_as::<_, (bool, i64, i64)>("PRAGMA wal_checkpoint(NOOP)");
            (_, frames, merged) = count.fetch_one(connection).await?;
        }
        Ok(Checkpoint {
            merged,
            // The counts are -1 while another connection runs a checkpoint.
            is_whole: frames >= 0 && merged == frames,
            is_reset: !is_busy,
        })
    }

    async fn restore_timeout(
        &mut self,
        connection: &mut SqliteConnection,
    ) -> Result<(), sqlx::Error> {
        if let Some(timeout_ms) = self.busy_timeout_ms {
            set(connection, "busy_timeout", timeout_ms.into()).await?;
            self.busy_timeout_ms = None;
        }
        Ok(())
    }
}

async fn set(
    connection: &mut SqliteConnection,
    pragma: &'static str,
    value: i128,
) -> Result<(), sqlx::Error> {
    let statement = sqlx::query(AssertSqlSafe(format!("PRAGMA {pragma} = {value}")));
    statement.persistent(false).execute(connection).await?;
    Ok(())
}

/// Returns the length of a file, 0 if there is none.
fn length(path: &Path) -> Result<u64, sqlx::Error> {
    match std::fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(0),
        found => Ok(found?.len()),
    }
}

#[cfg(test)]
mod tests;
