//! `GET /v1/stores/{store}/record`.

use axum::extract::State;
use synod_api::node::DecidedChange;
use synod_api::records::{FullRecord, InclusionProof, RecordProof, RecordQuery};
use synod_primitives::Header;
use synod_service::{ApiError, Json, Path, Query};

use super::consistency::{BarrierProblem, FinalityProblem, open_store};
use super::{StoreProblem, check_key, failed};
use crate::truncation::{TruncatedHeader, truncated_header};
use crate::views::Views;
use crate::views::certificates;

synod_service::problems! {
    /// Why there is no record or no proof.
    RecordProblem {
        /// The key was never written, or is deleted
        NotFound = 404 => "record-not-found",
        /// A pending version has no proof
        Pending = 409 => "record-pending",
    }
}

/// Get the value of a key
#[utoipa::path(
    get,
    path = "/v1/stores/{store}/record",
    operation_id = "getRecord",
    tag = "records",
    params(("store" = String, Path, description = "The store's name.", example = "registry"), RecordQuery),
    responses(
        (status = 200, description = "The current version.", body = FullRecord),
        StoreProblem,
        RecordProblem,
        FinalityProblem,
        BarrierProblem,
    ),
)]
pub(crate) async fn get(
    State(explorer): State<Views>,
    Path(name): Path<String>,
    Query(query): Query<RecordQuery>,
) -> Result<(TruncatedHeader, Json<FullRecord>), ApiError> {
    check_key(&query.key)?;
    let (mut snapshot, store) = open_store(&explorer, &name, query.consistency).await?;
    let record = snapshot.record(&store, &query.key).await;
    let mut record = record.map_err(failed)?.ok_or_else(|| {
        let detail = format!("The store \"{name}\" has no key {:?}.", query.key);
        let error = RecordProblem::NotFound.error(detail);
        if store.has_more_pending() {
            return error
                .with_hint("Some pending writes are not included yet. Retry after a block.");
        }
        error
    })?;
    let mut changes = Vec::new();
    if query.proof == Some(true) {
        let proof = snapshot.proof(&record).await.map_err(failed)?;
        let mut proof = proof.ok_or_else(|| {
            let error = RecordProblem::Pending
                .error("The version is not in a block yet, so it has no proof.");
            error.with_hint("Wait for its block, or read with `consistency=confirmed`.")
        })?;
        let final_height = snapshot.final_height();
        drop(snapshot);
        for inclusion in [&mut proof.write, &mut proof.grant] {
            if Some(inclusion.height) <= final_height {
                add_certificate(&explorer, inclusion).await?;
            }
        }
        changes = member_changes(&explorer, &proof).await?;
        record.proof = Some(Box::new(proof));
    }
    let header = truncated_header(store.has_more_pending());
    Ok((header, Json(FullRecord::new(record, changes))))
}

/// Adds the finality certificate of a block, if the node has one.
async fn add_certificate(explorer: &Views, inclusion: &mut InclusionProof) -> Result<(), ApiError> {
    let header = inclusion.header.as_bytes().try_into();
    let block = Header::decode(header.map_err(ApiError::internal)?).block_hash();
    inclusion.finality = certificates::fetch(explorer, block).await?;
    if let Some(finality) = &mut inclusion.finality {
        // The record lists them once, for both of its certificates.
        finality.member_changes.clear();
    }
    Ok(())
}

/// Returns the membership changes below the highest block that a proof has a certificate for.
async fn member_changes(
    explorer: &Views,
    proof: &RecordProof,
) -> Result<Vec<DecidedChange>, ApiError> {
    let highest = [&proof.write, &proof.grant]
        .into_iter()
        .filter_map(|inclusion| inclusion.finality.as_ref()?.certificate.as_ref())
        .map(|certificate| certificate.block.height)
        .max();
    let Some(highest) = highest else {
        return Ok(Vec::new());
    };
    certificates::changes_below(explorer, highest).await
}
