//! The explorer's record routes, which are beside its Esplora API.

use std::time::Duration;

use synod_api::{ClientError, ExplorerClient, client::ClientOptions};
use synod_wallet_core::bitcoin::Txid;

use super::{Explorer, ExplorerError};

impl Explorer {
    /// Returns a client of the record routes.
    pub fn records(&self) -> Result<&ExplorerClient, ClientError> {
        if let Some(client) = self.records.get() {
            return Ok(client);
        }
        let options = ClientOptions {
            timeout: self.timeout,
            ..ClientOptions::default()
        };
        let client = ExplorerClient::with_options(self.origin(), options)?;
        Ok(self.records.get_or_init(|| client))
    }

    /// Waits until a transaction is no longer in the mempool.
    pub(crate) async fn left_mempool(&self, txid: Txid) -> Result<(), ExplorerError> {
        let mut state = self.state(None, Duration::ZERO).await?;
        while state.is_some() && self.status(txid).await?.is_some_and(|it| !it.confirmed) {
            state = self.state(state.as_deref(), self.timeout / 2).await?;
        }
        Ok(())
    }

    /// Returns the explorer's URL without `/api`.
    pub(crate) fn origin(&self) -> &str {
        let url = &self.http.url;
        url.strip_suffix("/api").unwrap_or(url)
    }
}
