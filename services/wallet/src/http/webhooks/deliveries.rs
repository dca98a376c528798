//! `/v1/wallets/{name}/webhooks/{id}/deliveries`: the messages of a webhook.

use axum::extract::State;
use serde_json::json;
use synod_service::{ApiError, Json, Path, Query, page::Paged};
use synod_webhooks::{Delivery, DeliveryPage, DeliveryProblems, DeliveryQuery, list_deliveries};

use crate::{
    AppState,
    problems::WalletProblem,
    webhooks::{WalletOutbox, new_sender},
};

/// List the deliveries of a wallet's webhook
///
/// All pending messages, and the last 1,000 that were delivered or failed.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/webhooks/{id}/deliveries",
    operation_id = "listWalletWebhookDeliveries",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        DeliveryQuery,
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the previous page, in place of `before`."),
    ),
    responses(
        (status = 200, description = "A page of the log.", body = DeliveryPage),
        WalletProblem,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path((name, id)): Path<(String, i64)>,
    Query(query): Query<DeliveryQuery>,
) -> Result<Json<Paged<DeliveryPage>>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let outbox = WalletOutbox { wallet, id };
    Ok(Json(list_deliveries(&outbox, query).await?))
}

/// Send a test message to a wallet's webhook
///
/// Posts one signed message of the type `webhook.test`, and returns the result. It has no deposit, withdrawal, payout or amount.
/// It is neither logged nor retried, and delays no other message.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/webhooks/{id}/test",
    operation_id = "testWalletWebhook",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
    ),
    responses(
        (status = 200, description = "The message, `delivered` or `failed`.", body = Delivery),
        WalletProblem,
    ),
)]
pub(crate) async fn test(
    State(state): State<AppState>,
    Path((name, id)): Path<(String, i64)>,
) -> Result<Json<Delivery>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let (outbox, data) = (WalletOutbox { wallet, id }, json!({ "wallet": name }));
    Ok(Json(
        synod_webhooks::send_test(&outbox, &new_sender()?, &data).await?,
    ))
}

/// Resend a message of a wallet's webhook
///
/// Posts the oldest pending message, or one that was delivered or failed, now and unchanged. This also resumes a webhook
/// whose receiver responded with 410.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/webhooks/{id}/deliveries/{sequence}/resend",
    operation_id = "resendWalletWebhookDelivery",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        ("sequence" = i64, Path, description = "The sequence number of the message.", example = 1),
    ),
    responses(
        (status = 200, description = "The message with its new status.", body = Delivery),
        WalletProblem,
        DeliveryProblems,
    ),
)]
pub(crate) async fn resend(
    State(state): State<AppState>,
    Path((name, id, sequence)): Path<(String, i64, i64)>,
) -> Result<Json<Delivery>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let outbox = WalletOutbox { wallet, id };
    let delivery = synod_webhooks::resend(&outbox, &new_sender()?, sequence).await?;
    state.wallets.webhooks.queued.notify_one();
    Ok(Json(delivery))
}

/// Skip a message of a wallet's webhook
///
/// Marks the oldest pending message as failed, so that the next one is posted.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/webhooks/{id}/deliveries/{sequence}/skip",
    operation_id = "skipWalletWebhookDelivery",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
        ("sequence" = i64, Path, description = "The sequence number of the message.", example = 1),
    ),
    responses(
        (status = 200, description = "The message with its new status.", body = Delivery),
        WalletProblem,
        DeliveryProblems,
    ),
)]
pub(crate) async fn skip(
    State(state): State<AppState>,
    Path((name, id, sequence)): Path<(String, i64, i64)>,
) -> Result<Json<Delivery>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let outbox = WalletOutbox { wallet, id };
    let delivery = synod_webhooks::skip(&outbox, sequence).await?;
    state.wallets.webhooks.queued.notify_one();
    Ok(Json(delivery))
}
