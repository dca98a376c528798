//! `GET /v1/search`.

use axum::extract::State;
use serde::{Deserialize, Serialize};
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};
use utoipa::{IntoParams, ToSchema};

use crate::state::refusal::read_error;
use crate::texts::ENGLISH;
use crate::views::Views;
use crate::views::search::input::unquoted;
use crate::views::search::{Hit, resolve};

/// The search input.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SearchQuery {
    /// A height, hash, outpoint, address, payment URI, name, store, record key, payment reference, public key or descriptor, or
    /// the first six or more characters of a hash or address.
    #[param(example = "0")]
    q: String,
}

/// The results of a search.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchResults {
    /// The matches; empty if there are none.
    items: Vec<Hit>,
    /// What is wrong with the input, such as a mistyped address; otherwise null.
    warning: Option<&'static str>,
}

/// Search the chain and the mempool
///
/// Finds what the search field of the pages finds. A prefix or part of a name returns at most 20 matches. Up to 20
/// payments whose whole reference is `q` follow them.
#[utoipa::path(
    get,
    path = "/v1/search",
    operation_id = "search",
    tag = "synod",
    params(SearchQuery, PageQuery),
    responses((status = 200, description = "The matches.", body = SearchResults), CursorGone),
)]
pub(crate) async fn search(
    State(explorer): State<Views>,
    Query(input): Query<SearchQuery>,
    Query(page): Query<PageQuery>,
) -> Result<Json<Paged<SearchResults>>, ApiError> {
    if unquoted(&input.q).is_empty() {
        return Err(
            ApiError::bad_request("`q` is empty; send a height, hash, address or name.")
                .with("field", "q"),
        );
    }
    let outcome = resolve(&explorer, &input.q, &ENGLISH)
        .await
        .map_err(read_error)?;
    let warning = outcome.warning;
    let selected = page.select(outcome.hits, ALL, |hit| format!("{} {}", hit.page, hit.id))?;
    Ok(Json(
        selected.into_body(|items| SearchResults { items, warning }),
    ))
}
