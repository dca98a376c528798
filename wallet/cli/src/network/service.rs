//! Finds the wallet service of the selected network, and its token.

use synod_api::endpoints::{EndpointsFile, TokenEndpoint};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{Given, Network, SEED_FILE, data_variable, is_running, no_network};

const DEFAULT_SERVICE: &str = "http://127.0.0.1:9333";

impl Network {
    /// Returns the URL of the wallet service, and the token for it if one is known.
    ///
    /// `named` is `--service` or `SYNOD_URL_WALLET`. As with the explorer, any option overrides any variable.
    pub(crate) fn wallet_service(
        &self,
        named: Option<&Given<String>>,
    ) -> Result<(String, Option<String>), Failure> {
        // The network whose variables `synod env` has set.
        let exported = data_variable().and_then(|data| Self::of_directory(&data).ok()?.endpoints);
        let own = self.endpoints.as_ref().map(|it| &it.wallet);
        let url = match (named, own) {
            (Some(url), _) if url.is_option => url.value.as_str(),
            (_, Some(own)) if self.is_option => &own.url,
            (Some(url), None)
                if self.is_option
                    && exported
                        .as_ref()
                        .is_some_and(|it| it.wallet.url == url.value) =>
            {
                let message = "--explorer and SYNOD_URL_WALLET may belong to different networks";
                return Err(Failure::new(Exit::Usage, "usage", message)
                    .hint("add --service URL, or select the network with --data alone"));
            }
            (Some(url), _) => &url.value,
            (None, Some(own)) => &own.url,
            (None, None) => self.check_exists().map(|()| DEFAULT_SERVICE)?,
        };
        let given = std::env::var("SYNOD_TOKEN").ok();
        // Security: the network's token goes to its own service only.
        let Some(own) = own.filter(|it| it.url == url) else {
            return Ok((url.to_owned(), given));
        };
        let is_chosen = self.is_option || exported.is_some();
        match (self.check_running(), named) {
            (Ok(()), _) => Ok((url.to_owned(), Some(token(own, given, exported.as_ref())))),
            // A separate service may run beside a stopped network, even on its port.
            (Err(_), Some(named)) if named.is_option || !is_chosen => Ok((url.to_owned(), given)),
            (Err(_), None) if !is_chosen => Ok((DEFAULT_SERVICE.to_owned(), given)),
            (Err(failure), _) => Err(failure),
        }
    }

    /// Fails for a stopped network of `synod up`, whose port may be another program's by now.
    fn check_running(&self) -> Result<(), Failure> {
        match &self.files {
            Some(files) if files.join(SEED_FILE).exists() && !is_running(files) => Err(no_network(
                &format!("the network in {} is not running", files.display()),
            )
            .hint("start it with `synod up`, or name another wallet service with --service URL")),
            _ => Ok(()),
        }
    }
}

/// Prefers a token that the user has set, such as an approver's, but not one that `synod env` has exported.
fn token(own: &TokenEndpoint, given: Option<String>, exported: Option<&EndpointsFile>) -> String {
    let exported = exported.and_then(|it| it.control.as_ref());
    given
        .filter(|token| exported.is_none_or(|it| it.token != *token))
        .unwrap_or_else(|| own.token.clone())
}
