//! `GET /api/v1/backend-info`.

use axum::extract::{Query, State};
use axum::http::Uri;
use axum::response::IntoResponse;
use futures_util::FutureExt as _;
use serde::{Deserialize, Serialize};
use synod_api::node::Allocation;
use synod_api::records::Consistency;
use synod_explorer_index::snapshot::Snapshot;
use utoipa::{IntoParams, ToSchema};

use crate::esplora::reply::{CachePolicy, Reply};
use crate::instance::NetworkInstance;
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The backend and its chain.
#[derive(Serialize, ToSchema)]
#[schema(as = BackendInfo)]
pub(crate) struct BackendBody {
    /// The program.
    backend: &'static str,
    /// Its version.
    version: &'static str,
    /// The network's name.
    network: Option<String>,
    /// The name of its coin; absent if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    ticker: Option<String>,
    /// The chain spec's minimum fee rate in satoshis per 1000 virtual bytes, 0 on a network without fees; absent if it sets none.
    #[serde(skip_serializing_if = "Option::is_none")]
    min_fee_sat_kvb: Option<u32>,
    /// The network's chain id.
    chain_id: Option<String>,
    /// The consensus engine.
    engine: Option<String>,
    /// The hash of block 0.
    genesis_hash: Option<String>,
    /// The hash of block 1, which distinguishes networks that have the same rules.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_block_hash: Option<String>,
    /// The data directory, under `synod up`.
    #[serde(skip_serializing_if = "Option::is_none")]
    instance: Option<NetworkInstance>,
    /// The coinbase outputs that are first balances; absent until the index knows them.
    #[serde(skip_serializing_if = "Option::is_none")]
    allocation: Option<Allocation>,
    /// The coins issued so far, including burned ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    supply_sat: Option<u64>,
    /// The longest `OP_RETURN` script that the node relays, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_data_bytes: Option<u32>,
    /// Which writes a read of records includes by default. Unless that is `latest`, wallets wait for the block of a write.
    record_consistency: Consistency,
    /// The height of the last block.
    height: u32,
    /// True when the index has reached the node's tip.
    synced: bool,
    /// The time of the network's clock in Unix seconds, which tests can move; only with `?time=true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    time: Option<i64>,
}

/// The optional parts of the response.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct BackendQuery {
    /// Adds the network's time, for which the explorer queries its node.
    time: Option<bool>,
}

/// Get information about the backend and its chain
///
/// Wallets recognize a network by `chain_id`, `first_block_hash` and `instance`.
#[utoipa::path(
    get,
    path = "/backend-info",
    operation_id = "getBackendInfo",
    tag = "mempool-v1",
    params(BackendQuery),
    responses(
        (status = 200, description = "The backend and its chain.", body = BackendBody),
    ),
)]
pub(crate) async fn backend_info(
    State(explorer): State<Explorer>,
    uri: Uri,
) -> Result<impl IntoResponse, Refusal> {
    // Any other query is ignored, as on the other routes of mempool.space.
    let query = Query::<BackendQuery>::try_from_uri(&uri);
    let mut time = None;
    if query.is_ok_and(|it| it.time == Some(true)) {
        explorer.clock.sync(&explorer.node).boxed().await;
        time = Some(explorer.clock.now());
    }
    let mut snapshot = explorer.snapshot().await?;
    let mut body = describe(&explorer, &mut snapshot).await?;
    body.time = time;
    Ok((
        crate::state::readiness::degraded(&explorer),
        Reply::json(&body, CachePolicy::Revalidate)?,
    ))
}

/// Describes the program and its chain.
pub(super) async fn describe(
    explorer: &Explorer,
    snapshot: &mut Snapshot,
) -> Result<BackendBody, Refusal> {
    let network = explorer.follower.network();
    let genesis = snapshot.reader.block_at(0).await?;
    let first = snapshot.reader.block_at(1).await?;
    let issuance = snapshot.reader.issuance().await?;
    let allocation = snapshot.reader.allocation().await?;
    Ok(BackendBody {
        backend: "synod-explorer",
        version: env!("CARGO_PKG_VERSION"),
        network: network.as_ref().map(|it| it.name.clone()),
        ticker: explorer.follower.ticker().map(|it| it.to_string()),
        min_fee_sat_kvb: explorer.follower.min_fee_sat_kvb(),
        chain_id: network.as_ref().map(|it| it.chain_id.clone()),
        engine: network.as_ref().map(|it| it.engine.clone()),
        genesis_hash: genesis.map(|record| record.hash.to_string()),
        first_block_hash: first.map(|record| record.hash.to_string()),
        instance: explorer.instance.as_deref().cloned(),
        allocation,
        supply_sat: issuance.map(|it| it.supply_sat(snapshot.tip.height)),
        max_data_bytes: explorer.follower.max_data_bytes(),
        record_consistency: explorer.record_consistency(),
        height: snapshot.tip.height,
        synced: explorer.follower.has_caught_up(),
        time: None,
    })
}
