//! `GET /v1/members`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HashHex;
use synod_api::node::{MemberBody, MemberRole, MemberStatus, ProposedChange};
use synod_engine::{MemberOverview, MemberSummary, Millis};
use synod_seal::SealKey;
use synod_service::ApiError;

use crate::clock;
use crate::http::error;
use crate::http::problems::MembersProblem;
use crate::http::render::{block_ref, response};
use crate::state::AppState;

/// Lists the members that decide on blocks.
#[utoipa::path(
    get, path = "/v1/members", tag = "members", operation_id = "listMembers",
    summary = "List the members that decide on blocks",
    description = "Under `bft`, `raft` and `paxos`: the members, the leader, each member's \
                   height, and how many members may fail.",
    responses(
        (status = 200, description = "The members", body = MemberStatus),
        MembersProblem,
    )
)]
pub(crate) async fn list_members(
    State(state): State<AppState>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    response::json(&headers, &status(&state).await?)
}

/// Returns the members as the engine has them.
///
/// # Errors
/// 409: none decide under this engine; 503: the chain is busy.
pub(super) async fn status(state: &AppState) -> Result<MemberStatus, ApiError> {
    let engine = state.spec.consensus.engine.name();
    Ok(body(engine, &overview(state).await?))
}

pub(crate) async fn overview(state: &AppState) -> Result<MemberOverview, ApiError> {
    let now = Millis(clock::now_ms());
    let overview = state
        .chain
        .query(move |node, _| Ok(node.chain().engine().members(now)));
    let engine = state.spec.consensus.engine.name();
    let overview = overview.await.map_err(error::unavailable)?;
    overview.ok_or_else(|| {
        let detail = format!("The engine {engine} has no members; bft, raft and paxos do.");
        MembersProblem::NoMembers.error(detail)
    })
}

pub(super) fn body(engine: &str, overview: &MemberOverview) -> MemberStatus {
    let tip = overview.at.height.0;
    let proposed = overview
        .proposed
        .iter()
        .map(|(change, keys)| ProposedChange {
            joins: change.joins.as_ref().map(hex),
            leaves: change.leaves.as_ref().map(hex),
            approvals: keys.iter().map(hex).collect(),
        });
    MemberStatus {
        engine: engine.to_owned(),
        tip: block_ref(&overview.at),
        term: overview.term,
        leader: overview.leader.as_ref().map(hex),
        quorum: overview.quorum,
        tolerated: overview.tolerated,
        tolerates_lies: overview.tolerates_lies,
        changes: overview.changes,
        needs_new_key: overview.needs_new_key(),
        members: overview.members.iter().map(|it| member(it, tip)).collect(),
        proposed: proposed.collect(),
    }
}

fn member(it: &MemberSummary, tip: u32) -> MemberBody {
    let height = it.height.map(|height| height.0);
    MemberBody {
        key: hex(&it.key),
        role: match it.role {
            synod_engine::MemberRole::Leader => MemberRole::Leader,
            synod_engine::MemberRole::Follower => MemberRole::Follower,
            synod_engine::MemberRole::Silent => MemberRole::Silent,
        },
        is_self: it.is_self,
        height,
        lag_blocks: height.map(|height| tip.saturating_sub(height)),
        last_heard_ms: it.last_heard.map(|at| at.0),
        contradictions: it.contradictions,
    }
}

pub(super) fn hex(key: &SealKey) -> HashHex {
    HashHex::from_bytes(key.0)
}
