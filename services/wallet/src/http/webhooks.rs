//! `/v1/wallets/{name}/webhooks`: subscriptions to a wallet's payments.

mod deliveries;

use axum::{extract::State, http::StatusCode};
use serde::{Deserialize, Serialize};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
    routes,
};
use synod_wallet_hot::store::Webhook;
use synod_webhooks::{check_confirmations, check_signing_secret, check_url, generate_secret};
use utoipa::ToSchema;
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
const TOPICS: [&str; 4] = ["payment", "deposit", "withdrawal", "payout"];

pub(super) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(replayable(routes!(list, create)))
        .routes(routes!(delete))
        .routes(routes!(deliveries::list))
        .routes(routes!(deliveries::resend))
        .routes(routes!(deliveries::skip))
}

/// A new subscription.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddWalletWebhook {
    /// Where messages are posted, beginning with `http://` or `https://`.
    url: String,
    /// The signing secret: `whsec_` and 24 to 64 bytes in base64; it is generated if left out.
    secret: Option<String>,
    /// The confirmations of a payment that are reported; 6 by default.
    #[schema(minimum = 1, maximum = 100)]
    confirmations: Option<u32>,
    /// The events that are posted: any of `payment`, `deposit`, `withdrawal` and `payout`; only `payment` by default.
    topics: Option<Vec<String>>,
}

/// A subscription to all payments of a wallet.
#[derive(Serialize, ToSchema)]
pub(crate) struct WalletWebhook {
    /// Its id.
    id: i64,
    /// Where messages are posted.
    url: String,
    /// Confirmations of a payment that are reported.
    confirmations: u32,
    /// The kinds of objects whose events are posted.
    topics: Vec<String>,
    /// Messages that wait for delivery.
    pending: i64,
    /// The signing secret, only in the response that generated it.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

/// A wallet's webhooks.
#[derive(Serialize, ToSchema)]
pub(crate) struct WalletWebhookPage {
    /// The webhooks.
    items: Vec<WalletWebhook>,
}

impl From<Webhook> for WalletWebhook {
    fn from(webhook: Webhook) -> Self {
        Self {
            id: webhook.id,
            confirmations: webhook.confirmations,
            pending: webhook.pending(),
            url: webhook.url,
            topics: webhook.topics,
            secret: None,
        }
    }
}

impl AddWalletWebhook {
    fn validate(self) -> Result<Webhook, ApiError> {
        let invalid = |detail: &str| WebhookProblem::Invalid.error(detail);
        let secret = self
            .secret
            .map_or_else(generate_secret, Ok)
            .map_err(ApiError::internal)?;
        check_url(&self.url).map_err(invalid)?;
        check_signing_secret(&secret).map_err(invalid)?;
        let topics = self.topics.unwrap_or_else(|| vec!["payment".to_owned()]);
        if !(1..=TOPICS.len()).contains(&topics.len())
            || !topics.iter().all(|topic| TOPICS.contains(&topic.as_str()))
        {
            return Err(invalid(&format!(
                "`topics` must list some of {}.",
                TOPICS.join(", ")
            )));
        }
        let random = getrandom::u64().map_err(ApiError::internal)?;
        Ok(Webhook {
            id: (random >> (u64::BITS - ID_BITS)).cast_signed(),
            url: self.url,
            secret,
            confirmations: check_confirmations(self.confirmations).map_err(invalid)?,
            queued: 0,
            finished: 0,
            topics,
            account_sequence: 0,
        })
    }
}

/// Add a webhook to a wallet
///
/// The service posts an event to the URL whenever a payment of the wallet is seen, confirmed, final, unconfirmed, replaced,
/// dropped or failed. Messages are stored, signed as Standard Webhooks specifies, posted in order, and retried for a day until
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
    let webhook = body.validate()?;
    let wallet = state.wallets.find(&name).await?;
    let body = WalletWebhook {
        secret: is_generated.then(|| webhook.secret.clone()),
        ..webhook.clone().into()
    };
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
    let page = query.select(
        webhooks.into_iter().map(WalletWebhook::from),
        ALL,
        |webhook| webhook.id,
    )?;
    Ok(Json(page.into_body(|items| WalletWebhookPage { items })))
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
