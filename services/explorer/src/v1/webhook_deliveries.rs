//! `/v1/webhooks/{id}/deliveries`: the messages of a webhook.

use axum::Json as Body;
use synod_service::page::Paged;
use synod_service::{ApiError, Path, Query};
use synod_webhooks::{Delivery, DeliveryPage, DeliveryProblems, DeliveryQuery, list_deliveries};

use crate::actions::outbox::new_sender;
use crate::actions::webhooks::WebhookProblem;
use crate::site::WithToken;

/// List the deliveries of a webhook
///
/// All pending messages, and the last 1,000 that were delivered or failed.
#[utoipa::path(
    get,
    path = "/v1/webhooks/{id}/deliveries",
    operation_id = "listWebhookDeliveries",
    tag = "synod",
    security(("bearer" = [])),
    params(
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        DeliveryQuery,
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the previous page, in place of `before`."),
    ),
    responses((status = 200, description = "A page of the log.", body = DeliveryPage), WebhookProblem),
)]
pub(crate) async fn list(
    WithToken(actions): WithToken,
    Path(id): Path<i64>,
    Query(query): Query<DeliveryQuery>,
) -> Result<Body<Paged<DeliveryPage>>, ApiError> {
    let outbox = actions.outbox(id);
    Ok(Body(list_deliveries(&outbox, query).await?))
}

/// Resend a webhook message
///
/// Posts the oldest pending message, or one that was delivered or failed, now and unchanged. This also resumes a webhook
/// whose receiver responded with 410.
#[utoipa::path(
    post,
    path = "/v1/webhooks/{id}/deliveries/{sequence}/resend",
    operation_id = "resendWebhookDelivery",
    tag = "synod",
    security(("bearer" = [])),
    params(
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        ("sequence" = i64, Path, description = "The sequence number of the message.", example = 42),
    ),
    responses((status = 200, description = "The message with its new status.", body = Delivery), WebhookProblem, DeliveryProblems),
)]
pub(crate) async fn resend(
    WithToken(actions): WithToken,
    Path((id, sequence)): Path<(i64, i64)>,
) -> Result<Body<Delivery>, ApiError> {
    let outbox = actions.outbox(id);
    Ok(Body(
        synod_webhooks::resend(&outbox, &new_sender()?, sequence).await?,
    ))
}

/// Skip a webhook message
///
/// Marks the oldest pending message as failed, so that the next one is posted.
#[utoipa::path(
    post,
    path = "/v1/webhooks/{id}/deliveries/{sequence}/skip",
    operation_id = "skipWebhookDelivery",
    tag = "synod",
    security(("bearer" = [])),
    params(
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        ("sequence" = i64, Path, description = "The sequence number of the message.", example = 42),
    ),
    responses((status = 200, description = "The message with its new status.", body = Delivery), WebhookProblem, DeliveryProblems),
)]
pub(crate) async fn skip(
    WithToken(actions): WithToken,
    Path((id, sequence)): Path<(i64, i64)>,
) -> Result<Body<Delivery>, ApiError> {
    let outbox = actions.outbox(id);
    Ok(Body(synod_webhooks::skip(&outbox, sequence).await?))
}
