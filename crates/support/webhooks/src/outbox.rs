//! The stored messages of one webhook, which are also its delivery log.

use synod_service::ApiError;

/// Delivered and failed messages that are kept for each webhook.
pub const LOG_LENGTH: i64 = 1_000;
/// Pending messages at which no more are queued for a webhook.
pub const MAX_PENDING: i64 = 10_000;

/// A message to queue.
#[derive(Clone, Debug)]
pub struct NewMessage {
    /// Its id, the same in every attempt.
    pub id: String,
    /// When it was queued, in Unix seconds.
    pub created_at: i64,
    /// The request body.
    pub body: String,
}

/// An attempt to deliver a message.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// When it began, in Unix seconds.
    pub at: i64,
    /// The HTTP status, if there was a response.
    pub response_status: Option<i64>,
    /// Why it failed; `None` when the message was delivered.
    pub error: Option<String>,
}

/// A message of the outbox or the log.
#[derive(Clone, Debug)]
pub struct WebhookMessage {
    /// Its position among the messages of its webhook, from 1.
    pub sequence: i64,
    /// What was queued.
    pub content: NewMessage,
    /// The number of delivery attempts.
    pub attempts: u32,
    /// When it was posted first, in Unix seconds.
    pub first_attempt_at: Option<i64>,
    /// The result of the last attempt.
    pub last_attempt: Option<Attempt>,
}

impl Attempt {
    /// Returns whether the receiver responded with 410, by which it asks for no more messages.
    pub(crate) fn is_gone(&self) -> bool {
        self.response_status == Some(410)
    }
}

impl WebhookMessage {
    /// Returns whether, as a pending message, it waits for a resend or a skip.
    pub(crate) fn is_paused(&self) -> bool {
        self.last_attempt.as_ref().is_some_and(Attempt::is_gone)
    }
}

/// What an attempt means for the outbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The oldest pending message stays pending.
    Pending,
    /// The oldest pending message was delivered.
    Finished,
    /// The oldest pending message was skipped; this does not count as an attempt.
    Skipped,
    /// A finished message was posted again.
    Repeated,
}

impl Outcome {
    /// Returns whether the next message is due.
    pub fn advances(self) -> bool {
        matches!(self, Self::Finished | Self::Skipped)
    }
}

/// A webhook's receiver and progress. It has no `Debug`, since the URL is a secret too.
pub struct OutboxState {
    /// Where messages are posted.
    pub url: String,
    /// The secret that signs them; empty for none.
    pub signing_secret: String,
    /// The text of the header `x-synod-secret`; empty for none.
    pub header_secret: String,
    /// The sequence number of the last message that was delivered or skipped.
    pub finished: i64,
}

/// The storage of one webhook's messages.
pub trait Outbox: Sync {
    /// Returns the webhook's id.
    fn id(&self) -> i64;

    /// Returns the time in Unix seconds.
    fn now(&self) -> i64;

    /// Returns whether this process posts the messages, where several share the storage.
    fn may_deliver(&self) -> impl Future<Output = Result<bool, ApiError>> + Send {
        async { Ok(true) }
    }

    /// Reads the receiver and the progress; `None` if there is no such webhook.
    fn state(&self) -> impl Future<Output = Result<Option<OutboxState>, ApiError>> + Send;

    /// Lists the messages before a sequence number, the newest first.
    fn messages(
        &self,
        before: i64,
        limit: u32,
    ) -> impl Future<Output = Result<Vec<WebhookMessage>, ApiError>> + Send;

    /// Finds a message.
    fn message(
        &self,
        sequence: i64,
    ) -> impl Future<Output = Result<Option<WebhookMessage>, ApiError>> + Send {
        async move {
            let last = self.messages(sequence.saturating_add(1), 1).await?.pop();
            Ok(last.filter(|message| message.sequence == sequence))
        }
    }

    /// Returns the seconds since the oldest pending message was first posted; 0 if none has been.
    fn blocked_seconds(&self) -> impl Future<Output = Result<i64, ApiError>> + Send {
        async move {
            let Some(state) = self.state().await? else {
                return Ok(0);
            };
            let oldest = self.message(state.finished + 1).await?;
            let since = oldest.and_then(|message| message.first_attempt_at);
            Ok(since.map_or(0, |since| (self.now() - since).max(0)))
        }
    }

    /// Records an attempt. Unless it is [`Outcome::Repeated`], it is ignored if the message is not the oldest pending one.
    fn record(
        &self,
        message: &WebhookMessage,
        attempt: Attempt,
        outcome: Outcome,
    ) -> impl Future<Output = Result<(), ApiError>> + Send;
}
