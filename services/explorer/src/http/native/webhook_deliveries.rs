//! `GET /v1/webhooks/{id}/deliveries`.

use axum::Json as Body;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use synod_explorer_index::store::WebhookMessage;
use synod_service::page::Paged;
use synod_service::{ApiError, Path, Query};
use utoipa::{IntoParams, ToSchema};

use super::webhooks::{WebhookProblem, check_editable, not_found};
use crate::http::reply::Refusal;
use crate::http::state::Permitted;

/// Messages in one response: by default, and at most.
const DEFAULT_PAGE: u32 = 50;
const MAX_PAGE: u32 = 100;

/// Which page of the log.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
pub(crate) struct DeliveryQuery {
    /// Lists messages below this sequence number.
    #[serde(alias = "cursor")]
    before: Option<i64>,
    /// Messages to list, 1 to 100.
    limit: Option<u32>,
}

/// A page of the delivery log.
#[derive(Serialize, ToSchema)]
pub(crate) struct DeliveryPage {
    /// The messages, the newest first.
    items: Vec<DeliveryBody>,
    /// The value of `before` for the next page; null on the last.
    next_before: Option<i64>,
}

/// A message and its delivery.
#[derive(Serialize, ToSchema)]
#[schema(as = Delivery)]
pub(crate) struct DeliveryBody {
    /// Its position among the messages of the webhook, from 1.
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
pub(crate) enum DeliveryStatus {
    /// It waits for its turn or for the next attempt.
    Pending,
    /// The receiver responded with 2xx.
    Delivered,
    /// It was given up after a day.
    Failed,
}

impl DeliveryBody {
    fn of(message: WebhookMessage, finished: i64) -> Result<Self, ApiError> {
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

/// List the deliveries of a webhook
///
/// All pending messages, and the last 1,000 that were delivered or failed.
#[utoipa::path(
    get,
    path = "/v1/webhooks/{id}/deliveries",
    operation_id = "listWebhookDeliveries",
    tag = "synod",
    params(
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        DeliveryQuery,
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the previous page, in place of `before`."),
    ),
    responses((status = 200, description = "A page of the log.", body = DeliveryPage), WebhookProblem),
)]
pub(crate) async fn list(
    Permitted(explorer): Permitted,
    Path(id): Path<i64>,
    Query(query): Query<DeliveryQuery>,
) -> Result<Body<Paged<DeliveryPage>>, ApiError> {
    check_editable(&explorer)?;
    let limit = query.limit.unwrap_or(DEFAULT_PAGE);
    if !(1..=MAX_PAGE).contains(&limit) {
        return Err(ApiError::bad_request("`limit` must be 1 to 100.").with("field", "limit"));
    }
    let mut reader = explorer.store.begin().await.map_err(Refusal::from)?;
    let webhook = reader.webhook(id).await.map_err(Refusal::from)?;
    let finished = webhook.ok_or_else(|| not_found(id))?.finished;
    let found = reader.webhook_messages(id, query.before.unwrap_or(i64::MAX), limit + 1);
    let mut messages = found.await.map_err(Refusal::from)?;
    let has_more = messages.len() > limit as usize;
    messages.truncate(limit as usize);
    let next_before = messages.last().filter(|_| has_more).map(|it| it.sequence);
    let items = messages
        .into_iter()
        .map(|it| DeliveryBody::of(it, finished));
    let items = items.collect::<Result<_, _>>()?;
    Ok(Body(Paged {
        body: DeliveryPage { items, next_before },
        next_cursor: next_before.map(|it| it.to_string()),
    }))
}
