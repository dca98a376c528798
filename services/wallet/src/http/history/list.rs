//! `GET /v1/wallets/{name}/history`.

use axum::extract::State;
use synod_api::wallet::HistoryPage;
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, Page, PageQuery},
};
use synod_wallet_hot::responses::history_entry;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// List a wallet's transactions
///
/// Newest first, in the order in which the wallet learned of them; by default 100 per page. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/history",
    operation_id = "listHistory",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "A page of transactions.", body = HistoryPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<HistoryPage>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    wallet.refresh(state.wallets.explorer()).await?;
    let mut history = wallet.hot().history().await.map_err(of_hot)?;
    let positions = wallet.hot().positions().await.map_err(of_hot)?;
    history.sort_by_cached_key(|entry| std::cmp::Reverse(positions.get(&entry.txid)));
    let Page {
        mut items,
        next_cursor,
    } = query.select(history, PAGE, |entry| entry.txid)?;
    let labels = wallet.hot().labels_for(&items).await.map_err(of_hot)?;
    let (hot, explorer) = (wallet.hot(), Some(state.wallets.explorer()));
    hot.add_fees(&mut items, explorer).await.map_err(of_hot)?;
    let final_height = hot.final_height(explorer).await.map_err(of_hot)?;
    let items = items
        .iter()
        .map(|entry| history_entry(entry, &labels, final_height))
        .collect::<Result<_, _>>()?;
    Ok(Json(HistoryPage { items, next_cursor }))
}
