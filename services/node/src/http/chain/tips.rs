//! `GET /v1/chain/tips`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::{ChainTip, ChainTips, TipStatus};
use synod_node_core::{BlockStatus, BlockTree, EntryId};
use synod_service::page::{ALL, CursorGone, PageQuery};
use synod_service::{ApiError, Query};

use crate::http::render::{block_hash, response};
use crate::state::AppState;

/// The most tips that are listed.
const MAX_TIPS: usize = 100;

/// Lists the tips of all branches.
#[utoipa::path(
    get, path = "/v1/chain/tips", tag = "chain", operation_id = "getTips",
    summary = "List the tips of all branches",
    description = "The tips of all branches, latest arrival first, at most 100. The active tip is \
                   always included. Branches that fork more than `final_window` blocks below the \
                   last final block are left out; under `pow`, abandoned ones that fork 16 times as far below the tip.",
    params(PageQuery),
    responses(
        (status = 200, description = "The tips", headers(("ETag" = String, description = "Changes with the response")), body = ChainTips, example = json!({"tips": [{
            "height": 0,
            "hash": "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206",
            "branch_length": 0,
            "status": "active",
        }]})),
        CursorGone,
    )
)]
pub(crate) async fn get_tips(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let tips = state
        .long_reads
        .query(&state.chain, |node, _| Ok(list(node.chain().tree())));
    let tips = tips.await?;
    let page = query.select(tips, ALL, |tip| tip.hash)?;
    response::json(&headers, &page.into_body(|tips| ChainTips { tips }))
}

fn list(tree: &BlockTree) -> Vec<ChainTip> {
    let active = tree.tip();
    // There may be headers above the active tip whose blocks are missing or invalid.
    let mut ends: Vec<EntryId> = tree.header_ends().filter(|end| *end != active).collect();
    ends.sort_unstable_by_key(|end| std::cmp::Reverse((tree.entry(*end).record.arrival, *end)));
    ends.truncate(MAX_TIPS - 1);
    let index = ends.partition_point(|end| arrived(tree, *end) > arrived(tree, active));
    ends.insert(index, active);
    ends.into_iter().map(|end| tip(tree, end)).collect()
}

fn arrived(tree: &BlockTree, id: EntryId) -> u64 {
    tree.entry(id).record.arrival
}

fn tip(tree: &BlockTree, id: EntryId) -> ChainTip {
    let record = &tree.entry(id).record;
    let fork = tree.entry(tree.fork_point(id)).record.height;
    ChainTip {
        height: record.height.0,
        hash: block_hash(record.hash),
        branch_length: record.height.0 - fork.0,
        status: match record.status {
            _ if tree.is_active(id) => TipStatus::Active,
            BlockStatus::Valid => TipStatus::ValidFork,
            BlockStatus::HeaderOnly | BlockStatus::Stored => TipStatus::ValidHeaders,
            BlockStatus::Failed { .. } => TipStatus::Invalid,
        },
    }
}
