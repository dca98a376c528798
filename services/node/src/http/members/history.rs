//! `GET /v1/members/history`.

use axum::extract::State;
use synod_api::node::{DecidedChange, MemberHistory};
use synod_primitives::{Header, Height};
use synod_seal::{SealedHeader, find_seal};
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};
use tokio::sync::Mutex;

use super::list::overview;
use crate::http::error;
use crate::http::problems::MembersProblem;
use crate::state::AppState;

/// How many seals are read at once.
const BATCH: usize = 500;

/// The changes in the blocks below `next_height`. Those blocks are final, so each is read once, and a request that
/// times out leaves its progress to the next.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    next_height: u32,
    changes: Vec<DecidedChange>,
}

pub(crate) type SharedScan = Mutex<Scan>;

/// Lists the decided membership changes.
#[utoipa::path(
    get, path = "/v1/members/history", tag = "members", operation_id = "listMemberHistory",
    summary = "List the decided membership changes",
    description = "Oldest first, each with the signatures of the members who approved it. Recoveries are in the chain \
                   spec instead. The first request after a start reads all seals up to the last change.",
    params(PageQuery),
    responses(
        (status = 200, description = "The changes", body = MemberHistory),
        MembersProblem,
        CursorGone,
    )
)]
pub(crate) async fn list_history(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<MemberHistory>>, ApiError> {
    let page = query.select(decided_changes(&state).await?, ALL, |change| change.height)?;
    Ok(Json(page.into_body(MemberHistory::new)))
}

/// Returns all decided changes, oldest first.
pub(crate) async fn decided_changes(state: &AppState) -> Result<Vec<DecidedChange>, ApiError> {
    let overview = overview(state).await?;
    // The engine counts a recovery as a change.
    let recoveries = state
        .spec
        .recoveries
        .iter()
        .filter(|recovery| recovery.height <= overview.at.height)
        .count();
    let decided = (overview.changes as usize).saturating_sub(recoveries);
    let mut scan = state.member_history.lock().await;
    while scan.changes.len() < decided {
        let hashes = state
            .reader
            .active_chain(Height(scan.next_height), BATCH)
            .await
            .map_err(error::store)?;
        if hashes.is_empty() {
            break;
        }
        for (header, proof) in state
            .reader
            .headers_with_proofs(&hashes)
            .await
            .map_err(error::store)?
        {
            let change = decode_change(scan.next_height, header, &proof);
            scan.changes.extend(change);
            scan.next_height += 1;
        }
    }
    Ok(scan.changes.clone())
}

fn decode_change(height: u32, header: Header, proof: &[u8]) -> Option<DecidedChange> {
    let sealed = SealedHeader::decode_proof(header, proof).ok()?;
    let seal = find_seal(&sealed.coinbase).ok()?;
    Some(DecidedChange::new(
        height,
        seal.sections.change()?.encode().into(),
    ))
}
