//! `POST /v1/evidence`.

use axum::extract::State;
use synod_api::node::{EvidenceStatus, SubmitEvidence, SubmittedEvidence};
use synod_seal::{Evidence, SealKey};
use synod_service::{ApiError, Json};

use super::list::{delegate, key, status};
use crate::http::error;
use crate::http::problems::{EvidenceProblem, StakeProblem};
use crate::http::validators::slot_schedule;
use crate::stake::{EvidenceOutcome, handle_evidence};
use crate::state::AppState;

/// Submits evidence.
#[utoipa::path(
    post, path = "/v1/evidence", tag = "validators", operation_id = "submitEvidence",
    summary = "Submit evidence",
    description = "Two contradicting statements of one key, encoded like in the witness of a \
                   slashing transaction. The node sends them to its peers, and the next validator \
                   that seals a block includes the slashing transaction and earns the reward. To \
                   get the reward yourself, build and submit the transaction instead.",
    request_body = SubmitEvidence,
    responses(
        (status = 200, description = "The evidence is valid", body = SubmittedEvidence),
        StakeProblem,
        EvidenceProblem,
    )
)]
pub(crate) async fn submit_evidence(
    State(state): State<AppState>,
    Json(body): Json<SubmitEvidence>,
) -> Result<Json<SubmittedEvidence>, ApiError> {
    slot_schedule(&state)?;
    let evidence = Evidence::decode(body.first.as_bytes(), body.second.as_bytes())
        .and_then(|it| it.check(&state.chain_id.0).map(|key| (key, it)));
    let (guilty, evidence) =
        evidence.map_err(|error| ApiError::unprocessable(error.code(), format!("{error}.")))?;
    let outcome = handle_evidence(&state.chain, &state.stake, guilty, evidence).await;
    let outcome = outcome.map_err(error::unavailable)?;
    if outcome == EvidenceOutcome::Full {
        let detail = "The node cannot store more open evidence.";
        return Err(EvidenceProblem::TooMuch.error(detail));
    }
    Ok(Json(answer(&state, &guilty, outcome).await?))
}

async fn answer(
    state: &AppState,
    guilty: &SealKey,
    outcome: EvidenceOutcome,
) -> Result<SubmittedEvidence, ApiError> {
    let hash = guilty.delegate_hash();
    let stake = state.stake.clone();
    let has_stake = state
        .chain
        .query(move |node, _| Ok(stake.evidence.has_stake(node, &hash)));
    let has_no_stake = !has_stake.await.map_err(error::unavailable)?;
    let piece = state.stake.evidence.find(guilty);
    Ok(SubmittedEvidence {
        key: key(guilty),
        delegate: delegate(guilty),
        status: piece.map_or(EvidenceStatus::Baseless, |it| status(&it, has_no_stake)),
        known: outcome == EvidenceOutcome::Known,
    })
}
