//! What the webhooks of the explorer and of the wallet service share: messages, signatures, delivery and its log.
//!
//! A service decides what to report, and stores each webhook's messages in its own database, behind [`Outbox`].
//!
//! May depend on: `synod-api`, `synod-service`. Must never know: what events are about, SQL.

mod batch;
mod deliveries;
mod outbox;
mod sender;
mod signature;
mod subscription;

pub use batch::{Batch, UsedSequences};
pub use deliveries::{
    Delivery, DeliveryPage, DeliveryProblems, DeliveryQuery, list_deliveries, not_found, resend,
    send_test, skip,
};
pub use outbox::{
    Attempt, LOG_LENGTH, MAX_PENDING, NewMessage, Outbox, OutboxState, Outcome, WebhookMessage,
};
pub use sender::{Retry, Sender};
pub use signature::generate_secret;
pub use subscription::{check_confirmations, check_signing_secret, check_url};
