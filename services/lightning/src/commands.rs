//! Commands that call a running service.

pub(crate) mod channels;
pub(crate) mod money;
pub(crate) mod payments;

use std::io::{ErrorKind, IsTerminal as _};
use std::path::Path;

use serde::{Serialize, de::DeserializeOwned};
use synod_api::client::Method;
use synod_api::payment_text::{BareNumber, PaymentTextError, Ticker, parse_amount};
use synod_api::{AmountSat, LightningClient};
use synod_service::Token;

use crate::answer::{Answer, Exit, Failure};

/// The file in the data directory that says where the service answers.
pub(crate) const URL_FILE: &str = "url";
/// Satoshis in one bitcoin.
const SAT_PER_BTC: u64 = 100_000_000;

/// The service of a data directory.
pub(crate) struct Service {
    client: LightningClient,
}

impl Service {
    /// Finds the service of a data directory, with its token.
    ///
    /// # Errors
    /// No service has run there, or its files are another user's.
    pub(crate) fn of(data: &Path) -> Result<Self, Failure> {
        let file = data.join(URL_FILE);
        let url = synod_input::read_text(&file).map_err(|error| {
            let place = data.display();
            if error.kind() != ErrorKind::NotFound {
                return Failure::new(Exit::Internal, "unreadable", format!("{place}: {error}"));
            }
            Failure::new(
                Exit::Unreachable,
                "not-running",
                format!("no service is running in {place}"),
            )
            .hint("start one with `synod-lightning run`, or name its directory with --data")
        })?;
        let token = Token::load_or_create(&data.join("token")).map_err(anyhow::Error::from)?;
        let client = LightningClient::new(url.trim())?.with_token(token.reveal())?;
        Ok(Self { client })
    }

    /// Makes this thread parse and show amounts in the network's coin.
    ///
    /// # Errors
    /// The service does not respond.
    pub(crate) async fn select_ticker(self) -> Result<Self, Failure> {
        let node = self.client.node().await?;
        Ticker::select(node.ticker.and_then(|it| it.parse().ok()));
        Ok(self)
    }

    /// Posts a request that spends on-chain coins, under an idempotency key if there is one.
    async fn spend<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        request_id: Option<&str>,
    ) -> Result<T, Failure> {
        let body = serde_json::json!(body);
        let sent = self
            .client
            .call(Method::POST, path, Some(&body), request_id);
        Ok(serde_json::from_value(sent.await?).map_err(anyhow::Error::from)?)
    }
}

/// Prints the address that other nodes connect to.
pub(crate) async fn node(service: &Service) -> Result<Answer, Failure> {
    let node = service.client.node().await?;
    let text = node.address.clone();
    Answer::new(node, text)
}

/// Checks the form of an amount on the command line. Its unit may be the network's ticker, which is not known yet.
fn typed_amount(text: &str) -> Result<String, PaymentTextError> {
    let unit = text
        .trim()
        .trim_start_matches(|it: char| !it.is_alphabetic());
    let parse = || parse_amount(text, BareNumber::Satoshis);
    match Ticker::with(unit.parse().ok(), parse) {
        // A missing unit is reported later, with the ticker.
        Ok(_) | Err(PaymentTextError::NoUnit(..)) => Ok(text.to_owned()),
        Err(error) => Err(error),
    }
}

/// Reads an amount; as in the wallet, a number without a unit is in satoshis, or refused under a ticker.
fn amount(text: &str) -> Result<AmountSat, Failure> {
    let parsed = parse_amount(text, BareNumber::Satoshis);
    parsed.map_err(|error| Failure::new(Exit::Usage, "usage", error))
}

/// Writes an amount in coins.
fn coins(sat: u64) -> String {
    coins_of_msat(sat * 1000)
}

/// Writes an amount of a channel in coins, to the thousandth of a satoshi where it has some. The unit is the network's
/// ticker on a terminal; scripts read `BTC`.
fn coins_of_msat(msat: u64) -> String {
    let ticker = Ticker::current().filter(|_| std::io::stdout().is_terminal());
    let unit = Ticker::with(ticker, Ticker::unit);
    let (sat, rest) = (msat / 1000, msat % 1000);
    let (whole, part) = (sat / SAT_PER_BTC, sat % SAT_PER_BTC);
    match rest {
        0 => format!("{whole}.{part:08} {unit}"),
        rest => format!("{whole}.{part:08}{rest:03} {unit}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_shown_in_bitcoin() {
        assert_eq!(coins_of_msat(100_000_000), "0.00100000 BTC");
        assert_eq!(coins_of_msat(1_001), "0.00000001001 BTC");
        assert_eq!(coins(2_100_000_000_000_000), "21000000.00000000 BTC");
    }
}
