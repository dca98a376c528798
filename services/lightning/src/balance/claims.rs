//! The library's claims on channels, in one form.

use ldk_node::{BalanceDetails, LightningBalance as Claim, PendingSweepBalance as Sweep};
use lightning::chain::channelmonitor::BalanceSource;
use lightning::ln::types::ChannelId;
use lightning::types::payment::PaymentHash;
use synod_api::HashHex;
use synod_api::lightning::{PendingBalance, PendingState};

/// One claim.
pub(crate) struct Line {
    pub(crate) channel: Option<ChannelId>,
    pub(super) sat: u64,
    pub(super) state: PendingState,
    pub(super) height: Option<u32>,
    /// The payment, if it is one that has an output of its own.
    pub(crate) hash: Option<PaymentHash>,
    /// True for this side's part of a channel whose funding output no block has spent.
    pub(super) is_whole_channel: bool,
    /// True for this side's part of a confirmed cooperative close, which pays the wallet.
    pub(super) is_cooperative: bool,
}

impl Line {
    pub(super) fn new(channel: Option<ChannelId>, sat: u64, state: PendingState) -> Self {
        Self {
            channel,
            sat,
            state,
            height: None,
            hash: None,
            is_whole_channel: false,
            is_cooperative: false,
        }
    }

    /// Describes it for a response.
    pub(super) fn body(&self) -> PendingBalance {
        PendingBalance {
            channel_id: self.channel.map(|it| HashHex::from_bytes(it.0)),
            amount_sat: super::amount(self.sat),
            state: self.state,
            height: self.height,
        }
    }
}

/// All claims of a node.
pub(crate) struct Lines(pub(crate) Vec<Line>);

impl Lines {
    /// Lists the claims among the library's balances.
    pub(crate) fn of(balances: &BalanceDetails) -> Self {
        let sweeps = balances.pending_balances_from_channel_closures.iter();
        let claims = balances.lightning_balances.iter();
        let lines = sweeps.filter_map(swept).chain(claims.clone().map(claimed));
        Self(lines.chain(claims.filter_map(outgoing_dust)).collect())
    }

    /// Returns whether a channel has a funding output that no block has spent.
    pub(super) fn is_unspent(&self, channel: ChannelId) -> bool {
        let mut lines = self.0.iter();
        lines.any(|it| it.is_whole_channel && it.channel == Some(channel))
    }

    /// Lists the payments in flight in an open channel.
    pub(crate) fn in_flight(&self, channel: ChannelId) -> impl Iterator<Item = &Line> {
        let lines = self.0.iter();
        lines.filter(move |it| !it.is_whole_channel && it.channel == Some(channel))
    }
}

fn claimed(claim: &Claim) -> Line {
    let payment = |channel, sat, state, height, hash| Line {
        height: Some(height),
        hash: Some(hash),
        ..Line::new(Some(channel), sat, state)
    };
    match *claim {
        Claim::ClaimableOnChannelClose {
            channel_id: id,
            amount_satoshis: sat,
            ..
        } => Line {
            is_whole_channel: true,
            ..Line::new(Some(id), sat, PendingState::Waiting)
        },
        Claim::ClaimableAwaitingConfirmations {
            channel_id: id,
            amount_satoshis: sat,
            confirmation_height,
            ref source,
            ..
        } => Line {
            height: Some(confirmation_height),
            is_cooperative: *source == BalanceSource::CoopClose,
            ..Line::new(Some(id), sat, PendingState::Waiting)
        },
        Claim::ContentiousClaimable {
            channel_id: id,
            amount_satoshis: sat,
            timeout_height: height,
            payment_hash: hash,
            ..
        } => payment(id, sat, PendingState::ClaimBySecret, height, hash),
        Claim::MaybeTimeoutClaimableHTLC {
            channel_id: id,
            amount_satoshis: sat,
            claimable_height: height,
            payment_hash: hash,
            ..
        } => payment(id, sat, PendingState::RefundAfterTimeout, height, hash),
        Claim::MaybePreimageClaimableHTLC {
            channel_id: id,
            amount_satoshis: sat,
            expiry_height: height,
            payment_hash: hash,
            ..
        } => payment(id, sat, PendingState::SecretUnknown, height, hash),
        Claim::CounterpartyRevokedOutputClaimable {
            channel_id: id,
            amount_satoshis: sat,
            ..
        } => Line::new(Some(id), sat, PendingState::Penalty),
    }
}

/// Describes the outgoing payments of a channel that are too small for an output.
fn outgoing_dust(claim: &Claim) -> Option<Line> {
    let Claim::ClaimableOnChannelClose {
        channel_id,
        outbound_payment_htlc_rounded_msat: paid,
        outbound_forwarded_htlc_rounded_msat: forwarded,
        ..
    } = *claim
    else {
        return None;
    };
    let sat = (paid + forwarded) / 1000;
    (sat > 0).then(|| Line::new(Some(channel_id), sat, PendingState::RefundAfterTimeout))
}

/// Describes what is on its way to the wallet; none once a block has brought it there, or to the other side.
fn swept(sweep: &Sweep) -> Option<Line> {
    match *sweep {
        Sweep::PendingBroadcast {
            channel_id,
            amount_satoshis: sat,
        }
        | Sweep::BroadcastAwaitingConfirmation {
            channel_id,
            amount_satoshis: sat,
            ..
        } => Some(Line::new(channel_id, sat, PendingState::Sweeping)),
        Sweep::AwaitingThresholdConfirmations { .. } => None,
    }
}
