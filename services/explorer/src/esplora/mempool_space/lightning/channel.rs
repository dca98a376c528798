//! `GET /api/v1/lightning/channels/{id}` and `/txids`: channels with both of their ends.

use std::collections::BTreeMap;

use axum::extract::Path;
use serde::Serialize;
use synod_api::lightning::ChannelPolicy;
use synod_explorer_index::explore::{Closing, ClosingKind};
use synod_explorer_index::lightning::{Channel, ChannelState, Member, Network};
use synod_explorer_index::text::iso_time;
use synod_primitives::Txid;
use utoipa::ToSchema;

use super::Announced;
use crate::esplora::mempool_space::txids::{TxIdsQuery, Txids};
use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::refusal::Refusal;

/// An announced channel.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningChannel)]
pub(super) struct ChannelBody {
    /// Its short channel id as an integer.
    id: String,
    /// The short channel id as block height, transaction index and output index.
    short_id: String,
    /// Its capacity in satoshis.
    capacity: i64,
    /// The funding transaction.
    transaction_id: String,
    /// The output of that transaction.
    transaction_vout: u32,
    /// The confirmed transaction that closed it.
    closing_transaction_id: Option<String>,
    /// 1 for a mutual close, 2 for a force close, 3 for a force close with penalty.
    closing_reason: Option<u8>,
    /// The fee of the closing transaction in satoshis.
    closing_fee: Option<i64>,
    /// The block time of the closing transaction.
    closing_date: Option<String>,
    /// The time of the latest channel update.
    updated_at: Option<String>,
    /// The block time of the funding transaction, such as `2026-11-21T10:00:00Z`.
    created: String,
    /// 0 if inactive (both directions disabled), 1 if active, 2 if closed.
    status: u8,
    /// The node with the lower public key.
    node_left: EndBody,
    /// The other node.
    node_right: EndBody,
}

/// A node of a channel; its routing policy is null until it has announced one.
#[derive(Serialize, ToSchema)]
#[schema(as = LightningChannelEnd)]
pub(super) struct EndBody {
    /// The node's alias, or a prefix of its public key.
    alias: String,
    /// Its key in hex.
    public_key: String,
    /// The number of its open channels.
    channels: u64,
    /// Their total capacity in satoshis.
    capacity: i64,
    /// Its base fee in millisatoshis.
    base_fee_mtokens: Option<u32>,
    /// Its CLTV expiry delta in blocks.
    cltv_delta: Option<u16>,
    /// Its proportional fee in parts per million.
    fee_rate: Option<u32>,
    /// 1 if this direction is disabled, otherwise 0.
    is_disabled: Option<u8>,
    /// The maximum HTLC in millisatoshis.
    max_htlc_mtokens: Option<u64>,
    /// The minimum HTLC in millisatoshis.
    min_htlc_mtokens: Option<u64>,
    /// The time of this channel update.
    updated_at: Option<String>,
}

/// The channels that a transaction closes and opens.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = LightningTransaction)]
pub(super) struct TransactionBody {
    /// Those that it closes, by the number of the input.
    inputs: BTreeMap<String, ChannelBody>,
    /// Those that it opens, by the number of the output.
    outputs: BTreeMap<String, ChannelBody>,
}

/// The number of a channel's state in mempool.space's API.
pub(super) fn status_number(channel: &Channel) -> u8 {
    match channel.state() {
        ChannelState::Inactive => 0,
        ChannelState::Active => 1,
        ChannelState::Closed => 2,
    }
}

/// The number of a closing's kind in mempool.space's API.
pub(super) fn reason_number(closing: Closing) -> u8 {
    match closing.kind {
        ClosingKind::Agreed => 1,
        ClosingKind::Forced => 2,
        ClosingKind::Punished => 3,
    }
}

/// Writes the time of an announcement, which has 32 bits (BOLT 7).
fn announced_at(seconds: u64) -> String {
    iso_time(u32::try_from(seconds).unwrap_or(u32::MAX).into())
}

impl ChannelBody {
    fn of(network: &Network, channel: &Channel) -> Self {
        let (funding, closing) = (channel.funding, channel.funding.closing);
        let end =
            |side: usize| EndBody::of(&network.members[channel.ends[side]], channel.policies[side]);
        let updates = channel.policies.iter().flatten().map(|it| it.last_update);
        Self {
            id: channel.id.0.to_string(),
            short_id: channel.id.to_string(),
            capacity: funding.capacity_sat,
            transaction_id: funding.outpoint.txid.to_string(),
            transaction_vout: funding.outpoint.vout,
            closing_transaction_id: closing.map(|it| it.txid.to_string()),
            closing_reason: closing.map(reason_number),
            closing_fee: closing.map(|it| it.fee_sat),
            closing_date: closing.map(|it| iso_time(it.time)),
            updated_at: updates.max().map(announced_at),
            created: iso_time(funding.time),
            status: status_number(channel),
            node_left: end(0),
            node_right: end(1),
        }
    }
}

impl EndBody {
    fn of(member: &Member, policy: Option<ChannelPolicy>) -> Self {
        Self {
            alias: member.alias(),
            public_key: member.key().to_owned(),
            channels: member.open.channels,
            capacity: member.open.capacity_sat,
            base_fee_mtokens: policy.map(|it| it.fee_base_msat),
            cltv_delta: policy.map(|it| it.cltv_delta_blocks),
            fee_rate: policy.map(|it| it.fee_ppm),
            is_disabled: policy.map(|it| u8::from(!it.enabled)),
            max_htlc_mtokens: policy.map(|it| it.htlc_max_msat),
            min_htlc_mtokens: policy.map(|it| it.htlc_min_msat),
            updated_at: policy.map(|it| announced_at(it.last_update)),
        }
    }
}

impl TransactionBody {
    fn of(network: &Network, txid: Txid) -> Self {
        let mut body = Self::default();
        for channel in &network.channels {
            let funding = &channel.funding;
            if funding.outpoint.txid == txid {
                let vout = funding.outpoint.vout.to_string();
                body.outputs.insert(vout, ChannelBody::of(network, channel));
            }
            if let Some(closing) = funding.closing.filter(|it| it.txid == txid) {
                let vin = closing.vin.to_string();
                body.inputs.insert(vin, ChannelBody::of(network, channel));
            }
        }
        body
    }
}

/// Get a Lightning channel
#[utoipa::path(
    get,
    path = "/lightning/channels/{id}",
    operation_id = "getChannel",
    tag = "lightning",
    params(("id" = String, Path, description = "Its short channel id, as an integer or as `HEIGHTxINDEXxOUTPUT`.", pattern = "^[0-9]+(x[0-9]+x[0-9]+)?$", example = "3x1x0")),
    responses((status = 200, description = "The channel.", body = ChannelBody), NotFound),
)]
pub(super) async fn channel(
    Path(id): Path<String>,
    Announced(network): Announced,
) -> HandlerResult {
    let mut channels = network.channels.iter();
    let found = match id.parse::<u64>() {
        Ok(number) => channels.find(|it| it.id.0 == number),
        Err(_) => channels.find(|it| it.id.to_string() == id),
    };
    let found = found.ok_or_else(|| Refusal::missing("Channel not found"))?;
    Reply::json(&ChannelBody::of(&network, found), CachePolicy::Revalidate)
}

/// List the channels that transactions open and close
#[utoipa::path(
    get,
    path = "/lightning/channels/txids",
    operation_id = "listChannelsOfTransactions",
    tag = "lightning",
    params(TxIdsQuery),
    responses((status = 200, description = "One item for each transaction, in request order.", body = Vec<TransactionBody>)),
)]
pub(super) async fn of_transactions(
    Txids(txids): Txids,
    Announced(network): Announced,
) -> HandlerResult {
    let bodies = txids.iter().map(|it| TransactionBody::of(&network, *it));
    Reply::json(&bodies.collect::<Vec<_>>(), CachePolicy::Revalidate)
}
