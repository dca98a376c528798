//! Node events: stored for readers, and passed to waiting requests.

use ldk_node::lightning::events::PaymentFailureReason;
use ldk_node::{Event, UserChannelId};
use synod_api::HashHex;
use synod_api::lightning::{LightningEvent, LightningEventKind};

use crate::metrics::LightningMetrics;
use crate::state::{State, channel_name};

/// The topic of payments.
pub(crate) const PAYMENTS: &str = "payments";
/// The topic of channels.
pub(crate) const CHANNELS: &str = "channels";

/// Takes the node's events until a stop is asked for. The node repeats one that was not written down.
pub(crate) async fn take_events(state: State, metrics: LightningMetrics) {
    loop {
        let event = tokio::select! {
            event = state.node.next_event_async() => event,
            () = state.shutdown.stopping() => return,
        };
        if is_accepted(&state, &event).await
            && let Some((topic, name, kind)) = told(event)
        {
            state.saved.wait().await;
            metrics.count(name);
            let publish = state
                .events
                .publish(topic, name, |event_id| LightningEvent {
                    event_id,
                    kind: kind.clone(),
                });
            if let Err(error) = publish {
                tracing::error!(%error, "cannot store an event");
            }
            // Nobody may wait for one.
            let _ = state.happened.send(kind);
        }
        let handled = state.ask(ldk_node::Node::event_handled).await;
        if !matches!(handled, Ok(Ok(()))) {
            tracing::error!("an event will be emitted again after the next start");
        }
    }
}

/// Holds a payment that has arrived for a hold invoice; false if it was returned instead. Other events are true.
async fn is_accepted(state: &State, event: &Event) -> bool {
    let Event::PaymentClaimable {
        payment_hash: hash,
        claimable_amount_msat: msat,
        claim_deadline: deadline,
        ..
    } = *event
    else {
        return true;
    };
    let held = state.ask_invoices(move |it| it.hold(hash, msat, deadline));
    held.await.flatten().unwrap_or_else(|error| {
        tracing::error!(%error, "cannot hold a payment");
        false
    })
}

/// Translates an event; none for those that say nothing new.
fn told(event: Event) -> Option<(&'static str, &'static str, LightningEventKind)> {
    use LightningEventKind as Kind;
    let hash = |bytes: [u8; 32]| HashHex::from_bytes(bytes);
    let name = |id: UserChannelId| channel_name(id.0);
    Some(match event {
        Event::PaymentSuccessful {
            payment_hash,
            fee_paid_msat,
            ..
        } => {
            let kind = Kind::PaymentSucceeded {
                payment_hash: hash(payment_hash.0),
                fee_msat: fee_paid_msat,
            };
            (PAYMENTS, "payment_succeeded", kind)
        }
        Event::PaymentFailed {
            payment_hash,
            reason,
            ..
        } => {
            let kind = Kind::PaymentFailed {
                payment_hash: payment_hash.map(|it| hash(it.0)),
                reason: reason.map(|it| sentence(it).to_owned()),
            };
            (PAYMENTS, "payment_failed", kind)
        }
        Event::PaymentReceived {
            payment_hash,
            amount_msat,
            ..
        } => {
            let payment_hash = hash(payment_hash.0);
            let kind = Kind::PaymentReceived {
                payment_hash,
                amount_msat,
            };
            (PAYMENTS, "payment_received", kind)
        }
        Event::PaymentClaimable {
            payment_hash,
            claimable_amount_msat,
            claim_deadline,
            ..
        } => {
            let kind = Kind::PaymentHeld {
                payment_hash: hash(payment_hash.0),
                amount_msat: claimable_amount_msat,
                until_height: claim_deadline,
            };
            (PAYMENTS, "payment_held", kind)
        }
        Event::PaymentForwarded {
            total_fee_earned_msat,
            ..
        } => {
            let kind = Kind::PaymentForwarded {
                fee_msat: total_fee_earned_msat,
            };
            (PAYMENTS, "payment_forwarded", kind)
        }
        Event::ChannelPending {
            user_channel_id,
            funding_txo,
            ..
        } => {
            let kind = Kind::ChannelOpening {
                id: name(user_channel_id),
                funding: funding_txo.to_string(),
            };
            (CHANNELS, "channel_opening", kind)
        }
        Event::ChannelReady {
            user_channel_id, ..
        } => {
            let id = name(user_channel_id);
            (CHANNELS, "channel_ready", Kind::ChannelReady { id })
        }
        Event::ChannelClosed {
            user_channel_id,
            reason,
            ..
        } => {
            let kind = Kind::ChannelClosed {
                id: name(user_channel_id),
                reason: reason.map(|it| it.to_string()),
            };
            (CHANNELS, "channel_closed", kind)
        }
        // The service offers no changes of a channel's size.
        Event::SplicePending { .. } | Event::SpliceFailed { .. } => return None,
    })
}

/// Says why a payment came back.
fn sentence(reason: PaymentFailureReason) -> &'static str {
    match reason {
        PaymentFailureReason::RecipientRejected => "the recipient rejected it",
        PaymentFailureReason::RouteNotFound => {
            "there is no route to the recipient with enough liquidity"
        }
        PaymentFailureReason::RetriesExhausted => "no route to the recipient succeeded in time",
        PaymentFailureReason::PaymentExpired => "the invoice expired",
        _ => "the node abandoned it",
    }
}
