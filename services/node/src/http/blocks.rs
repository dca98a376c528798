//! Blocks.

mod at;
mod certificate;
mod finality;
mod header;
mod json;
pub(crate) mod load;
pub(crate) mod lookup;
mod path;
mod range;
mod raw;
mod show;
mod spent;
mod transaction_offsets;

use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(show::get_block))
        .routes(routes!(raw::get_raw_block))
        .routes(routes!(range::get_raw_blocks))
        .routes(routes!(spent::get_spent_coins))
        .routes(routes!(finality::get_finality))
        .routes(routes!(at::get_block_at))
}

/// The lookup of a header, which reads no block.
pub(crate) fn header_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new().routes(routes!(header::get_header))
}
