//! `GET /v1/node`.

use std::path::Path;

use axum::extract::State;
use synod_api::node::status::{ActivationHeights, NodeStatus};
use synod_ledger::Rules;
use synod_node_core::{BlockStatus, BlockTree};
use synod_service::atomic_file::with_suffix;
use synod_service::{ApiError, Json};

use crate::http::error;
use crate::http::mempool::read;
use crate::state::AppState;

/// Returns the node's progress and settings.
#[utoipa::path(
    get, path = "/v1/node", tag = "chain", operation_id = "getNode",
    summary = "Get the node's progress and settings",
    description = "How far headers are ahead of the tip and the transaction index is behind it, \
                   the size of the database, the relay policy, and the heights of the soft forks.",
    responses((status = 200, description = "The node", body = NodeStatus))
)]
pub(crate) async fn get_node(State(state): State<AppState>) -> Result<Json<NodeStatus>, ApiError> {
    let stored = state.reader.status().await.map_err(error::store)?;
    let (stored_height, indexed) = (stored.tip.map_or(0, |it| it.0.0), stored.transactions_tip);
    let of_chain = state.chain.query(move |node, _| {
        let (tree, rules) = (node.chain().tree(), node.chain().rules());
        let fork = indexed.map(|hash| node.chain().fork_height(hash));
        let behind = stored_height.saturating_sub(fork.transpose()?.unwrap_or_default().0);
        Ok((headers_ahead(tree), behind, activations(rules)))
    });
    let (headers_ahead, transaction_index_behind, activations) =
        of_chain.await.map_err(error::unavailable)?;
    let policy = read(&state).policy().clone();
    Ok(Json(NodeStatus {
        headers_ahead,
        transaction_index_behind,
        database_bytes: database_bytes(&state.database),
        min_relay_fee_sat_kvb: policy.min_relay_fee.sat_per_kvb().unsigned_abs(),
        has_full_rbf: policy.full_rbf,
        activations,
        chain: None,
    }))
}

fn headers_ahead(tree: &BlockTree) -> u32 {
    let tip = &tree.entry(tree.tip()).record;
    let ends = tree.header_ends().map(|it| &tree.entry(it).record);
    let missing = ends.filter(|it| it.status == BlockStatus::HeaderOnly);
    let best = missing.max_by_key(|it| it.chainwork);
    let best = best.filter(|it| it.chainwork > tip.chainwork);
    best.map_or(0, |it| it.height.0.saturating_sub(tip.height.0))
}

fn activations(rules: &Rules) -> ActivationHeights {
    let heights = &rules.activations;
    ActivationHeights {
        bip34: heights.bip34.0,
        bip65: heights.cltv.0,
        bip66: heights.dersig.0,
        csv: heights.csv.0,
        segwit: heights.segwit.0,
    }
}

fn database_bytes(database: &Path) -> u64 {
    let files = [database, &with_suffix(database, "-wal")].map(std::fs::metadata);
    files.into_iter().flatten().map(|it| it.len()).sum()
}
