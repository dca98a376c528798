//! `/v1/wallets/{name}/deposits`, `/withdrawals` and `/account-events`.

mod deposit;
mod deposits;
mod events;
mod withdrawal;
mod withdrawals;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::AppState;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(deposits::list))
        .routes(routes!(deposit::show))
        .routes(routes!(withdrawals::list))
        .routes(routes!(withdrawal::show))
        .routes(routes!(events::list))
}
