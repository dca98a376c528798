//! The HTTP server, middleware and process setup that all Synod services share.
//!
//! * [`serve`] runs a router over HTTP/1.1 with limits on connections, headers, bodies and
//!   writes, and stops in two steps ([`Shutdown`]).
//! * [`App`] wraps a service's routes: request ids, traces, Host and Origin checks, CORS,
//!   overload refusals, time limits, problem documents for every error, health, metrics, OpenAPI.
//! * [`problems!`] defines a handler's errors and their OpenAPI descriptions in one place.
//! * [`routes!`] registers handlers, and checks each query against the handler's OpenAPI operation.
//! * [`extract`] reads paths, queries and bodies and refuses with problem documents.
//! * [`page`] paginates lists, and [`idempotent`] makes a route accept `Idempotency-Key`.
//! * [`Token`], [`DataDir`], [`config`], [`logging`], [`EventLog`] and [`cache`] cover the rest.
//!
//! A service has the shape `pub fn run(config, listener, shutdown) -> ServiceFuture<Result<()>>`: it gets
//! a bound listener ([`bind`]) and a [`Shutdown`], returns when all its tasks have ended, and
//! keeps no process-wide state of its own, so that many run in one process.
//!
//! May depend on: `synod-input`, `synod-api`, `synod-atomic-file`, `synod-time`. Must never know: any service.

mod access;
mod app;
pub mod auth;
pub mod cache;
mod compression;
pub mod config;
mod data_dir;
mod descriptors;
mod disconnect;
pub mod docs;
mod documented;
mod erased;
mod error;
mod event_journal;
mod event_log;
pub mod extract;
mod faults;
pub mod health;
mod idempotency;
mod index;
mod limits;
mod log_once;
pub mod logging;
mod metrics;
mod nearest_name;
mod nearest_routes;
mod origin;
pub mod page;
mod per_address;
mod problem_kind;
mod proxy;
mod query;
mod rate;
mod reload;
mod request_id;
mod secret_file;
mod server;
mod shutdown;
mod slots;
mod stack;
mod startup;
mod status_line;
mod stream;
pub mod sub_path;
mod telemetry;
mod trailing_slash;
mod turns;
pub mod upstreams;

pub use access::AccessPolicy;
pub use app::App;
pub use auth::Token;
pub use compression::{compress_json, compress_text};
pub use data_dir::{DataDir, DataDirError};
pub use descriptors::{SessionPermit, connection_budget};
pub use disconnect::cancel_on_disconnect;
pub use erased::{ErasedHandler, erase};
pub use error::{ApiError, is_storage_full};
pub use event_journal::{EVENT_LOG_FILES, NewerJournal, PastEvent};
pub use event_log::{EventLog, EventRequest};
pub use extract::{Json, Path, Query, RawOrHex};
pub use faults::{MAX_PENDING_FAULTS, RequestFault, RequestFaults, lost_response};
pub use health::{Check, Health};
pub use idempotency::{IdempotencyKey, IdempotencyKeys, idempotent, idempotent_payment};
pub use limits::{Limits, RouteClass};
pub use log_once::LogOnce;
pub use metrics::Metrics;
pub use nearest_name::{nearest_name, plain_name, short_name};
pub use origin::{InvalidOrigin, WebOrigin};
pub use problem_kind::{ProblemKind, document_problems};
pub use proxy::TrustedProxy;
pub use query::{QueryRules, check_query, preference};
pub use rate::{Rate, RateLimiter};
pub use reload::{Reloadable, reload_on_sighup};
pub use request_id::RequestId;
pub use secret_file::{SecretFileError, create_secret, read_secret, warn_if_public};
pub use server::{BindError, bind, bind_option, serve};
pub use shutdown::Shutdown;
pub use slots::Slots;
pub use stack::{BodyLimit, body_limit, no_such_route};
pub use startup::wait_for_dependency;
pub use status_line::{show_status_line, status_line};
pub use synod_atomic_file as atomic_file;
pub use synod_cli_output::{
    envelope, errln, error_text, help, outln, redact_passwords, report_failure,
};
pub use synod_time::{
    Backoff, Quota, duration_in, iso_time, parse_duration, parse_period, seconds_in,
};
pub use trailing_slash::ignore_trailing_slash;
pub use turns::{Turns, off_runtime};

/// The return type of a service's entry functions. It is boxed so that a program that starts the
/// service does not compile all of it again.
pub type ServiceFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + Send + 'a>>;
