//! Puts each satoshi of the node into exactly one amount: on the chain, payable, kept in a channel, or pending.
//!
//! The library's figures overlap: it lists a closed channel's funds for six blocks after its wallet has begun to count
//! them. They also have gaps, such as a channel's reserve.

mod claims;
mod closed;

use std::collections::HashSet;
use std::time::Duration;

use ldk_node::payment::PaymentStatus;
use ldk_node::{BalanceDetails, ChannelDetails, LightningBalance as Claim};
use lightning::ln::channelmanager::PaymentId;
use lightning::ln::types::ChannelId;
use synod_api::AmountSat;
use synod_api::lightning::{InvoiceState, LightningBalance, PendingState};
use synod_service::ApiError;
use tokio::time::timeout;

pub(crate) use self::claims::{Line, Lines};
use self::closed::Closing;
use crate::state::State;

/// The two anchor outputs of a channel, which its funder pays (BOLT 3).
const ANCHORS_MSAT: u64 = 2 * 330_000;
/// How often the balance is read while the explorer's state changes meanwhile.
const MAX_READS: usize = 3;
/// How long a read waits for the end of a sync.
const PAUSE_LIMIT: Duration = Duration::from_secs(1);

/// Reads the balance, as of the explorer's present state if it responds.
///
/// # Errors
/// The library panicked.
pub(crate) async fn read(state: &State) -> Result<LightningBalance, ApiError> {
    let mut reads = 1;
    loop {
        let seen = state.chain.catch_up().await;
        let (balance, has_closed) = read_once(state, seen.is_some()).await?;
        // A transaction that arrived meanwhile has spent a closed channel's output, and is not in the wallet yet.
        if !has_closed || reads == MAX_READS || seen.is_none() || state.chain.state().await == seen
        {
            return Ok(balance);
        }
        reads += 1;
    }
}

/// Reads the balance, and whether a closed channel is involved.
async fn read_once(
    state: &State,
    has_explorer: bool,
) -> Result<(LightningBalance, bool), ApiError> {
    let paused = timeout(PAUSE_LIMIT, state.chain.pause()).await;
    let both = state.ask(|node| (node.list_channels(), node.list_balances()));
    let (mut channels, balances) = both.await?;
    drop(paused);
    let mut lines = Lines::of(&balances);
    let open: HashSet<_> = channels.iter().map(|it| it.channel_id).collect();
    // Until the wallet has seen a funding transaction it still counts those coins.
    let is_funded = |it: &ChannelDetails| {
        let funding = it.funding_txo;
        !it.is_outbound || funding.is_some_and(|it| state.chain.is_in_wallet(it.txid))
    };
    channels.retain(|it| lines.is_unspent(it.channel_id) && is_funded(it));
    let reserves = channels
        .iter()
        .map(|it| reserve_msat(it, &balances, &lines));
    let channel_reserve_msat = reserves.sum();
    lines
        .0
        .retain(|it| !(it.is_whole_channel && it.channel.is_some_and(|it| open.contains(&it))));
    let has_closed = remove_spent(state, &channels, &mut lines, has_explorer).await;
    remove_decided(state, &mut lines);
    let body = LightningBalance {
        payable_msat: channels.iter().map(|it| it.outbound_capacity_msat).sum(),
        receivable_msat: channels.iter().map(|it| it.inbound_capacity_msat).sum(),
        spendable_sat: amount(balances.spendable_onchain_balance_sats),
        reserved_sat: amount(balances.total_anchor_channels_reserve_sats),
        onchain_sat: amount(balances.total_onchain_balance_sats),
        pending: lines.0.iter().map(Line::body).collect(),
        channel_reserve_msat,
    };
    Ok((body, has_closed))
}

/// Removes what has left the channels that are not open, and returns whether there are such channels.
async fn remove_spent(
    state: &State,
    open: &[ChannelDetails],
    lines: &mut Lines,
    has_explorer: bool,
) -> bool {
    let mut closed: HashSet<_> = lines.0.iter().filter_map(|it| it.channel).collect();
    closed.retain(|id| open.iter().all(|it| it.channel_id != *id));
    for channel in &closed {
        let closing = match has_explorer {
            true => Closing::find(state, *channel, lines).await,
            false => Closing::Unknown,
        };
        closing.remove_spent(*channel, lines);
    }
    !closed.is_empty()
}

fn amount(sat: u64) -> AmountSat {
    AmountSat::new(sat).unwrap_or(AmountSat::MAX)
}

/// Returns this side's funds in an open channel that are neither payable nor in flight.
///
/// The library reports each side's funds less its reserve, and zero below that. So this side's are what the peer's leave of
/// the capacity, unless the peer is below its reserve: then this side is above its own.
fn reserve_msat(channel: &ChannelDetails, balances: &BalanceDetails, lines: &Lines) -> u64 {
    let (own_anchors, peer_anchors) = match channel.is_outbound {
        true => (ANCHORS_MSAT, 0),
        false => (0, ANCHORS_MSAT),
    };
    if channel.inbound_capacity_msat == 0 {
        return channel.unspendable_punishment_reserve.unwrap_or(0) * 1000 + own_anchors;
    }
    let peer_reserve = channel.counterparty_unspendable_punishment_reserve * 1000;
    let peer = channel.inbound_capacity_msat + peer_reserve + peer_anchors;
    let in_flight = lines.in_flight(channel.channel_id).map(|it| it.sat * 1000);
    let in_flight = in_flight.sum::<u64>() + incoming_dust_msat(channel.channel_id, balances);
    let others = peer + in_flight + channel.outbound_capacity_msat;
    (channel.channel_value_sats * 1000).saturating_sub(others)
}

/// Returns the incoming payments of a channel that are too small for an output.
fn incoming_dust_msat(channel: ChannelId, balances: &BalanceDetails) -> u64 {
    let dust = balances.lightning_balances.iter().map(|claim| match claim {
        Claim::ClaimableOnChannelClose {
            channel_id,
            inbound_htlc_rounded_msat,
            ..
        } if *channel_id == channel => *inbound_htlc_rounded_msat,
        _ => 0,
    });
    dust.sum()
}

/// Removes payments in flight that will not be this node's: one that it has paid, and an incoming one that it does not hold.
/// That is going back to the payer, or is forwarded: then the node gets either it or the outgoing one, which is listed.
fn remove_decided(state: &State, lines: &mut Lines) {
    lines.0.retain(|line| match (line.state, line.hash) {
        (PendingState::RefundAfterTimeout, Some(hash)) => {
            let payment = state.node.payment(&PaymentId(hash.0));
            payment.is_none_or(|it| it.status != PaymentStatus::Succeeded)
        }
        (PendingState::SecretUnknown, Some(hash)) => {
            matches!(state.invoices.find(hash), Some((InvoiceState::Held, _)))
        }
        _ => true,
    });
}
