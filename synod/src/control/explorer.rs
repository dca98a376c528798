//! The explorer of the commands that only read. It belongs to a network of `synod up`, or runs as a separate program.

use serde::de::DeserializeOwned;
use serde_json::Value;
use synod_api::payment_text::Ticker;
use synod_wallet::network::{UNSET_DATA, default_explorers, explorer_variable};

use super::NetworkArgs;
use super::network::RunningNetwork;
use super::read::{Via, read_explorer};
use crate::failure::{Exit, Failure};

const NAME_ONE: &str =
    "for a separate explorer, set SYNOD_EXPLORER to its API, such as http://127.0.0.1:9332/api";

pub(super) struct Explorer {
    /// The URL of its pages.
    url: String,
    network: Option<RunningNetwork>,
}

impl Explorer {
    /// Finds the explorer of the selected network, or else the one that the wallet uses.
    pub(super) async fn find(args: &NetworkArgs) -> Result<Self, Failure> {
        if args.remote().is_none() && args.directory_to_read().is_none() {
            let found = Self::separate().await;
            // If nothing responds at the default URL, the search below reports that there is no network.
            if found.is_ok() || explorer_variable().is_some() {
                return found;
            }
        }
        let is_named = args.has_data_option() || args.remote().is_some();
        match RunningNetwork::find(args).await {
            Ok(network) => Ok(Self {
                url: network.services.endpoints.explorer.url.clone(),
                network: Some(network),
            }),
            Err(failure) => Err(match failure.own_hint() {
                Some(hint) if failure.exit() == Exit::NotFound && !is_named => {
                    // Only SYNOD_DATA selects a stopped network while the explorer's variable is set.
                    let other = explorer_variable().map_or(NAME_ONE, |_| UNSET_DATA);
                    let hint = format!("{hint}; {other}");
                    failure.hint(hint)
                }
                _ => failure,
            }),
        }
    }

    /// Takes the first of the wallet's explorers that responds.
    async fn separate() -> Result<Self, Failure> {
        let mut failure = Failure::new(Exit::Usage, "usage", "no explorer is named");
        for api in default_explorers() {
            let url = api.trim_end_matches('/');
            let url = url.strip_suffix("/api").unwrap_or(url).to_owned();
            match select_ticker(&url, Via::Proxy).await {
                Ok(()) => return Ok(Self { url, network: None }),
                Err(cause) => failure = cause,
            }
        }
        Err(failure.hint(NAME_ONE))
    }

    pub(super) async fn read<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, Failure> {
        let via = self.network.as_ref().map_or(Via::Proxy, |_| Via::Direct);
        let failure = match read_explorer(&self.url, path, via).await {
            Ok(body) => return Ok(body),
            Err(failure) => failure,
        };
        Err(match &mut self.network {
            Some(network) => network.stopped_or(failure).await,
            None => failure,
        })
    }

    /// Appends the link to a page, without the login that the URL may have.
    pub(super) fn with_link(&self, text: &str, page: &str) -> String {
        let Ok(mut link) = reqwest::Url::parse(&format!("{}/{page}", self.url)) else {
            return text.to_owned();
        };
        let _ = link.set_username("").and(link.set_password(None));
        format!("{}\n{link}", text.trim_end())
    }
}

/// Makes the command show and accept the name that the coin has at an explorer.
///
/// # Errors
/// The explorer does not respond.
pub(super) async fn select_ticker(url: &str, via: Via) -> Result<(), Failure> {
    let about: Value = read_explorer(url, "/api/v1/backend-info", via).await?;
    Ticker::select(about["ticker"].as_str().and_then(|it| it.parse().ok()));
    Ok(())
}
