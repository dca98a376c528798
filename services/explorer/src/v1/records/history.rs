//! `GET /v1/stores/{store}/history`.

use axum::extract::State;
use synod_api::records::{RecordHistoryQuery, RecordPage};
use synod_service::{ApiError, Json, Path, Query};

use super::consistency::{BarrierProblem, FinalityProblem, open_store};
use super::{CursorProblem, StoreProblem, check_key, failed, invalid_cursor, page_limit};
use crate::truncation::{TruncatedHeader, truncated_header};
use crate::views::Views;

/// List the versions of a key
///
/// Newest first, including deletions. Writes that had no effect are not versions.
#[utoipa::path(
    get,
    path = "/v1/stores/{store}/history",
    operation_id = "listRecordVersions",
    tag = "records",
    params(("store" = String, Path, description = "The store's name.", example = "registry"), RecordHistoryQuery),
    responses(
        (status = 200, description = "A page of versions.", body = RecordPage),
        StoreProblem,
        CursorProblem,
        FinalityProblem,
        BarrierProblem,
    ),
)]
pub(crate) async fn history(
    State(explorer): State<Views>,
    Path(name): Path<String>,
    Query(query): Query<RecordHistoryQuery>,
) -> Result<(TruncatedHeader, Json<RecordPage>), ApiError> {
    check_key(&query.key)?;
    let limit = page_limit(query.limit)?;
    let before = query
        .cursor
        .map(|it| it.parse().map_err(|_| invalid_cursor()));
    let before = before.transpose()?;
    let (mut snapshot, store) = open_store(&explorer, &name, query.consistency).await?;
    let page = snapshot.history(&store, &query.key, before, limit).await;
    let page = page.map_err(failed)?.ok_or_else(|| {
        let error = CursorProblem::Gone
            .error("The write of the cursor is no longer a version of this key.");
        error.with_hint("Read the history from the start, without `cursor`.")
    })?;
    Ok((truncated_header(store.has_more_pending()), Json(page)))
}
