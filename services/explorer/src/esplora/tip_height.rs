//! `GET /blocks/tip/height`.

use axum::extract::State;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// Get the height of the latest block
#[utoipa::path(
    get,
    path = "/blocks/tip/height",
    operation_id = "getTipHeight",
    tag = "esplora",
    responses(
        (status = 200, description = "The height.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn tip_height(State(explorer): State<Explorer>) -> HandlerResult {
    let snapshot = explorer.snapshot().await?;
    Ok(Reply::text(snapshot.tip.height, CachePolicy::Revalidate))
}
