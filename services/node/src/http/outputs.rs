//! Outputs of transactions.

mod find;
mod scan;
mod show;
mod stats;

use synod_service::{body_limit, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;

/// Enough for 100,000 Taproot scripts.
const MAX_SCAN_BODY_BYTES: usize = 8 << 20;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new().routes(routes!(show::get_output))
}

/// The scans of all coins, which are expensive.
pub(crate) fn operator_routes() -> OpenApiRouter<AppState> {
    let routes = OpenApiRouter::new()
        .routes(routes!(scan::scan_coins))
        .routes(routes!(stats::get_utxo_set_stats));
    routes.layer(body_limit(MAX_SCAN_BODY_BYTES))
}
