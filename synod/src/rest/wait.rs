//! `POST /control/v1/wait`.

use std::time::Duration;

use axum::extract::State;
use serde::{Deserialize, Serialize};
use synod_api::HashHex;
use synod_api::control::WaitFor;
use synod_service::{ApiError, Json, Query};
use utoipa::{IntoParams, ToSchema};

use super::problems::{ControlProblem, body};
use super::state::ControlState;
use crate::control::wait::{self, WaitArgs, WaitTarget};
use crate::failure::{Exit, Failure};

/// The default timeout, the same as on the command line.
const TIMEOUT: Duration = Duration::from_secs(600);

/// What was waited for.
// The fields of `synod_api::control::Reached`, which cannot gain one without breaking its users, and `left_out`.
#[derive(Serialize, Deserialize, ToSchema)]
pub(super) struct Reached {
    /// The height of the block; none while a transaction is unconfirmed.
    height: Option<u32>,
    /// The hash of the tip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hash: Option<HashHex>,
    /// The transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    txid: Option<HashHex>,
    /// Its confirmations on the node that has the fewest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    confirmations: Option<u32>,
    /// The block that it is in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    block_hash: Option<HashHex>,
    /// The nodes that were not waited for, since they are stopped, paused or on another side of a partition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    left_out: Vec<String>,
}

/// How a transaction is waited for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct WaitOptions {
    /// Also accept a fee bump of `txid` that the wallet service knows; the response then has its txid.
    #[serde(default)]
    follow_bumps: bool,
}

/// Waits for the whole network.
#[utoipa::path(
    post, path = "/control/v1/wait", tag = "network", operation_id = "waitForNetwork",
    summary = "Wait for the whole network",
    description = "Responds when the explorer and all nodes have reached the requested state, except those in `left_out`.",
    security(("bearer" = [])),
    params(WaitOptions),
    request_body = WaitFor,
    responses((status = 200, description = "What was reached", body = Reached), ControlProblem)
)]
pub(super) async fn wait(
    State(state): State<ControlState>,
    Query(options): Query<WaitOptions>,
    Json(request): Json<WaitFor>,
) -> Result<Json<Reached>, ApiError> {
    let named = [
        request.height.is_some(),
        request.txid.is_some(),
        request.is_final,
    ];
    let named = named.into_iter().filter(|it| *it).count();
    if named > 1 || (request.confirmations.is_some() && request.txid.is_none()) {
        let message = "specify one of height, txid (with confirmations) and final";
        return Err(Failure::new(Exit::Usage, "usage", message).into());
    }
    let args = WaitArgs {
        target: WaitTarget {
            height: request.height,
            tx: request.txid.map(Into::into),
            synced: named == 0,
            is_final: request.is_final,
        },
        conf: request.confirmations.unwrap_or(1),
        follow_bumps: options.follow_bumps,
        timeout: request.timeout_ms.map_or(TIMEOUT, Duration::from_millis),
        network: state.network().beside_steps(),
    };
    body(wait::run(&args).await)
}
