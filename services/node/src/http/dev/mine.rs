//! `POST /dev/v1/mine`.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::node::dev::MAX_DEV_BLOCKS;
use synod_api::node::{DevMine, DevMined};
use synod_service::{ApiError, Json};

use super::decide::decide_up_to;
use crate::http::error;
use crate::http::problems::PayoutProblem;
use crate::http::render::block_hash;
use crate::mining::mine;
use crate::mining::payout_script;
use crate::state::AppState;

/// Mines blocks at once.
#[utoipa::path(
    post, path = "/dev/v1/mine", tag = "dev", operation_id = "mineBlocks",
    summary = "Mine blocks",
    description = "Mines blocks on the tip with the transactions of the mempool; all are durable \
                   when the response comes. On a network with real difficulty this takes long, \
                   since only one thread is used. In a permissioned network this node proposes that many \
                   blocks without waiting; send the request to all members. `payout` is ignored there. \
                   Does not exist under `pos` and `dpos`.",
    request_body = DevMine,
    responses(
        (status = 200, description = "The blocks, lowest first", body = DevMined),
        PayoutProblem,
    )
)]
pub(crate) async fn mine_blocks(
    State(state): State<AppState>,
    Json(request): Json<DevMine>,
) -> Result<Json<DevMined>, ApiError> {
    if !(1..=MAX_DEV_BLOCKS).contains(&request.blocks) {
        return Err(ApiError::bad_request(format!(
            "blocks must be 1 to {MAX_DEV_BLOCKS}."
        )));
    }
    let count = request.blocks;
    if state.spec.consensus.engine.kind().has_members {
        let blocks = decide(&state, count).await?;
        return Ok(Json(DevMined { blocks }));
    }
    let script = payout_script(&request.payout)?;
    let extra_nonce = match state.extra_nonce {
        Some(fixed) => fixed,
        None => getrandom::u64().map_err(ApiError::internal)?,
    };
    let mined = state
        .chain
        .run(move |node, now| mine(node, count, (&script, extra_nonce), now));
    match mined.await.map_err(error::unavailable)? {
        Ok(blocks) => Ok(Json(DevMined {
            blocks: blocks.into_iter().map(block_hash).collect(),
        })),
        Err(refusal) => Err(error::refused(refusal)),
    }
}

/// Lets the members decide on blocks although nothing waits for one; returns those that this node has then.
async fn decide(state: &AppState, count: u32) -> Result<Vec<HashHex>, ApiError> {
    let first = state.chain.view().height;
    decide_up_to(state, first.0.saturating_add(count)).await?;
    let hashes = state.chain.query(move |node, _| {
        let records = node.chain().active_headers(first.next(), count)?;
        Ok(records
            .iter()
            .map(|record| block_hash(record.hash))
            .collect())
    });
    hashes.await.map_err(error::unavailable)
}
