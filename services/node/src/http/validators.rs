//! Validators.

mod list;
mod missed;
mod pool;
mod rewards;

use synod_service::{ApiError, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::http::problems::StakeProblem;
use crate::stake::SlotSchedule;
use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(list::list_validators))
        .routes(routes!(missed::list_missed_slots))
        .routes(routes!(pool::get_reward_pool))
}

/// Returns the slot schedule of the engine.
///
/// # Errors
/// 409: the engine has no stake.
pub(crate) fn slot_schedule(state: &AppState) -> Result<SlotSchedule, ApiError> {
    state.stake.slots.ok_or_else(|| {
        let engine = state.spec.consensus.engine.name();
        let detail = format!("The engine {engine} has no stake.");
        StakeProblem::NoStake.error(detail)
    })
}
