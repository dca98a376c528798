//! `GET /v1/network`.

use axum::extract::State;
use serde::Serialize;
use synod_api::control::NodeState;
use synod_service::Json;
use utoipa::ToSchema;

use crate::texts::ENGLISH;
use crate::views::Views;
use crate::views::network::topology::{self, Topology};

/// The nodes of the Network page.
#[derive(Serialize, ToSchema)]
pub(crate) struct NetworkTopology {
    /// All nodes of `synod up`, or else the followed node and up to 32 peers.
    nodes: Vec<TopologyNode>,
    /// The number of further peers.
    omitted_count: usize,
}

/// A node.
#[derive(Serialize, ToSchema)]
pub(crate) struct TopologyNode {
    /// Its name, member key or peer number.
    name: String,
    /// Whether `synod up` has stopped or paused it.
    state: NodeState,
    /// Whether it responds.
    is_reachable: bool,
    /// Whether the explorer follows it.
    is_followed: bool,
    /// Whether it leads the members.
    is_leader: bool,
    /// Its side of a partition, from 0.
    side: usize,
    /// The height of its tip; null if unknown.
    height: Option<u32>,
    /// The hash of its tip; null if unknown.
    hash: Option<String>,
    /// The number of transactions in its mempool; null if unknown.
    mempool_count: Option<u64>,
    /// The injected delay of its messages.
    delay_ms: u32,
    /// The injected loss of its messages.
    drop_percent: u32,
    /// The miners or validators that use it.
    producers: Vec<String>,
    /// The names of the nodes that it is connected to.
    links: Vec<String>,
}

/// Get the nodes and their links
///
/// The tip of each node, and its side of a partition. Peers are listed without their addresses.
#[utoipa::path(
    get,
    path = "/v1/network",
    operation_id = "getNetworkTopology",
    tag = "synod",
    responses((status = 200, description = "The nodes.", body = NetworkTopology)),
)]
pub(crate) async fn show(State(explorer): State<Views>) -> Json<NetworkTopology> {
    let Topology {
        nodes,
        links,
        omitted_count,
    } = topology::load(&explorer, &ENGLISH).await;
    let bodies = nodes.iter().enumerate().map(|(index, node)| TopologyNode {
        name: node.name.clone(),
        state: node.state,
        is_reachable: node.is_reachable,
        is_followed: node.is_followed,
        is_leader: node.is_leader,
        side: node.side,
        height: node.height,
        hash: node.hash.map(|hash| hash.to_string()),
        mempool_count: node.mempool_count,
        delay_ms: node.delay_ms,
        drop_percent: node.drop_percent,
        producers: node.producers.clone(),
        links: (0..nodes.len())
            .filter(|other| links.contains(&(index.min(*other), index.max(*other))))
            .map(|other| nodes[other].name.clone())
            .collect(),
    });
    Json(NetworkTopology {
        nodes: bodies.collect(),
        omitted_count,
    })
}
