//! `GET /v1/stores/{store}/record`.

use axum::extract::State;
use synod_api::records::{InclusionProof, Record, RecordQuery};
use synod_primitives::Header;
use synod_service::{ApiError, Json, Path, Query};

use super::consistency::{BarrierProblem, FinalityProblem, open_store};
use super::{StoreProblem, check_key, failed};
use crate::http::state::Explorer;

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
        (status = 200, description = "The current version.", body = Record),
        StoreProblem,
        RecordProblem,
        FinalityProblem,
        BarrierProblem,
    ),
)]
pub(crate) async fn get(
    State(explorer): State<Explorer>,
    Path(name): Path<String>,
    Query(query): Query<RecordQuery>,
) -> Result<Json<Record>, ApiError> {
    check_key(&query.key)?;
    let (mut snapshot, store) = open_store(&explorer, &name, query.consistency).await?;
    let record = snapshot.kv_record(&store, &query.key).await;
    let mut record = record.map_err(failed)?.ok_or_else(|| {
        let detail = format!("The store \"{name}\" has no key {:?}.", query.key);
        RecordProblem::NotFound.error(detail)
    })?;
    if query.proof == Some(true) {
        let proof = snapshot.kv_proof(&record).await.map_err(failed)?;
        let mut proof = proof.ok_or_else(|| {
            let error = RecordProblem::Pending
                .error("The version is not in a block yet, so it has no proof.");
            error.with_hint("Wait for its block, or read with `consistency=confirmed`.")
        })?;
        let final_height = snapshot.pool.final_height;
        drop(snapshot);
        for inclusion in [&mut proof.write, &mut proof.grant] {
            if Some(inclusion.height) <= final_height {
                add_certificate(&explorer, inclusion).await?;
            }
        }
        record.proof = Some(Box::new(proof));
    }
    Ok(Json(record))
}

/// Adds the finality certificate of a block, if the node has one.
async fn add_certificate(
    explorer: &Explorer,
    inclusion: &mut InclusionProof,
) -> Result<(), ApiError> {
    let header = inclusion.header.as_bytes().try_into();
    let block = Header::decode(header.map_err(ApiError::internal)?).block_hash();
    inclusion.finality = match explorer.node.finality_proof(block).await {
        Ok(found) => Some(found).filter(|it| !it.proof.as_bytes().is_empty()),
        Err(error) if matches!(error.status(), Some(404 | 409)) => None,
        Err(_) => {
            return Err(ApiError::unavailable(
                "The node, which has the finality certificate, is unreachable.",
            ));
        }
    };
    Ok(())
}
