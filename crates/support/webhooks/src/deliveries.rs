//! The REST operations on a webhook's messages: list, resend, skip and test.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use synod_service::ApiError;
use synod_service::page::Paged;
use utoipa::openapi::{RefOr, Response};
use utoipa::{IntoParams, IntoResponses, ToSchema};

use crate::{Attempt, Batch, Outbox, OutboxState, Outcome, Sender, WebhookMessage};

/// What the log shows as the error of a skipped message.
const SKIPPED: &str = "skipped on request";
/// Messages in one response: by default, and at most.
const DEFAULT_PAGE: u32 = 50;
const MAX_PAGE: u32 = 100;

synod_service::problems! {
    /// Why a message is not resent or skipped.
    Problem {
        /// The message is not the oldest pending one
        OutOfOrder = 409 => "delivery-out-of-order",
    }
}

/// Documents the conflict of [`resend`] and [`skip`] in `responses(...)`.
pub struct DeliveryProblems;

impl IntoResponses for DeliveryProblems {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        Problem::responses()
    }
}

/// Which page of the log.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DeliveryQuery {
    /// Lists messages below this sequence number.
    #[serde(alias = "cursor")]
    before: Option<i64>,
    /// Messages to list, 1 to 100.
    limit: Option<u32>,
}

/// A page of the delivery log.
#[derive(Serialize, ToSchema)]
pub struct DeliveryPage {
    /// The messages, the newest first.
    items: Vec<Delivery>,
    /// The value of `before` for the next page; null on the last.
    next_before: Option<i64>,
}

/// A message and its delivery.
#[derive(Serialize, ToSchema)]
pub struct Delivery {
    /// Its position among the messages of the webhook, from 1; 0 for a test message.
    sequence: i64,
    /// The value of the header `webhook-id`.
    id: String,
    /// Its delivery status.
    status: DeliveryStatus,
    /// When it was queued, in Unix seconds.
    created_at: i64,
    /// The number of delivery attempts.
    attempts: u32,
    /// The time of the last attempt, in Unix seconds.
    last_attempt_at: Option<i64>,
    /// The HTTP status of the last attempt, if there was a response.
    response_status: Option<i64>,
    /// Why the last attempt failed.
    error: Option<String>,
    /// The request body.
    #[schema(value_type = Object)]
    payload: Value,
}

/// The delivery status of a message.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum DeliveryStatus {
    /// It waits for its turn or for the next attempt; after a response with 410, for a resend or a skip.
    Pending,
    /// The receiver responded with 2xx.
    Delivered,
    /// It was skipped, or is a test message that did not arrive.
    Failed,
}

impl Delivery {
    fn new(message: WebhookMessage, finished: i64) -> Result<Self, ApiError> {
        let last = message.last_attempt.as_ref();
        let error = last.and_then(|it| it.error.clone());
        Ok(Self {
            sequence: message.sequence,
            status: match error {
                _ if message.sequence > finished => DeliveryStatus::Pending,
                None => DeliveryStatus::Delivered,
                Some(_) => DeliveryStatus::Failed,
            },
            created_at: message.content.created_at,
            attempts: message.attempts,
            last_attempt_at: last.map(|it| it.at),
            response_status: last.and_then(|it| it.response_status),
            error,
            payload: serde_json::from_str(&message.content.body).map_err(ApiError::internal)?,
            id: message.content.id,
        })
    }
}

/// Returns the error for an unknown webhook.
pub fn not_found(id: i64) -> ApiError {
    ApiError::not_found(format!("There is no webhook {id}."))
}

/// Returns a page of the delivery log.
///
/// # Errors
/// 400 for a limit out of range, 404 for an unknown webhook.
pub async fn list_deliveries(
    outbox: &impl Outbox,
    query: DeliveryQuery,
) -> Result<Paged<DeliveryPage>, ApiError> {
    let limit = query.limit.unwrap_or(DEFAULT_PAGE);
    if !(1..=MAX_PAGE).contains(&limit) {
        return Err(ApiError::bad_request("`limit` must be 1 to 100.").with("field", "limit"));
    }
    let finished = outbox
        .state()
        .await?
        .ok_or_else(|| not_found(outbox.id()))?
        .finished;
    let mut messages = outbox
        .messages(query.before.unwrap_or(i64::MAX), limit + 1)
        .await?;
    let has_more = messages.len() > limit as usize;
    messages.truncate(limit as usize);
    let next_before = messages.last().filter(|_| has_more).map(|it| it.sequence);
    let items = messages.into_iter().map(|it| Delivery::new(it, finished));
    let items = items.collect::<Result<_, _>>()?;
    Ok(Paged {
        body: DeliveryPage { items, next_before },
        next_cursor: next_before.map(|it| it.to_string()),
    })
}

/// Posts the oldest pending message or a finished one now, unchanged, and returns it with the result.
///
/// # Errors
/// 404 for an unknown webhook or message, 409 if earlier messages are pending.
pub async fn resend(
    outbox: &impl Outbox,
    sender: &Sender,
    sequence: i64,
) -> Result<Delivery, ApiError> {
    let (state, message) = find(outbox, sequence).await?;
    let next = state.finished + 1;
    if sequence > next {
        return Err(Problem::OutOfOrder.error(format!(
            "Message {next} is still pending; resend or skip it first."
        )));
    }
    let (attempt, _) = sender.post(&state, &message.content, outbox.now()).await;
    let outcome = match attempt.error {
        _ if sequence < next => Outcome::Repeated,
        None => Outcome::Finished,
        Some(_) => Outcome::Pending,
    };
    outbox.record(&message, attempt, outcome).await?;
    show(outbox, sequence).await
}

/// Gives up the oldest pending message, and returns it.
///
/// # Errors
/// 404 for an unknown webhook or message, 409 for any other message.
pub async fn skip(outbox: &impl Outbox, sequence: i64) -> Result<Delivery, ApiError> {
    let (state, message) = find(outbox, sequence).await?;
    if sequence != state.finished + 1 {
        return Err(Problem::OutOfOrder.error("Only the oldest pending message can be skipped."));
    }
    let last = message.last_attempt.as_ref();
    let attempt = Attempt {
        at: last.map_or_else(|| outbox.now(), |last| last.at),
        response_status: last.and_then(|last| last.response_status),
        error: Some(SKIPPED.to_owned()),
    };
    outbox.record(&message, attempt, Outcome::Skipped).await?;
    show(outbox, sequence).await
}

/// Posts one message of the type `webhook.test`, and returns it with the result. It is not stored, so a receiver that refuses it
/// blocks no other.
///
/// # Errors
/// 404 for an unknown webhook.
pub async fn send_test(
    outbox: &impl Outbox,
    sender: &Sender,
    data: &Value,
) -> Result<Delivery, ApiError> {
    let (id, now) = (outbox.id(), outbox.now());
    let state = outbox.state().await?.ok_or_else(|| not_found(id))?;
    let mut batch = Batch::new(id, -1, now);
    batch
        .add_event("webhook.test", data)
        .map_err(ApiError::internal)?;
    let content = batch.into_messages().remove(0);
    let (attempt, _) = sender.post(&state, &content, now).await;
    let message = WebhookMessage {
        sequence: 0,
        content,
        attempts: 1,
        first_attempt_at: Some(now),
        last_attempt: Some(attempt),
    };
    Delivery::new(message, 0)
}

async fn show(outbox: &impl Outbox, sequence: i64) -> Result<Delivery, ApiError> {
    let (state, message) = find(outbox, sequence).await?;
    Delivery::new(message, state.finished)
}

async fn find(
    outbox: &impl Outbox,
    sequence: i64,
) -> Result<(OutboxState, WebhookMessage), ApiError> {
    let id = outbox.id();
    let state = outbox.state().await?.ok_or_else(|| not_found(id))?;
    let unknown = || {
        ApiError::not_found(format!(
            "The log of webhook {id} has no message {sequence}."
        ))
    };
    Ok((state, outbox.message(sequence).await?.ok_or_else(unknown)?))
}
