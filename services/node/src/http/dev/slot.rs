//! `POST /dev/v1/slot`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::extract::State;
use synod_api::node::{DevClock, DevForward};
use synod_service::{ApiError, Json};
use tokio::time::{sleep, timeout};

use crate::clock;
use crate::http::error;
use crate::http::problems::DevControlProblem;
use crate::state::AppState;

/// How long validators have for the duties of a slot. One that is stopped or refuses misses the slot.
const DUTY_LIMIT: Duration = Duration::from_secs(5);
/// How often the duties are checked meanwhile.
const DUTY_POLL: Duration = Duration::from_millis(1);

/// Runs a slot at once.
#[utoipa::path(
    post, path = "/dev/v1/slot", tag = "dev", operation_id = "runSlot",
    summary = "Run the next slot",
    description = "Moves the clock to the first slot that begins after the given time, and responds when this node's \
                   validators have done their duties in it, or after five seconds. Send the same request to all nodes. \
                   Only for `pos` and `dpos` under `synod up`.",
    security(("bearer" = [])),
    request_body = DevForward,
    responses((status = 200, description = "The clock", body = DevClock), DevControlProblem)
)]
pub(crate) async fn run_slot(
    State(state): State<AppState>,
    Json(request): Json<DevForward>,
) -> Result<Json<DevClock>, ApiError> {
    super::check_shared_clock(&state)?;
    let Some(slots) = state.stake.slots else {
        return Err(DevControlProblem::NoSlots.error("This network's engine has no slots."));
    };
    let since_ms = (u64::from(request.unix) * 1000).saturating_sub(slots.start_ms);
    let slot = since_ms / slots.slot_ms + 1;
    state.stake.requested_slot.store(slot, Ordering::Relaxed);
    clock::forward_to(slots.slot_start_ms(slot) / 1000);
    state.chain.fire_timers().await;
    // The chain thread handles requests in order, so after this one the duties exist.
    let barrier = || state.chain.query(|_, _| Ok(()));
    barrier().await.map_err(error::unavailable)?;
    let duties = &state.stake.duties;
    let done = async {
        loop {
            let open = duties.open(&duties.subscribed_keys(), true, clock::now_ms());
            if open.seals.is_empty() && open.votes.is_empty() {
                return;
            }
            sleep(DUTY_POLL).await;
        }
    };
    let _ = timeout(DUTY_LIMIT, done).await;
    // A duty is removed just before readers see its block.
    barrier().await.map_err(error::unavailable)?;
    Ok(super::time::get_time().await)
}
