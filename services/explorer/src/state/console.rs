//! What the Network page needs to operate a network, and who may do so.
//!
//! Security: a browser proves its right with a bearer token that it keeps in local storage. A cookie would also be sent
//! to every other port of the host. It gets that token in exchange for the code in the printed link, or for the control
//! token. The code is in the link's fragment, which browsers never send, and works once, so the copy in the browser's
//! history or in a terminal's log is worthless.

use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Context as _;
use axum::http::{HeaderMap, StatusCode};
use synod_api::problem::code;
use synod_api::{
    ClientError, ControlClient, MinerClient, NodeClient, ValidatorClient, WalletClient,
};
use synod_primitives::{hex, tagged_hash};
use synod_service::{ApiError, Token};

/// The services of a network that the Network page shows and operates.
#[derive(Debug)]
pub struct Console {
    /// The control API, and who may use it from a browser.
    pub operator: Arc<Operator>,
    /// The wallet service that holds the demo wallets, with its token.
    pub wallets: WalletClient,
    /// The miners or validators.
    pub producers: Vec<Producer>,
    /// The name and URL of each further interface of the first node, such as JSON-RPC.
    pub interfaces: Vec<(String, String)>,
}

/// A miner or validator.
#[derive(Debug)]
pub struct Producer {
    /// Its name, such as `validator-1`.
    pub name: String,
    /// The index of the node that it prefers.
    pub home: usize,
    /// Its API, with the token.
    pub client: ProducerClient,
}

/// The API of a [`Producer`].
#[derive(Debug)]
#[non_exhaustive]
pub enum ProducerClient {
    /// A miner.
    Miner(MinerClient),
    /// A validator.
    Validator(ValidatorClient),
}

impl ProducerClient {
    pub(crate) async fn set_running(&self, is_running: bool) -> Result<(), ClientError> {
        match (self, is_running) {
            (Self::Miner(miner), true) => miner.start().await.map(drop),
            (Self::Miner(miner), false) => miner.stop().await.map(drop),
            (Self::Validator(validator), true) => validator.start().await.map(drop),
            (Self::Validator(validator), false) => validator.stop().await.map(drop),
        }
    }
}

impl Console {
    /// Returns a client of a node, with the token that its list of peers requires.
    pub(crate) fn node(&self, url: &str) -> Option<NodeClient> {
        let token = self.operator.control_token.reveal();
        NodeClient::new(url).ok()?.with_token(token).ok()
    }
}

/// Access to the control API from a browser. It outlives the restarts of the explorer that snapshots cause.
#[derive(Debug)]
pub struct Operator {
    pub(crate) control: ControlClient,
    control_token: Token,
    /// Derived from the control token, so that a browser stays authorized across restarts. It opens only this page.
    browser_token: Token,
    /// Encrypts the keys of the demo wallets.
    pub(crate) wallet_passphrase: Token,
    /// `None` once it is used.
    link_code: Mutex<Option<Token>>,
}

impl Operator {
    /// Connects to the control API of the network that has this secret seed.
    ///
    /// # Errors
    /// The URL or the token is invalid, or the system has no randomness.
    pub fn new(control_url: &str, control_token: &str, seed: &[u8]) -> anyhow::Result<Self> {
        let token = |text: &str| Token::from_text(text).context("the control token is invalid");
        let derived = |tag, secret: &[u8]| token(&hex::encode(tagged_hash(tag, &[secret])));
        Ok(Self {
            control: ControlClient::new(control_url)?.with_token(control_token)?,
            control_token: token(control_token)?,
            browser_token: derived("synod/explorer/browser", control_token.as_bytes())?,
            wallet_passphrase: derived("synod/explorer/demo-wallets", seed)?,
            link_code: Mutex::new(Some(Token::generate()?)),
        })
    }

    /// Returns the link that authorizes one browser; without its code once that is used.
    #[must_use]
    pub fn link(&self, explorer_url: &str) -> String {
        let code = self
            .link_code
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let fragment = code.as_ref().map(|it| format!("#key={}", it.reveal()));
        format!("{explorer_url}/network{}", fragment.unwrap_or_default())
    }

    /// Returns the browser's token to a request that has it, the control token, or the unused code of the link.
    pub(crate) fn sign_in(&self, headers: &HeaderMap) -> Result<&str, ApiError> {
        let mut code = self
            .link_code
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let has_code = code.take_if(|it| it.check(headers).is_ok()).is_some();
        if !has_code && self.control_token.check(headers).is_err() {
            self.check(headers)?;
        }
        Ok(self.browser_token.reveal())
    }

    /// Refuses a request without the browser's token.
    pub(crate) fn check(&self, headers: &HeaderMap) -> Result<(), ApiError> {
        self.browser_token.check(headers).map_err(|_| {
            let detail = "This browser is not authorized to operate the network.";
            ApiError::new(StatusCode::UNAUTHORIZED, code::UNAUTHORIZED, detail)
                .with_hint("Open the link that `synod up` printed, or enter the control token.")
        })
    }
}
