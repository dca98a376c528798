//! The bodies of messages, in both formats.

use std::io::Result;

use serde_json::{Map, Value, json};
use synod_explorer_index::store::{PaymentState, Subscription, Tip, Webhook, WebhookFormat};
use synod_webhooks::Batch;

use super::payments::{Change, received_and_sent};
use crate::views::bodies::TxBody;

/// Changed payments in one message of the format `mempool`.
const PAGE: usize = 50;

/// The messages of one scan for one webhook.
pub(super) struct Messages<'a> {
    webhook: &'a Webhook,
    /// Differs after each revert to a snapshot, which can be followed by the very same blocks.
    last_revert: &'a str,
    pub(super) batch: Batch,
}

impl<'a> Messages<'a> {
    pub(super) fn new(webhook: &'a Webhook, last_revert: &'a str, now: i64) -> Self {
        let batch = Batch::new(webhook.id, webhook.queued, now);
        Self {
            webhook,
            last_revert,
            batch,
        }
    }

    /// Adds an event about a block.
    pub(super) fn add_block(&mut self, kind: &str, block: Tip) -> Result<()> {
        let data = json!({ "block_height": block.height, "block_hash": block.hash });
        self.batch.add_event(kind, &data)
    }

    /// Adds what the webhook's format reports of changed payments.
    pub(super) fn add_payments(&mut self, script: &[u8; 32], changes: &[Change]) -> Result<()> {
        if self.webhook.subscription.format == WebhookFormat::Mempool {
            return changes
                .chunks(PAGE)
                .try_for_each(|page| self.add_lists(page));
        }
        // Correctness: what is taken back comes first, so a receiver never counts a payment and its conflict together.
        for change in changes {
            if change.has_left_block() {
                self.add_payment("payment.unconfirmed", script, change)?;
            }
            if let Some(kind) = removal(change) {
                self.add_payment(kind, script, change)?;
            }
        }
        for change in changes {
            for kind in progress(change) {
                self.add_payment(kind, script, change)?;
            }
        }
        Ok(())
    }

    fn add_lists(&mut self, changes: &[Change]) -> Result<()> {
        let mut body = Map::new();
        for change in changes {
            let Some(name) = list_of(change) else {
                continue;
            };
            let transaction = serde_json::to_value(TxBody::of(&change.payment.view))?;
            if let Value::Array(list) = body.entry(name).or_insert_with(|| json!([])) {
                // The websocket lists confirmed transactions newest first, the others as they arrived.
                let is_newest_first = name == "block-transactions";
                list.insert(if is_newest_first { 0 } else { list.len() }, transaction);
            }
        }
        if body.is_empty() {
            return Ok(());
        }
        self.batch.add_plain(&Value::Object(body))
    }

    fn add_payment(&mut self, kind: &str, script: &[u8; 32], change: &Change) -> Result<()> {
        let payment = &change.payment;
        let (received, sent) = received_and_sent(&payment.view, script);
        let txid = payment.view.transaction.txid();
        let mut data = json!({
            "address": self.webhook.subscription.subject,
            "txid": txid,
            "received_sat": received,
            "sent_sat": sent,
            "confirmations": 0,
        });
        match payment.state {
            _ if kind == "payment.unconfirmed" => {}
            PaymentState::Confirmed {
                block,
                confirmations,
                ..
            } => {
                data["confirmations"] = json!(confirmations);
                data["block_height"] = json!(payment.height);
                data["block_hash"] = json!(block);
                // Correctness: a block becomes final once, whichever count a scan sees at that time.
                let count = if kind == "payment.final" {
                    0
                } else {
                    confirmations
                };
                // One transaction can pay the addresses of several webhooks with the same secret.
                let Subscription {
                    subject, secret, ..
                } = &self.webhook.subscription;
                let (removal, revert) = (payment.last_removal, self.last_revert);
                let identity = format!("{subject} {txid} {block} {count} {removal} {revert}");
                return self
                    .batch
                    .add_repeatable_event(kind, &data, secret, &identity);
            }
            PaymentState::Replaced { by } | PaymentState::DoubleSpent { by } => {
                data["conflicting_txid"] = json!(by);
            }
            PaymentState::Mempool | PaymentState::Missing { .. } | PaymentState::Dropped => {}
        }
        self.batch.add_event(kind, &data)
    }
}

/// Returns the event for a payment that is gone, unless it was sent already.
fn removal(change: &Change) -> Option<&'static str> {
    match change.payment.state {
        state if change.old == Some(state) => None,
        PaymentState::Dropped => Some("payment.dropped"),
        PaymentState::Replaced { .. } => Some("payment.replaced"),
        PaymentState::DoubleSpent { .. } => Some("payment.double_spent"),
        PaymentState::Mempool | PaymentState::Confirmed { .. } | PaymentState::Missing { .. } => {
            None
        }
    }
}

/// Lists the events for a payment that is in the mempool or on the chain.
fn progress(change: &Change) -> Vec<&'static str> {
    let before = match change.old {
        Some(PaymentState::Confirmed {
            confirmations,
            is_final,
            ..
        }) if !change.has_left_block() => (confirmations, is_final),
        _ => (0, false),
    };
    let mut kinds = Vec::new();
    match change.payment.state {
        PaymentState::Mempool if change.old.is_none_or(PaymentState::is_gone) => {
            kinds.push("payment.seen");
        }
        PaymentState::Confirmed {
            confirmations,
            is_final,
            ..
        } => {
            kinds.extend((confirmations != before.0).then_some("payment.confirmed"));
            kinds.extend((is_final && !before.1).then_some("payment.final"));
        }
        _ => {}
    }
    kinds
}

/// Returns the list of the format `mempool` that reports a change, if one does.
fn list_of(change: &Change) -> Option<&'static str> {
    let was_unknown = change.old.is_none_or(PaymentState::is_gone);
    match change.payment.state {
        PaymentState::Mempool if was_unknown || change.has_left_block() => {
            Some("address-transactions")
        }
        PaymentState::Confirmed { .. } if !progress(change).is_empty() => {
            Some("block-transactions")
        }
        state if state.is_gone() && !was_unknown => Some("address-removed-transactions"),
        _ => None,
    }
}
