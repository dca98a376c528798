//! `GET /v1/wallets/{name}/history`.

use axum::extract::State;
use synod_api::wallet::HistoryPage;
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_hot::responses::history_entry;

use crate::{AppState, error::of_hot, listings::page_range, problems::WalletProblem};

/// List transactions for display (apps use /account-events)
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
    let range = page_range(wallet.hot(), &query).await?;
    let page = wallet.hot().history_page(range).await.map_err(of_hot)?;
    let (mut items, next_cursor) = (page.items, page.next.map(|position| position.to_string()));
    let labels = wallet.hot().labels_for(&items).await.map_err(of_hot)?;
    let (hot, explorer) = (wallet.hot(), Some(state.wallets.explorer()));
    hot.add_fees(&mut items, explorer).await.map_err(of_hot)?;
    let final_height = hot.final_height(explorer).await.map_err(of_hot)?;
    let mut references = hot.references_for(&items).await.map_err(of_hot)?;
    let items = items.iter().map(|entry| {
        let references = references.remove(&entry.txid).unwrap_or_default();
        history_entry(entry, &labels, final_height, references)
    });
    Ok(Json(HistoryPage {
        items: items.collect::<Result<_, _>>()?,
        next_cursor,
    }))
}
