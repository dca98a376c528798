//! `GET /api/v1/chain-tips`.

use axum::extract::State;
use serde::Serialize;
use synod_api::node::{ChainTip, TipStatus};
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// A chain tip, as in Bitcoin Core's `getchaintips`.
#[derive(Serialize, ToSchema)]
#[schema(as = BranchTip)]
pub(crate) struct TipBody {
    /// Its height.
    height: u32,
    /// Its hash.
    hash: String,
    /// The length of its branch; 0 for the active tip.
    branchlen: u32,
    /// `active`, `valid-fork`, `valid-headers` or `invalid`.
    status: &'static str,
}

/// List all chain tips
///
/// All tips that the node knows, including the active one.
#[utoipa::path(
    get,
    path = "/chain-tips",
    operation_id = "listChainTips",
    tag = "mempool-v1",
    responses((status = 200, description = "The chain tips.", body = Vec<TipBody>)),
)]
pub(crate) async fn chain_tips(State(explorer): State<Explorer>) -> HandlerResult {
    let tips = explorer.node.tips().await.map_err(|error| {
        tracing::debug!(%error, "cannot fetch the node's chain tips");
        Refusal::unavailable("the node is unreachable")
    })?;
    let bodies: Vec<TipBody> = tips.iter().map(TipBody::of).collect();
    Reply::json(&bodies, CachePolicy::Revalidate)
}

impl TipBody {
    fn of(tip: &ChainTip) -> Self {
        Self {
            height: tip.height,
            hash: tip.hash.to_string(),
            branchlen: tip.branch_length,
            status: match tip.status {
                TipStatus::Active => "active",
                TipStatus::ValidFork => "valid-fork",
                TipStatus::ValidHeaders => "valid-headers",
                TipStatus::Invalid => "invalid",
            },
        }
    }
}
