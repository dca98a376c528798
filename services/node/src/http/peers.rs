//! Managing peers, for the operator.

mod add;
mod amendments;
mod connections;
mod dial;
mod disconnect;
mod list;
mod ping;
mod remove;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(amendments::get_amendments))
        .routes(routes!(list::list_peers, add::add_peer))
        .routes(routes!(remove::remove_peer))
        .routes(routes!(connections::list_connections, dial::dial_peer))
        .routes(routes!(disconnect::disconnect_peer))
        .routes(routes!(ping::ping_peers))
}
