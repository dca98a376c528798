//! `GET /v1/node`.

use std::path::Path;

use axum::extract::State;
use serde::Deserialize;
use synod_api::node::status::{ActivationHeights, NodeStatus};
use synod_ledger::Rules;
use synod_service::atomic_file::with_suffix;
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use crate::http::error;
use crate::http::mempool::read;
use crate::state::AppState;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct NodeQuery {
    /// Whether to add the response of `GET /v1/chain`, which saves that request.
    #[serde(default)]
    chain: bool,
}

/// Returns the node's progress and settings.
#[utoipa::path(
    get, path = "/v1/node", tag = "chain", operation_id = "getNode",
    summary = "Get the node's progress and settings",
    description = "How far headers are ahead of the tip and the transaction index is behind it, \
                   the size of the database, the relay policy, and the heights of the soft forks.",
    params(NodeQuery),
    responses((status = 200, description = "The node", body = NodeStatus))
)]
pub(crate) async fn get_node(
    State(state): State<AppState>,
    Query(query): Query<NodeQuery>,
) -> Result<Json<NodeStatus>, ApiError> {
    let transaction_index_behind = index_lag(&state).await?;
    let policy = read(&state).policy().clone();
    Ok(Json(NodeStatus {
        chain: query.chain.then(|| super::show::status(&state)),
        headers_ahead: state.chain.headers_ahead(),
        transaction_index_behind,
        database_bytes: database_bytes(&state.database),
        min_relay_fee_sat_kvb: policy.min_relay_fee.sat_per_kvb().unsigned_abs(),
        has_full_rbf: policy.full_rbf,
        activations: activations(&state.rules),
    }))
}

/// Returns how many blocks of the active chain the transaction index lacks.
async fn index_lag(state: &AppState) -> Result<u32, ApiError> {
    let progress = state.reader.index_progress().await.map_err(error::store)?;
    if !progress.is_behind() {
        return Ok(0);
    }
    let fork = state.chain.query(move |node, _| {
        let fork = progress.indexed.map(|hash| node.chain().fork_height(hash));
        fork.transpose()
    });
    let fork = fork.await.map_err(error::unavailable)?.unwrap_or_default();
    Ok(progress.tip.map_or(0, |it| it.0.0).saturating_sub(fork.0))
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
