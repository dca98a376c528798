//! The PostgreSQL backend, for an index that several explorers share.
//!
//! Readers use a connection pool; the writer has its own connection. Every write transaction holds an advisory lock,
//! so explorers write one at a time.

mod hosts;
mod probe;
mod relay;
mod schema;
mod tls;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use sqlx::pool::PoolConnection;
use sqlx::postgres::{PgConnectOptions, PgConnection, PgPool, PgPoolOptions, Postgres};
use sqlx::{Connection as _, Executor as _};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use self::hosts::{Access, Hosts};
use super::StoreError;
use super::lanes::{CONNECTIONS, MAX_WAIT};

const BEGIN_READ: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
/// The key of the lock is "synod" in ASCII. All explorers wait for its holder, so the server gives up on a vanished machine
/// after three seconds. A busy explorer is safe, since its kernel sends the acknowledgements. So does the kernel of a frozen
/// one, whose session therefore ends after 15 seconds without a statement.
///
/// Correctness: at a stricter level, which may be the server's default, the snapshot would be taken before the wait for the
/// lock, and lack the commit of its last holder.
pub(super) const BEGIN_WRITE: &str = "BEGIN ISOLATION LEVEL READ COMMITTED; \
    SET LOCAL tcp_user_timeout = 3000; SET LOCAL tcp_keepalives_idle = 1; \
    SET LOCAL tcp_keepalives_interval = 1; SET LOCAL idle_in_transaction_session_timeout = 15000; \
    SELECT pg_advisory_xact_lock(495788715876)";
/// Releases the session-level locks of a frozen explorer; a working one confirms them every second. Servers before
/// version 14 lack the setting.
const LIMIT_IDLE_SESSION: &str =
    "SELECT set_config(name, '15s', false) FROM pg_settings WHERE name = 'idle_session_timeout'";
/// A session without locks blocks no other explorer, and may be idle for as long as the server allows.
const RESET_IDLE_SESSION: &str = "SELECT set_config(name, reset_val, false) FROM pg_settings WHERE name = 'idle_session_timeout'";
/// Every statement uses indexes and lists its tables in join order, so the planner is limited to that. With the
/// keepalives the server ends the session of a vanished machine after about a minute, which releases its locks.
const SETTINGS: &str = "SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off; \
    SET join_collapse_limit = 1; SET jit = off; SET client_min_messages = warning; \
    SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 3";
/// A plan that was cached while a table was small would scan it for every row of a bulk statement. Keepalives
/// do not apply while data is unacknowledged.
const WRITER_SETTINGS: &str =
    "SET plan_cache_mode = force_custom_plan; SET tcp_user_timeout = 60000";
/// How often the server is pinged, and probed while readers wait for a connection.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// A database server and the readers' connections to it.
pub(super) struct Server {
    hosts: Arc<Hosts>,
    /// Aborts [`Hosts::watch`] when dropped.
    _watchdog: JoinSet<()>,
    pub(super) pool: PgPool,
    /// When the last probe began, unless it failed.
    probed_at: Mutex<Option<Instant>>,
}

impl std::fmt::Debug for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.hosts.current().name)
    }
}

/// Names a database for messages, without the password.
pub(super) fn describe(options: &PgConnectOptions) -> String {
    let socket = options.get_socket().map(|it| it.to_string_lossy());
    let host = socket.as_deref().unwrap_or(options.get_host());
    let (user, port) = (options.get_username(), options.get_port());
    let database = options.get_database().unwrap_or(user);
    format!("{user}@{host}:{port}/{database}")
}

impl Server {
    /// Connects, and migrates the schema.
    ///
    /// # Errors
    /// The connection string is invalid, or the server is unreachable or refuses.
    pub(super) async fn open(address: &str) -> Result<(Arc<Self>, Session), StoreError> {
        let (server, connection) = Self::start(address, Access::Write).await?;
        let session = Session::open(server.clone(), connection).await?;
        Ok((server, session))
    }

    /// Connects without writing anything.
    ///
    /// # Errors
    /// As [`Self::open`], or the database has no index of this release.
    pub(super) async fn open_read_only(address: &str) -> Result<Arc<Self>, StoreError> {
        let (server, mut connection) = Self::start(address, Access::Read).await?;
        schema::check(&mut connection, &server.hosts.current().name).await?;
        connection.close().await?;
        Ok(server)
    }

    async fn start(address: &str, access: Access) -> Result<(Arc<Self>, PgConnection), StoreError> {
        let hosts = Arc::new(Hosts::new(address.parse()?, access)?);
        let pool = PgPoolOptions::new()
            .max_connections(CONNECTIONS)
            .acquire_timeout(MAX_WAIT)
            .after_connect(|connection, _| {
                let executed = connection.execute(SETTINGS);
                Box::pin(async move { executed.await.map(drop) })
            })
            .after_release(|connection, _| {
                let rollback = connection.execute("ROLLBACK");
                Box::pin(async move { rollback.await.map(|_| true) })
            })
            .connect_lazy_with(hosts.current().options.clone());
        // The watchdog starts on the chosen host, so that its attempts cannot interrupt this one.
        let connection = hosts.connect(&pool).await?;
        let mut watchdog = JoinSet::new();
        watchdog.spawn(Arc::clone(&hosts).watch(pool.clone()));
        let server = Arc::new(Self {
            hosts,
            _watchdog: watchdog,
            pool,
            probed_at: Mutex::default(),
        });
        Ok((server, connection))
    }

    async fn connect(&self) -> Result<PgConnection, StoreError> {
        self.hosts.connect(&self.pool).await
    }

    /// Begins a read transaction.
    ///
    /// # Errors
    /// No connection became free in time, or the server is unreachable.
    pub(super) async fn begin(&self) -> Result<PoolConnection<Postgres>, StoreError> {
        let begin = async {
            let mut connection = self.pool.acquire().await?;
            connection.execute(BEGIN_READ).await?;
            Ok(connection)
        };
        let begun = tokio::select! {
            begun = begin => begun,
            // The pool retries a refused connection until its timeout, and then does not report the cause.
            error = self.outage() => return Err(error),
        };
        if !matches!(begun, Ok(_) | Err(sqlx::Error::PoolClosed)) {
            self.probe().await?;
        }
        begun.map_err(|error| match error {
            sqlx::Error::PoolClosed | sqlx::Error::PoolTimedOut => error.into(),
            // The host has just failed, and the probe may already have found the next one.
            _ => StoreError::Connect {
                causes: format!("{}: {}", self.hosts.current().name, super::cause(&error)),
                is_refused: false,
            },
        })
    }

    /// Returns when the server no longer accepts connections.
    pub(super) async fn outage(&self) -> StoreError {
        loop {
            sleep(PROBE_INTERVAL).await;
            if let Err(error) = self.probe().await {
                return error;
            }
        }
    }

    /// Checks that the server accepts connections, unless it just did.
    async fn probe(&self) -> Result<(), StoreError> {
        let mut probed_at = self.probed_at.lock().await;
        if probed_at.is_some_and(|it| it.elapsed() < PROBE_INTERVAL) {
            return Ok(());
        }
        *probed_at = Some(Instant::now());
        let connection = self.connect().await.inspect_err(|_| *probed_at = None)?;
        Ok(connection.close().await?)
    }
}

/// The writer's connection.
#[derive(Debug)]
pub(super) struct Session {
    server: Arc<Server>,
    pub(super) connection: PgConnection,
    /// The session-level advisory locks that it holds.
    locks: HashSet<i64>,
}

impl Session {
    async fn open(server: Arc<Server>, mut connection: PgConnection) -> Result<Self, StoreError> {
        connection.execute(SETTINGS).await?;
        connection.execute(WRITER_SETTINGS).await?;
        // Also after a reconnection, since a failover may have lost the migrations.
        schema::migrate(&mut connection).await?;
        Ok(Self {
            server,
            connection,
            locks: HashSet::new(),
        })
    }

    /// Replaces a connection that broke; its locks are lost.
    ///
    /// # Errors
    /// The server is unreachable.
    pub(super) async fn reconnect(&mut self) -> Result<(), StoreError> {
        if self.connection.ping().await.is_err() {
            let connection = self.server.connect().await?;
            *self = Self::open(self.server.clone(), connection).await?;
        }
        Ok(())
    }

    /// Tries to take an advisory lock for as long as the connection lasts, or releases it. Returns whether it is held.
    ///
    /// # Errors
    /// The server is unreachable.
    pub(super) async fn set_lock(&mut self, key: i64, is_wanted: bool) -> Result<bool, StoreError> {
        self.reconnect().await?;
        if self.locks.contains(&key) != is_wanted {
            let call = sqlx::query_scalar(match is_wanted {
                true => "SELECT pg_try_advisory_lock($1)",
                false => "SELECT pg_advisory_unlock($1)",
            });
            let has_succeeded: bool = call.bind(key).fetch_one(&mut self.connection).await?;
            if is_wanted && has_succeeded {
                self.locks.insert(key);
                self.connection.execute(LIMIT_IDLE_SESSION).await?;
            } else if self.locks.remove(&key) && self.locks.is_empty() {
                self.connection.execute(RESET_IDLE_SESSION).await?;
            }
        }
        Ok(self.locks.contains(&key))
    }
}
