//! `POST /dev/v1/decide`.

use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use synod_api::node::DevDecide;
use synod_engine::{Input, Millis};
use synod_service::{ApiError, Json};
use tokio::time::{Instant, timeout};

use crate::clock;
use crate::config::DevControl;
use crate::http::error;
use crate::http::problems::DevControlProblem;
use crate::state::AppState;

/// How long the members may take for the blocks of one request.
const DECISION_LIMIT: Duration = Duration::from_secs(60);
/// How often the request is repeated during that wait.
const DECISION_POLL: Duration = Duration::from_millis(500);

/// Has the members decide on blocks up to a height.
#[utoipa::path(
    post, path = "/dev/v1/decide", tag = "dev", operation_id = "decideBlocks",
    summary = "Decide on blocks",
    description = "This member takes part in deciding on blocks, even empty ones, and responds when its chain has the \
                   given height. Send the same request to all members. Only under `bft`, `raft` and `paxos`.",
    security(("bearer" = [])),
    request_body = DevDecide,
    responses((status = 204, description = "The chain has that height"), DevControlProblem)
)]
pub(crate) async fn decide_blocks(
    State(state): State<AppState>,
    Json(request): Json<DevDecide>,
) -> Result<StatusCode, ApiError> {
    if !state.spec.consensus.engine.kind().has_members {
        return Err(DevControlProblem::NoMembers.error("This network's engine has no members."));
    }
    decide_up_to(&state, request.height).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lets the members decide on blocks although nothing waits for one, until this node's chain has a height.
pub(super) async fn decide_up_to(state: &AppState, height: u32) -> Result<(), ApiError> {
    let mut tips = state.chain.tip_changes();
    let deadline = Instant::now() + DECISION_LIMIT;
    let moves_clock = state.stake.dev_control == DevControl::OnRequest;
    while state.chain.view().height.0 < height {
        if Instant::now() >= deadline {
            let detail = "Timed out waiting for the members to finalize the blocks.";
            return Err(ApiError::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "busy",
                detail,
            ));
        }
        let wanted = state.chain.run(move |node, _| {
            let view = node.view();
            // The last block may have arrived while this request was queued.
            if view.height.0 >= height {
                return Ok(());
            }
            if moves_clock {
                // Block times may have to rise by a second every six blocks, which members would wait for.
                clock::forward_to(view.median_time.into());
            }
            node.notify_engine(Millis(clock::now_ms()), Input::Transactions(true))
        });
        wanted.await.map_err(error::unavailable)?;
        if state.chain.view().height.0 < height {
            // An error means that the node stops, which the next turn finds.
            let _ = timeout(DECISION_POLL, tips.changed()).await;
        }
    }
    Ok(())
}
