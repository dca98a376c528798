//! `POST /v1/wallets/{name}/transactions[/fund|/sign]`.

use axum::{
    extract::State,
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use synod_api::{
    HexBytes,
    wallet::{
        PaymentBody,
        raw::{
            FundTransaction, FundedTransaction, SendTransaction, SignTransaction, SignedTransaction,
        },
    },
};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::{
    bitcoin::{
        Amount, Sequence, Transaction, TxOut,
        consensus::{Decodable, deserialize, serialize},
    },
    wallet::RawFunding,
};
use synod_wallet_hot::{
    hot::{HotError, HotWallet, Order, unsigned_txid},
    request::Request,
    responses::amount,
};

use super::synced;
use crate::{
    AppState,
    bodies::{fee_rate, idempotency_key, label, paid_body},
    dry_run::SpendBody,
    error::of_hot,
    problems::{LabelProblem, PaymentProblem, WalletProblem},
    spend::Spend,
};

/// Fund, sign and broadcast a raw transaction
///
/// For test wallets only (`not-a-test-wallet`). Concurrent requests never select the same coins.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/transactions",
    operation_id = "sendWalletTransaction",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = SendTransaction,
    responses(
        (status = 201, description = "The payment, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The payment is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        PaymentProblem,
        LabelProblem,
    ),
)]
pub(super) async fn send(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<SendTransaction>,
) -> Result<Response, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    wallet.test_keys()?;
    let mut order = Order::raw(decode(&body.fund.raw)?, funding(&body.fund)?);
    order.request.label = label(body.label)?;
    let fund = &body.fund;
    let options = serde_json::json!([
        fund.fee_from_outputs,
        fund.add_inputs,
        fund.replaceable,
        fund.unconfirmed,
        fund.min_confirmations,
        fund.change_script,
        fund.change_position,
        order.request.label
    ]);
    let request = Request {
        key: idempotency_key(&headers)?,
        fingerprint: Some(options.to_string()),
        fee_rate: Some(fee_rate(fund.fee_rate_sat_vb)?),
        ..order.request.clone()
    };
    let spend = Spend::new(&state, &wallet, request);
    if let Some(paid) = spend.repeat_or_sync(is_dry_run).await? {
        return Ok(paid_body(&paid).into_response());
    }
    let fetched = fetch_ancestors(&state, wallet.hot(), fund).await;
    spend.respond(fetched.map(|()| order), is_dry_run).await
}

/// Add inputs and change to a raw transaction
///
/// For test wallets only (`not-a-test-wallet`). The selected coins are not reserved.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/transactions/fund",
    operation_id = "fundWalletTransaction",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = FundTransaction,
    responses(
        (status = 200, description = "The unsigned transaction.", body = FundedTransaction),
        WalletProblem,
        PaymentProblem,
    ),
)]
pub(super) async fn fund(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<FundTransaction>,
) -> Result<Json<FundedTransaction>, ApiError> {
    let wallet = synced(&state, &name).await?;
    wallet.test_keys()?;
    fetch_ancestors(&state, wallet.hot(), &body).await?;
    let funding = funding(&body)?;
    let funded = wallet.hot().fund_raw(decode(&body.raw)?, &funding);
    let funded = funded.await.map_err(of_hot)?;
    Ok(Json(FundedTransaction {
        raw: serialize(&funded.transaction).into(),
        fee_sat: amount(funded.fee.to_sat())?,
        change_position: funded.change_position.and_then(|it| it.try_into().ok()),
    }))
}

/// Sign the wallet's inputs of a raw transaction
///
/// For test wallets only (`not-a-test-wallet`): the transaction is signed without a review. Other inputs stay as they are.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/transactions/sign",
    operation_id = "signWalletTransaction",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = SignTransaction,
    responses(
        (status = 200, description = "The transaction.", body = SignedTransaction),
        WalletProblem,
    ),
)]
pub(super) async fn sign(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<SignTransaction>,
) -> Result<Json<SignedTransaction>, ApiError> {
    let wallet = synced(&state, &name).await?;
    let keys = wallet.test_keys()?;
    let mut transaction: Transaction = decode(&body.raw)?;
    let prevouts = body
        .prevouts
        .iter()
        .map(|it| it.as_ref().map(decode).transpose());
    let prevouts: Vec<Option<TxOut>> = prevouts.collect::<Result<_, _>>()?;
    let given = (prevouts.as_slice(), body.sighash_type);
    let parents = Vec::from_iter(transaction.input.iter().map(|it| it.previous_output.txid));
    let signed = wallet
        .hot()
        .read_about(&parents, |it| it.sign_raw(&mut transaction, &keys, given));
    let signed = signed.await.and_then(|it| it.map_err(HotError::Psbt));
    let signed = signed.map_err(of_hot)?.into_iter();
    let txid = unsigned_txid(transaction.clone());
    wallet.hot().expect_spend(txid).await.map_err(of_hot)?;
    Ok(Json(SignedTransaction {
        raw: serialize(&transaction).into(),
        signed_inputs: signed.filter_map(|it| it.try_into().ok()).collect(),
    }))
}

pub(super) fn decode<T: Decodable>(raw: &HexBytes) -> Result<T, ApiError> {
    deserialize(raw.as_bytes()).map_err(|error| {
        let detail = format!("A transaction or output cannot be decoded: {error}.");
        ApiError::unprocessable("tx-malformed", detail)
    })
}

fn funding(body: &FundTransaction) -> Result<RawFunding, ApiError> {
    Ok(RawFunding {
        fee_rate: fee_rate(body.fee_rate_sat_vb)?,
        max_fee: Amount::from_sat(body.max_fee_sat.to_sat()),
        fee_from_outputs: body
            .fee_from_outputs
            .iter()
            .map(|it| *it as usize)
            .collect(),
        adds_inputs: body.add_inputs,
        sequence: if body.replaceable {
            Sequence::ENABLE_RBF_NO_LOCKTIME
        } else {
            Sequence::ENABLE_LOCKTIME_NO_RBF
        },
        unconfirmed: body.unconfirmed,
        min_confirmations: body.min_confirmations,
        change_script: body.change_script.clone().map(|it| it.0.into()),
        change_position: body.change_position.map(|it| it as usize),
    })
}

/// Fetches the ancestors of the coins that a request may spend, whose fees count towards its fee rate.
async fn fetch_ancestors(
    state: &AppState,
    wallet: &HotWallet,
    body: &FundTransaction,
) -> Result<(), ApiError> {
    let transaction: Transaction = decode(&body.raw)?;
    let parents = transaction
        .input
        .iter()
        .map(|input| input.previous_output.txid)
        .collect();
    let with_incoming = funding(body)?.unconfirmed;
    wallet
        .fetch_ancestors(Some(state.wallets.explorer()), parents, with_incoming)
        .await
        .map_err(of_hot)
}
