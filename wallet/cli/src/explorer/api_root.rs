//! Where an explorer has its API: at the address that was given, or below `/api`, which people leave out.

use std::sync::{Arc, OnceLock};

use bdk_esplora::esplora_client::{BlockingClient, Error};

/// The API of an explorer.
#[derive(Debug, Clone)]
pub(super) struct ApiRoot {
    given: BlockingClient,
    /// Where it may be instead: an address that has a path is taken as it is.
    below: Option<BlockingClient>,
    /// Which of both has answered.
    found: Arc<OnceLock<BlockingClient>>,
}

impl ApiRoot {
    pub(super) fn new(url: &str, client: impl Fn(&str) -> BlockingClient) -> Self {
        let has_path = url.trim_start_matches("http://").contains('/');
        Self {
            given: client(url),
            below: (!has_path).then(|| client(&format!("{url}/api"))),
            found: Arc::default(),
        }
    }

    /// Returns the address as it was given.
    pub(super) fn url(&self) -> &str {
        self.given.url()
    }

    /// Returns the client of the API; the first time it asks where that is, and blocks meanwhile.
    pub(super) fn client(&self) -> BlockingClient {
        let Some(below) = &self.below else {
            return self.given.clone();
        };
        if let Some(found) = self.found.get() {
            return found.clone();
        }
        let found = match self.given.get_height() {
            Ok(_) => &self.given,
            // Who does not answer here does not answer below either.
            Err(Error::Minreq(minreq::Error::IoError(_))) => return self.given.clone(),
            Err(_) if below.get_height().is_ok() => below,
            // What is asked next says what is wrong.
            Err(_) => return self.given.clone(),
        };
        self.found.get_or_init(|| found.clone()).clone()
    }
}
