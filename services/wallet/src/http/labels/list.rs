//! `GET /v1/wallets/{name}/labels`.

use axum::extract::State;
use synod_api::wallet::{LabelBody, LabelPage};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_hot::hot::LabelCursor;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// List a wallet's labels
///
/// BIP329 records, by default 100 per page. Frozen coins are included even without a label.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/labels",
    operation_id = "listLabels",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "A page of labels.", body = LabelPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<LabelPage>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let from: LabelCursor = query.parse_cursor()?.unwrap_or_default();
    let page = wallet.hot().label_page(&from, query.limit.unwrap_or(PAGE));
    let (items, next) = page.await.map_err(of_hot)?;
    let items = items.into_iter().map(|label| LabelBody {
        kind: label.kind.to_string(),
        reference: label.reference,
        label: label.label,
        spendable: label.spendable,
    });
    Ok(Json(LabelPage {
        items: items.collect(),
        next_cursor: next.map(|it| it.to_string()),
    }))
}
