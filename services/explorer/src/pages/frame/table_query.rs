//! The query parameters that each CSV file applies. Others are refused.

use axum::extract::{Query, Request};
use axum::http::Uri;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use synod_service::{ApiError, check_query};

use super::references;
use crate::pages::accounts::statement::StatementQuery;
use crate::views::period::Span;

const PERIOD: &[&str] = &["since", "until", "from", "to"];
const FILTERS: &[&str] = &["kind", "state", "status", "address"];

/// Middleware for the routes of CSV files.
pub(crate) async fn check(request: Request, next: Next) -> Response {
    match refuse_unknown(request.uri()) {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal.into_response(),
    }
}

fn refuse_unknown(uri: &Uri) -> Result<(), ApiError> {
    let Some(known) = parameters(uri) else {
        return Ok(());
    };
    check_query(uri, &known)?;
    // A page shows which period it has chosen instead of an unknown one, but a file cannot.
    match Query::<Span>::try_from_uri(uri) {
        Ok(span) => span.period().map(drop),
        Err(_) => Ok(()),
    }
}

/// Returns `None` for a page that shares its route with a file.
fn parameters(uri: &Uri) -> Option<Vec<&'static str>> {
    let stem = [".csv", ".jsonl"]
        .into_iter()
        .find_map(|it| uri.path().strip_suffix(it));
    let path = Vec::from_iter(stem?.split('/').skip(1));
    Some(match path[..] {
        ["transactions"] => [PERIOD, FILTERS].concat(),
        ["payments"] => [PERIOD, FILTERS, &["reference"], references::PARAMETERS].concat(),
        ["tx", _, "outputs"] | ["address" | "scripthash", _, "unspent"] => {
            references::PARAMETERS.to_vec()
        }
        ["statement"] => [
            PERIOD,
            &["address", "wallet", "owner", "validator"],
            wallet_parameters(uri),
            references::PARAMETERS,
        ]
        .concat(),
        ["miners"] => [PERIOD, &["span"]].concat(),
        ["charts"] => vec!["span"],
        ["wallet"] => vec!["q", "gap_limit"],
        ["validators"] => vec!["sort"],
        [_, _, "unspent" | "delegators" | "outputs"] => Vec::new(),
        ["blocks" | "reorgs"] | ["address" | "scripthash" | "validator" | "owner", _, _] => {
            PERIOD.to_vec()
        }
        _ => Vec::new(),
    })
}

/// `q` is a synonym of `wallet`, and only a wallet has a gap limit.
fn wallet_parameters(uri: &Uri) -> &'static [&'static str] {
    let Ok(query) = Query::<StatementQuery>::try_from_uri(uri) else {
        return &["q", "gap_limit"];
    };
    match (query.ignores_q(), query.is_of_wallet()) {
        (false, true) => &["q", "gap_limit"],
        (false, false) => &["q"],
        (true, true) => &["gap_limit"],
        (true, false) => &[],
    }
}
