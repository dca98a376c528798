//! `POST /v1/members/changes`.

use std::time::Duration;

use axum::extract::State;
use serde::Deserialize;
use synod_api::node::{ApprovedChange, ChangeMembers};
use synod_engine::{Input, Millis};
use synod_node_core::missing_for_quorum;
use synod_seal::{MemberChange, SealKey};
use synod_service::{ApiError, Json, Query};
use tokio::time::sleep;
use utoipa::IntoParams;

use super::list::{body, overview, status};
use crate::clock;
use crate::http::error;
use crate::http::problems::{ChangeProblem, MembersProblem};
use crate::monitor::consensus::unlisted_members;
use crate::state::AppState;

/// The time between two looks at who has responded to a ping.
const POLL: Duration = Duration::from_millis(20);
/// The most looks: members have a little more than a second to respond.
const MAX_POLLS: u32 = 60;
/// After how many looks the ping is repeated.
const POLLS_PER_PING: u32 = 25;

/// The query of a change.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ChangeQuery {
    /// Approve the change even if too few members respond to form a quorum after it.
    #[serde(default)]
    force: bool,
}

/// Approves a change of the members.
#[utoipa::path(
    post, path = "/v1/members/changes", tag = "members", operation_id = "changeMembers",
    summary = "Approve a membership change",
    description = "This node signs that it approves the change, and notifies the other members. \
                   Once a quorum approves, the next block contains the change, and from the \
                   one after it the new members decide. There is one change at a time, and each member \
                   approves one: the last that its operator requested. The node first pings the members and \
                   the joining key, and refuses a change after which those that respond would not form a quorum.",
    security(("bearer" = [])),
    params(ChangeQuery),
    request_body = ChangeMembers,
    responses(
        (status = 200, description = "The members, with the change among those that are proposed", body = ApprovedChange),
        MembersProblem,
        ChangeProblem,
    )
)]
pub(crate) async fn change_members(
    State(state): State<AppState>,
    Query(query): Query<ChangeQuery>,
    Json(request): Json<ChangeMembers>,
) -> Result<Json<ApprovedChange>, ApiError> {
    let before = status(&state).await?;
    if !before.members.iter().any(|it| it.is_self) {
        let detail = "This node is not one of the members that decide.";
        return Err(ChangeProblem::NotMember.error(detail));
    }
    let key = |it: synod_api::HashHex| SealKey(it.to_bytes());
    let change = MemberChange {
        joins: request.joins.map(key),
        leaves: request.leaves.map(key),
        number: before.changes,
    };
    if !query.force {
        check_live_quorum(&state, change).await?;
    }
    let approved = state.chain.run(move |node, _| {
        let now = Millis(clock::now_ms());
        node.notify_engine(now, Input::Approve(change))?;
        let overview = node.chain().engine().members(now);
        let is_proposed = overview.is_some_and(|it| {
            it.changes > change.number || it.proposed.iter().any(|(other, _)| *other == change)
        });
        Ok(is_proposed)
    });
    if !approved.await.map_err(error::unavailable)? {
        let detail = "A change needs `joins` or `leaves`. \
                      The joining key must be valid and not yet a member, the leaving key \
                      must be a member, and 2 to 128 members must remain.";
        return Err(ChangeProblem::Impossible.error(detail));
    }
    let after = overview(&state).await?;
    let warnings = Vec::from_iter(unlisted_members(&state, &after));
    Ok(Json(ApprovedChange::new(
        body(&before.engine, &after),
        warnings,
    )))
}

/// Waits until enough members have responded to go on deciding after a change.
async fn check_live_quorum(state: &AppState, change: MemberChange) -> Result<(), ApiError> {
    let since = Millis(clock::now_ms());
    let mut missing = 0;
    for poll in 0..MAX_POLLS {
        let looked = state.chain.run(move |node, _| {
            let now = Millis(clock::now_ms());
            if poll.is_multiple_of(POLLS_PER_PING) {
                node.notify_engine(now, Input::Probe(change.joins))?;
            }
            let overview = node.chain().engine().members(now);
            Ok(overview.map_or(0, |it| missing_for_quorum(&it, &change, since)))
        });
        missing = looked.await.map_err(error::unavailable)?;
        if missing == 0 {
            return Ok(());
        }
        sleep(POLL).await;
    }
    let detail = format!(
        "After this change the members that respond would be {missing} short of a quorum, and no block would \
         be decided. Start the joining node (on a closed network, list it in `followers`), bring back or remove the \
         members that are down, or repeat the request with ?force=true."
    );
    Err(ChangeProblem::NoLiveQuorum.error(detail))
}
