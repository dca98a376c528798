//! `GET /v1/blocks/{hash}/spent`.

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use synod_api::HashHex;
use synod_api::node::coins::SpentCoins;
use synod_service::{ApiError, Json};

use super::load;
use super::lookup::LocatedBlock;
use super::path::BlockPath;
use crate::http::problems::{BlockProblem, SpentProblem};
use crate::http::render;
use crate::long_reads::MAX_INLINE_BYTES;
use crate::state::AppState;

/// Returns the coins that a block spent.
#[utoipa::path(
    get, path = "/v1/blocks/{hash}/spent", tag = "blocks", operation_id = "getSpentCoins",
    summary = "List the coins that a block spent",
    description = "The outputs that the inputs of a block spend, with the heights at which they \
                   were created: the block's undo data.",
    params(("hash" = HashHex, Path, description = "The block's hash", example = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206")),
    responses(
        (status = 200, description = "The coins", body = SpentCoins, example = json!({"coins": []})),
        BlockProblem,
        SpentProblem,
    )
)]
pub(crate) async fn get_spent_coins(
    State(state): State<AppState>,
    BlockPath(hash): BlockPath,
) -> Result<Response, ApiError> {
    let located = load::by_hash(&state, hash).await?;
    let raw = load::raw_undo(&state, &located).await?;
    let is_long = raw.as_ref().is_some_and(|it| it.len() > MAX_INLINE_BYTES);
    let response = respond(state.clone(), located, raw);
    state.long_reads.conversions.run_if(is_long, response).await
}

async fn respond(
    state: AppState,
    located: LocatedBlock,
    raw: Option<Bytes>,
) -> Result<Response, ApiError> {
    let hash = located.record.hash;
    let Some(undo) = load::decode_undo(&located, raw.as_deref())? else {
        // A block that is missing or pruned has an error of its own.
        load::raw(&state, hash).await?;
        let detail = format!("Block {hash} was never connected, so its inputs are not known.");
        return Err(SpentProblem::NotConnected.error(detail));
    };
    let coins = undo.coins().iter().map(render::coin).collect();
    Ok(Json(SpentCoins { coins }).into_response())
}
