//! `POST /v1/wallets/{name}/payments`.

use std::collections::BTreeMap;

use axum::{extract::State, http::HeaderMap, response::Response};
use serde::Deserialize;
use serde_json::json;
use synod_api::wallet::{FullPaymentBody, Recipient};
use synod_service::{ApiError, Path, Query};
use synod_wallet_hot::{explorer::Explorer, hot::PayRequest, request::Request};
use utoipa::ToSchema;

use crate::{
    AppState, OpenWallet,
    bodies::{given_fee_rate, idempotency_key, label, pay_request, recipients},
    coins::funding,
    dry_run::SpendBody,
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
    /// With `false`, the key never pays after a rejected or abandoned attempt. Otherwise it does until the wallet has reported its
    /// withdrawal as `cancelled`, which any read of deposits, withdrawals or account events can cause.
    #[serde(default)]
    retry: Option<bool>,
    /// Has the service raise its fee like that of a batch, if the payout queue has a `max_fee_rate_sat_vb`.
    #[serde(default)]
    raise_fee: bool,
}

impl CreatePayment {
    /// Validates the body, and returns what is stored and compared.
    pub(crate) fn request(&self, key: Option<String>) -> Result<Request, ApiError> {
        let label = label(self.label.clone())?;
        if json!(self.metadata).to_string().len() > MAX_METADATA_BYTES {
            let detail = format!("`metadata` has at most {MAX_METADATA_BYTES} bytes of JSON.");
            return Err(PaymentProblem::BadMetadata.error(detail));
        }
        let funding = funding(&self.from, self.unconfirmed, self.fee_from_amount)?;
        let request = Request::payment(
            key,
            &recipients(&self.recipients)?,
            &funding,
            label.as_deref(),
        );
        Ok(Request {
            metadata: self.metadata.clone(),
            fee_rate: given_fee_rate(self.fee_rate_sat_vb)?,
            raises_fee: self.raise_fee,
            is_single: self.retry == Some(false),
            ..request
        })
    }

    /// Fetches what a synced wallet needs to build the payment.
    pub(crate) async fn terms(
        &self,
        wallet: &OpenWallet,
        explorer: &Explorer,
    ) -> Result<PayRequest, ApiError> {
        let funding = funding(&self.from, self.unconfirmed, self.fee_from_amount)?;
        let ancestors = wallet
            .hot()
            .fetch_funding_ancestors(Some(explorer), &funding);
        ancestors.await.map_err(of_hot)?;
        pay_request(
            (recipients(&self.recipients)?, funding),
            self.fee_rate_sat_vb,
            explorer,
        )
        .await
    }
}

/// Options of a payment.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PaymentQuery {
    /// Repeats a request that a restored wallet may have lost. If a spend after the backup has exactly these recipients and no
    /// request, that is the payment. Needs an `Idempotency-Key`, and a restored backup or an unexplained spend (else `not-restored`).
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
    SpendBody(body, is_dry_run): SpendBody<CreatePayment>,
) -> Result<Response, ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let explorer = &explorer.expecting_fee_rate(body.fee_rate_sat_vb.is_none());
    let request = body.request(idempotency_key(&headers)?)?;
    if query.restored == Some(true) && !is_dry_run {
        if request.key.is_none() {
            return Err(ApiError::bad_request(
                "`restored` needs an Idempotency-Key.",
            ));
        }
        wallet.refresh(explorer).await?;
        let recovered = wallet.hot().recover_payment(&request, body.fee_from_amount);
        Box::pin(recovered).await.map_err(of_hot)?;
    }
    let order = Box::pin(async {
        let mut order = wallet.payment(body.terms(&wallet, explorer).await?);
        order.ignores_restore = query.restored == Some(false);
        Ok(order)
    });
    Spend::new(&state, &wallet, request)
        .with_explorer(explorer)
        .respond(order, is_dry_run)
        .await
}
