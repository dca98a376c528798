//! The server under test, with a sample block and transaction to request.

use std::time::Duration;

use reqwest::{Method, StatusCode, Url, redirect};
use serde_json::Value;
use synod_primitives::sha256;

use crate::control::Via;
use crate::failure::{Exit, Failure};

/// The response timeout.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The longest response that is read, in bytes.
const MAX_RESPONSE_BYTES: usize = 32 << 20;
/// Block 0 of each network.
const NETWORKS: [(&str, &str); 4] = [
    (
        "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206",
        "regtest",
    ),
    (
        "000000000933ea01ad0ee984209779baaec3ced90fa3f408719526f8d77f4943",
        "testnet",
    ),
    (
        "00000008819873e925422c1ff0f99f7cc9bbb232af63a077a480a3633bee1ef6",
        "signet",
    ),
    (
        "000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f",
        "Bitcoin's main network",
    ),
];
/// A regtest address without a known key, and its script. It is requested if the last block's coinbase pays no address, as
/// where rewards accrue.
const UNUSED_ADDRESS: (&str, &str) = (
    "bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqdku202",
    "00140000000000000000000000000000000000000000",
);

/// An Esplora API.
pub(super) struct Server {
    http: reqwest::Client,
    root: String,
}

/// Sample data to use in requests.
pub(super) struct Sample {
    pub(super) network: &'static str,
    pub(super) height: u32,
    pub(super) block: String,
    /// A transaction of the last block.
    pub(super) txid: String,
    /// An address, and the SHA-256 of its script.
    pub(super) address: String,
    pub(super) script_hash: String,
    /// Whether the transaction pays that address.
    pub(super) is_paid: bool,
}

impl Server {
    /// Finds the API at a URL or below it.
    ///
    /// # Errors
    /// The URL is invalid, or no API is found there.
    pub(super) async fn find(url: &str, via: Via) -> Result<Self, Failure> {
        let usage = |why: &str| Failure::new(Exit::Usage, "usage", format!("'{url}' {why}"));
        let parsed = Url::parse(url)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"))
            .ok_or_else(|| usage("is not a URL such as http://127.0.0.1:9332"))?;
        let http = via
            .builder(&parsed)
            .map_err(|error| Failure::new(Exit::Usage, "usage", error))?
            .timeout(TIMEOUT)
            .redirect(redirect::Policy::limited(2))
            .build()
            .map_err(|error| Failure::new(Exit::Internal, "failed", error))?;
        let given = url.trim_end_matches('/');
        let mut reason = String::new();
        for root in [given.to_owned(), format!("{given}/api")] {
            let server = Self {
                http: http.clone(),
                root,
            };
            match server.text("/blocks/tip/height").await {
                Ok(text) if text.parse::<u32>().is_ok() => return Ok(server),
                Ok(_) => reason = "its response is not a height".to_owned(),
                Err(error) => reason = error,
            }
        }
        if reason.contains("certificate") {
            // rustls puts this before each message of the verifier.
            let reason = reason.trim_start_matches("unexpected error: ");
            let message = format!("the TLS connection to {given} failed: {reason}");
            return Err(Failure::new(Exit::Unreachable, "no-esplora", message));
        }
        let message = format!("there is no Esplora API at {given} or {given}/api: {reason}");
        Err(Failure::new(Exit::Unreachable, "no-esplora", message)
            .hint("`synod status` shows where the services of a network listen"))
    }

    pub(super) fn url(&self) -> &str {
        &self.root
    }

    /// Requests a path of the API.
    ///
    /// # Errors
    /// The request failed, or its response is invalid.
    pub(super) async fn get(&self, path: &str) -> Result<Vec<u8>, String> {
        self.ask(Method::GET, &format!("{}{path}", self.root), "")
            .await
            .and_then(|(status, body)| match status {
                StatusCode::OK => Ok(body),
                status => Err(format!("status {status}")),
            })
    }

    /// Sends a request to any URL.
    ///
    /// # Errors
    /// There is no response.
    pub(super) async fn ask(
        &self,
        method: Method,
        url: &str,
        body: &'static str,
    ) -> Result<(StatusCode, Vec<u8>), String> {
        let request = self.http.request(method, url).body(body);
        let mut response = request.send().await.map_err(|error| cause(&error))?;
        let mut body = Vec::new();
        while let Some(part) = response.chunk().await.map_err(|error| cause(&error))? {
            if body.len() + part.len() > MAX_RESPONSE_BYTES {
                return Err("the response is too long".to_owned());
            }
            body.extend_from_slice(&part);
        }
        Ok((response.status(), body))
    }

    pub(super) async fn text(&self, path: &str) -> Result<String, String> {
        let body = String::from_utf8(self.get(path).await?);
        body.map(|text| text.trim().to_owned())
            .map_err(|_| "no text".to_owned())
    }

    pub(super) async fn json(&self, path: &str) -> Result<Value, String> {
        serde_json::from_slice(&self.get(path).await?).map_err(|_| "no JSON".to_owned())
    }

    /// Looks for the last block with a transaction to request: its coinbase transaction.
    ///
    /// # Errors
    /// The server does not have these either.
    pub(super) async fn sample(&self) -> Result<Sample, Failure> {
        let found = self.find_sample().await;
        found.map_err(|why| {
            let message = format!("{} does not show its last block: {why}", self.root);
            Failure::new(Exit::Refused, "no-block", message)
        })
    }

    async fn find_sample(&self) -> Result<Sample, String> {
        let genesis = self.text("/block-height/0").await?;
        let network = NETWORKS.iter().find(|(hash, _)| *hash == genesis);
        let network = network.map_or("another network", |(_, name)| name);
        let height = self.text("/blocks/tip/height").await?;
        let height: u32 = height.parse().map_err(|_| "no height".to_owned())?;
        let block = self.text(&format!("/block-height/{height}")).await?;
        let payments = self.json(&format!("/block/{block}/txs")).await?;
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let mut outputs = payments[0]["vout"].as_array().into_iter().flatten();
        let output = outputs.find_map(|it| {
            Some((
                text(&it["scriptpubkey_address"])?,
                text(&it["scriptpubkey"])?,
            ))
        });
        let is_paid = output.is_some();
        let (address, script) = UNUSED_ADDRESS;
        let unused = (network == "regtest").then(|| (address.to_owned(), script.to_owned()));
        let (address, script) = output
            .or(unused)
            .ok_or("its first transaction pays no address")?;
        let script = const_hex::decode(script).map_err(|_| "a script that is not hex")?;
        Ok(Sample {
            network,
            height,
            block,
            txid: text(&payments[0]["txid"]).ok_or("a payment without an id")?,
            address,
            script_hash: const_hex::encode(sha256(&script)),
            is_paid,
        })
    }
}

/// The root cause of an error: reqwest's own text repeats the URL.
fn cause(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    cause.to_string()
}
