//! `GET /blocks/tip/hash`.

use axum::extract::State;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// Get the hash of the latest block
#[utoipa::path(
    get,
    path = "/blocks/tip/hash",
    operation_id = "getTipHash",
    tag = "esplora",
    responses(
        (status = 200, description = "The hash.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn tip_hash(State(explorer): State<Explorer>) -> HandlerResult {
    let snapshot = explorer.snapshot().await?;
    Ok(Reply::text(snapshot.tip.hash, CachePolicy::Revalidate))
}
