//! The share of the process's file descriptors that accepted connections may use.

use std::sync::LazyLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::sync::{Semaphore, SemaphorePermit};

/// The soft limit that the process asks for.
const WANTED: u64 = 65_536;
/// Descriptors for the database, logs and listeners.
const RESERVED: u64 = 64;
/// Connections that are served however low the limit is.
const MIN_CONNECTIONS: usize = 8;

/// One permit for each connection, shared by all listeners.
pub(crate) static CONNECTIONS: LazyLock<Semaphore> =
    LazyLock::new(|| Semaphore::new(connection_budget()));

/// The part of the budget that protocols other than HTTP may use. Their connections last for hours, so they get half.
static SESSIONS: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(connection_budget() / 2));

/// The share of the [`connection_budget`] that a connection of another protocol than HTTP holds until it is dropped.
#[derive(Debug)]
pub struct SessionPermit {
    _permits: [SemaphorePermit<'static>; 2],
}

impl SessionPermit {
    /// Takes the share for a number of sockets; `None` if the connection must be refused.
    #[must_use]
    pub fn try_acquire(sockets: u32) -> Option<Self> {
        Some(Self {
            _permits: [
                SESSIONS.try_acquire_many(sockets).ok()?,
                CONNECTIONS.try_acquire_many(sockets).ok()?,
            ],
        })
    }
}

/// Returns how many connections the listeners of this process serve together. The first call raises the soft limit of
/// open files.
///
/// They get half of the descriptors, since handling a request may take another connection or a file.
#[must_use]
pub fn connection_budget() -> usize {
    static BUDGET: LazyLock<u64> = LazyLock::new(|| raise_limit().saturating_sub(RESERVED) / 2);
    usize::try_from(*BUDGET)
        .unwrap_or(usize::MAX)
        .clamp(MIN_CONNECTIONS, Semaphore::MAX_PERMITS)
}

/// Returns the soft limit, after raising it as far as the hard limit allows.
fn raise_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let soft = limit.current.unwrap_or(u64::MAX);
    let wanted = limit.maximum.unwrap_or(u64::MAX).min(WANTED);
    let raised = Rlimit {
        current: Some(wanted),
        ..limit
    };
    if soft < wanted && setrlimit(Resource::Nofile, raised).is_ok() {
        wanted
    } else {
        soft
    }
}
