//! Error pages.

use askama::Template;
use axum::extract::{FromRequestParts, Query, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::de::DeserializeOwned;
use synod_explorer_index::explore::ExploreError;

use super::page::{Page, Visit, respond};
use super::refused_filter;
use super::unknown_filter::FilterNames;
use crate::site::Site;
use crate::state::refusal::Refusal;
use crate::views::Views;
use crate::views::filter::{NO_DATE, REVERSED};
use crate::views::transactions::filters::BAD_REFERENCE;
use crate::views::wallet_scan::BAD_GAP;

/// A page that says what went wrong.
#[derive(Template)]
#[template(path = "failure.html")]
struct Failure {
    page: Page,
    text: String,
}

/// Renders a 404 page.
pub(crate) fn not_found_page(explorer: &Views, visit: &Visit, title: &str, text: &str) -> Response {
    refusal_page(explorer, visit, StatusCode::NOT_FOUND, title, text)
}

/// Renders an error page with a status and a reason.
pub(crate) fn refusal_page(
    explorer: &Views,
    visit: &Visit,
    status: StatusCode,
    title: &str,
    text: &str,
) -> Response {
    let page = Page::new(explorer, visit, title);
    respond(
        status,
        &Failure {
            page,
            text: text.to_owned(),
        },
    )
}

/// Explains a failure.
pub(crate) fn error_page(explorer: &Views, visit: &Visit, error: impl Into<Refusal>) -> Response {
    let refusal: Refusal = error.into();
    let t = visit.language.texts();
    let (title, text) = match refusal.status {
        _ if refusal.text == ExploreError::ScansBusy.to_string() => {
            (t.unavailable, t.lists.scans_busy.to_owned())
        }
        StatusCode::BAD_REQUEST if refusal.text.ends_with(BAD_GAP) => {
            (t.bad_request, t.lists.bad_gap_limit.to_owned())
        }
        StatusCode::BAD_REQUEST if refusal.text.ends_with(BAD_REFERENCE) => {
            (t.bad_request, t.search_page.bad_reference.to_owned())
        }
        StatusCode::SERVICE_UNAVAILABLE => (t.unavailable, t.unavailable_text.to_owned()),
        StatusCode::BAD_REQUEST if refusal.text.ends_with(REVERSED) => {
            (t.bad_request, t.lists.reversed_period.to_owned())
        }
        StatusCode::BAD_REQUEST if refusal.text.ends_with(NO_DATE) => (
            t.bad_request,
            format!("{} {}", t.bad_request_text, t.lists.bad_date),
        ),
        StatusCode::BAD_REQUEST => (t.bad_request, t.bad_request_text.to_owned()),
        _ => (t.failed, t.failed_text.to_owned()),
    };
    let page = Page::new(explorer, visit, title);
    respond(refusal.status, &Failure { page, text })
}

/// What a page's query asks for; one that cannot be read gets an error page.
pub(crate) struct PageQuery<T>(pub(crate) T);

impl<T: DeserializeOwned> FromRequestParts<Site> for PageQuery<T> {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> Result<Self, Self::Rejection> {
        let Ok(visit) = Visit::from_request_parts(parts, site).await;
        let explorer = &site.views;
        let filters = FilterNames::of(parts);
        filters.know::<T>();
        let asked = Query::try_from_uri(&parts.uri);
        asked.map(|Query(asked)| Self(asked)).map_err(|error| {
            filters.forget();
            let refusal = Refusal {
                status: StatusCode::BAD_REQUEST,
                text: error.body_text(),
            };
            let with_form = refused_filter::page(explorer, &visit, &parts.uri, &refusal.text);
            with_form.unwrap_or_else(|| error_page(explorer, &visit, refusal))
        })
    }
}

/// A rendered page, or the error.
pub(crate) type PageResult = Result<Response, ExploreError>;

/// Turns a failure into its page.
pub(crate) fn page_or_error(explorer: &Views, visit: &Visit, outcome: PageResult) -> Response {
    outcome.unwrap_or_else(|error| error_page(explorer, visit, error))
}

/// Responds to an unknown path: with a page for browsers, otherwise with a problem document.
pub(crate) async fn no_such_page(
    State(explorer): State<Views>,
    visit: Visit,
    headers: HeaderMap,
) -> Response {
    let accepts = headers
        .get(header::ACCEPT)
        .and_then(|it| it.to_str().ok())
        .unwrap_or_default();
    if !accepts.contains("text/html") {
        return synod_service::no_such_route().into_response();
    }
    let t = visit.language.texts();
    not_found_page(&explorer, &visit, t.not_found, t.not_found_text)
}
