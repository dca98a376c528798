//! The members of a permissioned network.

mod change;
pub(crate) mod history;
mod list;
mod votes;
mod withdraw;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

pub(crate) use list::overview;

use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::list_members))
        .routes(routes!(votes::list_votes))
        .routes(routes!(history::list_history))
}

/// Returns the routes that need the operator's token.
pub(crate) fn operator_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(change::change_members))
        .routes(routes!(withdraw::withdraw_approval))
}
