//! `POST /v1/wallets/{name}/payments`.

use std::collections::BTreeMap;

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use serde::Deserialize;
use serde_json::json;
use synod_api::wallet::{FullPaymentBody, Recipient};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_hot::hot::Intent;
use utoipa::ToSchema;

use crate::{
    AppState,
    bodies::{given_fee_rate, idempotency_key, label, paid_body, pay_request, recipients},
    coins::funding,
    error::of_hot,
    problems::{LabelProblem, PaymentProblem, RestoredPaymentProblem, WalletProblem},
    spend::Spend,
};

/// The largest metadata of a payment, in bytes of JSON.
const MAX_METADATA_BYTES: usize = 4096;

/// Pays: `POST /v1/wallets/{name}/payments`; with the header `Idempotency-Key` at most once.
// The type of this name in `synod-api` cannot get new fields.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CreatePayment {
    /// The recipients, at most 250.
    #[schema(max_items = 250)]
    recipients: Vec<Recipient>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default)]
    fee_rate_sat_vb: Option<f64>,
    /// Its label.
    #[serde(default)]
    #[schema(max_length = 255)]
    label: Option<String>,
    /// Spends exactly these coins, as `TXID:VOUT`, frozen and unconfirmed ones too; the wallet chooses, when absent.
    #[serde(default)]
    #[schema(max_items = 1000)]
    from: Vec<String>,
    /// Lets the wallet choose unconfirmed coins from others too; the payment fails if a sender takes one back.
    #[serde(default)]
    unconfirmed: bool,
    /// Takes the fee from what the recipients get: the same share from each, the remainder from the first.
    #[serde(default)]
    fee_from_amount: bool,
    /// Names and texts of the application, at most 4096 bytes of JSON. The withdrawal and its events have them.
    #[serde(default)]
    metadata: BTreeMap<String, String>,
}

/// Options of a payment.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PaymentQuery {
    /// Repeats a request that a restored wallet may have lost. If a spend after the backup has exactly these recipients and no
    /// request, that is the payment. Needs an `Idempotency-Key`, and a payout queue that is `restored` (else `not-restored`).
    /// `false` pays despite such a spend.
    restored: Option<bool>,
}

/// Send a payment
///
/// Signs with the wallet's unlocked keys and broadcasts. With the header `Idempotency-Key` a repeated request is paid once;
/// after a crash the same transaction is sent again. If the result of the broadcast is undecided, the payment stays
/// stored and the status is 202. A payment that the network rejects can be retried with the same key.
/// `GET /v1/wallets/{name}/withdrawals/{txid}` follows the payment.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payments",
    operation_id = "createPayment",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        PaymentQuery,
    ),
    request_body = CreatePayment,
    responses(
        (status = 201, description = "The payment, which was broadcast.", body = FullPaymentBody),
        (status = 202, description = "The payment is signed and stored. The service retries the broadcast until it succeeds; paying again would pay twice.", body = FullPaymentBody),
        WalletProblem,
        PaymentProblem,
        RestoredPaymentProblem,
        LabelProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PaymentQuery>,
    headers: HeaderMap,
    Json(body): Json<CreatePayment>,
) -> Result<(StatusCode, Json<FullPaymentBody>), ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let explorer = &explorer.expecting_fee_rate(body.fee_rate_sat_vb.is_none());
    let label = label(body.label)?;
    if json!(body.metadata).to_string().len() > MAX_METADATA_BYTES {
        let detail = format!("`metadata` has at most {MAX_METADATA_BYTES} bytes of JSON.");
        return Err(PaymentProblem::BadMetadata.error(detail));
    }
    let key = idempotency_key(&headers)?;
    let funding = funding(&body.from, body.unconfirmed, body.fee_from_amount)?;
    let recipients = recipients(&body.recipients)?;
    let intent = Intent::payment(key, &recipients, &funding, label.as_deref())
        .with_metadata(&body.metadata)
        .with_fee_rate(given_fee_rate(body.fee_rate_sat_vb)?);
    let hot = wallet.hot();
    if query.restored == Some(true) {
        if intent.id.is_none() {
            return Err(ApiError::bad_request(
                "`restored` needs an Idempotency-Key.",
            ));
        }
        wallet.refresh(explorer).await?;
        let recovered =
            hot.recover_payment(&intent, &recipients, body.fee_from_amount, label.as_deref());
        Box::pin(recovered).await.map_err(of_hot)?;
    } else if query.restored.is_none()
        && intent.id.is_some()
        && hot.needs_reconciliation().await.map_err(of_hot)?
    {
        wallet.refresh(explorer).await?;
        let lost = hot.find_lost_payment(&intent, &recipients, body.fee_from_amount);
        if let Some(txid) = Box::pin(lost).await.map_err(of_hot)? {
            return Err(RestoredPaymentProblem::MaybePaid
                .error(format!("The wallet was restored, and transaction {txid} may have paid this request."))
                .with_hint("Add `?restored=true` if the request is a repeated one, or `?restored=false` to pay again."));
        }
    }
    let order = Box::pin(async {
        let request = pay_request((recipients, funding), body.fee_rate_sat_vb, explorer).await?;
        hot.fetch_funding_ancestors(Some(explorer), &request.funding)
            .await
            .map_err(of_hot)?;
        let mut order = wallet.payment(request);
        order.label = label;
        Ok(order)
    });
    Ok(paid_body(
        &Spend::new(&state, &wallet, intent)
            .with_explorer(explorer)
            .pay(order)
            .await?,
    ))
}
