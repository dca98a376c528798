//! `GET /api/v1/lightning/channels`: the channels of one node.

use std::cmp::Reverse;

use axum::extract::Query;
use axum::response::IntoResponse;
use serde::{Deserialize, Serialize};
use synod_explorer_index::lightning::{Channel, ChannelState, Network};
use synod_explorer_index::text::iso_time;
use utoipa::{IntoParams, ToSchema};

use super::channel::{reason_number, status_number};
use super::{Announced, check_key};
use crate::esplora::reply::{CachePolicy, Reply};
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Channels in one response.
const PAGE: usize = 10;

/// Which channels.
#[derive(Default, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct ChannelsQuery {
    /// The node's key in hex.
    #[param(
        required = true,
        pattern = "^[0-9a-fA-F]{66}$",
        example = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"
    )]
    public_key: String,
    /// `open`, `active` or `closed`.
    #[param(required = true, pattern = "^(open|active|closed)$", example = "open")]
    status: String,
    /// The number of channels to skip; -1 returns all channels in one response.
    #[param(value_type = Option<i32>, minimum = -1)]
    index: Option<String>,
}

/// A channel from the perspective of one of its nodes.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningNodeChannel)]
pub(super) struct OwnChannelBody {
    /// 0 if inactive (both directions disabled), 1 if active, 2 if closed.
    status: u8,
    /// 1 for a mutual close, 2 for a force close, 3 for a force close with penalty.
    closing_reason: Option<u8>,
    /// The block time of the closing transaction, such as `2026-11-21T10:00:00Z`.
    closing_date: Option<String>,
    /// Its capacity in satoshis.
    capacity: i64,
    /// The short channel id as block height, transaction index and output index.
    short_id: String,
    /// The short channel id as an integer.
    id: String,
    /// This node's proportional fee in parts per million; 0 until it has announced one.
    fee_rate: u32,
    /// The other node.
    node: PeerBody,
}

/// The node at the other end.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningPeer)]
pub(super) struct PeerBody {
    /// Its alias, or a prefix of its public key.
    alias: String,
    /// Its key in hex.
    public_key: String,
    /// The number of its open channels.
    channels: u64,
    /// Their total capacity in satoshis, as a string.
    capacity: String,
}

impl ChannelsQuery {
    fn states(&self) -> Result<&'static [ChannelState], Refusal> {
        match self.status.as_str() {
            "open" => Ok(&[ChannelState::Active, ChannelState::Inactive]),
            "active" => Ok(&[ChannelState::Active]),
            "closed" => Ok(&[ChannelState::Closed]),
            _ => Err(Refusal::bad("Invalid status")),
        }
    }

    /// How many channels are passed over, and how many are listed.
    fn page(&self) -> Result<(usize, usize), Refusal> {
        match self.index.as_deref() {
            // The word is what mempool.js sends for no index.
            None | Some("" | "undefined") => Ok((0, PAGE)),
            Some("-1") => Ok((0, usize::MAX)),
            Some(index) => Ok((parse::number(index)? as usize, PAGE)),
        }
    }
}

impl OwnChannelBody {
    fn of(network: &Network, channel: &Channel, own: Option<usize>) -> Self {
        let side = usize::from(Some(channel.ends[0]) != own);
        let peer = &network.members[channel.ends[1 - side]];
        let closing = channel.funding.closing;
        Self {
            status: status_number(channel),
            closing_reason: closing.map(reason_number),
            closing_date: closing.map(|it| iso_time(it.time)),
            capacity: channel.funding.capacity_sat,
            short_id: channel.id.to_string(),
            id: channel.id.0.to_string(),
            fee_rate: channel.policies[side].map_or(0, |it| it.fee_ppm),
            node: PeerBody {
                alias: peer.alias(),
                public_key: peer.key().to_owned(),
                channels: peer.open.channels,
                capacity: peer.open.capacity_sat.to_string(),
            },
        }
    }
}

/// List the channels of a Lightning node
///
/// Ten per page: open channels by capacity, closed channels most recent first.
#[utoipa::path(
    get,
    path = "/lightning/channels",
    operation_id = "listNodeChannels",
    tag = "lightning",
    params(ChannelsQuery),
    responses((
        status = 200, description = "The channels.", body = Vec<OwnChannelBody>,
        headers(("X-Total-Count" = u64, description = "The total number of channels.")),
    )),
)]
pub(super) async fn node_channels(
    Query(query): Query<ChannelsQuery>,
    Announced(network): Announced,
) -> Result<impl IntoResponse, Refusal> {
    check_key(&query.public_key)?;
    let (states, (passed, listed)) = (query.states()?, query.page()?);
    let own = network.place_of(&query.public_key);
    let channels = own.into_iter().flat_map(|own| network.channels_of(own));
    let mut channels: Vec<_> = channels.filter(|it| states.contains(&it.state())).collect();
    channels.sort_by_key(|it| {
        let closed = it.funding.closing.map(|closing| closing.time);
        Reverse((closed, it.funding.capacity_sat))
    });
    let page = channels.iter().skip(passed).take(listed);
    let bodies: Vec<_> = page
        .map(|it| OwnChannelBody::of(&network, it, own))
        .collect();
    let count = [("x-total-count", channels.len().to_string())];
    Ok((count, Reply::json(&bodies, CachePolicy::Revalidate)?))
}
