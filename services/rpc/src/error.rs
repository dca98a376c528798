//! The errors of calls, with Bitcoin Core's codes, and the errors that end the service.

use std::path::PathBuf;

use serde::Serialize;
use synod_api::ClientError;
use synod_service::ApiError;

/// The result of a call, or of a part of it.
pub(crate) type Result<T, E = RpcError> = std::result::Result<T, E>;

/// An error code of Bitcoin Core (`src/rpc/protocol.h`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Code(pub(crate) i32);

impl Code {
    pub(crate) const PARSE_ERROR: Self = Self(-32700);
    pub(crate) const INVALID_REQUEST: Self = Self(-32600);
    pub(crate) const METHOD_NOT_FOUND: Self = Self(-32601);
    pub(crate) const INTERNAL: Self = Self(-32603);
    pub(crate) const MISC: Self = Self(-1);
    pub(crate) const TYPE: Self = Self(-3);
    pub(crate) const INVALID_ADDRESS_OR_KEY: Self = Self(-5);
    pub(crate) const INVALID_PARAMETER: Self = Self(-8);
    pub(crate) const DESERIALIZATION: Self = Self(-22);
    pub(crate) const VERIFY: Self = Self(-25);
    pub(crate) const VERIFY_REJECTED: Self = Self(-26);
    pub(crate) const ALREADY_IN_UTXO_SET: Self = Self(-27);
    pub(crate) const IN_WARMUP: Self = Self(-28);

    /// Returns an error with this code.
    pub(crate) fn error(self, message: impl Into<String>) -> RpcError {
        RpcError {
            code: self,
            message: message.into(),
            is_overload: false,
        }
    }
}

/// The `error` member of a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{message} (code {})", code.0)]
pub(crate) struct RpcError {
    pub(crate) code: Code,
    pub(crate) message: String,
    /// Whether a read was refused because too many are waiting.
    #[serde(skip)]
    pub(crate) is_overload: bool,
}

impl RpcError {
    /// Translates the failure of a request in a call that changes nothing, and so may be repeated.
    pub(crate) fn of_read(error: ClientError) -> Self {
        Self {
            is_overload: error.code() == Some(synod_api::problem::code::OVERLOADED),
            ..error.into()
        }
    }
}

impl From<ApiError> for RpcError {
    /// Translates the refusal of a long read that has waited for its turn.
    fn from(error: ApiError) -> Self {
        Self::of_read(ClientError::Problem(Box::new(error.problem().clone())))
    }
}

impl From<ClientError> for RpcError {
    /// Translates a failure that the handler has no code of its own for. Clients repeat a call after -28, so
    /// it is only for requests that had no effect.
    fn from(error: ClientError) -> Self {
        let is_unavailable = error.code() == Some(synod_api::problem::code::UNAVAILABLE);
        match error {
            ClientError::Connect(_) => {
                Code::IN_WARMUP.error(format!("Waiting for a Synod service: {error}"))
            }
            _ if is_unavailable => Code::IN_WARMUP.error(error.to_string()),
            ClientError::Problem(problem) => Code::MISC.error(match problem.hint {
                Some(hint) => format!("{} {hint}", problem.detail),
                None => problem.detail,
            }),
            _ => Code::INTERNAL.error(format!("A request to a Synod service failed: {error}")),
        }
    }
}

/// Separates "not found" from the other failures of a request.
pub(crate) trait Found<T> {
    /// Returns `None` for status 404.
    fn found(self) -> Result<Option<T>>;
}

impl<T> Found<T> for Result<T, ClientError> {
    fn found(self) -> Result<Option<T>> {
        match self {
            Ok(value) => Ok(Some(value)),
            Err(error) if error.status() == Some(404) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}

/// Why the service could not start, or ended early.
#[derive(Debug, thiserror::Error)]
pub enum ServiceError {
    /// The cookie file cannot be written.
    #[error("cannot write the cookie file {path}: {error}")]
    Cookie {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        error: std::io::Error,
    },
    /// A ZMQ socket cannot use its listener.
    #[error("cannot start a ZMQ publisher: {0}")]
    Zmq(String),
    /// A listener failed.
    #[error("cannot serve JSON-RPC: {0}")]
    Io(#[from] std::io::Error),
}
