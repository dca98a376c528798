//! `GET /v1/wallets/{name}/payouts`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::{
    HashHex,
    wallet::{PayoutPage, PayoutState},
};
use synod_service::{ApiError, Json, Path, Query, page::PageQuery};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash};
use synod_wallet_hot::store::PayoutFilter;
use utoipa::IntoParams;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// Which payouts are listed.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PayoutQuery {
    /// Only payouts in this state.
    #[param(inline)]
    state: Option<PayoutState>,
    /// Only the payout with this idempotency key.
    request_id: Option<String>,
    /// Only the payouts of the batch with this stable id.
    payment_id: Option<HashHex>,
}

/// List a wallet's payouts
///
/// Newest first, by default 100 per page. Syncs with the explorer first. With `state`, a page can be short or empty before the
/// last one.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/payouts",
    operation_id = "listPayouts",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        PayoutQuery,
        PageQuery,
    ),
    responses(
        (status = 200, description = "A page of payouts.", body = PayoutPage),
        WalletProblem,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PayoutQuery>,
    Query(page): Query<PageQuery>,
) -> Result<Json<PayoutPage>, ApiError> {
    let filter = PayoutFilter {
        state: query.state,
        request_id: query.request_id,
        payment_id: query
            .payment_id
            .map(|id| Txid::from_byte_array(id.to_internal())),
        before: page.parse_cursor()?,
    };
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    wallet.refresh(explorer).await?;
    wallet
        .hot()
        .payouts()
        .list(filter, page.limit.unwrap_or(PAGE), Some(explorer))
        .await
        .map(Json)
        .map_err(of_hot)
}
