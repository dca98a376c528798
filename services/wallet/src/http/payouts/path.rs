//! The path of one payout.

use axum::{extract::FromRequestParts, http::request::Parts};
use synod_service::{ApiError, Path};

/// The wallet's name and the payout's id.
pub(crate) struct PayoutPath {
    pub(super) name: String,
    pub(super) id: i64,
}

impl<S: Send + Sync> FromRequestParts<S> for PayoutPath {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let Path((name, id)) = Path::<(String, String)>::from_request_parts(parts, state).await?;
        let id = id.parse().map_err(|_| {
            ApiError::bad_request("A payout's id is the number in its field `id`.").with_hint(
                "GET /v1/wallets/{name}/payouts?request_id=KEY finds a payout by the key that you gave it.",
            )
        })?;
        Ok(Self { name, id })
    }
}
