//! Connections for reads of a few rows, which run on the calling thread.
//!
//! A call through sqlx switches threads several times, which costs ten times as much as such a read, and waits for a
//! connection that a long read may hold. A lookup takes an idle connection or opens one, so it never waits.

use std::sync::{Arc, Mutex, PoisonError, RwLock};

use crate::directory::DataDirectory;
use crate::error::StoreError;
use crate::header_reader::HeaderReader;
use crate::options::Options;

/// The most idle connections; further ones are closed. At most one is in use for each thread.
const MAX_IDLE: usize = 16;
/// Each connection's page cache, in bytes: the upper pages of the indexes.
const CACHE_BYTES: u64 = 512 << 10;

/// The most bytes of a block or of undo data that a lookup reads.
pub(crate) const MAX_BYTES: i64 = 16 << 10;

#[derive(Debug)]
pub(crate) struct Lookups {
    /// `None` once they are closed. A lookup holds the outer lock, so that closing waits for it.
    idle: RwLock<Option<Mutex<Vec<HeaderReader>>>>,
    directory: Arc<DataDirectory>,
    options: Options,
}

impl Lookups {
    pub(crate) fn new(directory: Arc<DataDirectory>, options: &Options) -> Self {
        Self {
            idle: RwLock::new(Some(Mutex::default())),
            directory,
            options: Options {
                reader_cache: options.reader_cache.min(CACHE_BYTES),
                ..options.clone()
            },
        }
    }

    /// Runs a read. A connection on which one has failed is not used again.
    pub(crate) fn run<T>(
        &self,
        read: impl FnOnce(&HeaderReader) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let open = self.idle.read().unwrap_or_else(PoisonError::into_inner);
        let closed = || StoreError::Failed("it is closed".to_owned());
        let idle = open.as_ref().ok_or_else(closed)?;
        let lock = || idle.lock().unwrap_or_else(PoisonError::into_inner);
        let taken = lock().pop();
        let connection = match taken {
            Some(connection) => connection,
            None => HeaderReader::open(Arc::clone(&self.directory), &self.options)?,
        };
        let found = read(&connection)?;
        let mut idle = lock();
        if idle.len() < MAX_IDLE {
            idle.push(connection);
        }
        Ok(found)
    }

    pub(crate) fn close(&self) {
        *self.idle.write().unwrap_or_else(PoisonError::into_inner) = None;
    }
}
