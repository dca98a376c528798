//! `POST /v1/blocks`.

use axum::extract::State;
use axum::http::StatusCode;
use bytes::Bytes;
use synod_api::HashHex;
use synod_api::node::{MAX_BLOCK_BYTES, SubmitBlock, SubmitStatus};
use synod_node_core::{Accepted, Durability, Placement};
use synod_primitives::BlockHash;
use synod_service::{ApiError, Json, RawOrHex};

use crate::damage;
use crate::http::error;
use crate::http::problems::BadBlock;
use crate::state::AppState;

/// Submits a block.
#[utoipa::path(
    post, path = "/v1/blocks", tag = "blocks", operation_id = "submitBlock",
    summary = "Submit a block",
    description = "Submits a block, raw or in hex. The response comes when the tip is updated and \
                   everything is durable. A block that breaks a consensus rule is rejected with \
                   422 and Bitcoin Core's reject string, and with `known` if it was rejected \
                   before. A duplicate replaces the stored block if that is damaged.",
    request_body(content((Vec<u8> = "application/octet-stream"), (String = "text/plain"))),
    responses(
        (status = 200, description = "The block was accepted", body = SubmitBlock),
        BadBlock,
    )
)]
pub(crate) async fn submit_block(
    State(state): State<AppState>,
    RawOrHex(raw): RawOrHex,
) -> Result<Json<SubmitBlock>, ApiError> {
    if raw.len() > MAX_BLOCK_BYTES {
        let detail = format!("A block is at most {MAX_BLOCK_BYTES} bytes.");
        return Err(ApiError::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            "body-too-large",
            detail,
        ));
    }
    let submitted = submit(&state, raw.clone()).await?;
    if submitted.status == SubmitStatus::Duplicate {
        let hash = BlockHash::from_bytes(submitted.hash.to_internal());
        let damaged = damage::find_damaged(&state.reader, hash).await;
        if let Some(record) = damaged.map_err(error::store)? {
            damage::replace_block(&state, &record, &raw).await?;
        }
    }
    Ok(Json(submitted))
}

/// Submits a block to the chain thread.
pub(crate) async fn submit(state: &AppState, raw: Bytes) -> Result<SubmitBlock, ApiError> {
    let verdict = state
        .chain
        .run(move |node, now| Ok(node.submit_blocks(&[raw], now, Durability::Synced)?.pop()))
        .await
        .map_err(error::unavailable)?;
    match verdict {
        Some(Ok(accepted)) => Ok(body(&accepted)),
        Some(Err(refusal)) => Err(error::refused(refusal)),
        None => Err(ApiError::internal("a block has no validation result")),
    }
}

fn body(accepted: &Accepted) -> SubmitBlock {
    SubmitBlock {
        hash: HashHex::from_internal(accepted.hash.to_bytes()),
        status: match accepted.placement {
            Placement::Active => SubmitStatus::Active,
            Placement::Side => SubmitStatus::Side,
            Placement::Duplicate => SubmitStatus::Duplicate,
            Placement::Orphan => SubmitStatus::Orphan,
        },
        height: accepted.height.map(|height| height.0),
    }
}
