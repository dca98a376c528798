//! `GET /changes`: an extension to Esplora, for programs that must see every transaction.

use std::sync::Arc;

use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::IntoResponse;
use serde::Deserialize;
use serde_json::Number;
use synod_api::changes::{ChainChange, ChainChanges, ChangeBlock};
use synod_api::node::BlockRef;
use synod_api::sync::{StateQuery, SyncBlock};
use synod_api::{HashHex, HexBytes};
use synod_explorer_index::feed::FeedEntry;
use synod_explorer_index::pool::PoolEntry;
use synod_explorer_index::store::Tip;
use synod_primitives::Transaction;
use synod_service::{ApiError, Query};
use utoipa::IntoParams;

use super::state::{await_state, current_state};
use crate::state::Explorer;
use crate::state::fees::rate_within;

/// The size of changes after which a response ends.
const PAGE_BYTES: usize = 1024 * 1024;
/// The confirmation target of the reported fee rate, in blocks.
const FEE_TARGET_BLOCKS: u32 = 6;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ChangesQuery {
    /// The state that the caller has: the response is sent as soon as there is another one.
    after: Option<String>,
    /// How long to wait for that in milliseconds, 60000 at most; then the same state is returned.
    #[param(maximum = 60_000)]
    wait_ms: Option<u64>,
    /// Whether to add `fee_rate_sat_vb`, which saves a payer the request for `/fee-estimates`.
    fees: Option<bool>,
}

synod_service::problems! {
    /// Why changes are not listed.
    FeedProblem {
        /// The explorer does not have the changes after this state: read the current state instead
        CursorGone = 410 => "cursor-gone",
    }
}

/// Get or long-poll the changes since a state
///
/// Every change of the chain and the mempool after the state `after`, in order. States come from this route, `/state` and
/// `/scripthashes/sync`; without `after` the response has only the current one. Without `wait_ms` the changes include all
/// that the node had accepted before the request. A response ends after about 1 MiB of transactions. The explorer keeps the
/// last 8 MiB in memory, so an older state, or one of another run or explorer, gets 410.
#[utoipa::path(
    get,
    path = "/changes",
    operation_id = "getChanges",
    tag = "synod",
    params(ChangesQuery),
    responses((status = 200, description = "The changes.", body = ChainChanges), FeedProblem),
)]
pub(crate) async fn changes(
    State(explorer): State<Explorer>,
    Query(query): Query<ChangesQuery>,
) -> Result<impl IntoResponse, ApiError> {
    let ChangesQuery {
        after,
        wait_ms,
        fees,
    } = query;
    let (query, mut page) = (StateQuery { after, wait_ms }, ChainChanges::default());
    if wait_ms.is_some() || fees != Some(true) {
        await_state(&explorer, &query).await?;
    }
    if fees == Some(true)
        && let Some(estimates) = explorer.catch_up_with_fees().await
    {
        page.fee_rate_sat_vb = Number::from_f64(rate_within(&estimates, FEE_TARGET_BLOCKS));
    }
    let current = current_state(&explorer)?;
    page.state = query.after.unwrap_or(current);
    let entries = explorer.snapshots.feed_after(&page.state).ok_or_else(|| {
        FeedProblem::CursorGone
            .error("The explorer does not have the changes after this state.")
            .with_hint("Sync with `POST /scripthashes/sync`, and continue from its state.")
    })?;
    let mut bytes = 0;
    for entry in entries {
        if bytes >= PAGE_BYTES {
            page.has_more = true;
            break;
        }
        bytes += entry.size();
        page.state = explorer.snapshots.state_at(entry.sequence);
        page.changes.push(change_body(&entry, page.state.clone()));
    }
    Ok(([(CACHE_CONTROL, "no-store")], axum::Json(page)))
}

fn change_body(entry: &FeedEntry, state: String) -> ChainChange {
    let tip = |tip: Tip| BlockRef {
        height: tip.height,
        hash: HashHex::from_internal(tip.hash.to_bytes()),
    };
    let raw = |transaction: &Transaction| -> HexBytes { transaction.raw()[..].into() };
    let unconfirmed = |entry: &Arc<PoolEntry>| raw(&entry.transaction);
    let delta = &entry.delta;
    let mut body = ChainChange::new(state, tip(entry.previous_tip), tip(entry.tip));
    body.fork_height = delta.fork_height;
    body.final_height = entry.final_height;
    body.blocks.extend(entry.blocks().map(|(height, block)| {
        let header = SyncBlock {
            height,
            hash: HashHex::from_internal(block.hash().to_bytes()),
            time: block.header().time,
        };
        ChangeBlock::new(header, block.transactions().iter().map(raw).collect())
    }));
    body.added = delta.added.iter().map(unconfirmed).collect();
    body.short_lived = delta.short_lived.iter().map(unconfirmed).collect();
    body.removed = delta
        .removed
        .iter()
        .map(|txid| HashHex::from_internal(txid.to_bytes()))
        .collect();
    body
}
