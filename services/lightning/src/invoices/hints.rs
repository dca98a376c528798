//! Route hints for announced channels.
//!
//! The library omits all hints once an announced channel has seven confirmations, since its announcement has had ten
//! minutes to spread by then. Here blocks may come at once, so an invoice always names its channels.

use std::cmp::Reverse;

use anyhow::{Result, anyhow};
use ldk_node::ChannelDetails;
use ldk_node::bitcoin::secp256k1::{Secp256k1, SecretKey};
use ldk_node::lightning_invoice::{
    Bolt11Invoice, PrivateRoute, RouteHint, RouteHintHop, RoutingFees, TaggedField,
};

/// The most hints of an invoice, as in the library.
const MAX_HINTS: usize = 3;

/// Gives an invoice without hints those of the announced channels that can receive most, and signs it again.
///
/// # Errors
/// The key is not that of the invoice's node.
pub(super) fn complete(
    invoice: Bolt11Invoice,
    channels: &[ChannelDetails],
    node_key: &SecretKey,
) -> Result<Bolt11Invoice> {
    // Security: a hint would reveal a private channel.
    let announced = channels.iter();
    let mut announced: Vec<_> = announced
        .filter(|it| it.is_announced && it.is_channel_ready)
        .collect();
    if announced.is_empty() || !invoice.private_routes().is_empty() {
        return Ok(invoice);
    }
    announced.sort_by_key(|it| Reverse((it.is_usable, it.inbound_capacity_msat)));
    let (mut raw, ..) = invoice.into_signed_raw().into_parts();
    let hints = announced.into_iter().filter_map(hint).take(MAX_HINTS);
    let fields = hints.map(|it| TaggedField::PrivateRoute(it).into());
    raw.data.tagged_fields.extend(fields);
    let signer = Secp256k1::signing_only();
    let signed = raw.sign(|hash| anyhow::Ok(signer.sign_ecdsa_recoverable(hash, node_key)))?;
    Bolt11Invoice::from_signed(signed).map_err(|error| anyhow!("{error}"))
}

/// Describes the hop from a channel's peer; none before the peer has told its fees.
fn hint(channel: &ChannelDetails) -> Option<PrivateRoute> {
    let hop = RouteHintHop {
        src_node_id: channel.counterparty_node_id,
        short_channel_id: channel.inbound_scid_alias.or(channel.short_channel_id)?,
        fees: RoutingFees {
            base_msat: channel.counterparty_forwarding_info_fee_base_msat?,
            proportional_millionths: channel
                .counterparty_forwarding_info_fee_proportional_millionths?,
        },
        cltv_expiry_delta: channel.counterparty_forwarding_info_cltv_expiry_delta?,
        htlc_minimum_msat: None,
        htlc_maximum_msat: None,
    };
    PrivateRoute::new(RouteHint(vec![hop])).ok()
}
