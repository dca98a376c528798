//! `POST /v1/wallets/{name}/contracts/spend`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use serde::Deserialize;
use synod_api::wallet::{MAX_CONTRACT_SECRETS, Recipient, SpendContract, SpentContract};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::{
    bitcoin::{Address, Amount, consensus::encode::serialize_hex},
    contract::{SECRET_BYTES, Secret},
    psbt::encode_base64,
};
use synod_wallet_hot::{
    contract::{Destination, read_address},
    responses::{amount, txid_hex},
};
use synod_wallet_offline::commands::{address::parse_address, contract::account_of};
use zeroize::Zeroizing;

use crate::{
    AppState,
    bodies::idempotency_key,
    contracts::{SpendRequest, Spent, read_contract},
    dry_run::SpendBody,
    error::{of_contract_failure, of_spend},
    problems::{ContractProblem, WalletProblem},
};

/// The query of the request.
#[derive(Debug, Deserialize)]
pub(crate) struct SpendQuery {
    #[serde(default)]
    replace: bool,
    #[serde(default)]
    allow_unsafe_claim: bool,
    #[serde(default)]
    allow_weak_timelock: bool,
}

/// Spend a contract's coins
///
/// Pays the amounts of `recipients`, if there are any, and the rest to `to`; `amount_sat` in the response is that rest.
/// Signs with the wallet's unlocked keys. If no other signature is needed, the transaction is broadcast; otherwise the
/// response has a PSBT for the other parties. A watch-only wallet signs nothing. It is safe to retry after a failure or a
/// lost response: the same coins cannot be paid twice. With the header `Idempotency-Key` a repeated request gets the same
/// transaction, also after a crash. Without it, a second version of a spend with several signers is refused
/// (`conflicts-with-signed`), unless it only raises the fee.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/contracts/spend",
    operation_id = "spendContract",
    tag = "contracts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        ("replace" = Option<bool>, Query, description = "Also spends coins that unconfirmed transactions spend, replacing those; the fee must be higher than theirs."),
        ("allow_unsafe_claim" = Option<bool>, Query, description = "Publishes a secret that this service has made although the other party can still take the coins back (else 422 `contract-unsafe-claim`)."),
        ("allow_weak_timelock" = Option<bool>, Query, description = "Pays another contract whose timelock is already open, or opens much sooner than it seems to (else 422 `weak-timelock`)."),
    ),
    request_body = SpendContract,
    responses(
        (status = 200, description = "More signatures are needed: the PSBT and the missing signers. With `dry_run`: only the amounts.", body = SpentContract),
        (status = 201, description = "The transaction, which was broadcast.", body = SpentContract),
        WalletProblem,
        ContractProblem,
    ),
)]
pub(crate) async fn spend(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<SpendQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<SpendContract>,
) -> Result<(StatusCode, Json<SpentContract>), ApiError> {
    let file = read_contract(&body.contract)?;
    if !is_dry_run {
        state.wallets.record_contract(&file).await;
    }
    let request = SpendRequest {
        id: idempotency_key(&headers)?,
        secrets: read_secrets(body.secrets)?,
        unpublished: state.wallets.home.unpublished(),
        contract: file.contract,
        destination: Destination {
            to: read_address(&body.to).map_err(of_spend)?,
            shares: body
                .recipients
                .iter()
                .map(read_share)
                .collect::<Result<_, _>>()?,
        },
        branch: body.branch,
        fee_rate_sat_vb: body.fee_rate_sat_vb,
        is_replacing: query.replace,
        allows_unsafe_claim: query.allow_unsafe_claim,
        allows_weak_timelock: query.allow_weak_timelock,
        is_dry_run,
    };
    let wallet = state.wallets.find(&name).await?;
    let account = account_of(wallet.hot().descriptors()).map_err(|e| of_contract_failure(&e))?;
    let spent = request.run(&state, &wallet, &account).await?;
    let status = match spent.transaction {
        Some(_) => StatusCode::CREATED,
        None => StatusCode::OK,
    };
    Ok((status, Json(response(spent)?)))
}

fn read_share(recipient: &Recipient) -> Result<(Address, Amount), ApiError> {
    let address = parse_address(&recipient.address)
        .map_err(|e| ApiError::unprocessable(e.code(), e.message()))?;
    Ok((address, Amount::from_sat(recipient.amount_sat.to_sat())))
}

/// Reads secrets as their files have them, in hex.
fn read_secrets(texts: Vec<String>) -> Result<Vec<Secret>, ApiError> {
    // Security: zeroized, and never repeated in a response.
    let texts: Vec<Zeroizing<String>> = texts.into_iter().map(Zeroizing::new).collect();
    let refused = |detail: String| ContractProblem::BadSecret.error(detail);
    if texts.len() > MAX_CONTRACT_SECRETS {
        let detail = format!("At most {MAX_CONTRACT_SECRETS} secrets are allowed.");
        return Err(refused(detail));
    }
    let secrets = texts.iter().map(|text| {
        let secret = Secret::read(text.as_bytes()).ok();
        // So many bytes are a secret in a file, and half of one in hex.
        secret.filter(|_| text.len() != SECRET_BYTES)
    });
    let secrets: Option<Vec<Secret>> = secrets.collect();
    secrets.ok_or_else(|| refused("A secret must have 64 hex digits.".to_owned()))
}

fn response(spent: Spent) -> Result<SpentContract, ApiError> {
    let unsigned = &spent.unsigned.psbt;
    let fee = unsigned.fee().map_err(ApiError::internal)?;
    // A fee bump spends the same coins, and takes its fee from the first output.
    let current = spent.transaction.as_ref().unwrap_or(&unsigned.unsigned_tx);
    let spent_sat = (unsigned.unsigned_tx.output[0].value + fee).to_sat();
    let paid_sat = current
        .tx_out(0)
        .map_err(ApiError::internal)?
        .value
        .to_sat();
    let (psbt, must_sign) = spent.for_others.unzip();
    Ok(SpentContract {
        txid: txid_hex(current.compute_txid()),
        amount_sat: amount(paid_sat)?,
        fee_sat: amount(spent_sat.saturating_sub(paid_sat))?,
        is_complete: spent.transaction.is_some(),
        transaction: spent.transaction.as_ref().map(serialize_hex),
        psbt: psbt.as_ref().map(encode_base64),
        must_sign: must_sign.unwrap_or_default(),
        coins_left: u32::try_from(spent.unsigned.rest).map_err(ApiError::internal)?,
        warnings: spent.unsigned.notes.clone(),
    })
}
