//! `POST /v1/onchain/payments`.

use axum::Extension;
use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::NodeError;
use ldk_node::bitcoin::AddressType::{P2pkh, P2sh, P2tr, P2wpkh, P2wsh};
use ldk_node::bitcoin::address::NetworkUnchecked;
use ldk_node::bitcoin::{Address, Network, Txid};
use synod_api::lightning::{OnchainPaid, OnchainPayment};
use synod_api::{AmountSat, HashHex};
use synod_service::{ApiError, IdempotencyKey, Json};

use crate::http::problems::{
    BroadcastProblem, FundsProblem, OnchainProblem, RepeatProblem, insufficient, interrupted,
    no_explorer, unexpected, unseen,
};
use crate::requests::SpendRequest;
use crate::state::State;

/// Send an on-chain payment
///
/// Responds when the explorer has the transaction. The reserve for closing open channels is kept.
#[utoipa::path(
    post,
    path = "/v1/onchain/payments",
    operation_id = "payOnchain",
    tag = "onchain",
    security(("bearer" = [])),
    request_body = OnchainPayment,
    responses(
        (status = 201, description = "The payment was sent.", body = OnchainPaid),
        OnchainProblem,
        FundsProblem,
        BroadcastProblem,
        RepeatProblem,
    ),
)]
pub(crate) async fn pay(
    Extract(state): Extract<State>,
    key: Option<Extension<IdempotencyKey>>,
    Json(wanted): Json<OnchainPayment>,
) -> Result<(StatusCode, Json<OnchainPaid>), ApiError> {
    let parsed: Result<Address<NetworkUnchecked>, _> = wanted.address.trim().parse();
    let address = parsed
        .ok()
        .and_then(|it| it.require_network(Network::Regtest).ok());
    let detail = "The text is not an address of this network.";
    let address = address.ok_or_else(|| OnchainProblem::BadAddress.error(detail))?;
    if !matches!(
        address.address_type(),
        Some(P2pkh | P2sh | P2wpkh | P2wsh | P2tr)
    ) {
        let detail =
            "The address is of a witness program without an owner, so anyone could take the coins.";
        return Err(OnchainProblem::BadAddress.error(detail));
    }
    if wanted.all == wanted.amount_sat.is_some() {
        let detail = "Give either `amount_sat`, or `\"all\": true` to send everything.";
        return Err(OnchainProblem::BadAmount.error(detail));
    }
    let least = address.script_pubkey().minimal_non_dust().to_sat();
    if wanted.amount_sat.is_some_and(|it| it.to_sat() < least) {
        let detail = format!("A payment to this address needs at least {least} satoshis.");
        return Err(OnchainProblem::BadAmount.error(detail));
    }
    let _turn = state.chain.turn_to_spend().await.ok_or_else(no_explorer)?;
    let request = SpendRequest::new(&state, key, &wanted);
    let txid = match request.earlier_result()? {
        Some(txid) => find_again(&state, &txid).await?,
        None => send(&state, &request, address, wanted.amount_sat).await?,
    };
    let txid = HashHex::from_internal(*txid.as_ref());
    Ok((StatusCode::CREATED, Json(OnchainPaid { txid })))
}

async fn send(
    state: &State,
    request: &SpendRequest,
    address: Address,
    amount: Option<AmountSat>,
) -> Result<Txid, ApiError> {
    request.begin().await?;
    let sent = state.ask(move |node| {
        let payments = node.onchain_payment();
        match amount {
            Some(amount) => payments.send_to_address(&address, amount.to_sat(), None),
            None => payments.send_all_to_address(&address, true, None),
        }
    });
    let txid = match sent.await? {
        Ok(txid) => txid,
        Err(error) => {
            request.release()?;
            return Err(match error {
                NodeError::InsufficientFunds => insufficient(),
                other => unexpected(other),
            });
        }
    };
    request.record(txid.to_string())?;
    if !state.chain.wait_for_transaction(txid).await {
        return Err(unseen(txid));
    }
    Ok(txid)
}

/// Looks up the payment of an earlier request. The turn to spend has sent all that the outbox had.
async fn find_again(state: &State, txid: &str) -> Result<Txid, ApiError> {
    let txid: Txid = txid.parse().map_err(ApiError::internal)?;
    if !state.chain.wait_for_transaction(txid).await {
        return Err(interrupted(format!(
            "The first request with this key signed the transaction {txid}, which the explorer does not have."
        )));
    }
    Ok(txid)
}
