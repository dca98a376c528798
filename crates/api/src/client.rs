//! Typed clients of the services.
//!
//! Security: a service is not trusted more than any other peer. Redirects are not followed, a
//! proxy of the environment is not used, each request has a time limit, and a response is read
//! no further than its limit, whatever length it claims.

mod context;
mod control;
mod error;
mod events;
mod explorer;
mod http;
mod lightning;
mod miner;
mod node;
mod proxy;
mod sse;
#[cfg(feature = "tls")]
mod tls;
mod transport;
mod unparsed;
mod validator;
mod wallet;

/// The timeout of slow requests: submitting a block or a package, and mining.
const SLOW_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(120);
/// The margin added to the timeout of a long poll.
const LONG_POLL_GRACE: std::time::Duration = std::time::Duration::from_secs(15);

pub use context::{REQUEST_ID_HEADER, RequestContext, TRACE_PARENT_HEADER};
pub use control::ControlClient;
pub use error::ClientError;
pub use events::EventStream;
pub use explorer::ExplorerClient;
pub use http::{
    ClientOptions, SERVICE_USER_AGENT, http_builder, identify_as_service, reload_root_certificates,
};
pub use lightning::LightningClient;
pub use miner::MinerClient;
pub use node::NodeClient;
pub use proxy::{InvalidProxy, http_builder_for};
pub use reqwest::Method;
pub use transport::{LocalResponse, LocalServer, call_in_memory, register_server, send};
pub use unparsed::Unparsed;
pub use validator::ValidatorClient;
pub use wallet::{BackupDownload, WalletClient};
