//! `POST /v1/wallets/{name}/payments/{txid}/{mending}/psbt`.

use axum::{
    Extension,
    extract::State,
    response::{IntoResponse, Response},
};
use synod_api::{
    HashHex,
    wallet::{FeeBumpKind, MendPayment, PsbtBody},
};
use synod_service::{ApiError, Path};
use synod_wallet_hot::request::Caller;

use crate::{
    AppState,
    bodies::noted_draft_body,
    coins::amend_request,
    dry_run::{SpendBody, preview},
    error::of_hot,
    idempotency::Key,
    problems::{AmendProblem, WalletProblem},
};

/// Create a PSBT that bumps the fee of an unconfirmed payment, or cancels it
///
/// Sign it elsewhere, for example with the cold wallet, and then broadcast it.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payments/{txid}/{mending}/psbt",
    operation_id = "createMendingPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The unconfirmed transaction."),
        ("mending" = inline(FeeBumpKind), Path, description = "The action."),
    ),
    request_body = MendPayment,
    responses(
        (status = 201, description = "The PSBT.", body = PsbtBody),
        WalletProblem,
        AmendProblem,
    ),
)]
pub(crate) async fn amend_psbt(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    key: Key,
    Path(payment): Path<(String, HashHex, FeeBumpKind)>,
    SpendBody(body, is_dry_run): SpendBody<MendPayment>,
) -> Result<Response, ApiError> {
    let (wallet, request) = amend_request(&state, payment, &body).await?;
    wallet.refresh(state.wallets.explorer()).await?;
    let explorer = Some(state.wallets.explorer());
    let mut order = wallet
        .hot()
        .amendment(explorer, &request)
        .await
        .map_err(of_hot)?;
    if is_dry_run {
        return preview(&wallet, state.wallets.explorer(), &order).await;
    }
    order.request.token = caller.token();
    order.response_key = key.map(|key| key.0);
    let (draft, _) = wallet
        .hot()
        .draft_order(explorer, &order)
        .await
        .map_err(of_hot)?;
    Ok(noted_draft_body(&wallet, &draft.review)?.into_response())
}
