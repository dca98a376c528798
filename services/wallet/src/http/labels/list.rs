//! `GET /v1/wallets/{name}/labels`.

use axum::extract::State;
use synod_api::wallet::{LabelBody, LabelPage};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_core::labels::Label;
use synod_wallet_hot::hot::{HotWallet, LabelCursor};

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
    let from = start(wallet.hot(), &query).await?;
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

/// Returns where a page begins. A number is a cursor of 0.8.0 or earlier: the hash of a record, which is searched in the whole list.
async fn start(wallet: &HotWallet, query: &PageQuery) -> Result<LabelCursor, ApiError> {
    if !matches!(query.parse_cursor::<u64>(), Ok(Some(_))) {
        return Ok(query.parse_cursor()?.unwrap_or_default());
    }
    let labels = wallet.export_labels().await.map_err(of_hot)?;
    let key = |label: &Label| format!("{}-{}", label.kind, label.reference);
    let page = query.select(labels, 1, key)?;
    Ok(page.items.first().map(LabelCursor::of).unwrap_or_default())
}
