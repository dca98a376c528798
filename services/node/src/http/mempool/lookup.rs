//! `POST /v1/mempool/lookup`.

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use synod_api::node::MAX_PAGE;
use synod_api::node::mempool_lookup::{DetailedEntry, FoundEntries, LookUpEntries};
use synod_mempool::{Entry, Mempool};
use synod_primitives::Txid;
use synod_service::{ApiError, Json};

use super::{entry, read};
use crate::long_reads::MAX_INLINE_ITEMS;
use crate::state::AppState;

/// Returns the details of mempool entries.
#[utoipa::path(
    post, path = "/v1/mempool/lookup", tag = "mempool", operation_id = "lookUpMempoolEntries",
    summary = "Look up mempool entries",
    description = "The entries of up to 1000 transactions, with the height at which each was \
                   accepted, its modified fee and its signature operations. Changes nothing.",
    request_body = LookUpEntries,
    responses((status = 200, description = "The entries that exist", body = FoundEntries))
)]
pub(crate) async fn look_up_entries(
    State(state): State<AppState>,
    Json(request): Json<LookUpEntries>,
) -> Result<Response, ApiError> {
    if request.txids.len() > MAX_PAGE as usize {
        let detail = format!("txids has more than {MAX_PAGE} items; split the request.");
        return Err(ApiError::bad_request(detail));
    }
    let is_long = request.txids.len() > MAX_INLINE_ITEMS;
    let (turns, state) = (&state.long_reads.excerpts, state.clone());
    let respond = async move { Ok(Json(find(&state, &request)).into_response()) };
    turns.run_if(is_long, respond).await
}

fn find(state: &AppState, request: &LookUpEntries) -> FoundEntries {
    let mempool = read(state);
    let txids = request.txids.iter();
    let found = txids.filter_map(|it| mempool.find(&Txid::from_bytes(it.to_internal())));
    let entries = found.map(|it| detailed(&mempool, it)).collect();
    FoundEntries { entries }
}

fn detailed(mempool: &Mempool, entry: &Entry) -> DetailedEntry {
    let ancestors = || mempool.ancestors_of(&entry.txid()).into_iter();
    DetailedEntry {
        entry: entry::body(mempool, entry),
        height: entry.tip_height().0,
        modified_fee_sat: entry.cost().modified_fee_sat(),
        sigop_cost: entry.cost().sigop_cost,
        signals_replacement: entry.signals_replacement()
            || ancestors().any(Entry::signals_replacement),
    }
}
