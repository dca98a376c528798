//! The explorer's own API under `/v1`: faucet, reorganizations, validators, names, webhooks, records, events.
//! The routes that return what a page shows are in `pages::v1`.

mod certificates;
mod events;
pub(crate) mod faucet;
pub(crate) mod names;
mod payment_proof;
pub(crate) mod records;
pub(crate) mod reorgs;
mod reward_outputs;
mod rewards;
pub(crate) mod stake;
mod stake_history;
mod webhook_deliveries;
pub(crate) mod webhooks;

use synod_service::{ApiError, idempotent_payment, routes};
use utoipa_axum::router::OpenApiRouter;

use super::reply::Refusal;
use super::state::Explorer;

/// Routes without streaming or long polls.
pub(crate) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(idempotent_payment(routes!(faucet::pay)))
        .routes(routes!(reorgs::list))
        .routes(routes!(stake::members))
        .routes(routes!(stake::finality))
        .routes(routes!(stake::evidence))
        .routes(routes!(names::list, names::give))
        .routes(routes!(webhooks::list, webhooks::create))
        .routes(routes!(webhooks::delete))
        .routes(routes!(webhook_deliveries::list))
        .routes(routes!(webhook_deliveries::resend))
        .routes(routes!(webhook_deliveries::skip))
        .merge(crate::pages::v1_routes())
        .merge(wallet_routes())
        .merge(stake_history::routes())
}

/// The routes that wallets read beside the Esplora API.
pub(crate) fn wallet_routes() -> OpenApiRouter<Explorer> {
    records::routes()
        .routes(routes!(payment_proof::show))
        .routes(routes!(stake::validators))
        .routes(routes!(rewards::show))
        .routes(routes!(reward_outputs::list))
        .merge(stake_history::wallet_routes())
}

/// The event stream.
pub(crate) fn streams() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new().routes(routes!(events::stream))
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        match refusal.status.as_u16() {
            // The cause is in the log already.
            500 => Self::internal("see above"),
            503 => Self::unavailable(refusal.text),
            _ => Self::bad_request(refusal.text),
        }
    }
}
