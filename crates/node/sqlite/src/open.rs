//! Opening a data directory.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use sqlx::sqlite::{SqliteConnectOptions, SqlitePoolOptions};
use sqlx::{ConnectOptions as _, SqliteConnection};
use synod_schema::WalLimit;

use crate::connection::{
    BUSY_TIMEOUT, SCHEMA, check_kind, connect, reader_options, writer_options,
};
use crate::directory::DataDirectory;
use crate::error::{OpenError, StoreError};
use crate::identity::{Identity, check_identity};
use crate::maintenance::Maintenance;
use crate::mark::{self, MarkFile};
use crate::options::Options;
use crate::reader::Reader;
use crate::rebuild;
use crate::replaced;
use crate::state::ChainState;
use crate::unfinished;
use crate::writer::Writer;

/// How long a checkpoint that resets the log may block the writer.
const CHECKPOINT_TIMEOUT: Duration = Duration::from_millis(500);

/// The lowest limit of the log, since small commits change the same pages again and again.
const MIN_LOG_BYTES: u64 = 4 << 20;

/// One each for the chain's thread, the thread that writes behind it, and the validation of a snapshot.
const STORAGE_CONNECTIONS: u32 = 3;

/// An open database: one writer, readers, maintenance.
///
/// The parts may move to different tasks; the data directory stays locked until the last one is
/// dropped.
#[derive(Debug)]
pub struct Store {
    /// Writes.
    pub writer: Writer,
    /// Reads.
    pub reader: Reader,
    /// Checkpoints, backups, verification.
    pub maintenance: Maintenance,
}

impl Store {
    /// Opens the database in a data directory, creating both if necessary.
    ///
    /// # Errors
    /// The directory is in use or cannot be used; the database is another network's, has a
    /// newer schema, is damaged, or lacks acknowledged commits.
    pub async fn open(
        directory: &Path,
        identity: &Identity,
        options: &Options,
    ) -> Result<Self, OpenError> {
        let directory = Arc::new(DataDirectory::lock(directory)?);
        rebuild::finish(&directory)?;
        unfinished::discard(&directory)?;
        let path = directory.prepare_database()?;
        let base = SqliteConnectOptions::new().filename(&path);
        check_kind(&path, &base).await?;
        let writing = writer_options(&base, options);
        let mut connection = connect(&writing, &path).await?;
        replaced::keep_damaged_log(&mut connection, directory.path()).await?;
        SCHEMA.update(&mut connection).await?;
        let state = check_identity(&mut connection, identity).await?;
        let mark = open_mark(&mut connection, directory.path(), &state, options).await?;
        let checkpoints = writing
            .clone()
            .pragma("cache_size", "-1024")
            .busy_timeout(CHECKPOINT_TIMEOUT);
        let maintenance = Maintenance::new(
            checkpoints.connect().await?,
            mark.try_clone_file().map_err(StoreError::from)?,
            options.log_limit,
            Arc::clone(&directory),
        );
        let pool = |connections| {
            SqlitePoolOptions::new()
                .max_connections(connections)
                .min_connections(0)
                .acquire_timeout(BUSY_TIMEOUT)
                .idle_timeout(None)
                .max_lifetime(None)
                .test_before_acquire(false)
                .connect_lazy_with(reader_options(&base, options))
        };
        let shared = pool(options.read_connections.max(1));
        let log_bytes = MIN_LOG_BYTES.min(options.log_limit)..=options.log_limit;
        let wal_limit = WalLimit::new(&path, log_bytes);
        let cutoff = wal_limit.cutoff();
        Ok(Self {
            writer: Writer::new(connection, writing, mark, wal_limit, Arc::clone(&directory)),
            reader: Reader::new(
                shared,
                pool(STORAGE_CONNECTIONS),
                directory,
                options.clone(),
                cutoff,
            ),
            maintenance,
        })
    }

    /// Syncs everything to disk and closes the database.
    ///
    /// # Errors
    /// The database failed.
    pub async fn close(self) -> Result<(), StoreError> {
        self.reader.close().await;
        let Self {
            writer,
            mut maintenance,
            ..
        } = self;
        writer.close().await?;
        maintenance.checkpoint().await?;
        maintenance.close().await
    }
}

/// Opens or creates the commit mark. If an older state is accepted, commit numbers continue above
/// the last acknowledged one, so that an even older copy is still detected.
async fn open_mark(
    connection: &mut SqliteConnection,
    directory: &Path,
    state: &ChainState,
    options: &Options,
) -> Result<MarkFile, OpenError> {
    let acknowledged = match check_mark(directory, state) {
        Err(OpenError::BehindMark { marked, .. }) if options.accept_older => marked,
        Err(OpenError::Mark { .. }) if options.accept_older => state.commits,
        checked => return checked,
    };
    let state = ChainState::count_above(connection, acknowledged).await?;
    let created = MarkFile::create(directory, &state.mark());
    created.map_err(|error| OpenError::of_file(&directory.join(mark::FILE), error))
}

/// Compares the database with the last acknowledged commit.
fn check_mark(directory: &Path, state: &ChainState) -> Result<MarkFile, OpenError> {
    let path = directory.join(mark::FILE);
    let unusable = |source| OpenError::of_file(&path, source);
    let current = state.mark();
    let read = MarkFile::read(directory).map_err(unusable)?;
    let wrong = match read {
        None if state.commits == 0 => None,
        None => Some(OpenError::Mark {
            path: path.clone(),
            what: "is missing or unreadable",
        }),
        Some((mark, _)) if mark.commits > state.commits => Some(OpenError::BehindMark {
            found: state.commits,
            found_height: current.height,
            marked: mark.commits,
            marked_height: mark.height,
        }),
        Some((mark, _)) if mark.commits == state.commits && mark != current => {
            Some(OpenError::Mark {
                path: path.clone(),
                what: "belongs to another history",
            })
        }
        Some((_, slot)) => return MarkFile::open(directory, slot).map_err(unusable),
    };
    match wrong {
        Some(error) => Err(error),
        None => MarkFile::create(directory, &current).map_err(unusable),
    }
}
