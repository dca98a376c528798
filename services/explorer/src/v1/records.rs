//! Reading key-value records: `/v1/stores` and `/v1/writes`.

mod consistency;
mod get;
mod history;
mod list;
mod stores;
mod watch;
mod write;

use std::time::Duration;

use synod_api::records::MAX_WAIT_MS;
use synod_explorer_index::explore::{OpenStore, ReadPoint};
use synod_service::page::MAX_LIMIT;
use synod_service::{ApiError, routes};
use tokio::time::Instant;
use utoipa_axum::router::OpenApiRouter;

use crate::site::Site;
use crate::state::refusal::Refusal;
use crate::views::records::Records;

const DEFAULT_LIMIT: usize = 100;

synod_service::problems! {
    /// Why a store cannot be read.
    StoreProblem {
        /// There is no such store
        NotFound = 404 => "store-not-found",
    }

    /// Why a list or a watch cannot continue.
    CursorProblem {
        /// The explorer does not know the write or block that the cursor or position names
        Gone = 410 => "cursor-gone",
    }
}

pub(crate) fn routes() -> OpenApiRouter<Site> {
    OpenApiRouter::new()
        .routes(routes!(stores::list))
        .routes(routes!(stores::get))
        .routes(routes!(get::get))
        .routes(routes!(list::list))
        .routes(routes!(history::history))
}

/// The long polls.
pub(crate) fn streams() -> OpenApiRouter<Site> {
    OpenApiRouter::new()
        .routes(routes!(watch::watch))
        .routes(routes!(write::get))
}

/// Converts an error of the index.
fn failed(error: impl Into<Refusal>) -> ApiError {
    error.into().into()
}

fn invalid(field: &str, detail: impl std::fmt::Display) -> ApiError {
    let detail = format!("The query parameter `{field}` is invalid: {detail}.");
    ApiError::bad_request(detail).with("field", field)
}

fn invalid_cursor() -> ApiError {
    invalid("cursor", "it is not a cursor of this list")
        .with_hint("Send the next cursor of the previous page unchanged.")
}

fn check_key(key: &str) -> Result<(), ApiError> {
    synod_records::check_key(key).map_err(|error| invalid("key", error))
}

fn page_limit(limit: Option<u32>) -> Result<usize, ApiError> {
    match limit.map_or(DEFAULT_LIMIT, |it| it as usize) {
        limit @ 1..=MAX_LIMIT => Ok(limit),
        _ => Err(invalid("limit", format!("expected 1 to {MAX_LIMIT}"))),
    }
}

fn deadline(wait_ms: Option<u64>) -> Result<Instant, ApiError> {
    match wait_ms.unwrap_or(MAX_WAIT_MS) {
        wait_ms @ ..=MAX_WAIT_MS => Ok(Instant::now() + Duration::from_millis(wait_ms)),
        _ => Err(invalid(
            "wait_ms",
            format!("expected at most {MAX_WAIT_MS}"),
        )),
    }
}

async fn open(snapshot: &mut Records, name: &str, point: ReadPoint) -> Result<OpenStore, ApiError> {
    synod_records::check_name(name).map_err(|error| {
        StoreProblem::NotFound.error(format!("There is no such store: {error}."))
    })?;
    let store = snapshot.store(name, point).await.map_err(failed)?;
    store.ok_or_else(|| {
        let hint = match point {
            ReadPoint::Latest => "Create it with `synod-wallet record create`.",
            ReadPoint::Height(_) => {
                "If it was just created, wait for its block or read with `consistency=latest`."
            }
        };
        let error = StoreProblem::NotFound.error(format!("There is no store \"{name}\"."));
        error.with_hint(hint)
    })
}
