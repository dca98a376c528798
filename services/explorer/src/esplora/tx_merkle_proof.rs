//! `GET /tx/{txid}/merkle-proof`.

use axum::extract::{Path, State};
use serde::Serialize;
use utoipa::ToSchema;

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// The Merkle proof of a transaction.
#[derive(Serialize, ToSchema)]
#[schema(as = MerkleProof)]
pub(crate) struct MerkleProofBody {
    /// The block's height.
    block_height: u32,
    /// The sibling hashes on the path from the leaf to the root.
    merkle: Vec<String>,
    /// The position in the block.
    pos: u32,
}

/// Get the Merkle proof of a transaction
///
/// In the format of the Electrum protocol's `blockchain.transaction.get_merkle`.
#[utoipa::path(
    get,
    path = "/tx/{txid}/merkle-proof",
    operation_id = "getTxMerkleProof",
    tag = "esplora",
    params(("txid" = String, Path, description = "The transaction's id in hex.")),
    responses(
        (status = 200, description = "The proof.", body = MerkleProofBody),
        NotFound,
    ),
)]
pub(crate) async fn tx_merkle_proof(
    State(explorer): State<Explorer>,
    Path(id): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let missing = || Refusal::missing("Transaction not found or is unconfirmed");
    let view = snapshot.tx(parse::txid(&id)?).await?.ok_or_else(missing)?;
    let proof = snapshot.branch_proof(&view).await?.ok_or_else(missing)?;
    let body = MerkleProofBody {
        block_height: proof.height,
        merkle: proof.branch.iter().map(ToString::to_string).collect(),
        pos: proof.position,
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
