//! Counts synced commits and their duration.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The duration from which a synced commit counts as slow. It exceeds the election timeout of a local network.
const SLOW: Duration = Duration::from_secs(1);

/// The synced commits of the node core since the database was opened.
#[derive(Debug, Default)]
pub struct SyncStats {
    count: AtomicU64,
    slow_count: AtomicU64,
    total_us: AtomicU64,
}

impl SyncStats {
    pub(crate) fn record(&self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        self.count.fetch_add(1, Ordering::Relaxed);
        self.slow_count
            .fetch_add((duration >= SLOW).into(), Ordering::Relaxed);
        self.total_us.fetch_add(micros, Ordering::Relaxed);
    }

    /// Returns their number.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Returns how many took a second or more.
    #[must_use]
    pub fn slow_count(&self) -> u64 {
        self.slow_count.load(Ordering::Relaxed)
    }

    /// Returns their total duration.
    #[must_use]
    pub fn total(&self) -> Duration {
        Duration::from_micros(self.total_us.load(Ordering::Relaxed))
    }
}
