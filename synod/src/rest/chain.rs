//! `POST /control/v1/mine` and `/reorg`.

use axum::Extension;
use axum::extract::State;
use futures_util::FutureExt as _;
use serde::Deserialize;
use synod_api::control::{MineNetworkBlocks, NetworkBlocks, ReplaceBlocks, ReplacedBlocks};
use synod_api::miner::MAX_MINE_BLOCKS;
use synod_service::{ApiError, Json, Query};
use tokio_util::sync::CancellationToken;
use utoipa::IntoParams;

use super::effects;
use super::problems::{ControlProblem, check_range};
use super::state::ControlState;
use crate::control::mine;
use crate::control::reorg::{self, MAX_DEPTH};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct MineOptions {
    /// Stop mining when the connection closes. A request with an idempotency key always runs to its end.
    #[serde(default)]
    cancel_on_disconnect: bool,
    /// Mine on until the last of the requested blocks is final; under `pow`, until it has six confirmations. The
    /// response lists all blocks. The code `finality-stopped` means that five epochs or rounds were not enough.
    #[serde(default)]
    until_final: bool,
}

/// Mines blocks.
#[utoipa::path(
    post, path = "/control/v1/mine", tag = "network", operation_id = "mineNetworkBlocks",
    summary = "Mine blocks",
    description = "Mines blocks with the payments that wait in the mempools of all nodes. The response is sent when \
                   all nodes and the explorer have the last one.",
    params(MineOptions),
    security(("bearer" = [])),
    request_body = MineNetworkBlocks,
    responses((status = 200, description = "The blocks", body = NetworkBlocks), ControlProblem)
)]
pub(super) async fn mine(
    State(state): State<ControlState>,
    Extension(disconnected): Extension<CancellationToken>,
    Query(options): Query<MineOptions>,
    Json(request): Json<MineNetworkBlocks>,
) -> Result<Json<NetworkBlocks>, ApiError> {
    check_range("blocks", request.blocks, MAX_MINE_BLOCKS)?;
    let cancelled = match options.cancel_on_disconnect {
        true => disconnected,
        false => CancellationToken::new(),
    };
    let settle = || effects::send_and_publish(&state, false).boxed();
    let job = mine::Job {
        request: &request,
        until_final: options.until_final,
        explorer: state.explorer(),
        miner: state.miner(),
        settle: &settle,
        cancelled: &cancelled,
    };
    Ok(Json(mine::execute(&state.network(), &job).await?))
}

/// Replaces the last blocks.
#[utoipa::path(
    post, path = "/control/v1/reorg", tag = "network", operation_id = "replaceBlocks",
    summary = "Replace the last blocks",
    description = "Makes a longer competing branch, to which all nodes reorganize; final blocks are refused. The \
                   response is sent when all nodes and the explorer have its last block.",
    security(("bearer" = [])),
    request_body = ReplaceBlocks,
    responses((status = 200, description = "Both branches", body = ReplacedBlocks), ControlProblem)
)]
pub(super) async fn reorg(
    State(state): State<ControlState>,
    Json(request): Json<ReplaceBlocks>,
) -> Result<Json<ReplacedBlocks>, ApiError> {
    check_range("depth", request.depth, MAX_DEPTH)?;
    Ok(Json(reorg::execute(&state.network(), &request).await?))
}
