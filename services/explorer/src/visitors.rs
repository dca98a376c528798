//! The routes that browsers use. They have their own limits, so that visitors cannot starve wallets.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use synod_api::payment_text::Ticker;
use synod_service::{Limits, RouteClass};
use tokio::sync::Semaphore;
use utoipa_axum::router::OpenApiRouter;

use crate::esplora::mempool_space;
use crate::state::Explorer;
use crate::v1;

/// Pages that are rendered at once; further ones wait. All open pages reload after a block, and API requests must not
/// queue for the index behind all of them.
const MAX_RENDERS: usize = 64;

pub(crate) fn class(limits: &Limits) -> RouteClass {
    RouteClass {
        name: "pages",
        max_requests: limits.max_visitors(),
    }
}

pub(crate) fn pages(explorer: &Explorer) -> OpenApiRouter<Explorer> {
    let renders = Arc::new(Semaphore::new(MAX_RENDERS));
    crate::pages::routes()
        .route_layer(from_fn_with_state(explorer.clone(), with_ticker))
        .route_layer(from_fn_with_state(renders, queue))
        .into()
}

/// The event stream and the WebSocket.
pub(crate) fn streams() -> OpenApiRouter<Explorer> {
    v1::streams().nest("/api/v1", mempool_space::streams())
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
