//! Chooses the host that the writer and all readers use, and leaves one that freezes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use sqlx::postgres::{PgConnectOptions, PgConnection, PgPool};
use sqlx::{ConnectOptions as _, Connection as _};
use tokio::time::{sleep, timeout};

use super::PROBE_INTERVAL;
use super::relay::Relay;
use crate::store::connection_string::ConnectionString;
use crate::store::{StoreError, cause};

/// The longest wait for the response to a ping. Statements have no timeout, since a migration may take hours.
const PING_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Hosts {
    relays: Vec<Relay>,
    /// The one that is tried first.
    current: AtomicUsize,
    connect_timeout: Duration,
}

impl Hosts {
    pub(super) fn new(address: ConnectionString) -> Result<Self, sqlx::Error> {
        let ConnectionString {
            hosts,
            connect_timeout,
        } = address;
        let relays = hosts
            .into_iter()
            .map(|host| Relay::start(host, connect_timeout));
        Ok(Self {
            relays: relays.collect::<std::io::Result<_>>()?,
            current: AtomicUsize::new(0),
            connect_timeout,
        })
    }

    pub(super) fn current(&self) -> &Relay {
        &self.relays[self.current.load(Ordering::Relaxed)]
    }

    /// Connects to the first host, from the current one on, that accepts writes, and points the pool at it.
    pub(super) async fn connect(&self, pool: &PgPool) -> Result<PgConnection, StoreError> {
        let (first, mut failures) = (self.current.load(Ordering::Relaxed), Vec::new());
        let mut refusals = 0;
        for index in (first..self.relays.len()).chain(0..first) {
            let relay = &self.relays[index];
            let failure = match timeout(self.connect_timeout, connect_primary(&relay.options)).await
            {
                Ok(Ok(Some(connection))) => {
                    self.switch_to(index, pool);
                    return Ok(connection);
                }
                Ok(Ok(None)) => "the server is read-only".to_owned(),
                Ok(Err(error)) => {
                    // The SQLSTATE classes of an invalid authorization and an invalid catalog name.
                    let code = error
                        .as_database_error()
                        .and_then(sqlx::error::DatabaseError::code);
                    refusals += usize::from(
                        code.is_some_and(|it| matches!(it.get(..2), Some("28" | "3D"))),
                    );
                    cause(&error)
                }
                Err(_) => {
                    relay.disconnect();
                    "timed out".to_owned()
                }
            };
            failures.push(format!("{}: {failure}", relay.name));
        }
        Err(StoreError::Connect {
            causes: failures.join("; "),
            is_refused: refusals == failures.len(),
        })
    }

    fn switch_to(&self, index: usize, pool: &PgPool) {
        pool.set_connect_options(self.relays[index].options.clone());
        self.current.store(index, Ordering::Relaxed);
        for (other, relay) in self.relays.iter().enumerate() {
            if other != index {
                relay.disconnect();
            }
        }
    }

    /// Pings the current host, and ends all connections to one that stops responding.
    pub(super) async fn watch(self: Arc<Self>, pool: PgPool) {
        while !pool.is_closed() {
            if let Ok(connection) = self.connect(&pool).await
                && self.ping_until_failure(connection).await
            {
                let frozen = self.current.load(Ordering::Relaxed);
                let relay = &self.relays[frozen];
                tracing::warn!(
                    database = relay.name,
                    "PostgreSQL does not respond; reconnecting"
                );
                relay.disconnect();
                let next = (frozen + 1) % self.relays.len();
                self.current.store(next, Ordering::Relaxed);
            } else {
                sleep(PROBE_INTERVAL).await;
            }
        }
    }

    /// Returns whether the failure was a timeout.
    async fn ping_until_failure(&self, mut connection: PgConnection) -> bool {
        loop {
            match timeout(PING_TIMEOUT.min(self.connect_timeout), connection.ping()).await {
                Ok(Ok(())) => sleep(PROBE_INTERVAL).await,
                outcome => return outcome.is_err(),
            }
        }
    }
}

/// Connects; `None` for a standby.
async fn connect_primary(options: &PgConnectOptions) -> Result<Option<PgConnection>, sqlx::Error> {
    let mut connection = options.connect().await?;
    let mode = sqlx::query_scalar("SELECT current_setting('transaction_read_only') = 'off'");
    let is_writable: bool = mode.fetch_one(&mut connection).await?;
    Ok(is_writable.then_some(connection))
}
