//! `POST /v1/wallets/{name}/payments/{txid}/{mending}`.

use axum::{
    Extension,
    extract::State,
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use synod_api::{
    HashHex,
    wallet::{FeeBumpKind, MendPayment, PaymentBody},
};
use synod_service::{ApiError, Path};
use synod_wallet_hot::request::{Caller, Request};

use crate::{
    AppState,
    bodies::{idempotency_key, paid_body},
    coins::amend_request,
    dry_run::SpendBody,
    error::of_hot,
    problems::{AmendProblem, WalletProblem},
    spend::Spend,
};

/// Bump the fee of an unconfirmed payment, or cancel it
///
/// `bump` replaces it with the same payment at a higher fee, `cancel` with a payment to the wallet itself. `cpfp` spends an
/// incoming or outgoing transaction with a child, so that the package with its ancestors reaches the fee rate. Signs with the
/// wallet's unlocked keys and broadcasts. `bump` also accepts stake transactions and contract spends. With the header
/// `Idempotency-Key` a repeated request gets the same transaction. Without a fee rate, `bump` aims at the next block; if the checks
/// on fees forbid that, the error names the rate.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payments/{txid}/{mending}",
    operation_id = "mendPayment",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The unconfirmed transaction."),
        ("mending" = inline(FeeBumpKind), Path, description = "The action."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = MendPayment,
    responses(
        (status = 201, description = "The replacement or child, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        AmendProblem,
    ),
)]
pub(crate) async fn amend(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    Path(payment): Path<(String, HashHex, FeeBumpKind)>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<MendPayment>,
) -> Result<Response, ApiError> {
    let (wallet, request) = amend_request(&state, payment, &body).await?;
    let (hot, explorer) = (wallet.hot(), Some(state.wallets.explorer()));
    let purpose = hot.amendment_purpose(&request).await.map_err(of_hot)?;
    let stored = Request::new(idempotency_key(&headers)?, purpose).by(&caller);
    let spend = Spend::new(&state, &wallet, stored);
    if let Some(paid) = spend.repeat_or_sync(is_dry_run).await? {
        return Ok(paid_body(&paid).into_response());
    }
    let order = Box::pin(hot.amendment(explorer, &request)).await;
    spend.respond(order.map_err(of_hot), is_dry_run).await
}
