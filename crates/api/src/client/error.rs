//! Client errors.

use crate::problem::Problem;

/// Why a request has no response of the expected type.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The service returned a problem document.
    #[error("{} ({})", .0.detail, .0.code)]
    Problem(Box<Problem>),
    /// The service returned an error status without a problem document.
    #[error("the service responded with status {status}")]
    Status {
        /// The HTTP status.
        status: u16,
    },
    /// The service's root is not an `http://` or `https://` URL.
    #[error("invalid service URL {url} (expected http://HOST:PORT or https://HOST:PORT)")]
    Url {
        /// The text that was given.
        url: String,
    },
    /// The connection failed.
    #[error("no connection: {0}")]
    Connect(String),
    /// The request timed out.
    #[error("the request timed out")]
    Timeout,
    /// The connection was interrupted, or the response is not HTTP.
    #[error("the connection was interrupted: {0}")]
    Transport(String),
    /// The response is larger than its limit.
    #[error("the response is larger than {limit} bytes")]
    TooLarge {
        /// The limit in bytes.
        limit: usize,
    },
    /// The response is not of the expected type.
    #[error("unexpected response body: {0}")]
    Body(String),
    /// A token or other text cannot be sent in a header.
    #[error("the token contains characters that are not valid in an HTTP header")]
    Token,
}

impl ClientError {
    /// Returns the problem's stable code.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        match self {
            Self::Problem(problem) => Some(&problem.code),
            _ => None,
        }
    }

    /// Returns the HTTP status, if there was a response.
    #[must_use]
    pub fn status(&self) -> Option<u16> {
        match self {
            Self::Problem(problem) => Some(problem.status),
            Self::Status { status } => Some(*status),
            _ => None,
        }
    }

    /// Returns whether the same request may succeed later: overload, timeouts, no connection.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Connect(_) | Self::Timeout | Self::Transport(_) => true,
            Self::Problem(_) | Self::Status { .. } => {
                matches!(self.status(), Some(408 | 429 | 500 | 502 | 503 | 504))
            }
            Self::Url { .. } | Self::TooLarge { .. } | Self::Body(_) | Self::Token => false,
        }
    }
}

impl From<reqwest::Error> for ClientError {
    fn from(error: reqwest::Error) -> Self {
        if error.is_timeout() {
            return Self::Timeout;
        }
        let is_connect = error.is_connect();
        let error = error.without_url();
        let mut text = error.to_string();
        let mut cause: Option<&dyn std::error::Error> = std::error::Error::source(&error);
        while let Some(inner) = cause {
            text = inner.to_string();
            cause = inner.source();
        }
        if is_connect {
            Self::Connect(text)
        } else {
            Self::Transport(text)
        }
    }
}
