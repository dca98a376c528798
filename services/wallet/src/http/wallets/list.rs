//! `GET /v1/wallets`.

use axum::{extract::State, http::StatusCode};
use futures_util::future::join_all;
use synod_api::wallet::WalletList;
use synod_service::{
    ApiError, Json, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
};

use crate::AppState;

/// The most databases that one request reads at a time.
const MAX_CONCURRENT_READS: usize = 8;

/// List the wallets
///
/// All wallets of the directory by name, including locked ones. Listing does not sync them: `height` is that of each wallet's last sync.
#[utoipa::path(
    get,
    path = "/v1/wallets",
    operation_id = "listWallets",
    tag = "wallets",
    security(("bearer" = [])),
    params(PageQuery),
    responses(
        (status = 200, description = "The wallets.", body = WalletList),
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<WalletList>>, ApiError> {
    let names = query.select(state.wallets.names().await?, ALL, String::clone)?;
    let mut wallets = Vec::new();
    for chunk in names.items.chunks(MAX_CONCURRENT_READS) {
        let reads: Vec<_> = chunk
            .iter()
            .map(|name| state.wallets.describe(name))
            .collect();
        for result in join_all(reads).await {
            match result {
                // It was renamed or deleted meanwhile.
                Err(error) if error.status() == StatusCode::NOT_FOUND => {}
                wallet => wallets.push(wallet?),
            }
        }
    }
    Ok(Json(names.into_body(|_| WalletList { wallets })))
}
