//! `/v1/wallets/{name}/webhooks`: subscriptions to a wallet's events.

mod deliveries;

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::{AddWalletWebhook, WalletWebhook, WalletWebhookPage};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
    routes,
};
use synod_wallet_hot::store::Webhook;
use synod_webhooks::{check_confirmations, check_signing_secret, check_url, generate_secret};
use utoipa_axum::router::OpenApiRouter;

use crate::{
    AppState,
    idempotency::{Key, replayable},
    problems::{WalletProblem, WebhookProblem},
    webhooks::store_error,
};

/// Ids stay below 2^53, so that JavaScript represents them exactly.
const ID_BITS: u32 = 48;
/// The kinds of objects that have events.
const TOPICS: [&str; 4] = ["deposit", "withdrawal", "payout", "payment"];

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(replayable(routes!(list, create)))
        .routes(routes!(delete))
        .routes(routes!(deliveries::test))
        .routes(routes!(deliveries::list))
        .routes(routes!(deliveries::resend))
        .routes(routes!(deliveries::skip))
}

fn describe(webhook: Webhook) -> WalletWebhook {
    let mut body = WalletWebhook::default();
    body.id = webhook.id;
    body.confirmations = webhook.confirmations;
    body.pending = webhook.pending().unsigned_abs();
    body.url = synod_service::redact_passwords(&webhook.url);
    body.topics = webhook.topics;
    body
}

fn validate(body: AddWalletWebhook) -> Result<Webhook, ApiError> {
    let invalid = |detail: &str| WebhookProblem::Invalid.error(detail);
    let secret = body
        .secret
        .map_or_else(generate_secret, Ok)
        .map_err(ApiError::internal)?;
    check_url(&body.url).map_err(invalid)?;
    check_signing_secret(&secret).map_err(invalid)?;
    let topics = body.topics;
    if !(1..=TOPICS.len()).contains(&topics.len())
        || !topics.iter().all(|topic| TOPICS.contains(&topic.as_str()))
    {
        let detail = format!("`topics` must list some of {}.", TOPICS.join(", "));
        return Err(invalid(&detail).with("field", "topics").with_hint(
            r#"Send "topics": ["deposit", "withdrawal", "payout"], whose events say when to credit and when to refund. The topic `payment` reports single transactions."#,
        ));
    }
    let random = getrandom::u64().map_err(ApiError::internal)?;
    Ok(Webhook {
        id: (random >> (u64::BITS - ID_BITS)).cast_signed(),
        url: body.url,
        secret,
        confirmations: check_confirmations(body.confirmations).map_err(invalid)?,
        queued: 0,
        finished: 0,
        topics,
        account_sequence: 0,
    })
}

/// Add a webhook to a wallet
///
/// The service posts the account events of the `topics` to the URL, such as `deposit.settled` and `payout.cancelled`.
/// Messages are stored, signed as Standard Webhooks specifies, posted in order, and retried until
/// the response has a status of 2xx. A wallet has at most 10 webhooks.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/webhooks",
    operation_id = "addWalletWebhook",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
    ),
    request_body = AddWalletWebhook,
    responses(
        (status = 201, description = "The webhook.", body = WalletWebhook),
        WalletProblem,
        WebhookProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    key: Key,
    Path(name): Path<String>,
    Json(body): Json<AddWalletWebhook>,
) -> Result<(StatusCode, Json<WalletWebhook>), ApiError> {
    let is_generated = body.secret.is_none();
    let webhook = validate(body)?;
    let wallet = state.wallets.find(&name).await?;
    let mut body = describe(webhook.clone());
    body.secret = is_generated.then(|| webhook.secret.clone());
    let response = key.map(|key| key.created(&body));
    wallet
        .add_webhook(&webhook, response.as_ref(), state.wallets.explorer())
        .await?;
    Ok((StatusCode::CREATED, Json(body)))
}

/// List a wallet's webhooks
///
/// Syncs with the explorer first if it is reachable, so that `pending` counts the messages for all that has happened.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/webhooks",
    operation_id = "listWalletWebhooks",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        PageQuery,
    ),
    responses(
        (status = 200, description = "The webhooks.", body = WalletWebhookPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<WalletWebhookPage>>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    if let Err(error) = wallet.refresh_subscribers(state.wallets.explorer()).await {
        tracing::debug!(wallet = name, %error, "webhooks listed without a sync");
    }
    let webhooks = wallet.hot().webhooks().list().await.map_err(store_error)?;
    let page = query.select(webhooks.into_iter().map(describe), ALL, |webhook| {
        webhook.id
    })?;
    Ok(Json(page.into_body(WalletWebhookPage::new)))
}

/// Remove a wallet's webhook
///
/// Its pending messages are discarded.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/webhooks/{id}",
    operation_id = "removeWalletWebhook",
    tag = "webhooks",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("id" = i64, Path, description = "The id of the webhook.", example = 1),
    ),
    responses(
        (status = 204, description = "The webhook was removed."),
        WalletProblem,
    ),
)]
pub(crate) async fn delete(
    State(state): State<AppState>,
    Path((name, id)): Path<(String, i64)>,
) -> Result<StatusCode, ApiError> {
    state.wallets.find(&name).await?.remove_webhook(id).await?;
    Ok(StatusCode::NO_CONTENT)
}
