//! `/v1/wallets/{name}/payouts` and `/v1/wallets/{name}/payout-queue`.

mod cancel;
mod configure;
mod create;
mod decide;
mod flush;
mod list;
mod path;
mod queue;
mod retry;
mod show;
mod sweep;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::{AppState, idempotency::replayable};

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::list, create::create))
        .routes(routes!(show::show, cancel::cancel))
        .routes(replayable(routes!(retry::retry)))
        .routes(routes!(decide::approve))
        .routes(routes!(decide::reject))
        .routes(routes!(sweep::set, sweep::remove))
        .routes(routes!(queue::queue, configure::configure))
        .routes(replayable(routes!(flush::flush)))
}
