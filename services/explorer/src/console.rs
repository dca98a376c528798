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
use synod_api::{ControlClient, NodeClient, WalletClient};
use synod_primitives::{hex, tagged_hash};
use synod_service::{ApiError, Token};

/// The services of a network that the Network page shows and operates.
#[derive(Debug)]
pub struct Console {
    /// The control API, and who may use it from a browser.
    pub operator: Arc<Operator>,
    /// The wallet service that holds the demo wallets, with its token.
    pub wallets: WalletClient,
    /// The nodes with their tokens, which their lists of peers require.
    pub nodes: Vec<NodeClient>,
    /// The name of each miner or validator, and the index of the node that it prefers.
    pub producers: Vec<(String, usize)>,
}

impl Console {
    /// Returns a client with a token for a node. One that was added after the start accepts the control token.
    pub(crate) fn node(&self, url: &str) -> Option<NodeClient> {
        let known = self.nodes.iter().find(|it| it.root() == url).cloned();
        let token = self.operator.control_token.reveal();
        known.or_else(|| NodeClient::new(url).ok()?.with_token(token).ok())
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
