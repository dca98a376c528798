//! The node's routes behind the steps of a test. All need the node's token.

use reqwest::Method;

use super::NodeClient;
use crate::client::SLOW_TIMEOUT;
use crate::control::{DroppedTransactions, FeeLevel};
use crate::node::{DevClock, DevDecide, DevForward, DevSlot};
use crate::{ClientError, HashHex};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl NodeClient {
    /// Moves the clock forward: `POST /dev/v1/time/forward`.
    pub async fn dev_forward(&self, unix: u32) -> Result<DevClock, ClientError> {
        let path = ["dev", "v1", "time", "forward"];
        let request = self.http.post(&path, &DevForward { unix });
        self.http.json(request).await
    }

    /// Runs the first slot after a time: `POST /dev/v1/slot`.
    pub async fn dev_slot(&self, unix: u32) -> Result<DevSlot, ClientError> {
        let request = self.http.post(&["dev", "v1", "slot"], &DevForward { unix });
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Has the members decide on blocks up to a height: `POST /dev/v1/decide`.
    pub async fn dev_decide(&self, height: u32) -> Result<(), ClientError> {
        let path = ["dev", "v1", "decide"];
        let request = self.http.post(&path, &DevDecide { height });
        self.http.empty(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Drops a transaction from the mempool: `DELETE /dev/v1/mempool/{txid}`.
    pub async fn dev_drop(&self, txid: HashHex) -> Result<DroppedTransactions, ClientError> {
        let path = ["dev", "v1", "mempool", &txid.to_string()];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.json(request).await
    }

    /// Overrides the fee estimates: `PUT /dev/v1/fees`.
    pub async fn dev_fees(&self, level: FeeLevel) -> Result<(), ClientError> {
        let request = self.http.request(Method::PUT, &["dev", "v1", "fees"], &[]);
        self.http.empty(request.json(&level)).await
    }
}
