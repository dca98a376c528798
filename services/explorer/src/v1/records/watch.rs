//! `GET /v1/stores/{store}/watch`.

use axum::extract::State;
use synod_api::records::{RecordChanges, RecordWatchQuery};
use synod_explorer_index::explore::{ReadPoint, WatchPosition};
use synod_service::{ApiError, Json, Path, Query};

use super::{CursorProblem, StoreProblem, deadline, failed, invalid, open};
use crate::views::Views;
use crate::views::records::{Records, progress, wait_for};

/// Wait for changes of keys
///
/// A long poll for the changes in blocks after a position. Send each response's `position` as the next `after` to get
/// every change once, in chain order. The changes of one batch are always in one response.
#[utoipa::path(
    get,
    path = "/v1/stores/{store}/watch",
    operation_id = "watchRecords",
    tag = "records",
    params(("store" = String, Path, description = "The store's name.", example = "registry"), RecordWatchQuery),
    responses(
        (status = 200, description = "The changes; none if the wait ended first.", body = RecordChanges),
        StoreProblem,
        CursorProblem,
    ),
)]
pub(crate) async fn watch(
    State(explorer): State<Views>,
    Path(name): Path<String>,
    Query(query): Query<RecordWatchQuery>,
) -> Result<Json<RecordChanges>, ApiError> {
    let (prefix, deadline) = (query.prefix.unwrap_or_default(), deadline(query.wait_ms)?);
    let mut after = query.after.as_deref().map(parse).transpose()?;
    explorer.catch_up().await;
    loop {
        // After a restart, the index may not have reached the watcher's block or store yet.
        let has_caught_up = explorer.has_caught_up();
        let missing = |error: ApiError| {
            if has_caught_up {
                error
            } else {
                ApiError::unavailable("The index has not caught up with the node yet.")
            }
        };
        let seen = progress(&explorer, None).tip;
        let mut snapshot = Records::indexed(&explorer).await.map_err(failed)?;
        let end = WatchPosition::After(snapshot.tip().hash);
        let found = snapshot.changes(&name, &prefix, after.unwrap_or(end));
        let found = found.await.map_err(failed)?.ok_or_else(|| {
            let error =
                CursorProblem::Gone.error("This explorer does not know the block of the position.");
            missing(error.with_hint("Start over with `after=0`."))
        })?;
        if found.reverted_to.is_some() || !found.changes.is_empty() {
            return Ok(Json(found));
        }
        open(&mut snapshot, &name, ReadPoint::Latest)
            .await
            .map_err(missing)?;
        drop(snapshot);
        if after.is_none() || !wait_for(&explorer, None, deadline, |view| view.tip != seen).await {
            return Ok(Json(found));
        }
        after = Some(end);
    }
}

fn parse(position: &str) -> Result<WatchPosition, ApiError> {
    let invalid = |()| invalid("after", "expected 0 or the `position` of a response");
    position.parse().map_err(invalid)
}
