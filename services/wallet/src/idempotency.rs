//! `Idempotency-Key` on the routes that create something other than a signed payment or a payout. The handler stores
//! its response in one commit with what it creates. That response is replayed to any caller that may use the route.

use std::sync::Arc;

use axum::{
    Extension,
    body::to_bytes,
    extract::{MatchedPath, Request},
    http::{Method, StatusCode},
    middleware::{Next, from_fn},
    response::{IntoResponse, Response},
};
use serde_json::{Value, json};
use synod_service::{ApiError, extract::read_body};
use synod_wallet_core::bitcoin::hashes::{Hash as _, sha256};
use synod_wallet_hot::store::{RequestKey, StoredResponse};
use utoipa::openapi::{
    Object, Required, Type,
    path::{Parameter, ParameterIn},
};
use utoipa_axum::router::UtoipaMethodRouter;

use crate::{
    AppState, Wallets,
    auth::wallet_name,
    bodies::idempotency_key,
    dry_run::{SpendOptions, without_field},
    payouts::update_batch,
    webhooks::store_error,
};

const DESCRIPTION: &str = "A unique text of up to 128 printable characters. A repeated request gets the first \
    successful response. The wallet keeps it for at least 30 days.";

/// The key of a request to a [`replayable`] route.
pub(crate) type Key = Option<Extension<RequestKey>>;

/// Makes a POST route of a wallet accept `Idempotency-Key`, and documents that.
pub(crate) fn replayable(
    (schemas, mut paths, router): UtoipaMethodRouter<AppState>,
) -> UtoipaMethodRouter<AppState> {
    for operation in paths.paths.values_mut().filter_map(|it| it.post.as_mut()) {
        let mut key = Parameter::new("Idempotency-Key");
        key.parameter_in = ParameterIn::Header;
        key.required = Required::False;
        key.description = Some(DESCRIPTION.to_owned());
        key.schema = Some(Object::with_type(Type::String).into());
        operation
            .parameters
            .get_or_insert_default()
            .push(key.into());
    }
    (schemas, paths, router.route_layer(from_fn(run_once)))
}

async fn run_once(
    Extension(wallets): Extension<Arc<Wallets>>,
    route: MatchedPath,
    mut request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let key = match *request.method() {
        Method::POST => idempotency_key(request.headers())?,
        _ => None,
    };
    let (Some(key), Some(name)) = (key, wallet_name(&mut request).await) else {
        return Ok(next.run(request).await);
    };
    let (mut parts, body) = request.into_parts();
    let body = read_body(Request::from_parts(parts.clone(), body)).await?;
    if SpendOptions::is_dry_run(&body) {
        return Ok(next.run(Request::from_parts(parts, body.into())).await);
    }
    let key = RequestKey {
        route: route.as_str().to_owned(),
        id: key,
        fingerprint: fingerprint(parts.uri.path(), &body),
        envelope: None,
    };
    let wallet = wallets.find(&name).await?;
    let _running = wallet.request_locks.lock(&key.id).await;
    let store = wallet.hot().responses();
    if let Some(mut stored) = store.find(&key).await.map_err(store_error)? {
        // An upgraded client may add `"dry_run": false` to a request that it repeats.
        let plain = without_field(&body).map(|it| fingerprint(parts.uri.path(), &it));
        if stored.key.fingerprint != key.fingerprint
            && plain.as_ref() != Some(&stored.key.fingerprint)
        {
            return Err(key_taken());
        }
        if let Ok(batch) = serde_json::from_slice(&stored.body) {
            stored = key.ok(&update_batch(&wallet, wallets.explorer(), batch).await?);
        }
        return replay(stored);
    }
    parts.extensions.insert(key.clone());
    let response = next.run(Request::from_parts(parts, body.into())).await;
    if !response.status().is_success() {
        return Ok(response);
    }
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX)
        .await
        .map_err(ApiError::internal)?;
    let stored = StoredResponse {
        key,
        status: parts.status.as_u16(),
        body: body.to_vec(),
    };
    store.save(&stored).await.map_err(store_error)?;
    Ok(Response::from_parts(parts, body.into()))
}

/// Returns the refusal of a key that belongs to another request.
pub(crate) fn key_taken() -> ApiError {
    let detail = "This Idempotency-Key was used for a different request.";
    ApiError::conflict("request-id-taken", detail).with_hint("Use a new key for each new request. To repeat one, use its first route: a new key would pay again.")
}

fn replay(stored: StoredResponse) -> Result<Response, ApiError> {
    let status = StatusCode::from_u16(stored.status).map_err(ApiError::internal)?;
    let headers = [
        ("content-type", "application/json"),
        ("idempotent-replayed", "true"),
    ];
    Ok((status, headers, stored.body).into_response())
}

/// Identifies a request. The wallet's name, white space and the order of JSON fields do not matter.
fn fingerprint(path: &str, body: &[u8]) -> String {
    let resource = path.trim_start_matches("/v1/wallets/").split_once('/');
    let mut content = match body.trim_ascii() {
        [] => json!({}),
        body => serde_json::from_slice(body).unwrap_or(Value::Null),
    };
    content.sort_all_objects();
    let request = json!([resource.map(|(_, below)| below), content]);
    sha256::Hash::hash(request.to_string().as_bytes()).to_string()
}
