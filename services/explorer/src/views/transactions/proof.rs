//! The proof of a payment.

use synod_api::HashHex;
use synod_api::proof::PaymentProof;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::{BlockHash, Txid};
use synod_seal::{Mode, Seal};
use synod_service::ApiError;

use super::page;
use crate::state::refusal::Refusal;
use crate::views::blocks::finalizers::seal_at;
use crate::views::{Views, certificates};

synod_service::problems! {
    /// Why a transaction has no proof.
    PaymentProofProblem {
        /// The transaction is neither in the chain nor in the mempool
        NotFound = 404 => "transaction-not-found",
        /// The transaction is not in a block yet
        Unconfirmed = 409 => "transaction-unconfirmed",
    }
}

pub(crate) async fn of_payment(explorer: &Views, txid: Txid) -> Result<PaymentProof, ApiError> {
    let network = explorer.network();
    let network = network
        .ok_or_else(|| ApiError::unavailable("The explorer has not reached its node yet."))?;
    let chain_id = HashHex::parse(&network.chain_id).map_err(ApiError::internal)?;
    let mut snapshot = explorer.snapshot().await.map_err(Refusal::from)?;
    let (block, mut proof) = inclusion(&mut snapshot, chain_id, txid).await?;
    if network.has_members() {
        let own = seal_at(&mut snapshot, proof.height)
            .await
            .map_err(Refusal::from)?;
        let next = seal_at(&mut snapshot, proof.height + 1)
            .await
            .map_err(Refusal::from)?;
        drop(snapshot);
        if own.is_some_and(|it| it.mode != Mode::Bootstrap) {
            certify(explorer, block, next.as_ref(), &mut proof).await?;
        }
    }
    Ok(proof)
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
    let found = page::inclusion(snapshot, &view)
        .await
        .map_err(Refusal::from)?;
    let (path, block) = found.ok_or_else(|| {
        let detail = format!("Transaction {txid} is not in a block yet, so it has no proof.");
        PaymentProofProblem::Unconfirmed.error(detail)
    })?;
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

/// Adds the members' certificate. The seal of the next block usually has it, and the node may have pruned that block.
async fn certify(
    explorer: &Views,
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
