//! Errors of requests to a peer.

use reqwest::StatusCode;

use crate::member::{MemberError, ResponseError};
use crate::net::url::LookupError;
use crate::wire::WireError;

/// The most characters that are kept of a peer's error message.
const MAX_DETAIL: usize = 200;

/// A request to a peer that failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The peer cannot be reached, or is too slow.
    #[error("the peer does not respond: {0}")]
    Unreachable(String),
    /// The peer responded with an error.
    #[error("the peer responded with {status}: {detail}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The code and message of the peer, shortened.
        detail: String,
    },
    /// The response is too long.
    #[error("the peer's response exceeds the size limit")]
    TooLong,
    /// The response is malformed.
    #[error("the peer's response is malformed: {0}")]
    Malformed(String),
    /// The peer is not a member of the network, or did not sign its response.
    #[error("the peer is not a member: {0}")]
    NotAMember(String),
}

impl From<MemberError> for ClientError {
    fn from(error: MemberError) -> Self {
        Self::NotAMember(error.to_string())
    }
}

impl From<ResponseError> for ClientError {
    fn from(error: ResponseError) -> Self {
        match error {
            // A broken connection cuts a response off as well.
            ResponseError::CutOff => Self::Unreachable(error.to_string()),
            ResponseError::Forged | ResponseError::Malformed => Self::NotAMember(error.to_string()),
        }
    }
}

impl From<std::io::Error> for ClientError {
    fn from(error: std::io::Error) -> Self {
        Self::Unreachable(error.to_string())
    }
}

impl From<LookupError> for ClientError {
    fn from(error: LookupError) -> Self {
        Self::Unreachable(error.to_string())
    }
}

impl From<WireError> for ClientError {
    fn from(error: WireError) -> Self {
        Self::Malformed(error.to_string())
    }
}

impl From<reqwest::Error> for ClientError {
    /// Keeps the last error of the chain, which has the cause; the first one only reports that a
    /// request failed.
    fn from(error: reqwest::Error) -> Self {
        if error.is_timeout() {
            return Self::Unreachable("the request timed out".to_owned());
        }
        let mut cause: &dyn std::error::Error = &error.without_url();
        while let Some(deeper) = cause.source() {
            cause = deeper;
        }
        Self::Unreachable(cause.to_string())
    }
}

impl ClientError {
    /// Reads an error response.
    pub(super) fn refused(status: StatusCode, body: &[u8]) -> Self {
        let problem: Option<synod_api::Problem> = serde_json::from_slice(body).ok();
        let text = problem.map_or_else(String::new, |it| format!("{}: {}", it.code, it.detail));
        let detail = text
            .chars()
            .filter(|it| !it.is_control())
            .take(MAX_DETAIL)
            .collect();
        Self::Refused {
            status: status.as_u16(),
            detail,
        }
    }

    /// Returns the code of an error response.
    pub(crate) fn code(&self) -> Option<&str> {
        match self {
            Self::Refused { detail, .. } => detail.split(':').next(),
            _ => None,
        }
    }

    /// Returns whether the peer lacks the route, as one that cannot sign lacks the hello.
    pub(crate) fn is_not_found(&self) -> bool {
        matches!(self, Self::Refused { status: 404, .. })
    }

    /// Explains an error response to the operator, where its code or status allows it.
    fn explanation(&self, has_members: bool) -> Option<&'static str> {
        match self.code()? {
            "other-chain" | "member-other-chain" => Some("the peer is on another chain"),
            "other-version" => Some("the peer has another protocol version"),
            "self-connection" => Some("the peer is this node itself"),
            "member-signature-missing" => Some(
                "the peer's network is for members only, and this node was started without its closed chain spec or the list of members",
            ),
            "member-unknown" => Some(
                "this node's key is not on the peer's list of members and followers; `synod-node member` prints the key",
            ),
            _ if self.is_not_found() && has_members => Some(
                "this network is for members only, and the peer was started without its closed chain spec or the list of members",
            ),
            _ => None,
        }
    }

    /// Returns the reason for the operator; `has_members` is whether this node signs.
    pub(crate) fn reason(&self, has_members: bool) -> String {
        match self.explanation(has_members) {
            Some(explanation) => format!("{explanation} ({self})"),
            None => self.to_string(),
        }
    }
}
