//! `POST /dev/v1/blocks`.

use std::sync::Arc;

use axum::extract::State;
use synod_api::HexBytes;
use synod_api::node::MAX_BLOCK_BYTES;
use synod_api::node::dev_block::{DevBlock, DevBlockMined};
use synod_node_core::{BlockTemplate, Node, Refusal, StorageError};
use synod_primitives::{Block, Script};
use synod_service::{ApiError, Json, body_limit, idempotent, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::http::error;
use crate::http::problems::BadTransaction;
use crate::http::render::block_hash;
use crate::http::submit::decode_transaction;
use crate::locks::read;
use crate::mining::{search, search_unknown, submit_blocks};
use crate::state::AppState;

/// The transactions of a full block in hex, with the JSON around each.
const MAX_BODY_BYTES: usize = 2 * MAX_BLOCK_BYTES + (1 << 20);

pub(super) fn routes() -> OpenApiRouter<AppState> {
    let routes = OpenApiRouter::new().routes(idempotent(routes!(mine_block)));
    routes.layer(body_limit(MAX_BODY_BYTES))
}

/// Mines one block with chosen contents.
#[utoipa::path(
    post, path = "/dev/v1/blocks", tag = "dev", operation_id = "mineBlock",
    summary = "Mine a block with chosen transactions",
    description = "Mines one block on the tip that pays to any script and has exactly the given \
                   transactions, which need not be standard or in the mempool. An invalid block \
                   is not stored. Exists only under the engine `pow`.",
    request_body = DevBlock,
    responses((status = 200, description = "The block", body = DevBlockMined), BadTransaction)
)]
pub(crate) async fn mine_block(
    State(state): State<AppState>,
    Json(request): Json<DevBlock>,
) -> Result<Json<DevBlockMined>, ApiError> {
    let decode = |it: HexBytes| decode_transaction(&it.0.into());
    let transactions = request.transactions;
    let transactions = transactions.map(|all| all.into_iter().map(decode).collect());
    let transactions: Option<Vec<_>> = transactions.transpose()?;
    let (script, dry_run) = (Script::new(request.payout_script.0), request.dry_run);
    let extra_nonce = state.extra_nonce.map_or_else(getrandom::u64, Ok);
    let extra_nonce = extra_nonce.map_err(ApiError::internal)?;
    let mined = state.chain.run(move |node, now| {
        let template = match transactions {
            Some(transactions) => node.template_with(script, transactions, now),
            None => node.template(script, now),
        };
        mine(node, (&template, extra_nonce), dry_run, now)
    });
    let mined = mined.await.map_err(error::unavailable)?;
    let block = mined.map_err(error::refused)?;
    Ok(Json(DevBlockMined {
        hash: block_hash(block.hash()),
        raw: HexBytes::from(block.raw().as_ref()),
    }))
}

fn mine(
    node: &mut Node,
    (template, extra_nonce): (&BlockTemplate, u64),
    dry_run: bool,
    now: u64,
) -> Result<Result<Arc<Block>, Refusal>, StorageError> {
    let block = search_unknown(node, template, extra_nonce);
    let block = Arc::new(block.unwrap_or_else(|| search(template)));
    let (mempool, tested) = (node.mempool(), Arc::clone(&block));
    let mut result = node.chain_mut().test_block(tested, now, &*read(&mempool))?;
    if result.is_ok() && !dry_run {
        result = submit_blocks(node, std::slice::from_ref(block.raw()), now)?;
    }
    Ok(result.map(|()| block))
}
