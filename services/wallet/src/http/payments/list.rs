//! `GET /v1/wallets/{name}/payments`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::wallet::{PaymentDirection, WalletPaymentPage, WalletPaymentState};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash};
use synod_wallet_hot::hot::PaymentFilter;
use synod_wallet_offline::commands::address::parse_address;
use utoipa::IntoParams;

use crate::{AppState, error::of_hot, listings::page_range, problems::WalletProblem};

/// Which payments are listed.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PaymentQuery {
    /// Only payments in this direction.
    #[param(inline)]
    direction: Option<PaymentDirection>,
    /// Only payments with this address among their recipients.
    address: Option<String>,
    /// Only payments in this state.
    #[param(inline)]
    state: Option<WalletPaymentState>,
    /// Only the attempts with this idempotency key.
    request_id: Option<String>,
    /// Only the attempts with this stable id.
    payment_id: Option<HashHex>,
}

/// List payments for operators (apps use /withdrawals)
///
/// What the wallet sent, received and drafted, newest first, by default 100 per page. Syncs with the explorer first. Unlike the
/// history it has the recipients, and includes payments that were replaced, dropped or rejected.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/payments",
    operation_id = "listPayments",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PaymentQuery, PageQuery),
    responses(
        (status = 200, description = "A page of payments.", body = WalletPaymentPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PaymentQuery>,
    Query(page): Query<PageQuery>,
) -> Result<Json<WalletPaymentPage>, ApiError> {
    let address = query.address.as_deref().map(parse_address).transpose();
    let address = address
        .map_err(|e| ApiError::unprocessable(e.code(), e.message()).with("field", "address"))?;
    let filter = PaymentFilter {
        direction: query.direction,
        recipient: address.map(|it| it.script_pubkey()),
        state: query.state,
        request_id: query.request_id,
        payment_id: query
            .payment_id
            .map(|id| Txid::from_byte_array(id.to_internal())),
        is_own: false,
    };
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    wallet.refresh(explorer).await?;
    let range = page_range(wallet.hot(), &page).await?;
    let page = wallet
        .hot()
        .list_payments(&filter, range, Some(explorer))
        .await
        .map_err(of_hot)?;
    Ok(Json(WalletPaymentPage {
        items: page.items,
        next_cursor: page.next.map(|position| position.to_string()),
    }))
}
