//! `GET /v1/events/newest`.

use super::NodeClient;
use crate::ClientError;
use crate::node::NewestEvent;

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl NodeClient {
    /// Reads `GET /v1/events/newest`, which comes when all that the node did before has its events.
    pub async fn newest_event(&self) -> Result<NewestEvent, ClientError> {
        self.http
            .json(self.http.get(&["v1", "events", "newest"], &[]))
            .await
    }

    /// Reads `GET /v1/events/newest?fees=true`.
    pub async fn newest_event_with_fees(&self) -> Result<NewestEvent, ClientError> {
        let request = self
            .http
            .get(&["v1", "events", "newest"], &[("fees", "true")]);
        self.http.json(request).await
    }
}
