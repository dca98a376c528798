//! Routes for tests, which exist with `--dev` only and are served on loopback only.

mod block;
mod chain;
mod mine;
mod time;

use std::net::SocketAddr;

use axum::extract::{ConnectInfo, Request};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use synod_service::docs::with_problems;
use synod_service::{idempotent, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::http::problems::LoopbackProblem;
use crate::state::AppState;

/// Returns all routes, as a node under proof of work has them.
pub(crate) fn routes() -> OpenApiRouter<AppState> {
    let routes = OpenApiRouter::new()
        .routes(idempotent(routes!(mine::mine_blocks)))
        .routes(idempotent(routes!(block::mine_block)))
        .routes(routes!(time::get_time, time::set_time));
    on_loopback(routes.merge(chain_routes()))
}

/// Returns the routes that are safe under a node's engine.
///
/// Security: where blocks are signed, a wrong clock or a block marked as invalid can make the node's keys miss their turn
/// or sign for a time to come. There the clock cannot be set, and marking blocks needs the operator's token.
pub(crate) fn routes_of(state: &AppState) -> OpenApiRouter<AppState> {
    let engine = state.spec.consensus.engine.kind();
    if !engine.is_sealed() {
        return routes();
    }
    let mut routes = OpenApiRouter::new()
        .routes(routes!(time::get_time))
        .merge(state.token.protect(chain_routes()));
    // Members produce empty blocks on request; validators keep to their slots.
    if engine.has_members {
        routes = routes.routes(idempotent(routes!(mine::mine_blocks)));
    }
    on_loopback(routes)
}

fn chain_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(chain::invalidate_block))
        .routes(routes!(chain::reconsider_block))
}

fn on_loopback(routes: OpenApiRouter<AppState>) -> OpenApiRouter<AppState> {
    with_problems::<LoopbackProblem, _>(routes).route_layer(from_fn(loopback_only))
}

async fn loopback_only(request: Request, next: Next) -> Response {
    let address = request.extensions().get::<ConnectInfo<SocketAddr>>();
    if address.is_some_and(|it| it.0.ip().to_canonical().is_loopback()) {
        return next.run(request).await;
    }
    let detail = "Routes for tests are served on loopback only.";
    LoopbackProblem::NotLoopback.error(detail).into_response()
}
