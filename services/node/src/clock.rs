//! The clock of the process, which `/dev/v1/time` can stop at a given time or move forward.
//!
//! There is one per process, like the system's clock: in a network that runs in one process all
//! nodes see the same time.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use tokio::sync::Notify;

/// The time at which the clock is frozen, in seconds since 1970; 0 while it runs.
static FIXED_TIME: AtomicU64 = AtomicU64::new(0);
/// How far the running clock is ahead of the machine's, in milliseconds.
static AHEAD_MS: AtomicU64 = AtomicU64::new(0);
/// The sum of the forward jumps, in seconds.
static JUMPED_S: AtomicU64 = AtomicU64::new(0);
static HAS_GONE_BACK: AtomicBool = AtomicBool::new(false);
static CLOCK_SET: LazyLock<Notify> = LazyLock::new(Notify::new);

/// Returns the time in seconds since 1970.
pub fn now() -> u64 {
    now_ms() / 1000
}

/// Returns the time in milliseconds since 1970.
#[must_use]
pub fn now_ms() -> u64 {
    match FIXED_TIME.load(Ordering::Relaxed) {
        0 => machine_ms().saturating_add(AHEAD_MS.load(Ordering::Relaxed)),
        fixed => fixed.saturating_mul(1000),
    }
}

/// Returns the machine's time in milliseconds since 1970, which tests do not move.
pub(crate) fn machine_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    u64::try_from(since.unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}

/// Stops the clock at a moment in seconds since 1970; `None` lets it run with the machine's again.
pub fn set(fixed: Option<u32>) {
    let before = now();
    if fixed.map_or(machine_ms() / 1000, u64::from) < before {
        HAS_GONE_BACK.store(true, Ordering::Relaxed);
    }
    AHEAD_MS.store(0, Ordering::Relaxed);
    FIXED_TIME.store(fixed.map_or(0, u64::from), Ordering::Relaxed);
    CLOCK_SET.notify_waiters();
}

/// Stops the clock at a time in seconds since 1970, which counts as a jump if it is later.
pub(crate) fn freeze_at(unix: u32) {
    JUMPED_S.fetch_add(u64::from(unix).saturating_sub(now()), Ordering::Relaxed);
    set(Some(unix));
}

/// Moves the clock to a time in seconds since 1970, unless it is there already. A running clock keeps running.
pub fn forward_to(unix: u64) {
    let jump_s = if is_fixed() {
        unix.saturating_sub(FIXED_TIME.fetch_max(unix, Ordering::Relaxed))
    } else {
        let ahead_ms = unix.saturating_mul(1000).saturating_sub(machine_ms());
        let before_ms = AHEAD_MS.fetch_max(ahead_ms, Ordering::Relaxed);
        ahead_ms.saturating_sub(before_ms).div_ceil(1000)
    };
    JUMPED_S.fetch_add(jump_s, Ordering::Relaxed);
    CLOCK_SET.notify_waiters();
}

/// Returns how far the running clock is ahead of the machine's, in seconds, rounded up.
#[must_use]
pub fn ahead_s() -> u64 {
    AHEAD_MS.load(Ordering::Relaxed).div_ceil(1000)
}

/// Returns the sum of the clock's forward jumps, in seconds. Going back does not reduce it.
#[must_use]
pub fn jumped_s() -> u64 {
    JUMPED_S.load(Ordering::Relaxed)
}

/// Replaces the sum of the forward jumps with one that was saved.
pub fn restore_jumps(seconds: u64) {
    JUMPED_S.store(seconds, Ordering::Relaxed);
}

/// Returns whether the clock is frozen at a set time.
#[must_use]
pub fn is_fixed() -> bool {
    FIXED_TIME.load(Ordering::Relaxed) != 0
}

/// Returns whether the clock was ever set back, so that its times may not give the order of events.
pub(crate) fn has_gone_back() -> bool {
    HAS_GONE_BACK.load(Ordering::Relaxed)
}

/// Waits until the clock is set or moved.
pub(crate) async fn changed() {
    CLOCK_SET.notified().await;
}
