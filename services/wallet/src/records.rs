//! Record writes of the service, each made at most once per `Idempotency-Key`.

use axum::http::{HeaderMap, StatusCode};
use synod_api::records::{RecordState, RecordWrite};
use synod_records::Payload;
use synod_service::{ApiError, Json};
use synod_wallet_core::{bitcoin::FeeRate, psbt::Overrides};
use synod_wallet_hot::records::{UNDECIDED, WriteRequest, Writing};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{
    AppState,
    bodies::{fee_rate_or_estimate, given_fee_rate, idempotency_key},
    error::of_failure,
    problems::RecordProblem,
    spend::Spend,
};

/// Sends a write and waits for its outcome.
pub(crate) async fn submit(
    state: &AppState,
    (name, headers): (&str, &HeaderMap),
    payload: Payload,
    (wait, fee_rate_sat_vb): (Option<RecordState>, Option<f64>),
) -> Result<(StatusCode, Json<RecordWrite>), ApiError> {
    let request = WriteRequest {
        payload,
        wait,
        // The rate is set below, because a repeated request needs no estimate.
        fee_rate: FeeRate::BROADCAST_MIN,
        given_fee_rate: given_fee_rate(fee_rate_sat_vb)?,
        overrides: Overrides::default(),
        request_id: idempotency_key(headers)?,
    };
    let (wallet, explorer) = (state.wallets.find(name).await?, state.wallets.explorer());
    let mut writing = Writing::new(wallet.hot(), explorer, request).map_err(refusal)?;
    let spend = Spend::new(state, &wallet, writing.intent());
    let deadline = spend.deadline;
    let paid = if let Some(paid) = spend.repeat().await? {
        paid
    } else {
        let keys = wallet.keys()?;
        let (fee_rate, refreshed) = tokio::join!(
            fee_rate_or_estimate(fee_rate_sat_vb, explorer),
            wallet.refresh(explorer)
        );
        writing.set_fee_rate(fee_rate?);
        refreshed?;
        let paid = writing
            .send(keys.as_ref(), || tokio::time::sleep_until(deadline))
            .await
            .map_err(refusal)?;
        wallet.announce_payment(paid).await
    };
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
