//! Describes the messages between members, for traces.

use bytes::Bytes;
use synod_engine::MessageLabel;

use crate::barrier::BarrierMessage;
use crate::heartbeat::Heartbeat;
use crate::message::Message;
use crate::protocol::Protocol;

/// Describes a message; `None` when it is malformed.
pub(crate) fn describe<P: Protocol>(bytes: &Bytes) -> Option<MessageLabel> {
    match Message::decode(bytes)? {
        Message::Protocol(message) => {
            let mut label = match Heartbeat::decode(&message.payload) {
                Some(Heartbeat::Ping { .. }) => MessageLabel::heartbeat("ping", String::new()),
                Some(Heartbeat::Pong { .. }) => MessageLabel::heartbeat("pong", String::new()),
                None if BarrierMessage::decode(&message.payload).is_some() => {
                    MessageLabel::heartbeat("read barrier", String::new())
                }
                None => P::describe(&message.from, &message.payload)?,
            };
            label.to = message.to;
            Some(label)
        }
        Message::Certificate(certificate) => {
            let height = certificate.height.0;
            let (name, detail) = match certificate.signatures.len() {
                1 => ("signature", format!("height {height}")),
                count => (
                    "certificate",
                    format!("height {height}, {count} signatures"),
                ),
            };
            Some(MessageLabel::new(name, detail).about(certificate.hash))
        }
        Message::Change(_) => Some(MessageLabel::new("membership change", String::new())),
    }
}
