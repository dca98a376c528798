//! `GET /api/v1/lightning/search`.

use std::cmp::Reverse;

use axum::extract::Query;
use serde::{Deserialize, Serialize};
use synod_explorer_index::lightning::{Channel, Member};
use utoipa::{IntoParams, ToSchema};

use super::Announced;
use super::channel::status_number;
use crate::esplora::reply::{HandlerResult, Reply};
use crate::state::refusal::Refusal;

/// Nodes, and channels, in one response.
const MAX_HITS: usize = 10;

/// What is looked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct SearchQuery {
    /// A part of an alias, or a prefix of a public key or of a short channel id in either form.
    #[serde(rename = "searchText")]
    #[param(value_type = String, required = true, example = "alice")]
    text: Option<String>,
}

/// What was found.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningHits)]
pub(super) struct HitsBody {
    /// Up to ten nodes, highest capacity first.
    nodes: Vec<NodeHitBody>,
    /// Up to ten channels, the oldest first.
    channels: Vec<ChannelHitBody>,
}

/// A node that was found.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningNodeHit)]
pub(super) struct NodeHitBody {
    /// Its key in hex.
    public_key: String,
    /// Its name.
    alias: String,
    /// The capacity of its open channels in satoshis.
    capacity: i64,
    /// Its open channels.
    channels: u64,
    /// 1 while it has an open channel, else 0.
    status: u8,
}

/// A channel that was found.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningChannelHit)]
pub(super) struct ChannelHitBody {
    /// Its short channel id as an integer.
    id: String,
    /// The short channel id as block height, transaction index and output index.
    short_id: String,
    /// Its capacity in satoshis.
    capacity: i64,
    /// 0 inactive, 1 active, 2 closed.
    status: u8,
}

impl NodeHitBody {
    fn of(member: &Member) -> Self {
        Self {
            public_key: member.key().to_owned(),
            alias: member.alias(),
            capacity: member.open.capacity_sat,
            channels: member.open.channels,
            status: u8::from(member.open.channels > 0),
        }
    }
}

impl ChannelHitBody {
    fn of(channel: &Channel) -> Self {
        Self {
            id: channel.id.0.to_string(),
            short_id: channel.id.to_string(),
            capacity: channel.funding.capacity_sat,
            status: status_number(channel),
        }
    }
}

/// Search Lightning nodes and channels
#[utoipa::path(
    get,
    path = "/lightning/search",
    operation_id = "searchLightning",
    tag = "lightning",
    params(SearchQuery),
    responses((status = 200, description = "The matches, ignoring case.", body = HitsBody)),
)]
pub(super) async fn search(
    Query(query): Query<SearchQuery>,
    Announced(network): Announced,
) -> HandlerResult {
    let text = query.text.map(|it| it.trim().to_lowercase());
    let text = text.ok_or_else(|| Refusal::bad("Missing parameter: searchText"))?;
    let nodes = network.members.iter().map(NodeHitBody::of);
    let mut nodes: Vec<_> = nodes
        .filter(|it| it.public_key.starts_with(&text) || it.alias.to_lowercase().contains(&text))
        .collect();
    nodes.sort_by_key(|it| Reverse(it.capacity));
    let channels = network.channels.iter().map(ChannelHitBody::of);
    let channels = channels.filter(|it| it.id.starts_with(&text) || it.short_id.starts_with(&text));
    let mut channels: Vec<_> = channels.collect();
    let is_truncated = nodes.len().max(channels.len()) > MAX_HITS;
    nodes.truncate(MAX_HITS);
    channels.truncate(MAX_HITS);
    Reply::capped(&HitsBody { nodes, channels }, is_truncated)
}
