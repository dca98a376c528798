//! `GET /v1/stores` and `GET /v1/stores/{store}`.

use axum::extract::State;
use synod_api::records::{Consistency, RecordStore, RecordStorePage, StoreQuery};
use synod_service::page::PageQuery;
use synod_service::{ApiError, Json, Path, Query};

use super::consistency::{BarrierProblem, FinalityProblem, open_store};
use super::{DEFAULT_LIMIT, StoreProblem, failed, invalid_cursor};
use crate::views::Views;
use crate::views::records::Records;

/// List stores
///
/// By name, including those whose creation is pending.
#[utoipa::path(
    get,
    path = "/v1/stores",
    operation_id = "listStores",
    tag = "records",
    params(PageQuery),
    responses((status = 200, description = "A page of stores.", body = RecordStorePage)),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(query): Query<PageQuery>,
) -> Result<Json<RecordStorePage>, ApiError> {
    if let Some(cursor) = &query.cursor {
        synod_records::check_name(cursor).map_err(|_| invalid_cursor())?;
    }
    let after = query.cursor.unwrap_or_default();
    let mut snapshot = Records::current(&explorer).await.map_err(failed)?;
    let page = snapshot.stores(&after, query.limit.unwrap_or(DEFAULT_LIMIT));
    page.await.map(Json).map_err(failed)
}

/// Get a store's owner and writers
#[utoipa::path(
    get,
    path = "/v1/stores/{store}",
    operation_id = "getStore",
    tag = "records",
    params(("store" = String, Path, description = "The store's name.", example = "registry"), StoreQuery),
    responses(
        (status = 200, description = "The store.", body = RecordStore),
        StoreProblem,
        FinalityProblem,
        BarrierProblem,
    ),
)]
pub(crate) async fn get(
    State(explorer): State<Views>,
    Path(name): Path<String>,
    Query(query): Query<StoreQuery>,
) -> Result<Json<RecordStore>, ApiError> {
    let lists_pending = query.pending == Some(true);
    let implied = lists_pending.then_some(Consistency::Latest);
    let (_, store) = open_store(&explorer, &name, query.consistency.or(implied)).await?;
    Ok(Json(if lists_pending {
        store.details()
    } else {
        store.body
    }))
}
