//! `GET /v1/transactions/{txid}/proof`.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::proof::PaymentProof;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::{BlockHash, Txid};
use synod_seal::{Mode, Seal, find_seal};
use synod_service::{ApiError, Json, Path};

use super::certificates;
use crate::state::Explorer;
use crate::state::refusal::Refusal;

synod_service::problems! {
    /// Why a transaction has no proof.
    PaymentProofProblem {
        /// The transaction is neither in the chain nor in the mempool
        NotFound = 404 => "transaction-not-found",
        /// The transaction is not in a block yet
        Unconfirmed = 409 => "transaction-unconfirmed",
    }
}

/// Get the proof of a payment
///
/// A file that `synod-node check-payment` verifies. It discloses all outputs of the transaction, including the change, and
/// contains no other transaction.
#[utoipa::path(
    get,
    path = "/v1/transactions/{txid}/proof",
    operation_id = "getPaymentProof",
    tag = "synod",
    params(("txid" = String, Path, description = "The id of a confirmed transaction.", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses((status = 200, description = "The proof.", body = PaymentProof), PaymentProofProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Explorer>,
    Path(txid): Path<String>,
) -> Result<Json<PaymentProof>, ApiError> {
    let txid: Txid = txid.parse().map_err(|_| {
        ApiError::bad_request("`txid` must be 64 hexadecimal digits.").with("field", "txid")
    })?;
    let network = explorer.follower.network();
    let network = network
        .ok_or_else(|| ApiError::unavailable("The explorer has not reached its node yet."))?;
    let chain_id = HashHex::parse(&network.chain_id).map_err(ApiError::internal)?;
    let mut snapshot = explorer.snapshot().await.map_err(Refusal::from)?;
    let (block, mut proof) = inclusion(&mut snapshot, chain_id, txid).await?;
    if network.has_members() {
        let own = seal_at(&mut snapshot, proof.height).await?;
        let next = seal_at(&mut snapshot, proof.height + 1).await?;
        drop(snapshot);
        if own.is_some_and(|it| it.mode != Mode::Bootstrap) {
            certify(&explorer, block, next.as_ref(), &mut proof).await?;
        }
    }
    Ok(Json(proof))
}

/// Returns a transaction's block, and its proof without a certificate.
async fn inclusion(
    snapshot: &mut Snapshot,
    chain_id: HashHex,
    txid: Txid,
) -> Result<(BlockHash, PaymentProof), ApiError> {
    let view = snapshot.tx(txid).await.map_err(Refusal::from)?;
    let view = view.ok_or_else(|| {
        let detail = format!("Transaction {txid} is neither in the chain nor in the mempool.");
        PaymentProofProblem::NotFound
            .error(detail)
            .with_hint("After a fee bump, use the id of the transaction that confirmed.")
    })?;
    let path = snapshot.branch_proof(&view).await.map_err(Refusal::from)?;
    let path = path.ok_or_else(|| {
        let detail = format!("Transaction {txid} is not in a block yet, so it has no proof.");
        PaymentProofProblem::Unconfirmed.error(detail)
    })?;
    let block = snapshot
        .reader
        .block_at(path.height)
        .await
        .map_err(Refusal::from)?;
    let block = block.ok_or_else(|| ApiError::internal("a confirmed transaction has no block"))?;
    let siblings = path
        .branch
        .iter()
        .map(|it| HashHex::from_internal(it.to_bytes()));
    let proof = PaymentProof::new(
        chain_id,
        view.transaction.encode_stripped().into(),
        path.position,
        siblings.collect(),
        block.header.encode()[..].into(),
        path.height,
    );
    Ok((block.hash, proof))
}

async fn seal_at(snapshot: &mut Snapshot, height: u32) -> Result<Option<Seal>, Refusal> {
    let coinbase = snapshot.coinbases_up_to(height, 1).await?.pop();
    Ok(coinbase.and_then(|(_, it)| find_seal(&it).ok()))
}

/// Adds the members' certificate. The seal of the next block usually has it, and the node may have pruned that block.
async fn certify(
    explorer: &Explorer,
    block: BlockHash,
    next: Option<&Seal>,
    proof: &mut PaymentProof,
) -> Result<(), ApiError> {
    let stored = next.and_then(|it| it.sections.certificate());
    let signed_height = if let Some(certificate) = stored.filter(|it| it.hash == block) {
        proof.certificate = Some(certificate.encode().into());
        proof.height
    } else {
        let found = certificates::fetch(explorer, block).await?;
        let found = found.and_then(|it| Some((it.proof, it.certificate?)));
        let (encoded, certificate) = found.ok_or_else(|| {
            ApiError::unavailable("The node lacks the members' signatures on the block; try again.")
        })?;
        proof.certificate = Some(encoded);
        proof.later_headers = certificate.headers;
        certificate.block.height
    };
    proof.member_changes = certificates::changes_below(explorer, signed_height).await?;
    Ok(())
}
