//! `GET /v1/graph`.

use std::collections::BTreeSet;

use axum::extract::State as Extract;
use ldk_node::{ChannelDetails, Node};
use lightning::routing::gossip::{ChannelInfo, ChannelUpdateInfo, NodeId};
use synod_api::AmountSat;
use synod_api::lightning::{ChannelPolicy, Graph, GraphChannel, GraphNode, MAX_GRAPH_CHANNELS};
use synod_service::{ApiError, Json};

use crate::state::State;

/// Get the announced network
///
/// The channels that this node has heard of, and their nodes. A channel is announced after six confirmations. The node
/// checks the signatures of announcements, and not that their outputs exist.
#[utoipa::path(
    get,
    path = "/v1/graph",
    operation_id = "getGraph",
    tag = "node",
    responses((status = 200, description = "The network.", body = Graph)),
)]
pub(crate) async fn graph(Extract(state): Extract<State>) -> Result<Json<Graph>, ApiError> {
    Ok(Json(state.ask(read).await?))
}

fn read(node: &Node) -> Graph {
    let (heard, own) = (node.network_graph(), node.list_channels());
    let mut ids = heard.list_channels();
    ids.sort_unstable();
    ids.truncate(MAX_GRAPH_CHANNELS);
    let (mut ends, mut channels) = (BTreeSet::new(), Vec::new());
    for id in ids {
        if let Some(info) = heard.channel(id) {
            ends.extend([info.node_one, info.node_two]);
            channels.push(channel(id, &info, &own));
        }
    }
    let nodes = ends.iter().map(|id| announced_node(node, id)).collect();
    Graph { nodes, channels }
}

fn channel(id: u64, info: &ChannelInfo, own: &[ChannelDetails]) -> GraphChannel {
    // Security: anybody can announce the output of a private channel, and must not learn its amount by that.
    let own = own
        .iter()
        .find(|it| it.is_announced && it.short_channel_id == Some(id));
    let capacity = info.capacity_sats.or(own.map(|it| it.channel_value_sats));
    GraphChannel {
        short_channel_id: id,
        node_one: info.node_one.to_string(),
        node_two: info.node_two.to_string(),
        capacity_sat: capacity.and_then(|it| AmountSat::new(it).ok()),
        one_to_two: info.one_to_two.as_ref().map(policy),
        two_to_one: info.two_to_one.as_ref().map(policy),
    }
}

fn policy(update: &ChannelUpdateInfo) -> ChannelPolicy {
    ChannelPolicy {
        fee_base_msat: update.fees.base_msat,
        fee_ppm: update.fees.proportional_millionths,
        cltv_delta_blocks: update.cltv_expiry_delta,
        htlc_min_msat: update.htlc_minimum_msat,
        htlc_max_msat: update.htlc_maximum_msat,
        enabled: update.enabled,
        last_update: update.last_update.into(),
    }
}

fn announced_node(node: &Node, id: &NodeId) -> GraphNode {
    let info = node.network_graph().node(id);
    let said = info.as_ref().and_then(|it| it.announcement_info.as_ref());
    let addresses = said.iter().flat_map(|it| it.addresses());
    GraphNode {
        node_id: id.to_string(),
        alias: said.map(|it| it.alias().to_string()),
        colour: said.map(|it| format!("#{}", const_hex::encode(it.rgb()))),
        addresses: addresses.map(ToString::to_string).collect(),
        last_update: said.map(|it| it.last_update().into()),
    }
}
