use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{ConnectOptions as _, Executor as _};

use super::*;

const LIMIT: u64 = 256 << 10;
/// A row of 32 KiB with the pages that lead to it.
const COMMIT: u64 = 64 << 10;

struct Database {
    writer: SqliteConnection,
    limit: WalLimit,
    options: SqliteConnectOptions,
    _directory: tempfile::TempDir,
}

impl Database {
    async fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.sqlite");
        let options = SqliteConnectOptions::new()
            .filename(&path)
            .create_if_missing(true)
            .journal_mode(SqliteJournalMode::Wal)
            .synchronous(SqliteSynchronous::Off)
            .busy_timeout(Duration::from_secs(7))
            .pragma("wal_autocheckpoint", "0");
        let mut writer = options.connect().await.expect("opened");
        writer.execute("CREATE TABLE a (x)").await.expect("created");
        Self {
            writer,
            limit: WalLimit::new(&path, LIMIT..=LIMIT),
            options,
            _directory: directory,
        }
    }

    /// Commits a row, and returns whether the WAL was then merged.
    async fn write(&mut self) -> bool {
        let insert = "INSERT INTO a VALUES (zeroblob(32768))";
        self.writer.execute(insert).await.expect("inserted");
        self.limit.enforce(&mut self.writer).await.expect("checked")
    }

    fn wal_bytes(&self) -> u64 {
        length(&self.limit.wal).expect("a length")
    }
}

async fn begin_read(options: &SqliteConnectOptions) -> SqliteConnection {
    let mut reader = options.connect().await.expect("opened");
    let read = "BEGIN; SELECT count(*) FROM a";
    reader.execute(read).await.expect("read");
    reader
}

async fn end_read(mut reader: SqliteConnection) {
    reader.execute("COMMIT").await.expect("ended");
}

#[tokio::test]
async fn a_wal_is_merged_exactly_when_it_is_above_its_limit() {
    let mut database = Database::new().await;
    for _ in 0..40 {
        let is_merged = database.write().await;
        assert_eq!(is_merged, database.wal_bytes() > LIMIT);
        assert!(database.wal_bytes() <= LIMIT + COMMIT);
    }
    let timeout = sqlx::query_scalar::<_, i64>("PRAGMA busy_timeout");
    let timeout_ms = timeout.fetch_one(&mut database.writer).await;
    assert_eq!(timeout_ms.expect("read"), 7000);
}

#[tokio::test]
async fn one_long_read_delays_no_commit_and_the_wal_shrinks_after_it() {
    let mut database = Database::new().await;
    let reader = begin_read(&database.options).await;
    for _ in 0..40 {
        let began = Instant::now();
        assert!(!database.write().await);
        assert!(began.elapsed() < MAX_PAUSE);
    }
    assert!(database.wal_bytes() > 4 * LIMIT);
    end_read(reader).await;
    assert!(database.write().await);
    database.write().await;
    assert!(database.wal_bytes() <= LIMIT);
}

/// Writes rows while a read is always open: the next one begins after each commit, and before the last one ends. While the
/// writer pauses, reads end when `ends` says so. Returns the greatest size of the WAL.
async fn overlap(rows: u32, ends: impl Fn(Duration, &ReadCutoff) -> bool) -> u64 {
    let mut database = Database::new().await;
    let (options, cutoff) = (database.options.clone(), database.limit.cutoff());
    let (mut reader, mut greatest) = (begin_read(&options).await, 0);
    for _ in 0..rows {
        {
            let (mut write, mut began) = (Box::pin(database.write()), Instant::now());
            while tokio::time::timeout(RETRY, &mut write).await.is_err() {
                if ends(began.elapsed(), &cutoff) {
                    end_read(std::mem::replace(&mut reader, begin_read(&options).await)).await;
                    began = Instant::now();
                }
            }
        }
        assert!(!cutoff.is_active());
        greatest = greatest.max(database.wal_bytes());
        end_read(std::mem::replace(&mut reader, begin_read(&options).await)).await;
    }
    greatest
}

#[tokio::test]
async fn the_writer_waits_for_overlapping_reads() {
    let greatest = overlap(40, |age, _| age > Duration::from_millis(150)).await;
    assert!(greatest <= 2 * LIMIT + 3 * COMMIT, "{greatest}");
}

#[tokio::test]
async fn overlapping_reads_that_last_too_long_are_cut_off() {
    let greatest = overlap(24, |_, cutoff| cutoff.is_active()).await;
    assert!(greatest <= 2 * LIMIT + 3 * COMMIT, "{greatest}");
}
