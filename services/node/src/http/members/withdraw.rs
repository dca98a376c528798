//! `DELETE /v1/members/changes`.

use axum::extract::State;
use axum::http::StatusCode;
use synod_engine::{Input, Millis};
use synod_service::ApiError;

use super::list::overview;
use crate::clock;
use crate::http::error;
use crate::http::problems::MembersProblem;
use crate::state::AppState;

/// Withdraws this member's approval.
#[utoipa::path(
    delete, path = "/v1/members/changes", tag = "members", operation_id = "withdrawMemberChange",
    summary = "Withdraw the approval of a membership change",
    description = "This node drops its approval, if it has given one, and asks the other members to do the same. \
                   A change that a quorum has already approved may still be decided.",
    security(("bearer" = [])),
    responses(
        (status = 204, description = "This node approves no change"),
        MembersProblem,
    )
)]
pub(crate) async fn withdraw_approval(
    State(state): State<AppState>,
) -> Result<StatusCode, ApiError> {
    // Fails under an engine without members.
    overview(&state).await?;
    state
        .chain
        .run(|node, _| node.notify_engine(Millis(clock::now_ms()), Input::WithdrawApproval))
        .await
        .map_err(error::unavailable)?;
    Ok(StatusCode::NO_CONTENT)
}
