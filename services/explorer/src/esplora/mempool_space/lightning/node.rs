//! `GET /api/v1/lightning/nodes/{public_key}` and its history.

use axum::extract::Path;
use serde::Serialize;
use synod_explorer_index::lightning::{ChannelState, Holdings};
use utoipa::ToSchema;

use super::geolocation::PlaceBody;
use super::{Announced, check_key};
use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::refusal::Refusal;

/// A Lightning node.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningNode)]
pub(super) struct NodeBody {
    /// Its key in hex.
    public_key: String,
    /// Its alias, or a prefix of its public key.
    alias: String,
    /// When its first channel was opened, in Unix seconds.
    first_seen: i64,
    /// When it last announced itself, in Unix seconds; 0 for never.
    updated_at: u64,
    /// Its color as `#rrggbb`, or empty.
    color: String,
    /// Its comma-separated network addresses.
    sockets: String,
    #[serde(flatten)]
    place: PlaceBody,
    /// The capacity of its open channels in satoshis, as a string.
    capacity: String,
    /// The number of its active channels.
    active_channel_count: usize,
    /// Its open channels.
    opened_channel_count: u64,
    /// Its closed channels.
    closed_channel_count: usize,
}

/// A node's open channels at the end of a day.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningNodeDay)]
pub(super) struct NodeDayBody {
    /// When the day begins, in Unix seconds.
    added: i64,
    /// Their total capacity in satoshis.
    capacity: i64,
    /// Their number.
    channels: u64,
}

/// Get a Lightning node
#[utoipa::path(
    get,
    path = "/lightning/nodes/{public_key}",
    operation_id = "getLightningNode",
    tag = "lightning",
    params(("public_key" = String, Path, description = "The node's key in hex.")),
    responses((status = 200, description = "The node.", body = NodeBody), NotFound),
)]
pub(super) async fn node(Path(key): Path<String>, Announced(network): Announced) -> HandlerResult {
    check_key(&key)?;
    let place = network.place_of(&key);
    let place = place.ok_or_else(|| Refusal::missing("Node not found"))?;
    let member = &network.members[place];
    let count = |state| {
        let channels = network.channels_of(place);
        channels.filter(|it| it.state() == state).count()
    };
    let body = NodeBody {
        public_key: member.key().to_owned(),
        alias: member.alias(),
        first_seen: member.first_seen,
        updated_at: member.announced.last_update.unwrap_or(0),
        color: member.announced.colour.clone().unwrap_or_default(),
        sockets: member.announced.addresses.join(","),
        place: PlaceBody::default(),
        capacity: member.open.capacity_sat.to_string(),
        active_channel_count: count(ChannelState::Active),
        opened_channel_count: member.open.channels,
        closed_channel_count: count(ChannelState::Closed),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List a Lightning node's channels by day
///
/// From the day of the latest block back to the day of its first channel; empty for an unknown node.
#[utoipa::path(
    get,
    path = "/lightning/nodes/{public_key}/statistics",
    operation_id = "listLightningNodeDays",
    tag = "lightning",
    params(("public_key" = String, Path, description = "The node's key in hex.")),
    responses((status = 200, description = "Its totals at the end of each day.", body = Vec<NodeDayBody>)),
)]
pub(super) async fn history(
    Path(key): Path<String>,
    Announced(network): Announced,
) -> HandlerResult {
    check_key(&key)?;
    let Some(place) = network.place_of(&key) else {
        return Reply::empty_list();
    };
    let channels: Vec<_> = network.channels_of(place).collect();
    let first = network.members[place].first_seen;
    let days = network.days_since(first);
    let bodies = days.map(|(added, end)| {
        let open = Holdings::of(channels.iter().copied().filter(|it| it.was_open(end)));
        NodeDayBody {
            added,
            capacity: open.capacity_sat,
            channels: open.channels,
        }
    });
    let bodies: Vec<_> = bodies.collect();
    Reply::capped(&bodies, bodies.last().is_some_and(|day| day.added > first))
}
