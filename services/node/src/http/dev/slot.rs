//! `POST /dev/v1/slot`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::extract::State;
use synod_api::node::{DevClock, DevForward, DevSlot, SealDuty};
use synod_service::{ApiError, Json};
use tokio::time::timeout;

use crate::clock;
use crate::http::error;
use crate::http::problems::DevControlProblem;
use crate::state::AppState;

/// How long validators have for the duties of a slot. One that is stopped or refuses misses the slot.
const DUTY_LIMIT: Duration = Duration::from_secs(5);
/// How long after its last request a validator counts as gone, in milliseconds.
const ABSENCE_MS: u64 = 5_000;
/// The further wait for a requested block, which may have been signed in time and still be on its way.
const GRACE_PER_BYTE: Duration = Duration::from_micros(10);
/// Its limit, which keeps the response within a client's timeout of 30 seconds.
const MAX_GRACE: Duration = Duration::from_secs(15);
/// How long a node without a block to seal waits for that of another node. It saves the caller from polling for it.
const ARRIVAL_LIMIT: Duration = Duration::from_millis(25);
/// How often open votes are checked.
const VOTE_POLL: Duration = Duration::from_millis(1);
/// How often open seals are checked while the tip stays the same.
const SEAL_POLL: Duration = Duration::from_millis(20);

/// Runs a slot at once.
#[utoipa::path(
    post, path = "/dev/v1/slot", tag = "dev", operation_id = "runSlot",
    summary = "Run the next slot",
    description = "Moves the clock to the first slot that begins after the given time, and responds when this node's \
                   validators have done their duties in it, or after five seconds, and up to 15 more for a large block. \
                   Send the same request to all nodes. Only for `pos` and `dpos` under `synod up`.",
    security(("bearer" = [])),
    request_body = DevForward,
    responses((status = 200, description = "The clock and the height", body = DevSlot), DevControlProblem)
)]
pub(crate) async fn run_slot(
    State(state): State<AppState>,
    Json(request): Json<DevForward>,
) -> Result<Json<DevSlot>, ApiError> {
    super::check_shared_clock(&state)?;
    let Some(slots) = state.stake.slots else {
        return Err(DevControlProblem::NoSlots.error("This network's engine has no slots."));
    };
    let since_ms = (u64::from(request.unix) * 1000).saturating_sub(slots.start_ms);
    let slot = since_ms / slots.slot_ms + 1;
    state.stake.requested_slot.store(slot, Ordering::Relaxed);
    let start_s = slots.slot_start_ms(slot) / 1000;
    clock::forward_to(start_s);
    state.chain.fire_timers().await;
    // The chain thread handles requests in order, so after this one the duties exist.
    let barrier = || state.chain.query(|_, _| Ok(()));
    barrier().await.map_err(error::unavailable)?;
    let duties = &state.stake.duties;
    let requested = duties.open(&duties.subscribed_keys(), true, slots.slot_start_ms(slot));
    if requested.seals.is_empty() {
        let has_block = || u64::from(state.chain.view().header.time) >= start_s;
        let _ = timeout(ARRIVAL_LIMIT, wait_for_tip(&state, has_block)).await;
    }
    let _ = timeout(DUTY_LIMIT, wait_for_duties(&state)).await;
    if let Some(duty) = requested.seals.last() {
        wait_for_late_block(&state, duty).await;
    }
    // A duty is removed just before readers see its block.
    barrier().await.map_err(error::unavailable)?;
    let Json(DevClock { unix, is_fixed }) = super::time::get_time().await;
    Ok(Json(DevSlot {
        unix,
        is_fixed,
        height: state.chain.view().height.0,
    }))
}

/// Waits until no validator is about to perform a duty, or the node stops.
async fn wait_for_duties(state: &AppState) {
    let (duties, mut tips) = (&state.stake.duties, state.chain.tip_changes());
    loop {
        let since_ms = clock::machine_ms().saturating_sub(ABSENCE_MS);
        let awaited = duties.awaited(clock::now_ms(), since_ms);
        let pause = match (awaited.vote, awaited.seal) {
            (false, false) => return,
            (false, true) => SEAL_POLL,
            (true, _) => VOTE_POLL,
        };
        if let Ok(Err(_)) = timeout(pause, tips.changed()).await {
            return;
        }
    }
}

/// Waits until a condition on the tip holds, or the node stops.
async fn wait_for_tip(state: &AppState, holds: impl Fn() -> bool) {
    let mut tips = state.chain.tip_changes();
    while !holds() && tips.changed().await.is_ok() {}
}

/// Correctness: a caller that sees no block runs another slot, and would get two blocks for one.
async fn wait_for_late_block(state: &AppState, duty: &SealDuty) {
    let size = u32::try_from(duty.block.as_bytes().len()).unwrap_or(u32::MAX);
    let arrived = wait_for_tip(state, || state.chain.view().height.0 >= duty.height);
    let _ = timeout(MAX_GRACE.min(GRACE_PER_BYTE * size), arrived).await;
}
