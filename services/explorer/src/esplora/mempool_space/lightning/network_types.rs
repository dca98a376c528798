//! Lightning nodes and capacity by network type (clearnet, Tor).

use serde::Serialize;
use serde_json::Value;
use synod_explorer_index::lightning::{Network, NetworkType};
use utoipa::ToSchema;

use super::Announced;
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};

/// Nodes with open channels; a channel counts at both of its ends.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = LightningShare)]
pub(super) struct ShareBody {
    /// Their number.
    nodes: u64,
    /// Their channels.
    channels: u64,
    /// Their total capacity in satoshis.
    capacity: i64,
}

/// Nodes by the addresses that they announce.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = LightningShares)]
pub(super) struct SharesBody {
    /// IP addresses or names alone.
    clearnet: ShareBody,
    /// Tor or I2P alone.
    darknet: ShareBody,
    /// Both.
    clearnet_darknet: ShareBody,
    /// None.
    unknown: ShareBody,
}

/// The capacity of open channels in satoshis, by the network type of their nodes.
#[derive(Default, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = LightningProviders)]
pub(super) struct ProvidersBody {
    /// At least one end has an IP address or name.
    clearnet_capacity: i64,
    /// Both ends are reached by Tor or I2P alone.
    tor_capacity: i64,
    /// All others.
    unknown_capacity: i64,
    /// ISPs; always empty.
    #[schema(value_type = Vec<Vec<Value>>)]
    isp_ranking: Vec<Value>,
}

fn share(network: &Network, reach: NetworkType) -> ShareBody {
    let mut share = ShareBody::default();
    let members = network.members.iter();
    for member in members.filter(|it| it.reach == reach && it.open.channels > 0) {
        share.nodes += 1;
        share.channels += member.open.channels;
        share.capacity = share.capacity.saturating_add(member.open.capacity_sat);
    }
    share
}

/// Count Lightning nodes by network type
#[utoipa::path(
    get,
    path = "/lightning/nodes/networks",
    operation_id = "getLightningShares",
    tag = "lightning",
    responses((status = 200, description = "Nodes, channels and capacity of each network type.", body = SharesBody)),
)]
pub(super) async fn networks(Announced(network): Announced) -> HandlerResult {
    let body = SharesBody {
        clearnet: share(&network, NetworkType::Clear),
        darknet: share(&network, NetworkType::Hidden),
        clearnet_darknet: share(&network, NetworkType::Both),
        unknown: share(&network, NetworkType::Unknown),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

/// Get channel capacity by network type
#[utoipa::path(
    get,
    path = "/lightning/nodes/isp-ranking",
    operation_id = "getLightningProviders",
    tag = "lightning",
    responses((status = 200, description = "The capacities, and an empty list of ISPs.", body = ProvidersBody)),
)]
pub(super) async fn providers(Announced(network): Announced) -> HandlerResult {
    let mut body = ProvidersBody::default();
    for channel in network.open_at(network.time) {
        let sum = match channel.ends.map(|end| network.members[end].reach) {
            [NetworkType::Clear | NetworkType::Both, _]
            | [_, NetworkType::Clear | NetworkType::Both] => &mut body.clearnet_capacity,
            [NetworkType::Hidden, NetworkType::Hidden] => &mut body.tor_capacity,
            _ => &mut body.unknown_capacity,
        };
        *sum = sum.saturating_add(channel.funding.capacity_sat);
    }
    Reply::json(&body, CachePolicy::Revalidate)
}
