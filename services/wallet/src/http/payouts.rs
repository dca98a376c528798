//! `/v1/wallets/{name}/payouts` and `/v1/wallets/{name}/payout-queue`.

mod cancel;
mod configure;
mod create;
mod flush;
mod list;
mod queue;
mod retry;
mod show;

use synod_service::{idempotent, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::AppState;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::list, create::create))
        .routes(routes!(show::show, cancel::cancel))
        .routes(idempotent(routes!(retry::retry)))
        .routes(routes!(queue::queue, configure::configure))
        .routes(idempotent(routes!(flush::flush)))
}
