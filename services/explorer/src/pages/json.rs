//! The `/v1` routes that return what the pages show. They read it with the pages' own functions.

mod blocks;
mod charts;
mod miners;
mod results;
mod transaction;
mod transactions;
mod wallet;

use synod_explorer_index::explore::ExploreError;
use synod_service::{ApiError, routes};
use utoipa_axum::router::OpenApiRouter;

use super::network::nodes_json;
use crate::http::reply::Refusal;
use crate::http::state::Explorer;

pub(crate) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(routes!(results::search))
        .routes(routes!(blocks::list))
        .routes(routes!(blocks::show))
        .routes(routes!(transactions::list_of_block))
        .routes(routes!(transactions::list))
        .routes(routes!(transaction::show))
        .routes(routes!(wallet::show))
        .routes(routes!(charts::show))
        .routes(routes!(miners::list))
        .routes(routes!(nodes_json::show))
}

/// Converts a failed read of the index.
fn read_error(error: impl Into<ExploreError>) -> ApiError {
    let error: ExploreError = error.into();
    Refusal::from(error).into()
}
