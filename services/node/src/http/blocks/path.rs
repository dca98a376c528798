//! The block hash in a route's path.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use synod_api::HashHex;
use synod_service::{ApiError, Path};

const HINT: &str = "GET /v1/blocks/at/HEIGHT returns the block at a height, and GET /v1/chain names the latest one in `best_block_hash`.";

/// A block's hash. Other text, such as `1` or `latest`, is refused with a hint.
pub(crate) struct BlockPath(pub(crate) HashHex);

impl<S: Send + Sync> FromRequestParts<S> for BlockPath {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        match Path::<HashHex>::from_request_parts(parts, state).await {
            Ok(Path(hash)) => Ok(Self(hash)),
            Err(error) => Err(error.with_hint(HINT)),
        }
    }
}
