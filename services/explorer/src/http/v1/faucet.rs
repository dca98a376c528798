//! `POST /faucet`.

use axum::Extension;
use axum::extract::State;
use synod_api::faucet::{FaucetPayment, FaucetRequest};
use synod_api::problem::code;
use synod_api::{AmountSat, HashHex};
use synod_explorer_index::ADDRESSES;
use synod_primitives::Txid;
use synod_script::{Address, AddressError};
use synod_service::{ApiError, IdempotencyKey, Json};

use crate::faucet::Faucet;
use crate::http::state::Explorer;

synod_service::problems! {
    /// Why the faucet pays nothing.
    FaucetProblem {
        /// This explorer has no faucet
        NoFaucet = 404 => code::NOT_FOUND,
        /// The faucet's wallet is locked or in use; `code` says what holds it up
        Busy = 409,
        /// The text is no address
        BadAddress = 422 => "bad-address",
        /// The address belongs to another network
        OtherNetwork = 422 => "address-other-network",
        /// The amount is zero or above `max_amount`
        BadAmount = 422 => "bad-amount",
        /// The wallet refuses the payment, for which `code` has the reason
        Refused = 422,
    }
}

/// Request coins from the faucet
///
/// After a successful response, every route and page shows the payment.
#[utoipa::path(
    post,
    path = "/faucet",
    operation_id = "requestCoins",
    tag = "synod",
    request_body = FaucetRequest,
    responses(
        (status = 200, description = "The payment that was made.", body = FaucetPayment),
        FaucetProblem,
    ),
)]
pub(crate) async fn pay(
    State(explorer): State<Explorer>,
    key: Option<Extension<IdempotencyKey>>,
    Json(request): Json<FaucetRequest>,
) -> Result<axum::Json<FaucetPayment>, ApiError> {
    let FaucetRequest { address, amount } = request;
    let key = key.map(|Extension(IdempotencyKey(key))| key);
    let txid = request_coins(&explorer, &address, amount, key.as_deref()).await?;
    Ok(axum::Json(FaucetPayment {
        txid,
        address,
        amount,
    }))
}

/// Has the faucet pay, and shows the payment.
pub(crate) async fn request_coins(
    explorer: &Explorer,
    address: &str,
    amount: AmountSat,
    key: Option<&str>,
) -> Result<HashHex, ApiError> {
    let faucet = checked_faucet(explorer, address, amount)?;
    // The wallet would sign the payment, keep it, and send it whenever a node returns.
    if explorer.node.chain().await.is_err() {
        let detail = "No node is reachable, so the faucet has paid nothing.";
        return Err(ApiError::unavailable(detail).with_hint("Start a node and try again."));
    }
    let txid = faucet.pay(address, amount, key).await?;
    show(explorer, txid).await;
    Ok(txid)
}

/// Returns the faucet if it accepts a request.
pub(crate) fn checked_faucet<'a>(
    explorer: &'a Explorer,
    address: &str,
    amount: AmountSat,
) -> Result<&'a dyn Faucet, ApiError> {
    let faucet = explorer.faucet.as_deref().ok_or_else(|| {
        FaucetProblem::NoFaucet
            .error("This explorer has no faucet.")
            .with_hint("`synod up` starts one; a standalone explorer needs --faucet-url.")
    })?;
    check(address, amount, faucet.max_amount())?;
    Ok(faucet)
}

async fn show(explorer: &Explorer, txid: HashHex) {
    let id = Txid::from_bytes(txid.to_internal());
    // A wallet that broadcasts through this explorer has shown it already.
    if explorer.snapshots.pool().get(&id).is_some() {
        return;
    }
    match explorer.node.transactions(&[id]).await {
        Ok(transactions) => {
            if let Some(permit) = explorer.follower.reserve_broadcast() {
                permit.show(transactions).await;
            }
        }
        // The payment is made; the node's events will show it.
        Err(error) => tracing::warn!(%error, "the faucet's payment cannot be read yet"),
    }
}

fn check(address: &str, amount: AmountSat, most: AmountSat) -> Result<(), ApiError> {
    Address::parse(address, ADDRESSES).map_err(|error| {
        let kind = match error {
            AddressError::OtherNetwork { .. } => FaucetProblem::OtherNetwork,
            _ => FaucetProblem::BadAddress,
        };
        kind.error(format!("The address cannot be paid: {error}.")).with_hint("Give an address, not a wallet's name: POST /v1/wallets/NAME/addresses on the wallet service returns one.")
    })?;
    if amount == AmountSat::ZERO || amount > most {
        let detail = format!(
            "The faucet pays 1 to {} satoshis per request, which is at most {} coins.",
            most.to_sat(),
            most.to_sat() as f64 / 1e8
        );
        return Err(FaucetProblem::BadAmount
            .error(detail)
            .with("max_amount", most.to_sat()));
    }
    Ok(())
}
