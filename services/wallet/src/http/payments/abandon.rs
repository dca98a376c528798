//! `DELETE /v1/wallets/{name}/payments/{txid}`.

use axum::{extract::State, http::StatusCode};
use synod_api::HashHex;
use synod_service::{ApiError, Path};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash};

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Abandon an unsent payment
///
/// For a payment that is `unsent`: it got status 202, or was evicted and the node refuses it. One that has reached the network
/// meanwhile is refused (`payment-sent`); it can be cancelled instead. Another node may still have an abandoned
/// payment, so its withdrawal is `suspended`; `POST /v1/wallets/{name}/payments/{txid}/cancel` ends that.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/payments/{txid}",
    operation_id = "dropPayment",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The transaction."),
    ),
    responses(
        (status = 204, description = "The payment was abandoned and its coins were released."),
        WalletProblem,
    ),
)]
pub(crate) async fn give_up(
    State(state): State<AppState>,
    Path((name, txid)): Path<(String, HashHex)>,
) -> Result<StatusCode, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let txid = Txid::from_byte_array(txid.to_internal());
    let given_up = wallet
        .hot()
        .deliveries()
        .give_up(txid, Some(state.wallets.explorer()));
    given_up.await.map_err(of_hot)?;
    wallet.announce_changes(None).await;
    Ok(StatusCode::NO_CONTENT)
}
