//! What the Network page needs to operate a network, and who may do so.
//!
//! Security: a browser signs in with the control token, or with the code in the printed link. The code is in the link's
//! fragment, which browsers never send, and works once, so the copy in the browser's history or in a terminal's log is
//! worthless.

use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Context as _;
use axum::http::HeaderMap;
use synod_api::{
    ClientError, ControlClient, MinerClient, NodeClient, ValidatorClient, WalletClient,
};
use synod_primitives::{hex, tagged_hash};
use synod_service::Token;

use super::wallet_names::{DEMO_WALLETS, is_demo_wallet};

/// The most wallets of `--wallet` on the page, which reads each of them every second; further ones are left out.
const MAX_SEEDED_WALLETS: usize = 12;

/// The services of a network that the Network page shows and operates.
#[derive(Debug)]
pub struct Console {
    /// The control API, and who may use it from a browser.
    pub operator: Arc<Operator>,
    /// The wallet service that holds the demo wallets, with its token.
    pub wallets: WalletClient,
    /// The wallets of `synod up --wallet`. Only the operator sees those that have no public name.
    pub seeded_wallets: Vec<String>,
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
    /// Lists the only wallets that the page shows and pays from.
    ///
    /// Correctness: the demo wallets come last, so that creating them does not change what an open form has selected.
    pub(crate) fn wallet_names(&self) -> impl Iterator<Item = &str> {
        let seeded = self.seeded_wallets.iter().map(String::as_str);
        let seeded = seeded.filter(|name| !is_demo_wallet(name));
        seeded.take(MAX_SEEDED_WALLETS).chain(DEMO_WALLETS)
    }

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
        let passphrase = hex::encode(tagged_hash("synod/explorer/demo-wallets", &[seed]));
        Ok(Self {
            control: ControlClient::new(control_url)?.with_token(control_token)?,
            control_token: token(control_token)?,
            wallet_passphrase: token(&passphrase)?,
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

    /// Returns whether a request has the control token or the code of the link, which is then used up.
    pub(crate) fn admits(&self, headers: &HeaderMap) -> bool {
        let mut code = self
            .link_code
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let has_code = code.take_if(|it| it.check(headers).is_ok()).is_some();
        has_code || self.control_token.check(headers).is_ok()
    }
}
