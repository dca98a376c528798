//! What becomes of a request whose client disconnects.
//!
//! hyper drops the future of such a request at whichever `await` it has reached. That suits a read, but would leave a
//! change half made. So a request with an unsafe method (RFC 9110, section 9.2.1) runs in a task of its own, with the
//! same limits, timeout and shutdown as if its client had stayed.
//!
//! Speed: the task is created only when the request first has to wait. Most small ones never do, and each switch between
//! tasks may wake another thread.

use std::future::pending;
use std::io;

use axum::response::Response;
use futures_util::FutureExt as _;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::{Shutdown, Slots};

tokio::task_local! {
    static SIGNALS: Signals;
}

#[derive(Clone, Default)]
struct Signals {
    /// The client has disconnected.
    disconnected: CancellationToken,
    /// The request may be dropped.
    abandoned: CancellationToken,
}

/// Handles a request even if this future is dropped, and holds the connection's slots until then.
///
/// # Errors
/// The shutdown was forced, or the task panicked.
pub(crate) async fn run_to_completion(
    handler: impl Future<Output = Response> + Send + 'static,
    slots: Slots,
    shutdown: Shutdown,
) -> io::Result<Response> {
    let signals = Signals::default();
    let _connected = signals.disconnected.clone().drop_guard();
    let mut work = Box::pin(async move {
        let _slots = slots;
        let abandoned = signals.abandoned.clone();
        tokio::select! {
            response = SIGNALS.scope(signals, handler) => Some(response),
            () = abandoned.cancelled() => None,
            () = shutdown.forced() => None,
        }
    });
    let response = match work.as_mut().now_or_never() {
        Some(response) => response,
        None => tokio::spawn(work).await?,
    };
    response.ok_or_else(|| io::ErrorKind::Interrupted.into())
}

/// Handles a read for a caller in this process, apart from any request that the caller is handling itself.
///
/// # Errors
/// The task panicked.
pub(crate) async fn run_until_dropped<T: Send + 'static>(
    handler: impl Future<Output = T> + Send + 'static,
) -> io::Result<T> {
    let mut work = Box::pin(SIGNALS.scope(Signals::default(), handler));
    match work.as_mut().now_or_never() {
        Some(output) => Ok(output),
        None => Ok(AbortOnDropHandle::new(tokio::spawn(work)).await?),
    }
}

/// Awaits `wait`, but drops the whole request if its client disconnects first.
///
/// For long polls in a POST, which would otherwise keep their slots.
pub async fn cancel_on_disconnect<T>(wait: impl Future<Output = T>) -> T {
    let abandon = async {
        if let Ok(signals) = SIGNALS.try_with(Signals::clone) {
            signals.disconnected.cancelled().await;
            signals.abandoned.cancel();
        }
        pending().await
    };
    tokio::select! {
        biased;
        output = wait => output,
        never = abandon => never,
    }
}
