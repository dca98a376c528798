//! Reading transactions.

pub(crate) mod confirmed;
mod context;
mod raw;
mod show;
mod unconfirmed;

use axum::http::StatusCode;
use synod_service::{ApiError, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::http::error;
use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(show::get_transaction))
        .routes(routes!(raw::get_raw_transaction))
        .routes(routes!(context::get_transaction_context))
}

/// Runs a lookup in the mempool and the chain, and repeats it after a miss.
///
/// Correctness: a transaction that moves between the two can be missed in both. The move is complete when the chain
/// thread takes its next request.
async fn look_up<T, F>(state: &AppState, find: impl Fn() -> F) -> Result<T, ApiError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    match find().await {
        Err(error) if error.status() == StatusCode::NOT_FOUND => {}
        found => return found,
    }
    state
        .chain
        .query(|_, _| Ok(()))
        .await
        .map_err(error::unavailable)?;
    find().await
}
