//! `POST /v1/wallets/{name}/payments`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::wallet::{CreatePayment, FullPaymentBody};
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::hot::Intent;

use crate::{
    AppState,
    bodies::{given_fee_rate, idempotency_key, label, paid_body, pay_request, recipients},
    coins::funding,
    error::of_hot,
    problems::{LabelProblem, PaymentProblem, WalletProblem},
    spend::Spend,
};

/// Send a payment
///
/// Signs with the wallet's unlocked keys and broadcasts. With the header `Idempotency-Key` a repeated request is paid once;
/// after a crash the same transaction is sent again. If the result of the broadcast is undecided, the payment stays
/// stored and the status is 202. A payment that the network rejects can be retried with the same key.
/// `GET /v1/wallets/{name}/payments/{txid}` follows the payment.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payments",
    operation_id = "createPayment",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = CreatePayment,
    responses(
        (status = 201, description = "The payment, which was broadcast.", body = FullPaymentBody),
        (status = 202, description = "The payment is signed and stored. The service retries the broadcast until it succeeds; paying again would pay twice.", body = FullPaymentBody),
        WalletProblem,
        PaymentProblem,
        LabelProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(body): Json<CreatePayment>,
) -> Result<(StatusCode, Json<FullPaymentBody>), ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let label = label(body.label)?;
    let key = idempotency_key(&headers)?;
    let funding = funding(&body.from, body.unconfirmed, body.fee_from_amount)?;
    let recipients = recipients(&body.recipients)?;
    let intent = Intent::payment(key, &recipients, &funding, label.as_deref())
        .with_fee_rate(given_fee_rate(body.fee_rate_sat_vb)?);
    let order = Box::pin(async {
        let request = pay_request((recipients, funding), body.fee_rate_sat_vb, explorer).await?;
        wallet
            .hot()
            .fetch_funding_ancestors(Some(explorer), &request.funding)
            .await
            .map_err(of_hot)?;
        let mut order = wallet.payment(request);
        order.label = label;
        Ok(order)
    });
    Ok(paid_body(
        &Spend::new(&state, &wallet, intent).pay(order).await?,
    ))
}
