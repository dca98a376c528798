//! `GET /v1/stores/{store}/records`.

use axum::extract::State;
use synod_api::records::{RecordListQuery, RecordListing};
use synod_explorer_index::kv::key_of_cursor;
use synod_service::{ApiError, Json, Path, Query};

use super::consistency::{BarrierProblem, FinalityProblem, open_store};
use super::{StoreProblem, failed, invalid_cursor, page_limit};
use crate::truncation::{TruncatedHeader, truncated_header};
use crate::views::Views;

/// List keys with their values
///
/// In the byte order of keys, without deleted ones. Each page comes from one state, and a later page from a later state.
#[utoipa::path(
    get,
    path = "/v1/stores/{store}/records",
    operation_id = "listRecords",
    tag = "records",
    params(("store" = String, Path, description = "The store's name.", example = "registry"), RecordListQuery),
    responses(
        (status = 200, description = "A page of current versions.", body = RecordListing),
        StoreProblem,
        FinalityProblem,
        BarrierProblem,
    ),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Path(name): Path<String>,
    Query(query): Query<RecordListQuery>,
) -> Result<(TruncatedHeader, Json<RecordListing>), ApiError> {
    let (prefix, limit) = (query.prefix.unwrap_or_default(), page_limit(query.limit)?);
    let after = query
        .cursor
        .map(|it| key_of_cursor(&it).ok_or_else(invalid_cursor));
    let after = after.transpose()?;
    let (mut snapshot, store) = open_store(&explorer, &name, query.consistency).await?;
    let page = snapshot
        .records(&store, &prefix, after.as_deref(), limit)
        .await
        .map_err(failed)?;
    let position = snapshot.position(&store).await.map_err(failed)?;
    let listing = RecordListing::new(page, position.to_string());
    Ok((truncated_header(store.has_more_pending()), Json(listing)))
}
