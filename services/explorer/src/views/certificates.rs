//! What the proofs of records and payments need from the node.

use std::time::Duration;

use synod_api::node::{DecidedChange, FinalityProof};
use synod_primitives::BlockHash;
use synod_service::ApiError;

use crate::views::Views;

/// How often, and at which interval, a certificate is requested while the members' signatures are in transit.
const CERTIFICATE_ATTEMPTS: usize = 40;
const CERTIFICATE_INTERVAL: Duration = Duration::from_millis(50);

/// Returns the finality certificate of a block, if the node has one.
pub(crate) async fn fetch(
    explorer: &Views,
    block: BlockHash,
) -> Result<Option<FinalityProof>, ApiError> {
    for _ in 0..CERTIFICATE_ATTEMPTS {
        match explorer.state.node.finality_proof(block).await {
            Ok(found) if found.proof.as_bytes().is_empty() => {
                tokio::time::sleep(CERTIFICATE_INTERVAL).await;
            }
            Ok(found) => return Ok(Some(found)),
            Err(error) if matches!(error.status(), Some(404 | 409)) => break,
            Err(_) => {
                return Err(ApiError::unavailable(
                    "The node, which has the finality certificate, is unreachable.",
                ));
            }
        }
    }
    Ok(None)
}

/// Returns the membership changes that lead to the members of a height.
pub(crate) async fn changes_below(
    explorer: &Views,
    height: u32,
) -> Result<Vec<DecidedChange>, ApiError> {
    match explorer.state.node.member_history().await {
        Ok(history) => Ok(history
            .items
            .into_iter()
            .filter(|change| change.height < height)
            .collect()),
        Err(_) => Err(ApiError::unavailable(
            "The node has not returned the membership changes; try again.",
        )),
    }
}
