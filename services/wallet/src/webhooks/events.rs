//! The events between two states of a payment.

use std::{collections::BTreeMap, io};

use serde_json::json;
use synod_api::{
    HashHex,
    wallet::{FullWalletPayment, WalletPaymentState},
};
use synod_wallet_core::wallet::{Location, Observation, Observed};
use synod_wallet_hot::{
    responses::txid_hex,
    store::{Reported, Webhook},
};
use synod_webhooks::Batch;

/// How deep blocks are, as far as one webhook cares.
pub(crate) struct Depth {
    wanted: u32,
    tip: u32,
    final_height: Option<u32>,
}

impl Depth {
    pub(crate) fn new(
        webhook: &Webhook,
        observation: &Observation,
        final_height: Option<u32>,
    ) -> Self {
        Self {
            wanted: webhook.confirmations,
            tip: observation.height,
            final_height,
        }
    }

    /// Returns whether only a reorganization causes further events for a payment at this height.
    pub(crate) fn is_settled(&self, height: u32) -> bool {
        self.confirmations(height) == self.wanted
            && self.final_height.is_none_or(|last| height <= last)
    }

    /// Returns the state to report.
    fn state(&self, observed: &Observed, old: Option<Reported>) -> Reported {
        let height = observed.height();
        let was_final = old.is_some_and(|old| old.is_final && old.location == observed.location);
        Reported {
            location: observed.location,
            confirmations: height.map_or(0, |height| self.confirmations(height)),
            is_final: was_final || (height.is_some() && height <= self.final_height),
        }
    }

    fn confirmations(&self, height: u32) -> u32 {
        self.tip
            .saturating_sub(height)
            .saturating_add(1)
            .min(self.wanted)
    }
}

/// A payment whose state is not what a webhook was last sent.
pub(crate) struct Transition {
    pub(crate) observed: Observed,
    old: Option<Reported>,
    pub(crate) new: Reported,
}

impl Transition {
    /// Returns `None` if there is nothing to report.
    pub(crate) fn new(observed: Observed, old: Option<Reported>, depth: &Depth) -> Option<Self> {
        if old == Some(Reported::baseline(observed.location)) {
            return None;
        }
        let new = depth.state(&observed, old);
        let is_changed = old.map_or(new.location != Location::Unsent, |old| old != new);
        is_changed.then_some(Self { observed, old, new })
    }

    /// Lists the events that take something back. A payment that came and went is reported as seen first.
    fn setbacks(&self, payment: Option<&FullWalletPayment>) -> Vec<&'static str> {
        let (old, new) = (self.old.map(|old| old.location), self.new.location);
        // A fee bump that never reached the network leaves its payment as it was.
        let is_bump = payment.is_some_and(|it| it.replaces.is_some() && it.payment_id != it.txid);
        if new == Location::Discarded && is_bump {
            return Vec::new();
        }
        let mut kinds = match old {
            Some(block @ Location::Block(_)) if block != new => vec!["payment.unconfirmed"],
            None if new == Location::Gone => vec!["payment.seen"],
            _ => Vec::new(),
        };
        if matches!(new, Location::Gone | Location::Discarded)
            || (new == Location::Unsent && self.was_in_network())
        {
            kinds.push(match payment.map(|payment| payment.state) {
                Some(WalletPaymentState::Replaced) => "payment.replaced",
                Some(WalletPaymentState::Failed | WalletPaymentState::Released) => "payment.failed",
                _ => "payment.dropped",
            });
        }
        kinds
    }

    /// Lists the events of a payment that is in the mempool or a block.
    fn progress(&self) -> Vec<&'static str> {
        let (new, mut kinds) = (self.new, Vec::new());
        let in_place = self.old.filter(|old| old.location == new.location);
        if new.location == Location::Mempool && !self.was_in_network() {
            kinds.push("payment.seen");
        }
        if new.confirmations != in_place.map_or(0, |old| old.confirmations) {
            kinds.push("payment.confirmed");
        }
        if new.is_final && in_place.is_none_or(|old| !old.is_final) {
            kinds.push("payment.final");
        }
        kinds
    }

    fn was_in_network(&self) -> bool {
        self.old
            .is_some_and(|old| matches!(old.location, Location::Mempool | Location::Block(_)))
    }
}

/// Adds the events of some transitions.
///
/// Correctness: what is taken back comes first, so a receiver never counts a payment and its replacement together.
pub(crate) fn add_events(
    batch: &mut Batch,
    wallet: &str,
    transitions: &[Transition],
    payments: &BTreeMap<HashHex, FullWalletPayment>,
) -> io::Result<()> {
    for is_setback in [true, false] {
        for transition in transitions {
            let observed = &transition.observed;
            let payment = payments.get(&txid_hex(observed.txid));
            let (kinds, confirmations, height) = if is_setback {
                (transition.setbacks(payment), 0, None)
            } else {
                (
                    transition.progress(),
                    transition.new.confirmations,
                    observed.height(),
                )
            };
            for kind in kinds {
                let data = json!({
                    "wallet": wallet,
                    "txid": txid_hex(observed.txid),
                    "received_sat": observed.received_sat,
                    "sent_sat": observed.sent_sat,
                    "confirmations": confirmations,
                    "block_height": height,
                    "payment": payment,
                });
                batch.add_event(kind, &data)?;
            }
        }
    }
    Ok(())
}
