//! `GET /v1/search`.

use axum::extract::State;
use serde::{Deserialize, Serialize};
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};
use utoipa::{IntoParams, ToSchema};

use crate::state::Explorer;
use crate::state::refusal::read_error;
use crate::texts::ENGLISH;
use crate::views::search::search_by_prefix::Hit;
use crate::views::search::{Outcome, name_of, resolve, search_input};

/// The search input.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SearchQuery {
    /// A height, hash, outpoint, address, payment URI, name, store, public key or descriptor, or the first six or more
    /// characters of a hash or address.
    #[param(example = "0")]
    q: String,
}

/// The results of a search.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchResults {
    /// The matches; empty if there are none.
    items: Vec<SearchResult>,
    /// What is wrong with the input, such as a mistyped address; otherwise null.
    warning: Option<&'static str>,
}

/// A match.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchResult {
    /// `block`, `transaction`, `address`, `scripthash`, `validator`, `owner`, `member`, `store` or `wallet`.
    kind: String,
    /// Its height, hash, address or name.
    id: String,
    /// The name that it has in this explorer; otherwise null.
    name: Option<String>,
    /// The path of its page.
    page: String,
    /// The path of its JSON.
    api: String,
}

impl SearchResult {
    fn of_page(explorer: &Explorer, page: String, query: &str) -> Self {
        let mut segments = page.split(['/', '?', '#']).skip(1);
        let kind = segments.next().unwrap_or_default();
        let id = segments.next().unwrap_or_default();
        let (kind, id, api) = match kind {
            "tx" => ("transaction", id, format!("/v1/transactions/{id}")),
            "address" | "scripthash" => (kind, id, format!("/api/{kind}/{id}")),
            "members" => ("member", id, "/v1/members".to_owned()),
            "wallet" => (kind, query, format!("/v1{page}")),
            _ => (kind, id, format!("/v1/{kind}s/{id}")),
        };
        Self {
            kind: kind.to_owned(),
            id: id.to_owned(),
            name: name_of(explorer, kind, id),
            page,
            api,
        }
    }
}

/// Search the chain and the mempool
///
/// Finds what the search field of the pages finds. A prefix or part of a name returns at most 20 matches.
#[utoipa::path(
    get,
    path = "/v1/search",
    operation_id = "search",
    tag = "synod",
    params(SearchQuery, PageQuery),
    responses((status = 200, description = "The matches.", body = SearchResults), CursorGone),
)]
pub(crate) async fn search(
    State(explorer): State<Explorer>,
    Query(input): Query<SearchQuery>,
    Query(page): Query<PageQuery>,
) -> Result<Json<Paged<SearchResults>>, ApiError> {
    let query = search_input::clean(&input.q);
    if query.is_empty() {
        return Err(
            ApiError::bad_request("`q` is empty; send a height, hash, address or name.")
                .with("field", "q"),
        );
    }
    let (paths, warning) = match resolve(&explorer, &query, &ENGLISH)
        .await
        .map_err(read_error)?
    {
        Outcome::Page(path) => (vec![path], None),
        Outcome::List { reason, hits } => (hits.iter().map(Hit::path).collect(), reason),
    };
    let results = paths
        .into_iter()
        .map(|path| SearchResult::of_page(&explorer, path, &query));
    let selected = page.select(results, ALL, |result| result.page.clone())?;
    Ok(Json(
        selected.into_body(|items| SearchResults { items, warning }),
    ))
}
