//! `POST /v1/votes`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_api::node::{CheckpointBody, SignedVote};
use synod_primitives::BlockHash;
use synod_seal::{Checkpoint, Epoch, SealKey, Vote, VoteLink};
use synod_service::{ApiError, Json};

use crate::http::error;
use crate::http::problems::{StakeProblem, VoteProblem};
use crate::http::validators::slot_schedule;
use crate::stake::handle_vote;
use crate::state::AppState;

/// Submits a signed vote.
#[utoipa::path(
    post, path = "/v1/votes", tag = "validators", operation_id = "submitVote",
    summary = "Submit a signed vote",
    description = "Submits a checkpoint vote of a validator, which the node sends to its peers. \
                   The same vote may be submitted again.",
    security(("bearer" = [])),
    request_body = SignedVote,
    responses(
        (status = 204, description = "The engine has the vote"),
        StakeProblem,
        VoteProblem,
    )
)]
pub(crate) async fn submit_vote(
    State(state): State<AppState>,
    Json(body): Json<SignedVote>,
) -> Result<StatusCode, ApiError> {
    if !slot_schedule(&state)?.has_votes {
        let detail = "This consensus engine does not accept checkpoint votes.";
        return Err(VoteProblem::NoVotes.error(detail));
    }
    let signature = body.signature.as_bytes().try_into();
    let vote = Vote {
        link: VoteLink {
            source: checkpoint(&body.source),
            target: checkpoint(&body.target),
        },
        key: SealKey(body.key.to_bytes()),
        signature: signature.map_err(|_| ApiError::bad_request("signature is 64 bytes."))?,
    };
    if !vote.is_signed(&state.chain_id.0) {
        let detail = "The signature is not this key's for this vote.";
        return Err(VoteProblem::BadSignature.error(detail));
    }
    let is_accepted = handle_vote(&state.chain, vote).await;
    if !is_accepted.map_err(error::unavailable)? {
        let detail = "The vote is not from a validator, is for another epoch, or is not the first.";
        return Err(VoteProblem::NotWanted.error(detail));
    }
    state
        .stake
        .duties
        .remove_vote(&vote.key, vote.link.target.epoch.0);
    Ok(StatusCode::NO_CONTENT)
}

fn checkpoint(it: &CheckpointBody) -> Checkpoint {
    Checkpoint {
        epoch: Epoch(it.epoch),
        hash: BlockHash::from_bytes(it.hash.to_internal()),
    }
}
