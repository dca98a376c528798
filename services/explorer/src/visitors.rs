//! The routes that browsers use. They have their own limits, so that visitors cannot starve wallets.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::Uri;
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use synod_api::payment_text::Ticker;
use synod_service::{ApiError, Limits, RouteClass};
use tokio::sync::Semaphore;
use utoipa_axum::router::OpenApiRouter;

use crate::esplora::mempool_space;
use crate::site::Site;
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::secrets::{SecretRemoved, is_secret_target};

/// Pages that are rendered at once; further ones wait. All open pages reload after a block, and API requests must not
/// queue for the index behind all of them.
const MAX_RENDERS: usize = 64;

pub(crate) fn class(limits: &Limits) -> RouteClass {
    RouteClass {
        name: "pages",
        max_requests: limits.max_visitors(),
    }
}

pub(crate) fn pages(explorer: &Explorer) -> OpenApiRouter<Site> {
    let renders = Arc::new(Semaphore::new(MAX_RENDERS));
    crate::pages::routes()
        .route_layer(from_fn_with_state(explorer.clone(), with_ticker))
        .route_layer(from_fn_with_state(renders, queue))
        .into()
}

pub(crate) fn websocket() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new().nest("/api/v1", mempool_space::streams())
}

/// Keeps seed words and private keys in a URL from the router, so that no log, link, redirect or message repeats them.
pub(crate) fn conceal_secrets(router: Router) -> Router {
    Router::new()
        .fallback_service(router)
        .layer(from_fn(conceal))
}

async fn conceal(mut request: Request, next: Next) -> Response {
    const REFUSAL: &str = "The URL contains a private key or seed words.";
    /// These repeat no value of the query, and a record may have any key.
    const SAFE_QUERIES: [&str; 3] = ["/v1/search", "/v1/wallet", "/v1/stores/"];
    let (path, query) = (
        request.uri().path(),
        request.uri().query().unwrap_or_default(),
    );
    let has_safe_values = SAFE_QUERIES.iter().any(|it| path.starts_with(it));
    let mut repeated = query.split('&').map(|pair| match pair.split_once('=') {
        Some((name, _)) if has_safe_values => name,
        _ => pair,
    });
    if is_secret_target(path) || repeated.any(is_secret_target) {
        if path.starts_with("/v1/") {
            return ApiError::bad_request(REFUSAL).into_response();
        }
        if path.starts_with("/api/") {
            return Refusal::bad(REFUSAL).into_response();
        }
        let search = match query.split('&').find(|it| it.starts_with("lang=")) {
            Some("lang=zh") => "/search?lang=zh",
            Some("lang=en") => "/search?lang=en",
            _ => "/search",
        };
        *request.uri_mut() = Uri::from_static(search);
        request.extensions_mut().insert(SecretRemoved);
    }
    next.run(request).await
}

/// Makes a page show and accept the name of this network's coin.
async fn with_ticker(State(explorer): State<Explorer>, request: Request, next: Next) -> Response {
    Ticker::scope(explorer.follower.ticker(), next.run(request)).await
}

async fn queue(State(renders): State<Arc<Semaphore>>, request: Request, next: Next) -> Response {
    // A form may wait long for its body or another service.
    let _permit = if request.method().is_safe() {
        renders.acquire().await.ok()
    } else {
        None
    };
    next.run(request).await
}
