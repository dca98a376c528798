//! The service's only sources of wall-clock time: the machine's clock, and the network's.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};

use synod_api::node::DevClock;
use tokio::time::timeout;

use crate::node::Node;

/// How long to wait for the node's time.
const TIMEOUT: Duration = Duration::from_secs(1);
/// How long [`Clock::sync_unless_recent`] reuses a reading.
const MAX_AGE: Duration = Duration::from_millis(10);
/// The wait after a node did not respond, and after one without development routes refused.
const RETRY_FAILED: Duration = Duration::from_secs(3);
const RETRY_REFUSED: Duration = Duration::from_secs(600);
/// Differences up to this many seconds come from rounding and latency.
const TOLERANCE_S: u64 = 1;

/// The machine's time in Unix seconds.
pub fn system_time() -> i64 {
    let since = UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// The network's clock: that of a development node, which can be stopped and moved, or else the machine's. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    setting: Arc<Mutex<Setting>>,
    /// Calls before this instant need no new reading.
    valid_until: Arc<tokio::sync::Mutex<Option<Instant>>>,
    /// Reads the clock of a node in this process.
    local: Option<fn() -> DevClock>,
}

/// How the network's clock differs from the machine's.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Setting {
    stopped_at: Option<i64>,
    ahead_s: i64,
}

impl Clock {
    /// Creates a clock that calls `local`, if there is one, instead of sending requests to the node.
    pub fn new(local: Option<fn() -> DevClock>) -> Self {
        Self {
            local,
            ..Self::default()
        }
    }

    /// Unix seconds.
    pub fn now(&self) -> i64 {
        let setting = self.setting();
        setting
            .stopped_at
            .unwrap_or_else(|| system_time() + setting.ahead_s)
    }

    /// Returns whether the clock is stopped at a set time.
    pub fn is_stopped(&self) -> bool {
        self.setting().stopped_at.is_some()
    }

    pub(crate) fn setting(&self) -> Setting {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, Setting> {
        self.setting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the node's clock; concurrent callers share a reading. The last setting stays if that fails.
    pub async fn sync(&self, node: &Node) {
        self.read(node, Duration::ZERO).await;
    }

    /// As [`Self::sync`], for work that is done for each transaction.
    pub(crate) async fn sync_unless_recent(&self, node: &Node) {
        self.read(node, MAX_AGE).await;
    }

    async fn read(&self, node: &Node, max_age: Duration) {
        if let Some(local) = self.local {
            let reading = local();
            self.set(reading.unix.into(), reading.is_fixed);
            return;
        }
        let requested = Instant::now();
        let mut valid_until = self.valid_until.lock().await;
        if valid_until.is_some_and(|until| requested < until + max_age) {
            return;
        }
        let started = Instant::now();
        let wait = match timeout(TIMEOUT, node.clock()).await {
            Ok(Ok(reading)) => {
                self.set(reading.unix.into(), reading.is_fixed);
                Duration::ZERO
            }
            Ok(Err(error)) if !error.is_transient() => {
                // After a failover, the setting is that of another node.
                *self.lock() = Setting::default();
                RETRY_REFUSED
            }
            Ok(Err(_)) => MAX_AGE,
            Err(_) => RETRY_FAILED,
        };
        *valid_until = Some(started + wait);
    }

    fn set(&self, unix: i64, is_stopped: bool) {
        let ahead_s = if is_stopped { 0 } else { unix - system_time() };
        let mut setting = self.lock();
        setting.stopped_at = is_stopped.then_some(unix);
        if setting.ahead_s.abs_diff(ahead_s) > TOLERANCE_S {
            setting.ahead_s = ahead_s;
        }
    }
}
