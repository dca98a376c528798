//! `POST /dev/v1/slot`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::extract::State;
use synod_api::node::{DevClock, DevForward, SealDuty};
use synod_service::{ApiError, Json};
use tokio::time::{sleep, timeout};

use crate::clock;
use crate::http::error;
use crate::http::problems::DevControlProblem;
use crate::state::AppState;

/// How long validators have for the duties of a slot. One that is stopped or refuses misses the slot.
const DUTY_LIMIT: Duration = Duration::from_secs(5);
/// The further wait for a requested block, which may have been signed in time and still be on its way.
const GRACE_PER_BYTE: Duration = Duration::from_micros(10);
/// Its limit, which keeps the response within a client's timeout of 30 seconds.
const MAX_GRACE: Duration = Duration::from_secs(15);
/// How often the duties are checked meanwhile.
const DUTY_POLL: Duration = Duration::from_millis(1);

/// Runs a slot at once.
#[utoipa::path(
    post, path = "/dev/v1/slot", tag = "dev", operation_id = "runSlot",
    summary = "Run the next slot",
    description = "Moves the clock to the first slot that begins after the given time, and responds when this node's \
                   validators have done their duties in it, or after five seconds, and up to 15 more for a large block. \
                   Send the same request to all nodes. Only for `pos` and `dpos` under `synod up`.",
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
    let requested = duties.open(&duties.subscribed_keys(), true, slots.slot_start_ms(slot));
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
    if let Some(duty) = requested.seals.last() {
        wait_for_late_block(&state, duty).await;
    }
    // A duty is removed just before readers see its block.
    barrier().await.map_err(error::unavailable)?;
    Ok(super::time::get_time().await)
}

/// Correctness: a caller that sees no block runs another slot, and would get two blocks for one.
async fn wait_for_late_block(state: &AppState, duty: &SealDuty) {
    let size = u32::try_from(duty.block.as_bytes().len()).unwrap_or(u32::MAX);
    let arrived = async {
        while state.chain.view().height.0 < duty.height {
            sleep(DUTY_POLL).await;
        }
    };
    let _ = timeout(MAX_GRACE.min(GRACE_PER_BYTE * size), arrived).await;
}
