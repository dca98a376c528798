//! `GET /api/v1/lightning/nodes/rankings/…`: the first hundred nodes with open channels.

use std::cmp::Reverse;

use serde::Serialize;
use synod_explorer_index::lightning::{Member, Network};
use utoipa::ToSchema;

use super::Announced;
use super::geolocation::PlaceBody;
use crate::esplora::reply::{HandlerResult, Reply};

/// Nodes in a ranking.
const MAX_RANKED: usize = 100;

/// A node in a ranking.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = RankedLightningNode)]
pub(super) struct RankedBody {
    /// Its key in hex.
    public_key: String,
    /// Its alias, or a prefix of its public key.
    alias: String,
    /// The capacity of its open channels in satoshis.
    capacity: i64,
    /// Its open channels.
    channels: u64,
    /// When its first channel was opened, in Unix seconds.
    first_seen: i64,
    /// When it last announced itself, in Unix seconds; 0 for never.
    updated_at: u64,
    #[serde(flatten)]
    place: PlaceBody,
}

/// Two rankings.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = LightningRankings)]
pub(super) struct RankingsBody {
    /// By capacity.
    top_by_capacity: Vec<RankedBody>,
    /// By the number of their channels.
    top_by_channels: Vec<RankedBody>,
}

fn ranking<K: Ord>(network: &Network, rank: impl Fn(&Member) -> K) -> Vec<RankedBody> {
    let members = network.members.iter();
    let mut members: Vec<_> = members.filter(|it| it.open.channels > 0).collect();
    members.sort_by_key(|it| rank(it));
    let body = |member: &Member| RankedBody {
        public_key: member.key().to_owned(),
        alias: member.alias(),
        capacity: member.open.capacity_sat,
        channels: member.open.channels,
        first_seen: member.first_seen,
        updated_at: member.announced.last_update.unwrap_or(0),
        place: PlaceBody::default(),
    };
    members.into_iter().take(MAX_RANKED).map(body).collect()
}

fn is_truncated(network: &Network) -> bool {
    let members = network.members.iter();
    members.filter(|it| it.open.channels > 0).count() > MAX_RANKED
}

fn by_capacity(network: &Network) -> Vec<RankedBody> {
    ranking(network, |it| Reverse(it.open.capacity_sat))
}

fn by_channels(network: &Network) -> Vec<RankedBody> {
    ranking(network, |it| Reverse(it.open.channels))
}

/// Rank Lightning nodes by capacity and by channel count
#[utoipa::path(
    get,
    path = "/lightning/nodes/rankings",
    operation_id = "getLightningRankings",
    tag = "lightning",
    responses((status = 200, description = "The first hundred of each.", body = RankingsBody)),
)]
pub(super) async fn both(Announced(network): Announced) -> HandlerResult {
    let body = RankingsBody {
        top_by_capacity: by_capacity(&network),
        top_by_channels: by_channels(&network),
    };
    Reply::capped(&body, is_truncated(&network))
}

/// Rank Lightning nodes by capacity
#[utoipa::path(
    get,
    path = "/lightning/nodes/rankings/liquidity",
    operation_id = "rankLightningNodesByCapacity",
    tag = "lightning",
    responses((status = 200, description = "The first hundred.", body = Vec<RankedBody>)),
)]
pub(super) async fn liquidity(Announced(network): Announced) -> HandlerResult {
    Reply::capped(&by_capacity(&network), is_truncated(&network))
}

/// Rank Lightning nodes by the number of their channels
#[utoipa::path(
    get,
    path = "/lightning/nodes/rankings/connectivity",
    operation_id = "rankLightningNodesByChannels",
    tag = "lightning",
    responses((status = 200, description = "The first hundred.", body = Vec<RankedBody>)),
)]
pub(super) async fn connectivity(Announced(network): Announced) -> HandlerResult {
    Reply::capped(&by_channels(&network), is_truncated(&network))
}

/// Rank Lightning nodes by age
#[utoipa::path(
    get,
    path = "/lightning/nodes/rankings/age",
    operation_id = "rankLightningNodesByAge",
    tag = "lightning",
    responses((status = 200, description = "The oldest hundred.", body = Vec<RankedBody>)),
)]
pub(super) async fn age(Announced(network): Announced) -> HandlerResult {
    let oldest = ranking(&network, |it| it.first_seen);
    Reply::capped(&oldest, is_truncated(&network))
}
