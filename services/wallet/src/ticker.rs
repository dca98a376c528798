//! Messages give amounts in the network's ticker (ADR 35).

use std::{future::poll_fn, pin::pin, sync::Arc};

use axum::{
    extract::{Request, State},
    middleware::Next,
    response::Response,
};
use synod_wallet_core::amount::Ticker;

use crate::Wallets;

/// Runs a future with the ticker. That is read at every poll, because the future's own sync may be the first to learn it.
pub(crate) async fn scope<F: Future>(wallets: Arc<Wallets>, future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|context| {
        let ticker = wallets.explorer().last_ticker();
        Ticker::with(ticker, || future.as_mut().poll(context))
    })
    .await
}

/// Runs a request with the ticker.
pub(crate) async fn scope_request(
    State(wallets): State<Arc<Wallets>>,
    request: Request,
    next: Next,
) -> Response {
    scope(wallets, next.run(request)).await
}
