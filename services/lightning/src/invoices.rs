//! The states of this node's invoices, and the changes that each state allows.
//!
//! The library's record does not say whether an invoice has expired or a payment of it has arrived, so a note beside it
//! does. The library also lets any record be failed or replaced, and accepts payments of a failed invoice.

pub(crate) mod hints;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use ldk_node::bitcoin::secp256k1::SecretKey;
use ldk_node::lightning_invoice::Bolt11Invoice;
use ldk_node::payment::{PaymentDetails, PaymentDirection, PaymentKind, PaymentStatus};
use ldk_node::{LightningBalance as Claim, Node, NodeError};
use lightning::chain::channelmonitor::HTLC_FAIL_BACK_BUFFER;
use lightning::ln::channelmanager::PaymentId;
use lightning::types::payment::{PaymentHash, PaymentPreimage};
use lightning::util::persist::KVStoreSync;
use serde::{Deserialize, Serialize};
use synod_api::lightning::InvoiceState;
use synod_service::ApiError;

use crate::balance::Lines;
use crate::http::problems::{InvoiceProblem, unexpected};
use crate::store::{NOTES, WitnessedStore};

/// The notes of invoices within the store's namespace of notes, by payment hash.
const INVOICES: &str = "invoices";
/// The smallest payment that gets an output when its channel is closed (BOLT 3).
const DUST_LIMIT_MSAT: u64 = 354_000;

/// What the library does not record of an invoice.
#[derive(Default, Serialize, Deserialize)]
struct Note {
    /// In Unix seconds; unknown for invoices of 0.8.0 and earlier.
    expires: Option<u64>,
    /// The last payment that arrived for a hold invoice.
    held: Option<Held>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Held {
    amount_msat: u64,
    /// The height at which the library returns it.
    until_height: Option<u32>,
    /// True from the moment that the secret may have been revealed.
    is_settling: bool,
}

impl Note {
    fn state(&self, status: PaymentStatus, now: u64, height: u32) -> InvoiceState {
        let is_held = |held: Held| held.until_height.is_none_or(|it| height < it);
        match status {
            PaymentStatus::Succeeded => InvoiceState::Paid,
            PaymentStatus::Failed => InvoiceState::Cancelled,
            PaymentStatus::Pending if self.held.is_some_and(is_held) => InvoiceState::Held,
            PaymentStatus::Pending if self.expires.is_some_and(|it| it <= now) => {
                InvoiceState::Expired
            }
            PaymentStatus::Pending => InvoiceState::Unpaid,
        }
    }
}

/// The invoices of a node. Clones share them. All methods may wait for the disk.
#[derive(Clone)]
pub(crate) struct Invoices {
    node: Arc<Node>,
    store: Arc<WitnessedStore>,
    node_key: SecretKey,
    /// Held from reading a state until it is changed.
    changing: Arc<Mutex<()>>,
}

impl Invoices {
    pub(crate) fn new(node: Arc<Node>, store: Arc<WitnessedStore>, node_key: SecretKey) -> Self {
        Self {
            node,
            store,
            node_key,
            changing: Arc::default(),
        }
    }

    /// Returns the state of a payment's invoice, if it is this node's.
    pub(crate) fn state(&self, payment: &PaymentDetails) -> Option<InvoiceState> {
        let (PaymentDirection::Inbound, PaymentKind::Bolt11 { hash, .. }) =
            (payment.direction, &payment.kind)
        else {
            return None;
        };
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.unwrap_or_default().as_secs();
        let height = self.node.status().current_best_block.height;
        let mut note = self.note(*hash);
        if note.state(payment.status, now, height) == InvoiceState::Held {
            note.held.take_if(|it| self.has_become_fee(*it));
        }
        Some(note.state(payment.status, now, height))
    }

    /// Returns the state of an invoice, and whether it is a hold invoice.
    pub(crate) fn find(&self, hash: PaymentHash) -> Option<(InvoiceState, bool)> {
        let payment = self.node.payment(&PaymentId(hash.0))?;
        Some((self.state(&payment)?, is_hold(&payment)))
    }

    /// Creates an invoice with `make`; `hash` is that of a hold invoice.
    ///
    /// # Errors
    /// The hash belongs to a payment, or to an invoice that is more than an unpaid hold invoice.
    pub(crate) fn create(
        &self,
        hash: Option<PaymentHash>,
        make: impl FnOnce(&Node) -> Result<Bolt11Invoice, NodeError>,
    ) -> Result<Bolt11Invoice, ApiError> {
        use InvoiceState::{Expired, Unpaid};
        let _changing = self.lock();
        let known = hash.filter(|it| self.node.payment(&PaymentId(it.0)).is_some());
        if known.is_some_and(|it| !matches!(self.find(it), Some((Unpaid | Expired, true)))) {
            let detail = "This hash already belongs to another invoice or payment.";
            return Err(InvoiceProblem::HashInUse
                .error(detail)
                .with_hint("Use a new secret."));
        }
        let invoice = make(&self.node).map_err(unexpected)?;
        let note = Note {
            expires: invoice.expires_at().map(|it| it.as_secs()),
            held: None,
        };
        self.save(PaymentHash(*invoice.payment_hash().as_ref()), &note)?;
        let hinted = hints::complete(invoice, &self.node.list_channels(), &self.node_key);
        hinted.map_err(ApiError::internal)
    }

    /// Holds a payment that has arrived; returns it to the payer, and false, if its invoice is cancelled.
    ///
    /// # Errors
    /// The store refuses the change.
    pub(crate) fn hold(
        &self,
        hash: PaymentHash,
        amount_msat: u64,
        until_height: Option<u32>,
    ) -> Result<bool, ApiError> {
        let _changing = self.lock();
        if matches!(self.find(hash), Some((InvoiceState::Cancelled, _))) {
            return self.fail(hash).map(|()| false);
        }
        let mut note = self.note(hash);
        note.held = Some(Held {
            amount_msat,
            until_height,
            is_settling: false,
        });
        self.save(hash, &note).map(|()| true)
    }

    /// Claims the payment that is held for a secret's hash.
    ///
    /// # Errors
    /// None is held, or it is too small.
    pub(crate) fn settle(&self, secret: PaymentPreimage) -> Result<(), ApiError> {
        let _changing = self.lock();
        let hash = PaymentHash::from(secret);
        let refusal = |detail| InvoiceProblem::NotHeld.error(detail);
        check_settle(self.find(hash)).map_err(refusal)?;
        let mut note = self.note(hash);
        let wanted = self.node.payment(&PaymentId(hash.0));
        let wanted = wanted.and_then(|it| it.amount_msat).unwrap_or(0);
        let Some(held) = note.held.as_mut().filter(|it| it.amount_msat >= wanted) else {
            return Err(refusal(
                "The payment is less than the invoice's amount; cancel the invoice.",
            ));
        };
        held.is_settling = true;
        let amount_msat = held.amount_msat;
        self.save(hash, &note)?;
        let payments = self.node.bolt11_payment();
        let claimed = payments.claim_for_hash(hash, amount_msat, secret);
        claimed.map_err(unexpected)
    }

    /// Cancels a hold invoice, and returns a payment that is held.
    ///
    /// # Errors
    /// There is no such invoice, or a payment of it could not be returned.
    pub(crate) fn cancel(&self, hash: PaymentHash) -> Result<(), ApiError> {
        let _changing = self.lock();
        let refusal = |detail| InvoiceProblem::NotCancellable.error(detail);
        let Some((state, is_hold)) = self.find(hash) else {
            return Err(match self.node.payment(&PaymentId(hash.0)) {
                Some(_) => refusal("This is a payment, and only its recipient can return it."),
                None => InvoiceProblem::NotFound.error("There is no invoice with this hash."),
            });
        };
        let is_held = state == InvoiceState::Held;
        let is_settling = is_held && self.note(hash).held.is_some_and(|it| it.is_settling);
        if state == InvoiceState::Paid || is_settling {
            let detail = "The invoice is already paid, and cannot be cancelled.";
            return Err(InvoiceProblem::Paid
                .error(detail)
                .with_hint("To refund it, pay an invoice of the payer."));
        }
        if !is_hold {
            return Err(refusal(
                "Only a hold invoice can be cancelled; the node accepts a payment of any other by itself.",
            ));
        }
        if is_held && self.is_in_closed_channel(hash) {
            return Err(refusal(
                "The payment's channel is closed, so the payer gets it back on the chain when it expires.",
            ));
        }
        self.fail(hash)
    }

    /// Completes what an earlier run has left: returns payments of cancelled invoices, and notes held ones that lack a note.
    ///
    /// # Errors
    /// The store refuses a change.
    pub(crate) fn recover(&self) -> Result<(), ApiError> {
        let is_cancelled = |it: &&PaymentDetails| it.status == PaymentStatus::Failed && is_hold(it);
        for invoice in self.node.list_payments_with_filter(is_cancelled) {
            self.fail(PaymentHash(invoice.id.0))?;
        }
        for claim in self.node.list_balances().lightning_balances {
            if let Claim::MaybePreimageClaimableHTLC {
                payment_hash: hash,
                amount_satoshis,
                expiry_height,
                ..
            } = claim
                && self.find(hash) == Some((InvoiceState::Unpaid, true))
                && self.note(hash).expires.is_none()
            {
                // A payment may come in parts, and is held only if they add up to the invoice's amount.
                let wanted = self.node.payment(&PaymentId(hash.0));
                let wanted = wanted.and_then(|it| it.amount_msat);
                let until = expiry_height.saturating_sub(HTLC_FAIL_BACK_BUFFER);
                self.hold(hash, wanted.unwrap_or(amount_satoshis * 1000), Some(until))?;
            }
        }
        Ok(())
    }

    /// Returns whether a payment without an output has left the open channels: then a close has paid it to the miners.
    fn has_become_fee(&self, held: Held) -> bool {
        if held.is_settling || held.amount_msat >= DUST_LIMIT_MSAT {
            return false;
        }
        let open = self.node.list_channels();
        let claims = self.node.list_balances().lightning_balances;
        let dust = claims.iter().map(|claim| match claim {
            Claim::ClaimableOnChannelClose {
                channel_id,
                inbound_htlc_rounded_msat: without_secret,
                inbound_claiming_htlc_rounded_msat: with_secret,
                ..
            } if open.iter().any(|it| it.channel_id == *channel_id) => without_secret + with_secret,
            _ => 0,
        });
        dust.sum::<u64>() < held.amount_msat
    }

    fn is_in_closed_channel(&self, hash: PaymentHash) -> bool {
        let open = self.node.list_channels();
        let lines = Lines::of(&self.node.list_balances());
        let mut parts = lines.0.iter().filter(|it| it.hash == Some(hash));
        parts.any(|part| open.iter().all(|it| Some(it.channel_id) != part.channel))
    }

    fn fail(&self, hash: PaymentHash) -> Result<(), ApiError> {
        let failed = self.node.bolt11_payment().fail_for_hash(hash);
        failed.map_err(unexpected)
    }

    fn note(&self, hash: PaymentHash) -> Note {
        let bytes = self.store.read(NOTES, INVOICES, &const_hex::encode(hash.0));
        let note = bytes.ok().and_then(|it| serde_json::from_slice(&it).ok());
        note.unwrap_or_default()
    }

    fn save(&self, hash: PaymentHash, note: &Note) -> Result<(), ApiError> {
        let bytes = serde_json::to_vec(note).map_err(ApiError::internal)?;
        let name = const_hex::encode(hash.0);
        let written = self.store.write(NOTES, INVOICES, &name, bytes);
        written.map_err(ApiError::internal)
    }

    fn lock(&self) -> MutexGuard<'_, ()> {
        self.changing.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether a record is an invoice whose secret the library does not have.
fn is_hold(payment: &PaymentDetails) -> bool {
    payment.direction == PaymentDirection::Inbound
        && matches!(payment.kind, PaymentKind::Bolt11 { preimage: None, .. })
}

/// Returns why an invoice cannot be settled.
fn check_settle(invoice: Option<(InvoiceState, bool)>) -> Result<(), &'static str> {
    Err(match invoice {
        Some((InvoiceState::Held, _)) => return Ok(()),
        None => "There is no invoice with this hash.",
        Some((InvoiceState::Paid, _)) => "The invoice is already paid.",
        Some((InvoiceState::Cancelled, _)) => "The invoice was cancelled.",
        Some((_, false)) => "This is no hold invoice; the node settles its payment by itself.",
        Some((InvoiceState::Expired, _)) => "The invoice has expired unpaid.",
        Some((InvoiceState::Unpaid, _)) => "No payment of the invoice has arrived.",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payment_is_held_up_to_its_deadline_even_if_the_invoice_expires() {
        use InvoiceState::{Cancelled, Expired, Held, Paid, Unpaid};
        let stored =
            r#"{"expires":100,"held":{"amount_msat":5,"until_height":20,"is_settling":false}}"#;
        let note: Note = serde_json::from_str(stored).expect("a note");
        for (now, height, state) in [
            (99, 19, Held),
            (100, 19, Held),
            (99, 20, Unpaid),
            (100, 20, Expired),
        ] {
            assert_eq!(note.state(PaymentStatus::Pending, now, height), state);
            assert_eq!(note.state(PaymentStatus::Succeeded, now, height), Paid);
            assert_eq!(note.state(PaymentStatus::Failed, now, height), Cancelled);
        }
        let of_old_release = Note::default().state(PaymentStatus::Pending, u64::MAX, 0);
        assert_eq!(of_old_release, Unpaid);
    }
}
