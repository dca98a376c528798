//! Record writes of the service, each made at most once per `Idempotency-Key`.

use axum::http::{HeaderMap, StatusCode};
use synod_api::records::{RecordState, RecordWrite};
use synod_records::Payload;
use synod_service::{ApiError, Json};
use synod_wallet_core::psbt::Overrides;
use synod_wallet_offline::exit::{Exit, Failure};

use super::{
    AppState,
    bodies::{broadcast_deadline, fee_rate_or_estimate, idempotency_key},
    error::of_failure,
    problems::RecordProblem,
};
use crate::records::{UNDECIDED, WriteRequest, Writing};

/// Sends a write and waits for its outcome.
pub(crate) async fn submit(
    state: &AppState,
    (name, headers): (&str, &HeaderMap),
    payload: Payload,
    (wait, fee_rate_sat_vb): (Option<RecordState>, Option<f64>),
) -> Result<(StatusCode, Json<RecordWrite>), ApiError> {
    let (deadline, request_id) = (
        broadcast_deadline(state).deadline(),
        idempotency_key(headers)?,
    );
    let (wallet, explorer) = (state.wallets.find(name).await?, state.wallets.explorer());
    let keys = wallet.keys()?;
    let (fee_rate, refreshed) = tokio::join!(
        fee_rate_or_estimate(fee_rate_sat_vb, explorer),
        wallet.refresh(explorer)
    );
    let request = WriteRequest {
        payload,
        wait,
        fee_rate: fee_rate?,
        overrides: Overrides::default(),
        request_id,
    };
    refreshed?;
    let writing = Writing::new(wallet.hot(), explorer, request).map_err(refusal)?;
    let paid = writing
        .send(keys.as_ref(), || tokio::time::sleep_until(deadline))
        .await
        .map_err(refusal)?;
    let paid = wallet.announce_payment(paid).await;
    let write = writing.outcome(&paid, deadline).await;
    let write = write.map_err(|failure| refusal(failure).with("version", paid.txid.to_string()))?;
    Ok((StatusCode::CREATED, Json(write)))
}

/// Converts a failure of the shared record code.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub(crate) fn refusal(failure: Failure) -> ApiError {
    let detail = failure.message();
    match failure.code() {
        "record-conflict" => RecordProblem::Conflict.error(detail),
        "store-exists" => RecordProblem::StoreExists.error(detail),
        "not-a-writer" => RecordProblem::NotAWriter.error(detail),
        "not-owner" => RecordProblem::NotOwner.error(detail),
        "writers-pending" => RecordProblem::WritersPending.error(detail),
        "no-finality" => RecordProblem::NoFinality.error(detail),
        code @ ("request-id-taken" | "payment-failed") => ApiError::conflict(code, detail),
        UNDECIDED => RecordProblem::Undecided.error(detail).with_hint(
            "The explorer's GET /v1/writes/{version}?wait=confirmed waits for it, and so does a repeat with the same `Idempotency-Key`.",
        ),
        // The explorer's own reason, such as a missing quorum.
        code if failure.exit() == Exit::Unreachable && code != "explorer-unreachable" => {
            ApiError::unavailable(detail)
        }
        _ => of_failure(&failure),
    }
}
