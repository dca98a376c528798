//! `GET /v1/blocks/{hash}/finality`.

use axum::extract::State;
use synod_api::node::FinalityProof;
use synod_api::{HashHex, HexBytes};
use synod_service::{ApiError, Json};

use super::path::BlockPath;
use super::{certificate, load};
use crate::http::error;
use crate::http::members::history::decided_changes;
use crate::http::problems::ProofProblem;
use crate::state::AppState;

/// Returns the proof that a block is final.
#[utoipa::path(
    get, path = "/v1/blocks/{hash}/finality", tag = "blocks", operation_id = "getFinality",
    summary = "Get the proof that a block is final",
    description = "The certificate that proves that the block can never be reverted. Under proof \
                   of work there is none, since blocks are never final. In a permissioned network \
                   it is the block's height in 4 bytes, its hash, the round in 4 bytes, one byte, the number of \
                   signatures, and for each the member's key and the signature; `synod-node \
                   check-finality` checks it offline. It is empty while the members' \
                   signatures on the last block are still in transit.",
    params(("hash" = HashHex, Path, description = "The block's hash", example = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206")),
    responses(
        (status = 200, description = "The proof", body = FinalityProof),
        ProofProblem,
    )
)]
pub(crate) async fn get_finality(
    State(state): State<AppState>,
    BlockPath(hash): BlockPath,
) -> Result<Json<FinalityProof>, ApiError> {
    let located = load::by_hash(&state, hash).await?;
    let height = located.record.height;
    let found = state
        .chain
        .query(|node, _| Ok(node.chain().finality().cloned()));
    let found = found.await.map_err(error::unavailable)?;
    let found = found.filter(|(block, _)| located.is_active && height <= block.height);
    let engine = state.spec.consensus.engine.kind();
    let block = (height, located.record.hash);
    let is_decided = engine.has_members && height > state.spec.bootstrap_height();
    let certificate = match &found {
        Some(_) if is_decided => certificate::find(&state, block).await?,
        _ => None,
    };
    let Some((_, proof)) = found else {
        let detail = format!("The block at {height} is not final.");
        return Err(ProofProblem::NotFinal.error(detail));
    };
    let mut changes = Vec::new();
    if let Some((certificate, _)) = &certificate {
        changes = decided_changes(&state).await?;
        changes.retain(|change| change.height < certificate.height.0);
    }
    let finality = FinalityProof {
        hash,
        height: height.0,
        engine: engine.name.to_owned(),
        proof: match &certificate {
            Some((certificate, _)) => HexBytes::from(&certificate.encode()[..]),
            None if is_decided => HexBytes::default(),
            None => HexBytes::from(&proof[..]),
        },
        certificate: certificate.map(|(_, body)| body),
        member_changes: changes,
    };
    Ok(Json(finality))
}
