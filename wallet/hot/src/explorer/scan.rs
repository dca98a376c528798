//! Address-by-address syncs through BDK, for explorers that offer the Esplora API only.
//!
//! BDK's scan is tied to its own HTTP client. The blocking one is used, on the runtime's blocking pool: the asynchronous one
//! would add a second version of reqwest to the build.

use std::{error::Error as _, io};

use bdk_esplora::{
    EsploraExt,
    esplora_client::{BlockingClient, Builder, Error},
};
use synod_api::client::RequestContext;
use synod_wallet_core::bdk_wallet::{
    KeychainKind, Update,
    chain::spk_client::{FullScanRequest, SyncRequest},
};

use super::{Explorer, ExplorerError, PARALLEL_REQUESTS, http};

impl Explorer {
    /// Scans for all transactions of a wallet; stops after `stop_gap` unused addresses.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn full_scan(
        &self,
        request: FullScanRequest<KeychainKind>,
        stop_gap: usize,
    ) -> Result<Update, ExplorerError> {
        self.scan(move |client| {
            Ok(client
                .full_scan(request, stop_gap, PARALLEL_REQUESTS)?
                .into())
        })
        .await
    }

    /// Fetches new transactions of known addresses.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn sync(
        &self,
        request: SyncRequest<(KeychainKind, u32)>,
    ) -> Result<Update, ExplorerError> {
        self.scan(move |client| Ok(client.sync(request, PARALLEL_REQUESTS)?.into()))
            .await
    }

    async fn scan(
        &self,
        work: impl FnOnce(&BlockingClient) -> Result<Update, Box<Error>> + Send + 'static,
    ) -> Result<Update, ExplorerError> {
        let mut builder = Builder::new(self.http.root().await)
            .timeout(self.timeout.as_secs().max(1))
            .max_retries(http::MAX_RETRIES);
        let context = RequestContext::current().into_iter();
        for (name, value) in context.flat_map(RequestContext::into_headers) {
            builder = builder.header(name, &value);
        }
        let done = tokio::task::spawn_blocking(move || work(&builder.build_blocking())).await;
        let done = done.map_err(|error| http::invalid(&error))?;
        done.map_err(|error| explain(&self.http.url, &error))
    }
}

fn explain(url: &str, error: &Error) -> ExplorerError {
    match error {
        Error::Minreq(error) => {
            let cause = error.source().and_then(|it| it.downcast_ref::<io::Error>());
            match cause.map(io::Error::kind) {
                Some(io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock) => {
                    ExplorerError::Timeout(url.to_owned())
                }
                _ => http::unreachable(url, error),
            }
        }
        Error::HttpResponse { status, message } => http::status_error(url, *status, message),
        other => http::invalid(other),
    }
}
