//! `GET /v1/mempool/entries`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use synod_api::node::{MAX_PAGE, MempoolPage};
use synod_mempool::Entry;
use synod_service::{ApiError, Query};

use super::cursor::Cursor;
use super::{entry, read};
use crate::clock;
use crate::http::render::page_limit::PageLimit;
use crate::http::render::response;
use crate::long_reads::MAX_INLINE_ITEMS;
use crate::state::AppState;

/// The query of the entries.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct EntriesQuery {
    cursor: Option<Cursor>,
    #[serde(default)]
    limit: PageLimit<MAX_PAGE>,
}

/// Lists the transactions of the mempool.
#[utoipa::path(
    get, path = "/v1/mempool/entries", tag = "mempool", operation_id = "getMempoolEntries",
    summary = "List the mempool",
    description = "The transactions of the mempool in the order of their arrival. `next_cursor` \
                   continues after the last entry of the page; transactions that arrive meanwhile \
                   come later.",
    params(
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the previous page", example = "0000000069560a800000000000000001"),
        ("limit" = Option<u32>, Query, description = "Maximum number of entries, 1 to 1000; 50 by default", example = 50, minimum = 1, maximum = 1000),
    ),
    responses(
        (status = 200, description = "A page", headers(("ETag" = String, description = "Changes with the response")), body = MempoolPage),
    )
)]
pub(crate) async fn get_mempool_entries(
    State(state): State<AppState>,
    Query(query): Query<EntriesQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let entries = read(&state).len();
    let visited = match clock::has_gone_back() {
        true => entries,
        false => entries.min(query.limit.count()),
    };
    let (turns, state) = (&state.long_reads.excerpts, state.clone());
    let respond = async move { response::json(&headers, &page(&state, query)) };
    turns.run_if(visited > MAX_INLINE_ITEMS, respond).await
}

fn page(state: &AppState, query: EntriesQuery) -> MempoolPage {
    let mempool = read(state);
    let after = query.cursor.map(|cursor| cursor.0);
    let mut entries: Box<dyn Iterator<Item = &Entry>> = if clock::has_gone_back() {
        // The mempool's index is by time, in which a later entry can now precede the cursor.
        let place = |entry: &&Entry| entry.arrival().sequence;
        let later = mempool
            .entries(None)
            .filter(|it| Some(place(it)) > after.map(|it| it.sequence));
        let mut later = Vec::from_iter(later);
        later.sort_unstable_by_key(place);
        Box::new(later.into_iter())
    } else {
        Box::new(mempool.entries(after))
    };
    let page: Vec<&Entry> = entries.by_ref().take(query.limit.count()).collect();
    let last = page.last().filter(|_| entries.next().is_some());
    MempoolPage {
        items: page.iter().map(|it| entry::body(&mempool, it)).collect(),
        next_cursor: last.map(|it| Cursor(it.arrival()).to_string()),
    }
}
