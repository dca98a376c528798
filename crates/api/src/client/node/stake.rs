//! The node's record of missed slots.

use crate::node::MissedSlots;
use crate::{ClientError, NodeClient};

impl NodeClient {
    /// Reads `GET /v1/missed-slots`; nodes of earlier releases respond with 404.
    pub async fn missed_slots(&self) -> Result<MissedSlots, ClientError> {
        self.http
            .json(self.http.get(&["v1", "missed-slots"], &[]))
            .await
    }
}
