//! The network of announced channels, as one node has heard of it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::AmountSat;

/// The most channels in one [`Graph`].
pub const MAX_GRAPH_CHANNELS: usize = 10_000;

/// Announced channels and their nodes: `GET /v1/graph`. A channel is announced after six confirmations, a private one never.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Graph {
    /// The nodes at the ends of the channels, in the order of their keys.
    pub nodes: Vec<GraphNode>,
    /// The channels from the oldest on, at most ten thousand.
    pub channels: Vec<GraphChannel>,
}

/// A node with an announced channel. All but its key is its own word, and absent until it has announced itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GraphNode {
    /// Its public key, 66 hex digits.
    pub node_id: String,
    /// The name that it gives itself.
    pub alias: Option<String>,
    /// The colour that it gives itself, `#rrggbb`.
    pub colour: Option<String>,
    /// Where it says that it listens, each `HOST:PORT`.
    pub addresses: Vec<String>,
    /// When it last announced itself, in Unix seconds by its own clock.
    pub last_update: Option<u64>,
}

/// An announced channel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GraphChannel {
    /// Where its funding output is (BOLT 7): 3 bytes of the block's height, 3 of the transaction's place in the block, 2 of
    /// the output's number.
    pub short_channel_id: u64,
    /// The public key of the side whose key is the lesser one.
    pub node_one: String,
    /// The public key of the other side.
    pub node_two: String,
    /// All that it holds; null where the node does not know, since announcements do not say it.
    pub capacity_sat: Option<AmountSat>,
    /// What `node_one` asks for payments to `node_two`; null until it has said so.
    pub one_to_two: Option<ChannelPolicy>,
    /// What `node_two` asks for payments to `node_one`; null until it has said so.
    pub two_to_one: Option<ChannelPolicy>,
}

/// What one side of a channel asks for passing a payment on over it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChannelPolicy {
    /// The fee for each payment.
    pub fee_base_msat: u32,
    /// The fee on top of that, in millionths of the amount.
    pub fee_ppm: u32,
    /// The blocks that it adds to the time until a lost payment comes back.
    pub cltv_delta_blocks: u16,
    /// The smallest payment.
    pub htlc_min_msat: u64,
    /// The largest payment.
    pub htlc_max_msat: u64,
    /// False while it passes nothing on, as when the other side is away.
    pub enabled: bool,
    /// When it said so, in Unix seconds by its own clock.
    pub last_update: u64,
}
