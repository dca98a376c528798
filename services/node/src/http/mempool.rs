//! The mempool.

mod cursor;
mod entries;
mod entry;
mod lookup;
mod priorities;
mod prioritise;
mod raw;
mod recent;
mod show;
mod txids;

use std::sync::RwLockReadGuard;

use synod_mempool::Mempool;
use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::locks;
use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(show::get_mempool))
        .routes(routes!(entry::get_mempool_entry))
        .routes(routes!(recent::get_recent_transaction))
}

/// The list of all entries, of which a page has a thousand.
pub(crate) fn entries_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(entries::get_mempool_entries))
        .routes(routes!(txids::get_mempool_txids))
        .routes(routes!(lookup::look_up_entries))
        .routes(routes!(raw::get_raw_transactions))
}

/// What the operator decides.
pub(crate) fn operator_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(prioritise::prioritise))
        .routes(routes!(priorities::list_priorities))
}

/// Locks the mempool for reading.
pub(crate) fn read(state: &AppState) -> RwLockReadGuard<'_, Mempool> {
    locks::read(state.chain.mempool())
}
