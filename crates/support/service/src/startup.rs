//! Waiting for a dependency without which a service cannot build its routes.

use std::io;
use std::os::fd::AsFd as _;
use std::time::Duration;

use axum::Router;
use axum::routing::any;
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::{ApiError, App, Health, Limits, Shutdown, serve};

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How long the first attempt may take before requests are refused.
const SLOW_START: Duration = Duration::from_secs(10);

/// Repeats `open` while it fails with an error that `is_transient`; returns `None` at shutdown. Meanwhile `app`, which
/// has no routes, is served: it is alive, its check `name` fails, and other requests get 503.
///
/// # Errors
/// Any other error of `open`, or the listener fails.
pub async fn wait_for_dependency<T, E, F>(
    name: &'static str,
    (listener, app): (&TcpListener, impl FnOnce() -> App),
    shutdown: &Shutdown,
    open: impl Fn() -> F,
    is_transient: fn(&E) -> bool,
) -> Result<Option<T>, E>
where
    E: std::fmt::Display + From<io::Error>,
    F: Future<Output = Result<T, E>>,
{
    let (health, stop) = (Health::default(), shutdown.child());
    let (check, failed) = (health.check(name), Notify::new());
    let opening = async {
        let result = loop {
            match open().await {
                Err(error) if is_transient(&error) => {
                    check.fail_with(format!("waiting for the {name}"), &error);
                    failed.notify_one();
                }
                result => break result.map(Some),
            }
            tokio::select! {
                () = shutdown.stopping() => break Ok(None),
                () = sleep(RETRY_INTERVAL) => {}
            }
        };
        stop.begin();
        result
    };
    let serving = async {
        // During a normal start, requests wait in the listener's queue.
        tokio::select! {
            () = stop.stopping() => return Ok(()),
            () = failed.notified() => {}
            () = sleep(SLOW_START) => {}
        }
        let listener = TcpListener::from_std(listener.as_fd().try_clone_to_owned()?.into())?;
        let refuse = any(move || async move {
            ApiError::unavailable(format!("The service is waiting for its {name}."))
        });
        let pages = Router::new()
            .route("/", refuse.clone())
            .route("/{*rest}", refuse);
        let router = app().health(&health).pages(pages).build();
        serve(listener, router, stop.clone(), Limits::default()).await
    };
    let (opened, served) = tokio::join!(opening, serving);
    served?;
    opened
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn no_request_is_refused_while_a_working_dependency_opens_slowly() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let refusing = || -> App { panic!("requests are refused") };
        let open = || async {
            sleep(2 * RETRY_INTERVAL).await;
            Ok::<_, io::Error>(7)
        };
        let shutdown = Shutdown::new();
        let opened =
            wait_for_dependency("database", (&listener, refusing), &shutdown, open, |_| true);
        assert_eq!(opened.await.expect("opened"), Some(7));
    }
}
