//! `GET /v1/chain/headers`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use synod_api::node::{HeaderPage, MAX_HEADERS};
use synod_primitives::Height;
use synod_service::page::Paged;
use synod_service::{ApiError, Query, cache};

use crate::http::blocks::lookup::{self, LocatedBlock};
use crate::http::error;
use crate::http::render::header::header;
use crate::http::render::page_limit::PageLimit;
use crate::http::render::{finalized, response};
use crate::long_reads::MAX_INLINE_ITEMS;
use crate::state::AppState;

/// The query of the headers.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct HeaderQuery {
    #[serde(default, alias = "cursor")]
    from: u32,
    #[serde(default)]
    limit: PageLimit<MAX_HEADERS>,
}

/// Lists headers of the active chain.
#[utoipa::path(
    get, path = "/v1/chain/headers", tag = "chain", operation_id = "getHeaders",
    summary = "List headers of the active chain",
    description = "Headers of the active chain by ascending height, as JSON, or with \
                   `Accept: application/octet-stream` their 80 bytes each one after the other. \
                   The list is empty above the tip.",
    params(
        ("from" = Option<u32>, Query, description = "The height to start at; 0 by default"),
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the previous page, in place of `from`"),
        ("limit" = Option<u32>, Query, description = "Maximum number of headers, 1 to 2000; 50 by default", example = 50, minimum = 1, maximum = 2000),
    ),
    responses(
        (status = 200, description = "The headers", headers(("ETag" = String, description = "Changes with the response")), content((HeaderPage = "application/json"), (Vec<u8> = "application/octet-stream"))),
    )
)]
pub(crate) async fn get_headers(
    State(state): State<AppState>,
    Query(query): Query<HeaderQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let left = state.chain.view().height.0.saturating_sub(query.from);
    let is_long = query.limit.count().min(left as usize) > MAX_INLINE_ITEMS;
    let page = respond(state.clone(), query, headers);
    state.long_reads.excerpts.run_if(is_long, page).await
}

async fn respond(
    state: AppState,
    query: HeaderQuery,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let page = lookup::page(&state.reader, Height(query.from), query.limit.count());
    let (located, (tip_height, tip)) = page.await.map_err(error::store)?;
    if response::wants_raw(&headers) {
        let tag = format!("\"{tip}-{}-{}-raw\"", query.from, query.limit.count());
        return Ok(cache::revalidated(&headers, &tag, || {
            response::binary(raw(&located))
        }));
    }
    let finalized = finalized(&state.chain.view());
    let next = located.last().filter(|it| it.record.height < tip_height);
    let body = HeaderPage {
        next_from: next.map(|it| it.record.height.0 + 1),
        items: located
            .iter()
            .map(|it| header(it, finalized.as_ref()))
            .collect(),
    };
    let next_cursor = body.next_from.map(|it| it.to_string());
    response::json(&headers, &Paged { body, next_cursor })
}

fn raw(located: &[LocatedBlock]) -> bytes::Bytes {
    located
        .iter()
        .flat_map(|it| it.record.header.encode())
        .collect()
}
