//! `POST /v1/wallets/{name}/payments`.

use axum::{
    Extension,
    extract::State,
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use serde_json::json;
use synod_api::{
    HashHex,
    wallet::{self as wire, MAX_RECIPIENTS, PaymentBody, PaymentRequest},
};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::{
    bitcoin::{Amount, Txid, hashes::Hash as _},
    psbt::Overrides,
    wallet::{Funding, Recipient},
};
use synod_wallet_hot::decide::Intent;
use synod_wallet_hot::{
    explorer::Explorer,
    hot::Order,
    request::{Caller, ParsedPayment, Request},
};
use synod_wallet_offline::commands::address::parse_address;

use crate::{
    AppState, OpenWallet,
    block_wait::BlockWait,
    bodies::{given_fee_rate, idempotency_key, label, paid_body, reference},
    coins::outpoints,
    contracts::TimelockQuery,
    dry_run::SpendBody,
    error::of_hot,
    problems::{
        LabelProblem, PaymentProblem, ReferenceProblem, RestoredPaymentProblem, WalletProblem,
    },
    spend::Spend,
};

/// The largest metadata of a payment, in bytes of JSON.
const MAX_METADATA_BYTES: usize = 4096;

/// Options of a payment.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PaymentQuery {
    /// Repeats a request that a restored wallet may have lost. If a spend after the backup has exactly these recipients and no
    /// request, that is the payment. Needs an `Idempotency-Key`, and a restored backup or an unexplained spend (else `not-restored`).
    /// `false` pays despite such a spend. With `true`, a `dry_run` previews the matching transaction, if there is one, and claims nothing.
    restored: Option<bool>,
    /// Declares that another copy of the wallet has paid this blocked or ended request with this transaction. Nothing new is paid:
    /// the response is that transaction, or 404 if it has other recipients or references, or belongs to another request.
    /// A `dry_run` previews that transaction, and claims nothing.
    paid_by: Option<HashHex>,
}

/// Send a payment
///
/// Signs with the wallet's unlocked keys and broadcasts. With the header `Idempotency-Key` a repeated request is paid once;
/// after a crash the same transaction is sent again. If the result of the broadcast is undecided, the payment stays
/// stored and the status is 202. A payment that the network rejects (`tx-rejected`) ends its key, unless it has `"retry": true`.
/// A refusal before signing, such as `chain-too-long` or `fee-too-low`, leaves the key free.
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
        ("Prefer" = Option<String>, Header, description = "`wait=N`: if the payment would exceed the limit of 25 unconfirmed transactions in a chain, it waits up to N seconds for a block before it is signed. The wait ends after two thirds of the request timeout, by default 40 seconds."),
        PaymentQuery,
        TimelockQuery,
    ),
    request_body = PaymentRequest,
    responses(
        (status = 201, description = "The payment, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The payment is signed and stored. The service retries the broadcast until it succeeds; paying again would pay twice.", body = PaymentBody),
        WalletProblem,
        PaymentProblem,
        RestoredPaymentProblem,
        LabelProblem,
        ReferenceProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    (Query(query), Query(timelocks)): (Query<PaymentQuery>, Query<TimelockQuery>),
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<PaymentRequest>,
) -> Result<Response, ApiError> {
    let wait = BlockWait::of(&state, &headers);
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let explorer = &explorer.expecting_fee_rate(body.fee_rate_sat_vb.is_none());
    let mut payment = parse_payment(&body, idempotency_key(&headers)?, &caller)?;
    wallet.configure_funding(&mut payment.funding);
    let claim = claim_lost_spend(&wallet, explorer, &payment, &query, is_dry_run);
    if let Some(txid) = Box::pin(claim).await?.filter(|_| is_dry_run) {
        let preview = wallet.hot().preview_paid(txid).await;
        return Ok(Json(preview.map_err(of_hot)?).into_response());
    }
    // The preview of a new payment is compared with no earlier request.
    payment.request.key.take_if(|_| is_dry_run);
    let spend = Spend::new(&state, &wallet, payment.request.clone())
        .with_explorer(explorer)
        .with_wait(wait);
    if let Some(paid) = spend.repeat_or_sync(is_dry_run).await? {
        return Ok(paid_body(&paid).into_response());
    }
    timelocks.check_funding(&state, &wallet, &payment).await?;
    let mut order = Box::pin(payment_order(&wallet, explorer, payment)).await;
    if let Ok(order) = &mut order {
        order.intent = match query.restored {
            None => Intent::Plain,
            Some(true) => Intent::Repetition,
            Some(false) => Intent::KnownNew,
        };
    }
    spend.respond(order, is_dry_run).await
}

/// Validates the body of a payment or of its PSBT.
pub(crate) fn parse_payment(
    body: &PaymentRequest,
    key: Option<String>,
    caller: &Caller,
) -> Result<ParsedPayment, ApiError> {
    let label = label(body.label.clone())?;
    if json!(body.metadata).to_string().len() > MAX_METADATA_BYTES {
        let detail = format!("`metadata` has at most {MAX_METADATA_BYTES} bytes of JSON.");
        return Err(PaymentProblem::BadMetadata.error(detail));
    }
    let funding = Funding {
        from: outpoints(&body.from)?,
        unconfirmed: body.unconfirmed,
        fee_from_amount: body.fee_from_amount,
        ..Funding::default()
    };
    let mut payment = ParsedPayment::new(key, recipients(body)?, funding, label.as_deref());
    payment.request = Request {
        metadata: body.metadata.clone(),
        fee_rate: given_fee_rate(body.fee_rate_sat_vb)?,
        raises_fee: body.raise_fee,
        is_single: body.retry != Some(true),
        token: caller.token(),
        ..payment.request
    };
    Ok(payment)
}

fn recipients(body: &PaymentRequest) -> Result<Vec<Recipient>, ApiError> {
    let recipients = &body.recipients;
    if recipients.is_empty() || recipients.len() > MAX_RECIPIENTS {
        let detail = format!("A payment has 1 to {MAX_RECIPIENTS} recipients.");
        return Err(PaymentProblem::BadRecipients.error(detail));
    }
    recipients
        .iter()
        .map(|it| recipient(it, body.references.get(&it.address)))
        .collect()
}

fn recipient(recipient: &wire::Recipient, text: Option<&String>) -> Result<Recipient, ApiError> {
    let address = parse_address(&recipient.address)
        .map_err(|e| ApiError::unprocessable(e.code(), e.message()))?;
    Ok(Recipient {
        address,
        amount: Some(Amount::from_sat(recipient.amount_sat.to_sat())),
        reference: text.map(|it| reference(it)).transpose()?,
    })
}

/// Applies `?paid_by` and `?restored=true`: a spend that a restore has lost becomes the payment of the request, except in a dry
/// run. Returns the transaction that then pays the request.
async fn claim_lost_spend(
    wallet: &OpenWallet,
    explorer: &Explorer,
    payment: &ParsedPayment,
    query: &PaymentQuery,
    is_dry_run: bool,
) -> Result<Option<Txid>, ApiError> {
    let (request, fee_from_amount) = (&payment.request, payment.funding.fee_from_amount);
    if let Some(txid) = query.paid_by {
        let txid = Txid::from_byte_array(txid.to_internal());
        wallet.refresh(explorer).await?;
        let assigned = wallet
            .hot()
            .assign_payment(request, fee_from_amount, txid, is_dry_run);
        Box::pin(assigned).await.map_err(of_hot)?;
        Ok(Some(txid))
    } else if query.restored == Some(true) {
        if request.key.is_none() {
            return Err(ApiError::bad_request(
                "`restored` needs an Idempotency-Key.",
            ));
        }
        wallet.refresh(explorer).await?;
        let recovered = wallet
            .hot()
            .recover_payment(request, fee_from_amount, is_dry_run);
        Box::pin(recovered).await.map_err(of_hot)
    } else {
        Ok(None)
    }
}

/// Makes the order of a synced wallet. The explorer supplies the ancestors of its coins, a missing fee rate and the limit on data.
pub(crate) async fn payment_order(
    wallet: &OpenWallet,
    explorer: &Explorer,
    payment: ParsedPayment,
) -> Result<Order, ApiError> {
    let ancestors = wallet
        .hot()
        .fetch_funding_ancestors(Some(explorer), &payment.funding);
    ancestors.await.map_err(of_hot)?;
    let fee_rate = match payment.request.fee_rate {
        Some(given) => given,
        None => explorer.fee_rate().await.map_err(|e| of_hot(e.into()))?,
    };
    let mut order = Order::of_payment(payment, fee_rate, Overrides::default());
    order.fetch_data_limit(Some(explorer)).await;
    Ok(order)
}
