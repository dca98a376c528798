//! `GET /v1/wallets/{name}/addresses`.

use axum::extract::State;
use synod_api::wallet::AddressPage;
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_hot::responses::address_body;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// List the generated receiving addresses
///
/// Ordered by index, by default 100 per page.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/addresses",
    operation_id = "listAddresses",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "A page of addresses.", body = AddressPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<AddressPage>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let page = wallet.hot().read_recent(|it| {
        let page = query.select(0..it.revealed().external, PAGE, |index| *index)?;
        let items = Vec::from_iter(page.items.into_iter().filter_map(|index| it.address(index)));
        Ok::<_, ApiError>((items, page.next_cursor))
    });
    let (items, next_cursor) = page.await.map_err(of_hot)??;
    let references = Vec::from_iter(items.iter().map(|at| at.address.to_string()));
    let labels = wallet
        .hot()
        .find_labels(&references)
        .await
        .map_err(of_hot)?;
    let items = items.iter().map(|at| {
        let label = labels.of_address(&at.address.to_string());
        address_body(at, label)
    });
    Ok(Json(AddressPage {
        items: items.collect(),
        next_cursor,
    }))
}
