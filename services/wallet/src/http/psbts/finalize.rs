//! `POST /v1/psbts/finalize`.

use axum::extract::State;
use synod_api::wallet::{FinalizePsbt, FinalizedPsbt};
use synod_service::{ApiError, Json};
use synod_wallet_core::{bitcoin::consensus::encode::serialize_hex, psbt};
use synod_wallet_hot::{responses::txid_hex, store::Work};

use super::{read, refused};
use crate::{
    AppState,
    error::of_hot,
    problems::{PsbtProblem, WalletProblem},
};

/// Finalize a fully signed PSBT
///
/// No wallet is needed. With `broadcast` the transaction is sent. If the explorer does not respond, it is safe to retry: a
/// transaction is paid once, and one that is confirmed by then counts as sent.
#[utoipa::path(
    post,
    path = "/v1/psbts/finalize",
    operation_id = "finalizePsbt",
    tag = "wallets",
    security(("bearer" = [])),
    request_body = FinalizePsbt,
    responses(
        (status = 200, description = "The transaction; with `broadcast` it has reached the network.", body = FinalizedPsbt),
        WalletProblem,
        PsbtProblem,
    ),
)]
pub(crate) async fn finalize(
    State(state): State<AppState>,
    Json(body): Json<FinalizePsbt>,
) -> Result<Json<FinalizedPsbt>, ApiError> {
    let signed = read(&body.psbt)?;
    // Checking the signatures of many inputs takes a core for a while.
    let made = tokio::task::spawn_blocking(move || psbt::finalize(signed));
    let made = made.await.map_err(ApiError::internal)?;
    let (_, transaction) = made.map_err(refused)?;
    if body.broadcast {
        let explorer = state.wallets.explorer();
        let sent = explorer.deliver(&transaction, std::future::pending()).await;
        sent.map_err(|error| of_hot(error.into()))?;
        if let Some(input) = transaction.input.first() {
            let mut round = state
                .wallets
                .round(Work::Draft(input.previous_output))
                .await;
            while let Some(wallet) = round.next().await {
                wallet.hot().record_broadcast(&transaction).await;
            }
        }
    }
    Ok(Json(FinalizedPsbt {
        txid: txid_hex(transaction.compute_txid()),
        hex: serialize_hex(&transaction),
        vsize: u32::try_from(transaction.vsize()).map_err(ApiError::internal)?,
        broadcast: body.broadcast,
    }))
}
