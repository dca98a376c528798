//! Record writes of the service, each made at most once per `Idempotency-Key`.

mod merge;

use axum::{
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use futures_util::future::BoxFuture;
use synod_api::records::{RecordState, RecordWrite};
use synod_records::Payload;
use synod_service::{ApiError, Json};
use synod_wallet_core::{bitcoin::FeeRate, psbt::Overrides};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::Paid,
    records::{WriteRequest, WritersEdit, Writing},
};
use tokio::time::{Instant, sleep_until};

pub(crate) use self::merge::{MergeQueue, submit_merged};
use super::{
    AppState, OpenWallet,
    bodies::{broadcast_deadline, given_fee_rate, idempotency_key},
    error::{of_hot, of_record},
    spend::Spend,
};

/// The response to a write.
pub(crate) type Written = Result<Response, ApiError>;

/// Combines a payload with the options that all writes have.
pub(crate) fn write_request(
    headers: &HeaderMap,
    payload: Payload,
    (wait, fee_rate_sat_vb): (Option<RecordState>, Option<f64>),
) -> Result<WriteRequest, ApiError> {
    Ok(WriteRequest {
        payload,
        edit: WritersEdit::default(),
        wait,
        // The rate is set later, because a repeated request needs no estimate.
        fee_rate: FeeRate::BROADCAST_MIN,
        given_fee_rate: given_fee_rate(fee_rate_sat_vb)?,
        overrides: Overrides::default(),
        request_id: idempotency_key(headers)?,
    })
}

/// Sends a write and waits for its outcome, or previews it.
pub(crate) async fn submit(
    state: &AppState,
    name: &str,
    request: WriteRequest,
    is_dry_run: bool,
) -> Written {
    let deadline = broadcast_deadline(state).deadline();
    let wallet = state.wallets.find(name).await?;
    if is_dry_run {
        return Box::pin(preview(state, &wallet, request)).await;
    }
    let write = send(state, &wallet, request, deadline).await?;
    Ok((StatusCode::CREATED, Json(write)).into_response())
}

async fn preview(state: &AppState, wallet: &OpenWallet, request: WriteRequest) -> Written {
    let (explorer, given) = (state.wallets.explorer(), request.given_fee_rate);
    let mut writing = Writing::new(wallet.hot(), explorer, request)
        .await
        .map_err(of_record)?;
    writing.set_fee_rate(sync_and_estimate(wallet, explorer, given).await?);
    Ok(Json(writing.dry_run().await.map_err(of_record)?).into_response())
}

fn send<'a>(
    state: &'a AppState,
    wallet: &'a OpenWallet,
    request: WriteRequest,
    deadline: Instant,
) -> BoxFuture<'a, Result<RecordWrite, ApiError>> {
    Box::pin(async move {
        let (explorer, given) = (state.wallets.explorer(), request.given_fee_rate);
        let mut writing = Writing::new(wallet.hot(), explorer, request)
            .await
            .map_err(of_record)?;
        if let Some(paid) = Spend::new(state, wallet, writing.request())
            .repeat()
            .await?
        {
            return outcome(&writing, &paid, deadline).await;
        }
        let keys = wallet.keys()?;
        let (fee_rate, ()) = tokio::join!(
            sync_and_estimate(wallet, explorer, given),
            writing.prefetch()
        );
        writing.set_fee_rate(fee_rate?);
        let paid = writing
            .send(keys.as_ref(), || sleep_until(deadline))
            .await
            .map_err(of_record)?;
        outcome(&writing, &wallet.announce_payment(paid).await, deadline).await
    })
}

/// Syncs a wallet, and returns the given fee rate or an estimate.
async fn sync_and_estimate(
    wallet: &OpenWallet,
    explorer: &Explorer,
    given: Option<FeeRate>,
) -> Result<FeeRate, ApiError> {
    let estimate = async {
        match given {
            Some(fee_rate) => Ok(fee_rate),
            None => explorer.fee_rate().await,
        }
    };
    let (refreshed, fee_rate) = tokio::join!(wallet.refresh(explorer), estimate);
    refreshed?;
    fee_rate.map_err(|error| of_hot(error.into()))
}

async fn outcome(
    writing: &Writing<'_>,
    paid: &Paid,
    deadline: Instant,
) -> Result<RecordWrite, ApiError> {
    writing
        .outcome(paid, deadline)
        .await
        .map_err(|failure| of_record(failure).with("version", paid.txid.to_string()))
}
