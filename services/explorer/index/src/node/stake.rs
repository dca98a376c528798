//! What the history of stake needs from the node.

use synod_api::ClientError;
use synod_api::node::{ChainParameters, MissedSlots};

use super::{Node, PAGE_TIMEOUT};

impl Node {
    /// Reads whose the recent empty slots were; `None` if the node does not report it promptly.
    pub async fn missed_slots(&self) -> Option<MissedSlots> {
        let client = self.client();
        let missed = tokio::time::timeout(PAGE_TIMEOUT, client.missed_slots());
        missed.await.ok()?.ok()
    }

    /// Reads the parameters of the chain spec; nodes before 0.3.0 report none.
    pub async fn parameters(&self) -> Result<ChainParameters, ClientError> {
        match self
            .request(|node| async move { node.chain_parameters().await })
            .await
        {
            Err(error) if error.status() == Some(404) => Ok(ChainParameters::default()),
            parameters => parameters,
        }
    }
}
