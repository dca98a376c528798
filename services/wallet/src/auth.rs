//! Authorization: the operator's token permits everything, and a wallet's token the routes of its scope on that wallet.

pub(crate) mod scopes;

use std::sync::Arc;

use axum::{
    RequestExt as _,
    body::{Body, HttpBody as _},
    extract::{MatchedPath, RawPathParams, Request, State},
    http::{Method, StatusCode},
    middleware::{Next, from_fn_with_state},
    response::Response,
};
use futures_util::StreamExt as _;
use synod_api::problem::code;
use synod_service::{
    ApiError, Shutdown, Token,
    auth::{bearer, log_refusal},
};
use synod_wallet_hot::request::Caller;
use utoipa_axum::router::OpenApiRouter;

use crate::{Wallets, error::of_hot, wallets::tokens::PREFIX};

/// Lets only authorized requests through to some routes, each with its [`Caller`] as an extension.
pub(crate) fn protect(
    routes: OpenApiRouter,
    operator: &Token,
    wallets: &Arc<Wallets>,
) -> OpenApiRouter {
    let state = (operator.clone(), Arc::clone(wallets));
    scopes::document(routes).route_layer(from_fn_with_state(state, authorize))
}

async fn authorize(
    State((operator, wallets)): State<(Token, Arc<Wallets>)>,
    route: MatchedPath,
    mut request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    // The middleware of single routes has no state.
    request.extensions_mut().insert(Arc::clone(&wallets));
    let Err(refusal) = operator.check(request.headers()) else {
        request.extensions_mut().insert(Caller::Operator);
        // A wallet with tokens has its account already.
        if wallets.handovers.is_some() && route.as_str().starts_with("/v1/wallets") {
            let name = wallet_name(&mut request).await;
            if name.is_some() || request.method().is_safe() {
                wallets.attach_accounts(name.as_deref()).await?;
            }
        }
        return Ok(next.run(request).await);
    };
    let secret = bearer(request.headers()).to_vec();
    if !secret.starts_with(PREFIX.as_bytes()) {
        log_refusal(&request);
        return Err(refusal);
    }
    let name = wallet_name(&mut request).await;
    let grant = match &name {
        Some(name) => wallets.authenticate(name, &secret).await?,
        None => None,
    };
    let Some(grant) = grant else {
        log_refusal(&request);
        return Err(unknown_token());
    };
    scopes::check(&grant, request.method(), route.as_str())?;
    if !matches!(*request.method(), Method::GET | Method::HEAD)
        && let Some((name, token)) = name.zip(grant.caller.token())
    {
        let wallet = wallets.find(&name).await?;
        wallet
            .hot()
            .permits()
            .use_token(&token.id)
            .await
            .map_err(of_hot)?;
    }

    request.extensions_mut().insert(grant.caller);
    run_until(&grant.ended, request, next).await
}

pub(crate) fn unknown_token() -> ApiError {
    let detail = "The wallet token is unknown or revoked, or this is not a route of its wallet.";
    ApiError::new(StatusCode::UNAUTHORIZED, code::UNAUTHORIZED, detail)
}

/// Returns the wallet in the path, decoded as the handler will see it.
pub(crate) async fn wallet_name(request: &mut Request) -> Option<String> {
    let parameters = request.extract_parts::<RawPathParams>().await.ok()?;
    let (_, name) = parameters.iter().find(|(key, _)| *key == "name")?;
    Some(name.to_owned())
}

/// Runs a request, and the stream that it may return, only while its grant lasts.
///
/// Security: otherwise a request whose body is held back could act after a revocation, or on the next wallet of that name.
async fn run_until(ended: &Shutdown, request: Request, next: Next) -> Result<Response, ApiError> {
    let response = tokio::select! {
        biased;
        // Not 401, which would claim that the request had no effect.
        () = ended.stopping() => return Err(ApiError::unavailable(
            "The token was revoked, or its wallet renamed or deleted, during the request, which may have taken effect.",
        )),
        response = next.run(request) => response,
    };
    if response.body().size_hint().exact().is_some() {
        return Ok(response);
    }
    Ok(response
        .map(|body| Body::from_stream(body.into_data_stream().take_until(ended.stopping_owned()))))
}
