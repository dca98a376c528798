//! `GET /v1/writes/{txid}`.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::records::{RecordState, RecordWrite, WriteQuery};
use synod_primitives::Txid;
use synod_service::{ApiError, Json, Path, Query};
use tokio::time::Instant;

use super::consistency::{FinalityProblem, check_finality};
use super::{deadline, failed};
use crate::views::Views;
use crate::views::records::{Records, progress, wait_for};

synod_service::problems! {
    /// Why there is no outcome.
    WriteProblem {
        /// No write with this id is in the chain or the mempool
        NotFound = 404 => "write-not-found",
    }
}

/// Get or wait for the outcome of a write
///
/// With `wait`, a write that has not reached this explorer yet is waited for. One that leaves the mempool without a block
/// ends the wait with 404.
#[utoipa::path(
    get,
    path = "/v1/writes/{txid}",
    operation_id = "getWrite",
    tag = "records",
    params(
        ("txid" = HashHex, Path, description = "The id of the write's transaction.",
            example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"),
        WriteQuery,
    ),
    responses(
        (status = 200, description = "The write.", body = RecordWrite),
        WriteProblem,
        FinalityProblem,
    ),
)]
pub(crate) async fn get(
    State(explorer): State<Views>,
    Path(id): Path<HashHex>,
    Query(query): Query<WriteQuery>,
) -> Result<Json<RecordWrite>, ApiError> {
    let (txid, deadline) = (Txid::from_bytes(id.to_internal()), deadline(query.wait_ms)?);
    if query.wait == Some(RecordState::Final) {
        check_finality(&explorer)?;
    }
    if let Some(state) = query.wait
        && let Some(write) = wait_for_state(&explorer, txid, state, deadline).await?
    {
        return Ok(Json(write));
    }
    if explorer.is_stopping() {
        let error = ApiError::unavailable("The explorer is shutting down.");
        return Err(error.with_hint("The write may still take effect; request its outcome again."));
    }
    let mut snapshot = Records::current(&explorer).await.map_err(failed)?;
    let write = snapshot.write(txid).await.map_err(failed)?;
    write.map(Json).ok_or_else(|| {
        let detail = format!("The transaction {txid} is not a write in the chain or the mempool.");
        let error = WriteProblem::NotFound.error(detail);
        error.with_hint("If it was broadcast, it has been replaced or dropped; read the key before you write again.")
    })
}

/// Returns the write once it has reached a state; `None` if it is gone, at the deadline, or at shutdown.
async fn wait_for_state(
    explorer: &Views,
    txid: Txid,
    state: RecordState,
    deadline: Instant,
) -> Result<Option<RecordWrite>, ApiError> {
    let mut was_known = false;
    loop {
        let seen = progress(explorer, Some(txid));
        // Speed: the database is not read while the write waits for its block.
        if seen.is_pending && state > RecordState::Pending {
            was_known = true;
        } else {
            let mut snapshot = Records::indexed(explorer).await.map_err(failed)?;
            match snapshot.write(txid).await.map_err(failed)? {
                Some(write) if write.state >= state => return Ok(Some(write)),
                Some(_) => was_known = true,
                None if was_known => return Ok(None),
                None => {}
            }
        }
        if !wait_for(explorer, Some(txid), deadline, |now| now != seen).await {
            return Ok(None);
        }
    }
}
