//! Blocks.

mod at;
mod certificate;
mod finality;
mod json;
pub(crate) mod load;
pub(crate) mod lookup;
mod path;
mod range;
mod raw;
mod show;
mod spent;
mod transaction_offsets;

use axum::Extension;
use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;
use json::Renderers;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(show::get_block))
        .routes(routes!(raw::get_raw_block))
        .routes(routes!(range::get_raw_blocks))
        .routes(routes!(spent::get_spent_coins))
        .routes(routes!(finality::get_finality))
        .routes(routes!(at::get_block_at))
        .layer(Extension(Renderers::default()))
}
