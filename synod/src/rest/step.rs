//! Routes that change the network run as steps: one at a time, to their end, and until their effects are complete.

use axum::Extension;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use synod_api::client::RequestContext;
use synod_service::ApiError;
use synod_service::extract::read_body;
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;
use utoipa_axum::router::UtoipaMethodRouter;

use super::effects::Effects;
use super::state::ControlState;

/// Makes a route a step. Its handler must not request another step, which would wait for it. One that can stop
/// early takes the request's [`CancellationToken`].
pub(super) fn step(
    effects: Effects,
    (schemas, paths, router): UtoipaMethodRouter<ControlState>,
) -> UtoipaMethodRouter<ControlState> {
    (
        schemas,
        paths,
        router.route_layer(from_fn_with_state(effects, run)),
    )
}

async fn run(
    State(effects): State<Effects>,
    Extension(state): Extension<ControlState>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    // A client that sends slowly must not hold up the others.
    let (parts, body) = request.into_parts();
    let body = read_body(Request::from_parts(parts.clone(), body)).await?;
    let mut request = Request::from_parts(parts, body.into());
    // This future ends with the connection, unless the request has an idempotency key.
    let cancelled = CancellationToken::new();
    request.extensions_mut().insert(cancelled.clone());
    let _connected = cancelled.drop_guard();
    let (turn, context) = (state.take_turn().await, RequestContext::current());
    state.check_directory()?;
    let step = async move {
        let _turn = turn;
        let _paused = state.wallets().map(|it| it.begin_step()).ok();
        Box::pin(effects.before(&state)).await;
        let response = match context {
            Some(context) => context.scope(next.run(request)).await,
            None => next.run(request).await,
        };
        Box::pin(effects.after(&state)).await;
        response
    };
    // Correctness: half a step would leave blocks invalid, payments held back or nodes disconnected.
    tokio::spawn(step.in_current_span())
        .await
        .map_err(ApiError::internal)
}
