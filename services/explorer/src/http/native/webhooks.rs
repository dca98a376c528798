//! `/v1/webhooks`: programs that are told what happens.

use std::time::Duration;

use axum::Json as Body;
use axum::extract::State;
use axum::http::StatusCode;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use synod_api::problem::code;
use synod_explorer_index::store::Webhook;
use synod_service::{ApiError, Json, Path};
use tokio::time::timeout;
use utoipa::ToSchema;

use crate::http::esplora::parse;
use crate::http::reply::Refusal;
use crate::http::state::Explorer;

/// Programs that are told, and characters of a secret.
const MAX_WEBHOOKS: usize = 100;
const MAX_SECRET: usize = 200;
/// How long an answer waits for a new webhook to listen; one that is removed meanwhile never does.
const START_LIMIT: Duration = Duration::from_secs(10);

synod_service::problems! {
    /// Why a webhook is not changed.
    WebhookProblem {
        /// Visitors of this explorer may change nothing
        ReadOnly = 403 => "read-only",
        /// There is no such webhook
        NotFound = 404 => code::NOT_FOUND,
        /// The URL, the address or the secret cannot be used, or there are too many webhooks
        BadWebhook = 422 => "bad-webhook",
    }
}

/// A program that is told what happens.
#[derive(Serialize, ToSchema)]
#[schema(as = Webhook)]
pub(crate) struct WebhookBody {
    /// Its number.
    id: i64,
    /// Where messages are posted.
    url: String,
    /// The address whose payments it hears of; empty for blocks.
    address: String,
}

/// Asks for messages.
#[derive(Deserialize, ToSchema)]
#[schema(as = AddWebhook)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddBody {
    /// Where messages are posted, beginning with `http://`.
    url: String,
    /// An address whose payments are told; without it blocks are.
    #[serde(default)]
    address: String,
    /// A text that each message brings in the header `x-synod-secret`.
    #[serde(default)]
    secret: String,
}

impl From<&Webhook> for WebhookBody {
    fn from(webhook: &Webhook) -> Self {
        Self {
            id: webhook.id,
            url: webhook.url.clone(),
            address: webhook.subject.clone(),
        }
    }
}

fn check_editable(explorer: &Explorer) -> Result<(), ApiError> {
    let detail = "Visitors of this explorer may change nothing.";
    let refusal = || WebhookProblem::ReadOnly.error(detail);
    let refusal = || refusal().with_hint("Start it with --editable true to allow it.");
    explorer.is_editable.then_some(()).ok_or_else(refusal)
}

/// Adds a webhook.
pub(crate) async fn add(
    explorer: &Explorer,
    url: String,
    subject: String,
    secret: String,
) -> Result<Webhook, ApiError> {
    check_editable(explorer)?;
    let bad = |detail: &str| WebhookProblem::BadWebhook.error(detail);
    let is_url = Url::parse(&url).is_ok_and(|it| it.scheme() == "http" && it.has_host());
    if !is_url {
        return Err(bad("The URL begins with http:// and names a host."));
    }
    if !subject.is_empty() && parse::address(&subject).is_err() {
        return Err(bad("The address is none of this chain."));
    }
    if secret.len() > MAX_SECRET || !secret.bytes().all(|it| it.is_ascii_graphic()) {
        return Err(bad(
            "A secret has up to 200 letters, digits and signs, and no space.",
        ));
    }
    if explorer.webhooks.borrow().len() >= MAX_WEBHOOKS {
        return Err(bad(
            "There are 100 webhooks, which is the most; remove one first.",
        ));
    }
    let mut webhook = Webhook {
        id: 0,
        url,
        subject,
        secret,
    };
    let added = explorer.records.add_webhook(webhook.clone()).await;
    webhook.id = added.map_err(Refusal::from)?;
    explorer.reload_webhooks().await.map_err(Refusal::from)?;
    // Whoever has the answer may pay at once, and is to hear of it.
    let mut listening = explorer.listening_webhooks.subscribe();
    let _ = timeout(START_LIMIT, listening.wait_for(|it| it.contains(&webhook))).await;
    Ok(webhook)
}

/// Removes a webhook.
pub(crate) async fn remove(explorer: &Explorer, id: i64) -> Result<(), ApiError> {
    check_editable(explorer)?;
    let removed = explorer.records.remove_webhook(id).await;
    if !removed.map_err(Refusal::from)? {
        return Err(WebhookProblem::NotFound.error(format!("There is no webhook {id}.")));
    }
    Ok(explorer.reload_webhooks().await.map_err(Refusal::from)?)
}

/// List webhooks
#[utoipa::path(
    get,
    path = "/v1/webhooks",
    operation_id = "listWebhooks",
    tag = "synod",
    responses((status = 200, description = "The webhooks.", body = Vec<WebhookBody>), WebhookProblem),
)]
pub(crate) async fn list(
    State(explorer): State<Explorer>,
) -> Result<Body<Vec<WebhookBody>>, ApiError> {
    check_editable(&explorer)?;
    Ok(Body(
        explorer.webhooks.borrow().iter().map(Into::into).collect(),
    ))
}

/// Add a webhook
///
/// From now on the explorer posts JSON to the URL when there are new blocks, or payments of an address. The messages are
/// those of the websocket; each tells all that changed since the last one that was taken with a status of 2xx.
#[utoipa::path(
    post,
    path = "/v1/webhooks",
    operation_id = "addWebhook",
    tag = "synod",
    request_body = AddBody,
    responses((status = 201, description = "The webhook.", body = WebhookBody), WebhookProblem),
)]
pub(crate) async fn create(
    State(explorer): State<Explorer>,
    Json(asked): Json<AddBody>,
) -> Result<(StatusCode, Body<WebhookBody>), ApiError> {
    let AddBody {
        url,
        address,
        secret,
    } = asked;
    let webhook = add(&explorer, url, address, secret).await?;
    Ok((StatusCode::CREATED, Body((&webhook).into())))
}

/// Remove a webhook
#[utoipa::path(
    delete,
    path = "/v1/webhooks/{id}",
    operation_id = "removeWebhook",
    tag = "synod",
    params(("id" = i64, Path, description = "Its number.", example = 1)),
    responses((status = 204, description = "It is removed."), WebhookProblem),
)]
pub(crate) async fn delete(
    State(explorer): State<Explorer>,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    remove(&explorer, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
