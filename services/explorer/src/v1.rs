//! The explorer's own API under `/v1`.

mod address;
mod blocks;

mod charts;
mod condition;
mod events;
mod faucet;
mod miners;
mod names;
mod network;
mod payment_proof;
mod payments;
pub(crate) mod records;
mod reorgs;
mod results;
mod reward_outputs;
mod rewards;
mod stake;
mod stake_history;
mod statements;
mod transaction;
mod transactions;
mod wallet;
mod webhook_deliveries;
pub(crate) mod webhooks;

use synod_service::{idempotent_payment, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::site::Site;

/// Routes without streaming or long polls.
pub(crate) fn routes() -> OpenApiRouter<Site> {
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
        .merge(page_routes())
        .merge(wallet_routes())
        .merge(stake_history::routes())
}

/// The routes that return what a page shows.
fn page_routes() -> OpenApiRouter<Site> {
    OpenApiRouter::new()
        .routes(routes!(results::search))
        .routes(routes!(blocks::list))
        .routes(routes!(blocks::show))
        .routes(routes!(transactions::list_of_block))
        .routes(routes!(transactions::list))
        .routes(routes!(transaction::show))
        .routes(routes!(wallet::show))
        .routes(routes!(address::show))
        .routes(routes!(payments::list))
        .routes(routes!(statements::of_address))
        .routes(routes!(statements::of_wallet))
        .routes(routes!(statements::of_owner))
        .routes(routes!(statements::of_validator))
        .routes(routes!(condition::show))
        .routes(routes!(charts::show))
        .routes(routes!(miners::list))
        .routes(routes!(network::show))
}

/// The routes that wallets read beside the Esplora API.
pub(crate) fn wallet_routes() -> OpenApiRouter<Site> {
    records::routes()
        .routes(routes!(payment_proof::show))
        .routes(routes!(stake::validators))
        .routes(routes!(rewards::show))
        .routes(routes!(reward_outputs::list))
        .merge(stake_history::wallet_routes())
}

/// The event stream.
pub(crate) fn streams() -> OpenApiRouter<Site> {
    OpenApiRouter::new().routes(routes!(events::stream))
}
