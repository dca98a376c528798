//! `GET /v1/chain/committed`.

use std::time::Duration;

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, HeaderName};
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::node::{BlockRef, WarningCode};
use synod_service::{ApiError, Json, Query};
use tokio::time::timeout;
use utoipa::IntoParams;

use crate::http::members::overview;
use crate::http::problems::{BarrierProblem, MembersProblem};
use crate::monitor;
use crate::state::AppState;

/// How long a request waits for a quorum.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The query of a read barrier.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct CommittedQuery {
    /// Also require that this member votes, as a readiness probe that protects the quorum must.
    #[serde(default)]
    voting: bool,
}

/// Returns the tip once a quorum has confirmed that it is current.
#[utoipa::path(
    get, path = "/v1/chain/committed", tag = "chain", operation_id = "getCommitted",
    summary = "Get the latest committed block",
    description = "A read barrier under `bft`, `raft` and `paxos`. The node queries the members, and \
                   responds with a block of its chain that is at least as high as every block that any \
                   node had when the request began. Later reads of this node include that block. No \
                   block is created, and no clock is relied on. Only members serve this route.",
    params(CommittedQuery),
    responses(
        (status = 200, description = "The block", body = BlockRef),
        MembersProblem,
        BarrierProblem,
    )
)]
pub(crate) async fn get_committed(
    State(state): State<AppState>,
    Query(query): Query<CommittedQuery>,
) -> Result<([(HeaderName, &'static str); 1], Json<BlockRef>), ApiError> {
    let members = match state.chain.members() {
        Some(shared) => shared,
        None => overview(&state).await?.into(),
    };
    if !members.members.iter().any(|it| it.is_self) {
        let detail =
            "This node is not a member, so it cannot query a quorum. Send the request to a member.";
        return Err(BarrierProblem::NotMember.error(detail));
    }
    if query.voting {
        check_voting(&state)?;
    }
    let Ok(passed) = timeout(TIMEOUT, state.read_barrier.wait(&state.chain)).await else {
        let detail = format!(
            "Fewer than {} of the {} members confirmed this node's chain within {} seconds, so it may be \
             stale. Retry, or send the request to another member.",
            members.quorum,
            members.members.len(),
            TIMEOUT.as_secs()
        );
        let error = BarrierProblem::NoQuorum.error(detail);
        return Err(error.with_retry_after(Duration::from_secs(1)));
    };
    passed.map_err(|error| ApiError::unavailable(format!("The read barrier failed: {error}.")))?;
    let view = state.chain.view();
    let block = BlockRef {
        height: view.height.0,
        hash: HashHex::from_internal(view.hash.to_bytes()),
    };
    Ok(([(CACHE_CONTROL, "no-store")], Json(block)))
}

/// Refuses a member that cannot vote. The others can form a quorum without it, so it may still pass the barrier.
fn check_voting(state: &AppState) -> Result<(), ApiError> {
    let stops_votes = |kind| {
        matches!(
            kind,
            WarningCode::LostVotes
                | WarningCode::StorageFull
                | WarningCode::Conflict
                | WarningCode::MissingRecovery
        )
    };
    let mut warnings = monitor::warnings(state).into_iter();
    match warnings.find(|(kind, _)| stops_votes(*kind)) {
        Some((_, cause)) => Err(BarrierProblem::NotVoting.error(format!("{cause}."))),
        None => Ok(()),
    }
}
