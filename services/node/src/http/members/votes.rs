//! `GET /v1/members/votes`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HashHex;
use synod_api::node::{MemberVote, MemberVotes, VotingRound};
use synod_primitives::BlockHash;
use synod_seal::SealKey;
use synod_service::ApiError;

use super::list::{hex, overview};
use crate::http::problems::MembersProblem;
use crate::http::render::response;
use crate::state::AppState;

/// Lists the votes of the latest round.
#[utoipa::path(
    get, path = "/v1/members/votes", tag = "members", operation_id = "listMemberVotes",
    summary = "List the prevotes and precommits of the latest round",
    description = "Under `bft`: the votes that this member has received in the round in progress, or between blocks in \
                   the last round of the previous block.",
    responses(
        (status = 200, description = "The votes", body = MemberVotes),
        MembersProblem,
    )
)]
pub(crate) async fn list_votes(
    State(state): State<AppState>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let overview = overview(&state).await?;
    let latest = overview.round.map(|it| VotingRound {
        height: it.height.0,
        round: it.round,
        is_decided: it.height <= overview.at.height,
        prevotes: it.prevotes.iter().map(vote).collect(),
        precommits: it.precommits.iter().map(vote).collect(),
    });
    response::json(&headers, &MemberVotes { latest })
}

fn vote((member, block): &(SealKey, Option<BlockHash>)) -> MemberVote {
    MemberVote {
        member: hex(member),
        block: block.map(|it| HashHex::from_internal(it.to_bytes())),
    }
}
