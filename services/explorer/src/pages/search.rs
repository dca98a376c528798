//! `GET /search?q=`.

use askama::Template;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

use super::common::failure::{PageQuery, error_page};
use super::common::page::{Page, Visit, respond};
use crate::state::Explorer;
use crate::views::paths::encode;
use crate::views::search::search_by_prefix::Hit;
use crate::views::search::{Outcome, name_of, resolve, search_input};

/// What is looked for.
#[derive(Deserialize)]
pub(crate) struct SearchParameters {
    q: Option<String>,
}

/// Says why there is no page, or which ones there are.
#[derive(Template)]
#[template(path = "search.html")]
struct SearchPage {
    page: Page,
    query: String,
    reason: Option<&'static str>,
    /// Each match with its name, if it has one.
    hits: Vec<(Hit, Option<String>)>,
}

/// Leads to the page of what is looked for.
pub(crate) async fn search(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(query): PageQuery<SearchParameters>,
) -> Response {
    let mut query = search_input::clean(&query.q.unwrap_or_default());
    if query.is_empty() {
        return redirect("/");
    }
    let t = visit.language.texts();
    let (reason, hits) = match resolve(&explorer, &query, t).await {
        Ok(Outcome::Page(path)) => return redirect(&path),
        Ok(Outcome::List { reason, hits }) => (reason, hits),
        Err(error) => return error_page(&explorer, &visit, error),
    };
    let (title, status) = match hits.is_empty() {
        true => (t.search_none, StatusCode::NOT_FOUND),
        false => (t.search_several, StatusCode::OK),
    };
    let mut visit = visit;
    if search_input::is_secret(&query) {
        // Security: a secret is not repeated, so that no picture or saved page has it.
        query.clear();
        "/".clone_into(&mut visit.path);
    }
    let mut page = Page::new(&explorer, &visit, title);
    page.query.clone_from(&query);
    page.api = (!query.is_empty()).then(|| format!("/v1/search?q={}", encode(&query)));
    let with_name = |hit: Hit| {
        let name = name_of(&explorer, hit.kind, &hit.name);
        (hit, name)
    };
    let page = SearchPage {
        page,
        query,
        reason,
        hits: hits.into_iter().map(with_name).collect(),
    };
    respond(status, &page)
}

fn redirect(status: &str) -> Response {
    let mut response = StatusCode::SEE_OTHER.into_response();
    if let Ok(status) = HeaderValue::from_str(status) {
        response.headers_mut().insert(header::LOCATION, status);
    }
    response
}
