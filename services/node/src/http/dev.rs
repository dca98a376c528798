//! Routes for tests, which exist with `--dev` only and are served on loopback only.

mod block;
mod chain;
mod decide;
pub(super) mod fees;
mod mempool;
mod mine;
mod slot;
mod time;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::extract::{ConnectInfo, Request};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use synod_service::docs::with_problems;
use synod_service::{ApiError, Token, idempotent, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::config::DevControl;
use crate::http::problems::{DevControlProblem, LoopbackProblem};
use crate::state::AppState;

/// What these routes have changed.
#[derive(Default)]
pub(crate) struct DevState {
    /// The height of the tip when a block was last invalidated; 0 if none was.
    abandoned_height: AtomicU32,
    fee_level: fees::CachedFeeLevel,
}

impl DevState {
    /// Returns the height of the tip when a block was last invalidated.
    pub(crate) fn abandoned_height(&self) -> Option<u32> {
        Some(self.abandoned_height.load(Ordering::Relaxed)).filter(|it| *it > 0)
    }
}

/// Returns all routes, as a node under proof of work has them. The token is `None` for the OpenAPI document.
pub(crate) fn routes(token: Option<&Token>) -> OpenApiRouter<AppState> {
    let routes = token
        .map_or_else(step_routes, |it| it.protect(step_routes()))
        .routes(idempotent(routes!(mine::mine_blocks)))
        .merge(block::routes())
        .routes(routes!(time::get_time, time::set_time));
    on_loopback(routes.merge(chain_routes()))
}

/// Returns the routes that are safe under a node's engine.
///
/// Security: where blocks are signed, a wrong clock or a block marked as invalid can make the node's keys miss their turn
/// or sign for a time to come. There the clock cannot be set, and moves forward only if the whole network shares it.
/// That, and marking blocks, needs the operator's token.
pub(crate) fn routes_of(state: &AppState) -> OpenApiRouter<AppState> {
    let engine = state.spec.consensus.engine.kind();
    if !engine.is_sealed() {
        return routes(Some(&state.token));
    }
    let mut routes = OpenApiRouter::new()
        .routes(routes!(time::get_time))
        .merge(state.token.protect(chain_routes().merge(step_routes())));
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

fn step_routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(time::forward_time))
        .routes(idempotent(routes!(slot::run_slot)))
        .routes(idempotent(routes!(decide::decide_blocks)))
        .routes(routes!(mempool::drop_transaction))
        .routes(routes!(fees::set_fees))
}

/// Refuses to move a clock that the rest of the network does not share.
fn check_shared_clock(state: &AppState) -> Result<(), ApiError> {
    if state.stake.dev_control != DevControl::Off {
        return Ok(());
    }
    let detail = "The clock can only be moved in a network of `synod up`, whose services share it.";
    Err(DevControlProblem::OwnClock.error(detail))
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
