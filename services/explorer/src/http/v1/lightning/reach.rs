//! Nodes and money by how the nodes are reached.

use serde::Serialize;
use serde_json::Value;
use synod_explorer_index::lightning::{Network, Reach};
use utoipa::ToSchema;

use super::Announced;
use crate::http::reply::{Answer, CachePolicy, Reply};

/// Nodes with open channels; a channel counts at both of its ends.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = LightningShare)]
pub(super) struct ShareBody {
    /// Their number.
    nodes: u64,
    /// Their channels.
    channels: u64,
    /// What those hold, in satoshis.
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

/// What open channels hold, in satoshis, by how their ends are reached.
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
    /// Providers of internet access: none is known.
    #[schema(value_type = Vec<Vec<Value>>)]
    isp_ranking: Vec<Value>,
}

fn share(network: &Network, reach: Reach) -> ShareBody {
    let mut share = ShareBody::default();
    let members = network.members.iter();
    for member in members.filter(|it| it.reach == reach && it.open.channels > 0) {
        share.nodes += 1;
        share.channels += member.open.channels;
        share.capacity = share.capacity.saturating_add(member.open.capacity_sat);
    }
    share
}

/// Count Lightning nodes by how they are reached
#[utoipa::path(
    get,
    path = "/lightning/nodes/networks",
    operation_id = "getLightningShares",
    tag = "lightning",
    responses((status = 200, description = "Nodes, channels and money of each kind.", body = SharesBody)),
)]
pub(super) async fn networks(Announced(network): Announced) -> Answer {
    let body = SharesBody {
        clearnet: share(&network, Reach::Clear),
        darknet: share(&network, Reach::Hidden),
        clearnet_darknet: share(&network, Reach::Both),
        unknown: share(&network, Reach::Unknown),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

/// Sum channels by how their ends are reached
#[utoipa::path(
    get,
    path = "/lightning/nodes/isp-ranking",
    operation_id = "getLightningProviders",
    tag = "lightning",
    responses((status = 200, description = "The sums, and no providers.", body = ProvidersBody)),
)]
pub(super) async fn providers(Announced(network): Announced) -> Answer {
    let mut body = ProvidersBody::default();
    for channel in network.open_at(network.time) {
        let sum = match channel.ends.map(|end| network.members[end].reach) {
            [Reach::Clear | Reach::Both, _] | [_, Reach::Clear | Reach::Both] => {
                &mut body.clearnet_capacity
            }
            [Reach::Hidden, Reach::Hidden] => &mut body.tor_capacity,
            _ => &mut body.unknown_capacity,
        };
        *sum = sum.saturating_add(channel.funding.capacity_sat);
    }
    Reply::json(&body, CachePolicy::Revalidate)
}
