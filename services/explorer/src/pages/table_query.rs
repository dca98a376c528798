//! The query parameters that each CSV file applies. Others are reported, or refused under strict handling.

use axum::extract::{Query, Request};
use axum::http::Uri;
use axum::middleware::Next;
use axum::response::Response;
use synod_service::report_ignored;

use super::period::Span;
use super::references;
use super::statement::StatementQuery;

const PERIOD: &[&str] = &["since", "until", "from", "to"];
const FILTERS: &[&str] = &["kind", "state", "status", "address"];

/// Middleware for the routes of CSV files.
pub(super) async fn check(request: Request, next: Next) -> Response {
    match parameters(request.uri()) {
        Some(known) => report_ignored(&known, request, next).await,
        None => next.run(request).await,
    }
}

/// Returns `None` for a page that shares its route with a file.
fn parameters(uri: &Uri) -> Option<Vec<&'static str>> {
    let path = Vec::from_iter(uri.path().strip_suffix(".csv")?.split('/').skip(1));
    Some(match path[..] {
        ["transactions"] => [PERIOD, FILTERS].concat(),
        ["payments"] => [PERIOD, FILTERS, references::PARAMETERS].concat(),
        ["tx", _, "outputs"] | ["address" | "scripthash", _, "unspent"] => {
            references::PARAMETERS.to_vec()
        }
        ["statement"] => [
            PERIOD,
            &["address", "wallet", "owner", "validator"],
            wallet_parameters(uri),
        ]
        .concat(),
        ["miners"] => [PERIOD, span(uri)].concat(),
        ["charts"] => span(uri).to_vec(),
        ["wallet"] => vec!["q", "gap_limit"],
        ["validators"] => vec!["sort"],
        [_, _, "unspent" | "delegators" | "outputs"] => Vec::new(),
        ["blocks" | "reorgs"] | ["address" | "scripthash" | "validator" | "owner", _, _] => {
            PERIOD.to_vec()
        }
        _ => Vec::new(),
    })
}

/// An unknown span is ignored: the file covers the whole chain.
fn span(uri: &Uri) -> &'static [&'static str] {
    match Query::<Span>::try_from_uri(uri) {
        Ok(span) if span.period().is_err() => &[],
        _ => &["span"],
    }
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
