//! `/v1/webhooks`: subscriptions of other programs.

use axum::Json as Body;
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use synod_service::page::{ALL, CursorGone, PageQuery};
use synod_service::{ApiError, Json, Path, Query};

use crate::actions::webhooks::{AddBody, WebhookBody, WebhookProblem};
use crate::site::WithToken;
use crate::state::refusal::Refusal;

/// The beginnings of the paths that show webhooks.
const PRIVATE_PATHS: [&str; 3] = ["/v1/webhooks", "/webhooks.csv", "/developer"];

/// Keeps responses that show webhooks from caches, and from pages of origins that are not allowed.
///
/// Security: the URL of a webhook often is its receiver's only credential.
pub(crate) async fn keep_private(request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let is_private = PRIVATE_PATHS.iter().any(|it| path.starts_with(it));
    let mut response = next.run(request).await;
    if is_private {
        let headers = response.headers_mut();
        let readers = headers.get(header::ACCESS_CONTROL_ALLOW_ORIGIN);
        if readers.is_some_and(|it| it == "*") {
            headers.remove(header::ACCESS_CONTROL_ALLOW_ORIGIN);
        }
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    }
    response
}

/// List webhooks
#[utoipa::path(
    get,
    path = "/v1/webhooks",
    operation_id = "listWebhooks",
    tag = "synod",
    security(("bearer" = [])),
    params(PageQuery),
    responses((status = 200, description = "The webhooks.", body = Vec<WebhookBody>), WebhookProblem, CursorGone),
)]
pub(crate) async fn list(
    WithToken(actions): WithToken,
    Query(query): Query<PageQuery>,
) -> Result<Response, ApiError> {
    let webhooks = actions.webhooks().await.map_err(Refusal::from)?;

    let page = query.select(webhooks.into_iter().map(|it| it.body), ALL, |it| it.id)?;
    Ok(page.into_array())
}

/// Add a webhook
///
/// The explorer posts JSON to the URL for new blocks, or for the payments of an address. Messages are stored, posted in
/// order, and retried until the response has a status of 2xx. They are signed as Standard Webhooks specifies. The
/// format `events` has typed events, and `mempool` the messages of the websocket.
#[utoipa::path(
    post,
    path = "/v1/webhooks",
    operation_id = "addWebhook",
    tag = "synod",
    security(("bearer" = [])),
    request_body = AddBody,
    responses((status = 201, description = "The webhook.", body = WebhookBody), WebhookProblem),
)]
pub(crate) async fn create(
    WithToken(actions): WithToken,
    Json(asked): Json<AddBody>,
) -> Result<(StatusCode, Body<WebhookBody>), ApiError> {
    Ok((StatusCode::CREATED, Body(actions.add_webhook(asked).await?)))
}

/// Remove a webhook
#[utoipa::path(
    delete,
    path = "/v1/webhooks/{id}",
    operation_id = "removeWebhook",
    tag = "synod",
    security(("bearer" = [])),
    params(("id" = i64, Path, description = "The id of the webhook.", example = 1)),
    responses((status = 204, description = "The webhook was removed."), WebhookProblem),
)]
pub(crate) async fn delete(
    WithToken(actions): WithToken,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    actions.remove_webhook(id).await?;
    Ok(StatusCode::NO_CONTENT)
}
