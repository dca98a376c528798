//! The events of the Lightning service.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::HashHex;

/// One event of a payment or a channel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub struct LightningEvent {
    /// Grows with each event of the service; `Last-Event-ID` resumes from it.
    pub event_id: u64,
    /// The event type and its data.
    #[serde(flatten)]
    pub kind: LightningEventKind,
}

impl<'de> Deserialize<'de> for LightningEvent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let body = Value::deserialize(deserializer)?;
        // The journal replays events as they were stored, and its oldest ones have their number in `id`.
        let event_id = body["event_id"].as_u64().or(body["id"].as_u64());
        Ok(Self {
            event_id: event_id.ok_or_else(|| D::Error::missing_field("event_id"))?,
            kind: LightningEventKind::deserialize(body).map_err(D::Error::custom)?,
        })
    }
}

/// The type of a Lightning event, with its data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LightningEventKind {
    /// An outgoing payment reached its receiver.
    PaymentSucceeded {
        /// The payment.
        payment_hash: HashHex,
        /// The routing fee.
        fee_msat: Option<u64>,
    },
    /// An outgoing payment failed.
    PaymentFailed {
        /// The payment.
        payment_hash: Option<HashHex>,
        /// The reason, if known.
        reason: Option<String>,
    },
    /// An invoice was paid.
    PaymentReceived {
        /// The payment.
        payment_hash: HashHex,
        /// The amount.
        amount_msat: u64,
    },
    /// A payment stays pending until its secret is given to `POST /v1/invoices/{payment_hash}/settle`.
    PaymentHeld {
        /// The payment.
        payment_hash: HashHex,
        /// The amount.
        amount_msat: u64,
        /// The height at which it goes back to the payer.
        until_height: Option<u32>,
    },
    /// This node forwarded a payment.
    PaymentForwarded {
        /// The fee that this node earned.
        fee_msat: Option<u64>,
    },
    /// The funding transaction of a channel was sent.
    ChannelOpening {
        /// This node's local id of the channel.
        id: String,
        /// The funding output, `TXID:VOUT`.
        funding: String,
    },
    /// A channel can be used.
    ChannelReady {
        /// This node's local id of the channel.
        id: String,
    },
    /// A channel was closed, or could not be opened.
    ChannelClosed {
        /// This node's local id of the channel.
        id: String,
        /// The reason.
        reason: Option<String>,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_has_one_id_and_is_read_as_it_was_written() {
        let cases = [
            (
                LightningEventKind::ChannelReady { id: "c1".into() },
                r#"{"event_id":7,"type":"channel_ready","id":"c1"}"#,
            ),
            (
                LightningEventKind::PaymentForwarded { fee_msat: Some(3) },
                r#"{"event_id":7,"type":"payment_forwarded","fee_msat":3}"#,
            ),
        ];
        for (kind, json) in cases {
            let event = LightningEvent { event_id: 7, kind };
            assert_eq!(serde_json::to_string(&event).expect("JSON"), json);
            let read: LightningEvent = serde_json::from_str(json).expect("an event");
            assert_eq!(read, event);
        }
    }

    #[test]
    fn stored_payment_events_with_an_id_are_read() {
        for json in [
            r#"{"id":7,"type":"payment_forwarded","fee_msat":null}"#,
            r#"{"event_id":7,"id":7,"type":"payment_forwarded","fee_msat":null}"#,
        ] {
            let event: LightningEvent = serde_json::from_str(json).expect("an event");
            assert_eq!(event.event_id, 7);
        }
    }
}
