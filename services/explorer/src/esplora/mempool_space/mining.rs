//! mempool.space's mining statistics.

mod adjustments;
mod audits;
mod block_at_time;
mod blocks;
mod hashrate;
mod interval;
mod pool;
pub(crate) mod pools;
mod reward_stats;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::state::Explorer;

/// The routes.
pub(super) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(routes!(hashrate::whole))
        .routes(routes!(hashrate::hashrate))
        .routes(routes!(adjustments::whole))
        .routes(routes!(adjustments::adjustments))
        .routes(routes!(reward_stats::reward_stats))
        .routes(routes!(block_at_time::block_at_time))
        .routes(routes!(blocks::fees))
        .routes(routes!(blocks::rewards))
        .routes(routes!(blocks::fee_rates))
        .routes(routes!(blocks::sizes_weights))
        .routes(routes!(audits::predictions))
        .routes(routes!(audits::latest_scores))
        .routes(routes!(audits::scores))
        .routes(routes!(audits::score))
        .routes(routes!(pools::all_pools))
        .routes(routes!(pools::pools))
        .routes(routes!(pool::pool))
        .routes(routes!(pool::latest_blocks))
        .routes(routes!(pool::pool_blocks))
        .routes(routes!(pool::hashrates))
        .routes(routes!(pools::hashrates))
}
