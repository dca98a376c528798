//! `GET /v1/wallets/{name}/coins`.

use axum::extract::State;
use synod_api::wallet::CoinPage;
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, Page, PageQuery},
};
use synod_wallet_hot::responses::coin_body;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// List a wallet's coins
///
/// Its unspent outputs, oldest first, by default 100 per page. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/coins",
    operation_id = "listCoins",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "A page of coins.", body = CoinPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<CoinPage>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    wallet.refresh(state.wallets.explorer()).await?;
    let page = wallet
        .hot()
        .coin_page(|coins| query.select(coins.iter().copied(), PAGE, |coin| *coin));
    let Page { items, next_cursor } = page.await.map_err(of_hot)??;
    let references = Vec::from_iter(items.iter().flat_map(|(coin, _)| {
        [
            coin.outpoint.to_string(),
            coin.address.clone(),
            coin.outpoint.txid.to_string(),
        ]
    }));
    let labels = wallet
        .hot()
        .find_labels(&references)
        .await
        .map_err(of_hot)?;
    let texts = wallet.hot().coin_references(&items).await.map_err(of_hot)?;
    let items = items.iter().zip(texts);
    let items = items.map(|(coin, text)| coin_body(coin, &labels, text));
    let items = items.collect::<Result<_, _>>()?;
    Ok(Json(CoinPage { items, next_cursor }))
}
