//! The active chain.

mod committed;
mod headers;
mod node;
mod parameters;
mod show;
mod state;
mod tips;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

pub(crate) use show::is_syncing;

use crate::state::AppState;

/// Returns the route that waits for a quorum.
pub(crate) fn barrier_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new().routes(routes!(committed::get_committed))
}

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(show::get_chain))
        .routes(routes!(parameters::get_parameters))
        .routes(routes!(node::get_node))
        .routes(routes!(state::get_state))
        .routes(routes!(tips::get_tips))
        .routes(routes!(headers::get_headers))
}
