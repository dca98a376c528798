//! `GET /v1/duties`.

use std::time::Duration;

use axum::extract::State;
use synod_api::HashHex;
use synod_api::node::duty::{MAX_DUTY_KEYS, MAX_DUTY_WAIT_MS};
use synod_api::node::{Duties, DutiesQuery, DutiesTip};
use synod_engine::{Input, Millis};
use synod_primitives::Script;
use synod_seal::SealKey;
use synod_service::{ApiError, Json, Query};
use tokio::time::timeout;

use crate::clock;
use crate::http::chain::is_syncing;
use crate::http::error;
use crate::http::problems::{DutyProblem, PayoutProblem, StakeProblem};
use crate::http::render::block_hash;
use crate::http::validators::slot_schedule;
use crate::mining::payout_script;
use crate::stake::SlotSchedule;
use crate::state::AppState;

/// Returns the duties of validators.
#[utoipa::path(
    get, path = "/v1/duties", tag = "validators", operation_id = "listDuties",
    summary = "Get the duties of validators",
    description = "The blocks to seal and the votes to sign for the given keys, and the current \
                   slot schedule. A request subscribes the keys for a minute; the node has duties \
                   for subscribed keys only. With `after` and `wait_ms` the request waits for a \
                   duty that is newer than the cursor. Every response has all open duties.",
    security(("bearer" = [])),
    params(DutiesQuery),
    responses(
        (status = 200, description = "The duties", body = Duties),
        PayoutProblem,
        StakeProblem,
        DutyProblem,
    )
)]
pub(crate) async fn list_duties(
    State(state): State<AppState>,
    Query(query): Query<DutiesQuery>,
) -> Result<Json<Duties>, ApiError> {
    let slots = slot_schedule(&state)?;
    let keys = keys_of(&query.keys)?;
    let payout = query.payout.as_deref().map(payout_script).transpose()?;
    let wait_ms = query.wait_ms.unwrap_or(0);
    if wait_ms > MAX_DUTY_WAIT_MS {
        let detail = format!("wait_ms must be at most {MAX_DUTY_WAIT_MS}.");
        return Err(ApiError::bad_request(detail));
    }
    subscribe(&state, &keys, payout.as_ref()).await?;
    let duties = &state.stake.duties;
    duties.note_request(&keys, query.after, clock::machine_ms() + wait_ms);
    if let Some(after) = query.after {
        wait_for_newer(&state, &keys, payout.is_some(), after, wait_ms).await;
        duties.note_request(&keys, None, clock::machine_ms());
    }
    Ok(Json(body(&state, slots, &keys, payout.is_some())))
}

fn keys_of(text: &str) -> Result<Vec<SealKey>, ApiError> {
    let parts: Vec<&str> = text.split(',').take(MAX_DUTY_KEYS + 1).collect();
    if parts.len() > MAX_DUTY_KEYS {
        let detail = format!("At most {MAX_DUTY_KEYS} keys can be requested at once.");
        return Err(ApiError::bad_request(detail));
    }
    let keys = parts.into_iter().map(|it| {
        let key: Result<HashHex, _> = it.parse();
        key.map(|it| SealKey(it.to_bytes()))
            .map_err(|error| ApiError::bad_request(format!("keys: {error}.")))
    });
    let mut keys = keys.collect::<Result<Vec<_>, _>>()?;
    keys.sort_unstable();
    keys.dedup();
    Ok(keys)
}

/// Subscribes the keys, and notifies the engine if there are new ones.
async fn subscribe(
    state: &AppState,
    keys: &[SealKey],
    payout: Option<&Script>,
) -> Result<(), ApiError> {
    let has_changed = state
        .stake
        .duties
        .subscribe(keys, payout, clock::machine_ms())
        .map_err(|error| DutyProblem::TooManyKeys.error(format!("{error}.")))?;
    if !has_changed {
        return Ok(());
    }
    let shared = state.stake.clone();
    let updated = state.chain.run(move |node, _| {
        let keys = Input::Keys(shared.duties.subscribed_keys());
        node.notify_engine(Millis(clock::now_ms()), keys)
    });
    updated.await.map_err(error::unavailable)
}

/// Waits for a duty after a cursor. Returns at once if this node has not reached the cursor, which
/// then is from an earlier run.
async fn wait_for_newer(
    state: &AppState,
    keys: &[SealKey],
    wants_seals: bool,
    after: u64,
    wait_ms: u64,
) {
    let duties = &state.stake.duties;
    let mut changes = duties.changes();
    if after > *changes.borrow_and_update() {
        return;
    }
    let newer = async {
        while duties.open(keys, wants_seals, clock::now_ms()).newest <= after {
            if changes.changed().await.is_err() {
                return;
            }
        }
    };
    tokio::select! {
        _ = timeout(Duration::from_millis(wait_ms), newer) => {}
        () = state.shutdown.stopping() => {}
    }
}

fn tip(state: &AppState) -> DutiesTip {
    let view = state.chain.view();
    DutiesTip {
        height: view.height.0,
        hash: block_hash(view.hash),
        initial_sync: is_syncing(state, &view),
    }
}

fn body(state: &AppState, slots: SlotSchedule, keys: &[SealKey], wants_seals: bool) -> Duties {
    let tip = tip(state);
    let duties = &state.stake.duties;
    let now_ms = clock::now_ms();
    // Correctness: the cursor is read before the duties, so that none is missed.
    let cursor = *duties.changes().borrow();
    let open = duties.open(keys, wants_seals, now_ms);
    Duties {
        chain_id: HashHex::from_bytes(state.chain_id.0),
        now_ms,
        slot_ms: slots.slot_ms,
        epoch_slots: slots.cycle_slots,
        cursor,
        seals: open.seals,
        votes: open.votes,
        tip,
    }
}
