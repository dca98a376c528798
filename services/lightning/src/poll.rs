//! Waits for a change that the library or the explorer does not report.

use std::time::Duration;

use tokio::time::{sleep, timeout};

const INTERVAL: Duration = Duration::from_millis(20);

/// Returns whether a condition became true within a time.
pub(crate) async fn within<F>(limit: Duration, mut condition: impl FnMut() -> F) -> bool
where
    F: Future<Output = bool>,
{
    let polling = async move {
        while !condition().await {
            sleep(INTERVAL).await;
        }
    };
    timeout(limit, polling).await.is_ok()
}
