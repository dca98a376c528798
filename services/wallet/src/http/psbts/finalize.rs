//! `POST /v1/psbts/finalize`.

use axum::{
    extract::State,
    http::{HeaderMap, HeaderValue},
};
use synod_api::wallet::{FinalizePsbt, FinalizedPsbt};
use synod_service::{ApiError, Json, Query};
use synod_wallet_core::{
    bitcoin::{Psbt, Transaction, consensus::encode::serialize_hex},
    psbt::{self, PsbtError},
};
use synod_wallet_hot::{
    explorer::Fee,
    hot::{HotError, unsigned_txid},
    responses::txid_hex,
    store::Work,
};

use super::{read, refused};
use crate::{
    AppState,
    bodies::idempotency_key,
    contracts::{TimelockQuery, publication},
    error::{of_hot, of_spend},
    problems::{PsbtProblem, RestoredPaymentProblem, WalletProblem},
};

/// The override of the fee limit.
#[derive(Debug, Clone, Copy, serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct FeeQuery {
    /// Broadcasts a fee above 10,000 sat/vB. A PSBT that one of the wallets has created needs no override.
    allow_high_fee: Option<bool>,
}

/// Finalize a fully signed PSBT
///
/// No wallet is needed, unless a signer has returned only its signatures: the wallet that created the PSBT then adds the rest.
/// With `broadcast` the transaction is sent. If the explorer does not respond, it is safe to retry: a
/// transaction is paid once, and one that is confirmed by then counts as sent. A request that has succeeded is not sent again
/// when it is repeated with its `Idempotency-Key`, which is kept for at least 30 days (`request-id-taken` for another request).
#[utoipa::path(
    post,
    path = "/v1/psbts/finalize",
    operation_id = "finalizePsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."), TimelockQuery, FeeQuery),
    request_body = FinalizePsbt,
    responses(
        (status = 200, description = "The transaction; with `broadcast` it has reached the network.", body = FinalizedPsbt),
        WalletProblem,
        PsbtProblem,
        RestoredPaymentProblem,
    ),
)]
pub(crate) async fn finalize(
    State(state): State<AppState>,
    headers: HeaderMap,
    Query(timelocks): Query<TimelockQuery>,
    Query(limit): Query<FeeQuery>,
    Json(body): Json<FinalizePsbt>,
) -> Result<(HeaderMap, Json<FinalizedPsbt>), ApiError> {
    let mut signed = read(&body.psbt)?;
    let transaction = match extract(signed.clone()).await? {
        Err(PsbtError::Incomplete(_)) => {
            Box::pin(complete(&state, &mut signed)).await?;
            extract(signed).await?
        }
        made => made,
    };
    let transaction = transaction.map_err(refused)?;
    let request = format!("{} {}", transaction.compute_txid(), body.broadcast);
    let keyed = match idempotency_key(&headers)? {
        Some(key) => Some(state.wallets.begin_finalization(&key, request).await?),
        None => None,
    };
    let mut headers = HeaderMap::new();
    if keyed.as_ref().is_some_and(|it| it.is_done) {
        headers.insert("idempotent-replayed", HeaderValue::from_static("true"));
    } else {
        if body.broadcast {
            Box::pin(broadcast(&state, &transaction, timelocks, limit)).await?;
        }
        if let Some(keyed) = keyed {
            keyed.finish().await?;
        }
    }
    let finalized = FinalizedPsbt {
        txid: txid_hex(transaction.compute_txid()),
        hex: serialize_hex(&transaction),
        vsize: u32::try_from(transaction.vsize()).map_err(ApiError::internal)?,
        broadcast: body.broadcast,
    };
    Ok((headers, Json(finalized)))
}

/// Checking the signatures of many inputs takes a core for a while.
async fn extract(signed: Psbt) -> Result<Result<Transaction, PsbtError>, ApiError> {
    let made = tokio::task::spawn_blocking(move || Ok(psbt::finalize(signed)?.1));
    made.await.map_err(ApiError::internal)
}

/// Puts back what a signer has removed from a PSBT that one of the wallets has created.
async fn complete(state: &AppState, signed: &mut Psbt) -> Result<(), ApiError> {
    let work = Work::Psbt(signed.unsigned_tx.compute_txid());
    let mut round = state.wallets.complete_round(work).await?;
    while let Some(wallet) = round.next().await {
        // The round includes unrelated wallets. What stays missing is reported by the caller.
        if let Err(error) = synod_wallet_hot::reads::scope(wallet.hot().complete_psbt(signed)).await
        {
            tracing::debug!(wallet = wallet.hot().name(), %error, "a PSBT was not completed");
        }
    }
    Ok(())
}

/// Sends a transaction unless a wallet holds it, and hands it to the wallets whose coins it spends.
async fn broadcast(
    state: &AppState,
    transaction: &Transaction,
    timelocks: TimelockQuery,
    limit: FeeQuery,
) -> Result<(), ApiError> {
    let explorer = state.wallets.explorer();
    let work = Work::Psbt(unsigned_txid(transaction.clone()));
    let mut round = state.wallets.complete_round(work).await?;
    let mut fee = match limit.allow_high_fee {
        Some(true) => Fee::Checked,
        _ => Fee::Unchecked,
    };
    while let Some(wallet) = round.try_next().await? {
        let checked =
            wallet
                .hot()
                .check_psbt(transaction, Some(explorer), wallet.refresh(explorer));
        // The round includes unrelated wallets, whose failures must not stop the broadcast. Only a wallet that has made
        // the PSBT needs its lock for the check.
        if let Err(error) = Box::pin(checked).await
            && (error.is_held() || matches!(error, HotError::Refused(_)))
        {
            return Err(of_hot(error));
        }
        timelocks
            .check_broadcast(state, &wallet, transaction)
            .await?;
        if wallet.hot().has_reviewed(transaction).await {
            fee = Fee::Checked;
        }
    }
    drop(round);
    let guard = publication(state);
    Box::pin(guard.release(transaction))
        .await
        .map_err(of_spend)?;
    let sent = explorer
        .deliver(transaction, fee, std::future::pending())
        .await;
    sent.map_err(|error| of_hot(error.into()))?;
    if let Some(input) = transaction.input.first() {
        let mut round = state
            .wallets
            .round(Work::Draft(input.previous_output))
            .await;
        while let Some(wallet) = round.next().await {
            // The round includes unrelated wallets. One that is held finds the transaction with its next sync.
            if !state.wallets.is_locked(wallet.hot().name()).await {
                wallet
                    .hot()
                    .deliveries()
                    .record_broadcast(transaction)
                    .await;
            }
        }
    }
    Ok(())
}
