//! `/control/v1/lease`: tests take turns on a network, and each finds it in the same state.

mod holder;

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use synod_api::control::{LeaseRequest, NetworkLease};
use synod_service::{ApiError, IdempotencyKeys, Json, Path, Token};

use self::holder::Holder;
use super::problems::ControlProblem;
use super::state::{ControlState, SnapshotOperation, SuiteCommand};
use crate::control::peers;
use crate::data_dir::snapshots;
use crate::failure::{Exit, Failure};
use crate::up::WrittenOptions;

/// The snapshot of the first lease since the network's start.
const FIRST_STATE: &str = "before-first-lease";
const DEFAULT_TTL_MS: u64 = 30_000;
const TTL_MS: std::ops::RangeInclusive<u64> = 1_000..=600_000;

/// What the network knows of its tests.
pub(super) struct Leases {
    /// The options of the network's start.
    options: WrittenOptions,
    holder: Holder,
    /// The snapshots that are not those of a test. It is set by the first lease.
    kept_snapshots: OnceLock<BTreeSet<String>>,
}

impl Leases {
    pub(super) fn new(options: WrittenOptions) -> Self {
        Self {
            options,
            holder: Holder::default(),
            kept_snapshots: OnceLock::new(),
        }
    }

    /// Refuses to delete the snapshot that each lease reverts to, as a test that cleans up might.
    pub(super) fn check_deletion(&self, snapshot: &str) -> Result<(), Failure> {
        if snapshot != FIRST_STATE || self.kept_snapshots.get().is_none() {
            return Ok(());
        }
        let message = format!("each test begins with the snapshot {FIRST_STATE}");
        Err(Failure::new(Exit::Refused, "leased", message)
            .hint("the next lease deletes the snapshots of a test; to begin with another state, restart the network"))
    }
}

/// Gives the network to a test.
#[utoipa::path(
    post, path = "/control/v1/lease", tag = "snapshots", operation_id = "takeLease",
    summary = "Take the network for a test",
    description = "Reverts the network to its state at the first lease since its start, and deletes the snapshots that were saved since. \
                   **That deletes every wallet and webhook that anybody has added since.** Until the lease is released or \
                   expires, no other is given. A lease does not restrict the other routes.",
    security(("bearer" = [])),
    request_body = LeaseRequest,
    responses((status = 200, description = "The lease", body = NetworkLease), ControlProblem)
)]
pub(super) async fn take(
    State(state): State<ControlState>,
    Extension(keys): Extension<IdempotencyKeys>,
    Json(request): Json<LeaseRequest>,
) -> Result<Json<NetworkLease>, ApiError> {
    let ttl = check(&state, &request).await?;
    let id = Token::generate().map_err(ApiError::internal)?;
    let (id, holder) = (id.reveal(), &state.leases().holder);
    holder.take(id, ttl, Instant::now())?;
    let reverted = revert(&state).await;
    // A kept response may describe blocks and payments that no longer exist.
    keys.forget();
    if let Err(failure) = reverted {
        holder.release(id)?;
        return Err(failure.into());
    }
    // The revert does not use up the test's time.
    Ok(Json(holder.renew(id, Instant::now())?))
}

/// Checks that the network suits a test and may be reverted; returns how long the lease lasts.
async fn check(state: &ControlState, request: &LeaseRequest) -> Result<Duration, Failure> {
    let usage = |message| Failure::new(Exit::Usage, "usage", message);
    let ttl_ms = request.ttl_ms.unwrap_or(DEFAULT_TTL_MS);
    if !TTL_MS.contains(&ttl_ms) {
        return Err(usage(format!(
            "ttl_ms must be {} to {}",
            TTL_MS.start(),
            TTL_MS.end()
        )));
    }
    let wanted = WrittenOptions::parse(&request.options).map_err(usage)?;
    let own = &state.leases().options;
    if !own.is_test() {
        let message = "the network was not started with --test, and a revert would delete the wallets of its users";
        return Err(Failure::new(Exit::Refused, "not-a-test-network", message)
            .hint("start a network for the tests with `synod up --test --listen ADDRESS`"));
    }
    if own.has_faults {
        let message = "the network was started with [faults], which a revert would end";
        return Err(Failure::new(Exit::Refused, "not-a-test-network", message)
            .hint("start it without them, and let each test make its own partitions and delays"));
    }
    let lacking = own.lacking(&wanted).join(" ");
    if !lacking.is_empty() {
        let message = format!("the test needs {lacking}, which the network was not started with");
        return Err(Failure::new(Exit::Refused, "options-differ", message)
            .hint("start the network with these options, written in the same way"));
    }
    let endpoints = crate::control::running_endpoints(&state.network()).await?;
    let token = endpoints
        .services
        .control
        .map(|it| it.token)
        .unwrap_or_default();
    if let Some(peer) = peers::find_outside(&state.nodes()?.list().nodes, &token, false).await? {
        let message =
            format!("{peer}, so others use this network, and that peer would not follow a revert");
        return Err(Failure::new(Exit::Refused, "outside-peer", message)
            .hint("stop that peer, which then counts for up to a minute; or start the network without --accept-peers"));
    }
    Ok(Duration::from_millis(ttl_ms))
}

/// Reverts to the state of the first lease. The first test gets a revert too, so that it finds what later ones do.
async fn revert(state: &ControlState) -> Result<(), Failure> {
    let (data, leases) = (state.data(), state.leases());
    let saved = snapshots::list(data)?
        .snapshots
        .into_iter()
        .map(|it| it.name);
    let mut saved = BTreeSet::from_iter(saved);
    let has_first_state = saved.remove(FIRST_STATE);
    let order = async |operation| {
        state
            .order(|reply| SuiteCommand::Snapshot(operation, reply))
            .await
    };
    if leases.kept_snapshots.get().is_none() {
        // A kept network has that of its last start, which lacks what has been set up since.
        if has_first_state {
            snapshots::delete(data, FIRST_STATE)?;
        }
        order(SnapshotOperation::Save(FIRST_STATE.to_owned())).await?;
    }
    let kept = leases.kept_snapshots.get_or_init(|| saved.clone());
    order(SnapshotOperation::Revert(FIRST_STATE.to_owned())).await?;
    saved
        .difference(kept)
        .try_for_each(|it| snapshots::delete(data, it))
}

/// Extends a lease.
#[utoipa::path(
    put, path = "/control/v1/lease/{id}", tag = "snapshots", operation_id = "renewLease",
    summary = "Renew a lease",
    description = "The lease then lasts for its `ttl_ms` again. One that has expired is renewed too, unless another test \
                   has taken the network.",
    security(("bearer" = [])),
    params(("id" = String, Path, description = "The lease's id", example = "5f1c0e9a7b3d4c62a8e1f0b2d7c69e435f1c0e9a7b3d4c62a8e1f0b2d7c69e43")),
    responses((status = 200, description = "The lease", body = NetworkLease), ControlProblem)
)]
pub(super) async fn renew(
    State(state): State<ControlState>,
    Path(id): Path<String>,
) -> Result<Json<NetworkLease>, ApiError> {
    Ok(Json(state.leases().holder.renew(&id, Instant::now())?))
}

/// Ends a lease.
#[utoipa::path(
    delete, path = "/control/v1/lease/{id}", tag = "snapshots", operation_id = "releaseLease",
    summary = "Release a lease",
    description = "Lets the next test take the network. Until then the network stays as this test has left it.",
    security(("bearer" = [])),
    params(("id" = String, Path, description = "The lease's id", example = "5f1c0e9a7b3d4c62a8e1f0b2d7c69e435f1c0e9a7b3d4c62a8e1f0b2d7c69e43")),
    responses((status = 204, description = "It has ended"), ControlProblem)
)]
pub(super) async fn release(
    State(state): State<ControlState>,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    state.leases().holder.release(&id)?;
    Ok(StatusCode::NO_CONTENT)
}
