//! `/control/v1/lease`: tests take turns on a network, and each finds it in the same state.

mod holder;

use std::time::{Duration, Instant};

use axum::Extension;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use synod_api::control::{LeaseRequest, NetworkLease};
use synod_service::extract::read_body;
use synod_service::{ApiError, IdempotencyKeys, Json, Path, Token};
use utoipa_axum::router::UtoipaMethodRouter;

use self::holder::Holder;
use super::problems::ControlProblem;
use super::state::{ControlState, SnapshotOperation, SuiteCommand};
use crate::control::peers;
use crate::data_dir::snapshots;
use crate::data_dir::snapshots::first_lease::{Leased, SNAPSHOT as FIRST_STATE};
use crate::failure::{Exit, Failure};
use crate::up::WrittenOptions;

const DEFAULT_TTL_MS: u64 = 30_000;
const TTL_MS: std::ops::RangeInclusive<u64> = 1_000..=600_000;

/// What the network knows of its tests.
pub(super) struct Leases {
    /// The options of the network's start.
    options: WrittenOptions,
    holder: Holder,
}

impl Leases {
    pub(super) fn new(options: WrittenOptions) -> Self {
        Self {
            options,
            holder: Holder::default(),
        }
    }
}

/// Deletes a snapshot, unless later tests would miss it, as after a test that cleans up.
pub(super) fn delete_snapshot(state: &ControlState, name: &str) -> Result<(), Failure> {
    let data = state.data();
    let Some(mut leased) = Leased::load(data)? else {
        return snapshots::delete(data, name);
    };
    let is_kept = leased.snapshots.remove(name);
    let is_in_test = state.leases().holder.check_free(Instant::now()).is_err();
    if name == FIRST_STATE || (is_kept && is_in_test) {
        let message = format!("each test begins with the snapshot {name}");
        return Err(Failure::new(Exit::Refused, "leased", message)
            .hint("the next lease deletes the snapshots of a test; to begin with another state, restart the network"));
    }
    snapshots::delete(data, name)?;
    Ok(leased.store(data)?)
}

/// Refuses a lease of a network that is in use before it queues as a step, so that a test that waits does not slow down
/// the one that runs.
pub(super) fn if_free(
    (schemas, paths, router): UtoipaMethodRouter<ControlState>,
) -> UtoipaMethodRouter<ControlState> {
    (
        schemas,
        paths,
        router.route_layer(from_fn(refuse_if_leased)),
    )
}

async fn refuse_if_leased(
    Extension(state): Extension<ControlState>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    if let Err(leased) = state.leases().holder.check_free(Instant::now()) {
        // A client that is still sending would see a closed connection instead of the refusal.
        read_body(request).await?;
        return Err(leased.into());
    }
    Ok(next.run(request).await)
}

/// Gives the network to a test.
#[utoipa::path(
    post, path = "/control/v1/lease", tag = "snapshots", operation_id = "takeLease",
    summary = "Take the network for a test",
    description = "Reverts the network to its state at the first lease since its start, including which wallets are locked, \
                   and deletes the snapshots that were saved since. Its next start with `--test` does the same. \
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
    let data = state.data();
    let order = async |operation| {
        state
            .order(|reply| SuiteCommand::Snapshot(operation, reply))
            .await
    };
    let leased = if let Some(leased) = Leased::load(data)? {
        leased
    } else {
        let saved = snapshots::list(data)?.snapshots.into_iter();
        let mut leased = Leased {
            snapshots: saved.map(|it| it.name).collect(),
        };
        // A kept network has that of its last start, which lacks what has been set up since.
        if leased.snapshots.remove(FIRST_STATE) {
            snapshots::delete(data, FIRST_STATE)?;
        }
        order(SnapshotOperation::Save(FIRST_STATE.to_owned())).await?;
        leased.store(data)?;
        leased
    };
    order(SnapshotOperation::Revert(FIRST_STATE.to_owned())).await?;
    leased.delete_other_snapshots(data)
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
