//! Routes for tests, which exist with `--dev` only and are served on loopback only.

mod chain;
mod mine;
mod time;

use std::net::SocketAddr;

use axum::extract::{ConnectInfo, Request};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use synod_service::docs::with_problems;
use synod_service::routes;
use utoipa_axum::router::OpenApiRouter;

use crate::http::problems::LoopbackProblem;
use crate::state::AppState;

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    let routes = OpenApiRouter::new()
        .routes(routes!(mine::mine_blocks))
        .routes(routes!(time::get_time, time::set_time))
        .routes(routes!(chain::invalidate_block))
        .routes(routes!(chain::reconsider_block));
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
