//! `GET /tx/{txid}/merkleblock-proof`.

use axum::extract::{Path, State};
use synod_explorer_index::explore::{TxStatus, merkle_block};
use synod_primitives::hex;

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Get the Merkle proof of a transaction as in BIP37
///
/// The header and the part of the Merkle tree that leads to the transaction.
#[utoipa::path(
    get,
    path = "/tx/{txid}/merkleblock-proof",
    operation_id = "getTxMerkleBlockProof",
    tag = "esplora",
    params(("txid" = String, Path, description = "The transaction's id in hex.")),
    responses(
        (status = 200, description = "A `merkleblock` in hex.", body = String, content_type = "text/plain"),
        NotFound,
    ),
)]
pub(crate) async fn tx_merkleblock_proof(
    State(explorer): State<Explorer>,
    Path(id): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let missing = || Refusal::missing("Transaction not found or is unconfirmed");
    let view = snapshot.tx(parse::txid(&id)?).await?.ok_or_else(missing)?;
    let TxStatus::Confirmed { number, block, .. } = view.status else {
        return Err(missing());
    };
    let record = snapshot.block(block).await?.ok_or_else(missing)?;
    let txids = snapshot.txids(&record).await?;
    let proof = merkle_block(&record, &txids, number.position() as usize);
    Ok(Reply::text(hex::encode(proof), CachePolicy::Revalidate))
}
