//! Payment channels.

pub(super) mod close;
pub(super) mod force_close;
pub(super) mod list;
pub(super) mod open;

use ldk_node::ChannelDetails;
use synod_api::lightning::{ChannelState, LightningChannel};
use synod_api::{AmountSat, HashHex};

use crate::state::channel_name;

/// Returns whether a cooperative close has begun. The library then reports the channel as not ready, like one that is
/// opening; but the peer tells its fees only for a channel that was ready.
pub(super) fn is_closing(channel: &ChannelDetails) -> bool {
    !channel.is_channel_ready && channel.counterparty_forwarding_info_fee_base_msat.is_some()
}

/// Describes a channel.
fn body(channel: &ChannelDetails) -> LightningChannel {
    let closing = is_closing(channel);
    let state = match (channel.is_channel_ready || closing, channel.is_usable) {
        (false, _) => ChannelState::Opening,
        (true, false) => ChannelState::Offline,
        (true, true) => ChannelState::Ready,
    };
    LightningChannel {
        id: channel_name(channel.user_channel_id.0),
        channel_id: HashHex::from_bytes(channel.channel_id.0),
        peer: channel.counterparty_node_id.to_string(),
        state,
        funding: channel.funding_txo.map(|it| it.to_string()),
        capacity_sat: AmountSat::new(channel.channel_value_sats).unwrap_or(AmountSat::MAX),
        payable_msat: channel.outbound_capacity_msat,
        receivable_msat: channel.inbound_capacity_msat,
        largest_payment_msat: channel.next_outbound_htlc_limit_msat,
        confirmations: channel.confirmations.unwrap_or(0),
        confirmations_required: channel.confirmations_required.unwrap_or(0),
        announced: channel.is_announced,
        delay_blocks: channel.force_close_spend_delay,
        closing,
    }
}
