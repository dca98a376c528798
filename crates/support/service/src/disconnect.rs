//! What becomes of a request whose client disconnects.
//!
//! hyper drops the future of such a request at whichever `await` it has reached. That suits a read, but would leave a
//! change half made. So a request with an unsafe method (RFC 9110, section 9.2.1) runs in a task of its own, with the
//! same limits, timeout and shutdown as if its client had stayed.

use std::future::pending;
use std::io;

use axum::response::Response;
use tokio_util::sync::CancellationToken;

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
    let task = tokio::spawn(async move {
        let _slots = slots;
        let abandoned = signals.abandoned.clone();
        tokio::select! {
            response = SIGNALS.scope(signals, handler) => Some(response),
            () = abandoned.cancelled() => None,
            () = shutdown.forced() => None,
        }
    });
    task.await?.ok_or_else(|| io::ErrorKind::Interrupted.into())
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
