//! Why a request cannot be answered, for any of the interfaces.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::SnapshotError;
use synod_explorer_index::store::StoreError;
use synod_service::{ApiError, is_storage_full};

pub(crate) const TEXT: &str = "text/plain";
const DISK_FULL: &str = "the explorer's disk is full";
pub(crate) const NODE_DISK_FULL: &str = "the node's disk is full";

/// An Esplora-style error: a status and a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Refusal {
    pub(crate) status: StatusCode,
    pub(crate) text: String,
}

impl Refusal {
    /// 400.
    pub(crate) fn bad(text: impl Into<String>) -> Self {
        Self {
            status: StatusCode::BAD_REQUEST,
            text: text.into(),
        }
    }

    /// 403.
    pub(crate) fn forbidden(text: impl Into<String>) -> Self {
        Self {
            status: StatusCode::FORBIDDEN,
            text: text.into(),
        }
    }

    /// 404.
    pub(crate) fn missing(text: impl Into<String>) -> Self {
        Self {
            status: StatusCode::NOT_FOUND,
            text: text.into(),
        }
    }

    /// 503: trying again may help.
    pub(crate) fn unavailable(text: impl Into<String>) -> Self {
        Self {
            status: StatusCode::SERVICE_UNAVAILABLE,
            text: text.into(),
        }
    }

    /// 500, or 503 for a full disk; the cause is logged and not shown.
    pub(crate) fn internal(cause: impl std::fmt::Display) -> Self {
        if is_storage_full(&cause.to_string()) {
            tracing::error!(%cause, "the disk is full");
            return Self::unavailable(DISK_FULL);
        }
        tracing::error!(%cause, "internal error");
        let text = "Internal server error".to_owned();
        Self {
            status: StatusCode::INTERNAL_SERVER_ERROR,
            text,
        }
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let headers = [
            (header::CONTENT_TYPE, HeaderValue::from_static(TEXT)),
            (header::CACHE_CONTROL, HeaderValue::from_static("no-store")),
        ];
        let is_transient = self.status == StatusCode::SERVICE_UNAVAILABLE;
        let retry = is_transient.then_some([(header::RETRY_AFTER, "1")]);
        (self.status, headers, retry, self.text).into_response()
    }
}

impl From<SnapshotError> for Refusal {
    fn from(error: SnapshotError) -> Self {
        match error {
            SnapshotError::Store(error) => error.into(),
            SnapshotError::Empty | SnapshotError::Behind => Self::unavailable(error.to_string()),
            SnapshotError::Foreign => Self::internal(error),
        }
    }
}

impl From<StoreError> for Refusal {
    fn from(error: StoreError) -> Self {
        if error.is_busy() {
            Self::unavailable("too many concurrent requests")
        } else if matches!(error, StoreError::Connect { .. }) {
            Self::unavailable("the index database is unreachable")
        } else {
            Self::internal(error)
        }
    }
}

impl From<ExploreError> for Refusal {
    fn from(error: ExploreError) -> Self {
        match error {
            ExploreError::Snapshot(error) => error.into(),
            ExploreError::Store(error) => error.into(),
            ExploreError::ScansBusy => Self::unavailable(error.to_string()),
            ExploreError::Derivation(_) => Self::internal(error),
            ExploreError::AfterTxidGone => Self {
                status: StatusCode::UNPROCESSABLE_ENTITY,
                text: error.to_string(),
            },
            ExploreError::TooMany { .. } => Self::bad(error.to_string()),
        }
    }
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        match refusal.status.as_u16() {
            // The cause is in the log already.
            500 => Self::internal("see above"),
            503 if [DISK_FULL, NODE_DISK_FULL].contains(&refusal.text.as_str()) => {
                Self::storage_full(refusal.text)
            }
            503 => Self::unavailable(refusal.text),
            _ => Self::bad_request(refusal.text),
        }
    }
}

/// Converts a failed read of the index.
pub(crate) fn read_error(error: impl Into<ExploreError>) -> ApiError {
    let error: ExploreError = error.into();
    Refusal::from(error).into()
}
