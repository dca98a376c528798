//! mempool.space's extensions of the Esplora API, under `/api/v1`.

mod accelerations;
mod backend_info;
mod block_summary;
mod blocks;
mod blocks_bulk;
mod chain_tips;
mod cpfp;
mod difficulty_adjustment;
mod fees;
mod lightning;
mod mempool_blocks;
mod mining;
mod outspends;
mod overview;
mod prevouts;
mod prices;
mod rbf;
mod stale_tips;
mod statistics;
mod transaction_times;
mod txids;
mod validate_address;
mod ws;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

pub(crate) use self::accelerations::nothing_is_sold;
pub(crate) use self::ws::block_messages;
use super::documented::revalidated;
use crate::state::Explorer;

/// The routes that Esplora does not have, or not with so much in them.
pub(crate) fn routes() -> OpenApiRouter<Explorer> {
    let routes = OpenApiRouter::new()
        .routes(routes!(fees::recommended))
        .routes(routes!(fees::precise))
        .routes(routes!(mempool_blocks::mempool_blocks))
        .routes(routes!(blocks::latest_blocks))
        .routes(routes!(blocks::blocks_from))
        .routes(routes!(blocks::block))
        .routes(routes!(difficulty_adjustment::difficulty_adjustment))
        .routes(routes!(validate_address::validate_address))
        .routes(routes!(backend_info::backend_info))
        .routes(routes!(overview::overview))
        .routes(routes!(cpfp::cpfp))
        .routes(routes!(rbf::rbf))
        .routes(routes!(chain_tips::chain_tips))
        .routes(routes!(transaction_times::transaction_times))
        .routes(routes!(outspends::outspends))
        .routes(routes!(prices::prices))
        .routes(routes!(prices::historical_price))
        .routes(routes!(rbf::replacements))
        .routes(routes!(rbf::full_replacements))
        .routes(routes!(block_summary::summary))
        .routes(routes!(block_summary::audit))
        .routes(routes!(blocks_bulk::from))
        .routes(routes!(blocks_bulk::between))
        .routes(routes!(stale_tips::stale_tips))
        .routes(routes!(prevouts::prevouts))
        .routes(routes!(statistics::statistics))
        .merge(accelerations::routes())
        .merge(lightning::routes())
        .merge(mining::routes());
    revalidated(routes)
}

/// Those of [`routes()`] that wallets read beside the Esplora API.
pub(crate) fn wallet_routes() -> OpenApiRouter<Explorer> {
    let routes = OpenApiRouter::new()
        .routes(routes!(backend_info::backend_info))
        .routes(routes!(fees::precise))
        .routes(routes!(transaction_times::transaction_times));
    revalidated(routes.routes(routes!(cpfp::cpfp)))
}

/// Routes that stay open.
pub(crate) fn streams() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new().routes(routes!(ws::open))
}
