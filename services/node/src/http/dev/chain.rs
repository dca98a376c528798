//! `POST /dev/v1/chain/invalidate` and `/reconsider`.

use std::sync::atomic::Ordering;

use axum::extract::State;
use axum::http::StatusCode;
use serde::Deserialize;
use synod_api::node::DevHash;
use synod_node_core::{Node, NodeError, StorageError};
use synod_primitives::BlockHash;
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use crate::http::error;
use crate::http::problems::DevProblem;
use crate::state::AppState;

/// The query of an invalidation.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct InvalidateQuery {
    /// The number of invalidated blocks, from the tip down, whose transactions return to the mempool; by default all.
    refill_blocks: Option<usize>,
}

/// Treats a block and its descendants as invalid.
#[utoipa::path(
    post, path = "/dev/v1/chain/invalidate", tag = "dev", operation_id = "invalidateBlock",
    summary = "Invalidate a block",
    description = "Treats a block and its descendants as invalid; the chain moves to the best \
                   other branch.",
    params(InvalidateQuery),
    request_body = DevHash,
    responses(
        (status = 204, description = "Done"),
        DevProblem,
    )
)]
pub(crate) async fn invalidate_block(
    State(state): State<AppState>,
    Query(query): Query<InvalidateQuery>,
    Json(request): Json<DevHash>,
) -> Result<StatusCode, ApiError> {
    if let Some(dev) = &state.dev {
        let height = state.chain.view().height.0;
        dev.abandoned_height.store(height, Ordering::Relaxed);
    }
    let blocks = query.refill_blocks.unwrap_or(usize::MAX);
    run_on_block(&state, request, move |node, hash, now| {
        node.invalidate_and_refill(hash, blocks, now)
    })
    .await
}

/// Forgets that a block was found invalid.
#[utoipa::path(
    post, path = "/dev/v1/chain/reconsider", tag = "dev", operation_id = "reconsiderBlock",
    summary = "Reconsider a block",
    description = "Clears the invalid status of a block, its ancestors and its descendants.",
    request_body = DevHash,
    responses(
        (status = 204, description = "Done"),
        DevProblem,
    )
)]
pub(crate) async fn reconsider_block(
    State(state): State<AppState>,
    Json(request): Json<DevHash>,
) -> Result<StatusCode, ApiError> {
    if let Some(dev) = &state.dev {
        dev.abandoned_height.store(0, Ordering::Relaxed);
    }
    run_on_block(&state, request, Node::reconsider).await
}

async fn run_on_block(
    state: &AppState,
    request: DevHash,
    action: impl FnOnce(&mut Node, BlockHash, u64) -> Result<(), NodeError> + Send + 'static,
) -> Result<StatusCode, ApiError> {
    let hash = BlockHash::from_bytes(request.hash.to_internal());
    let result = state
        .chain
        .run(move |node, now| match action(node, hash, now) {
            Ok(()) => Ok(Ok(())),
            Err(NodeError::Refused(refusal)) => Ok(Err(refusal)),
            Err(NodeError::Storage(error)) => Err::<_, StorageError>(error),
        });
    match result.await.map_err(error::unavailable)? {
        Ok(()) => Ok(StatusCode::NO_CONTENT),
        Err(refusal) => Err(error::refused(refusal)),
    }
}
