//! Probes a network's JSON-RPC, ZMQ and Electrum interfaces with the first message of their clients.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde::Serialize;
use serde_json::{Value, json};
use synod_api::endpoints::{CompatEndpoints, RpcEndpoint};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

const TIMEOUT: Duration = Duration::from_secs(30);
/// The longest Electrum response that is read, in bytes.
const MAX_LINE_BYTES: u64 = 4096;

/// The result for one interface.
#[derive(Serialize)]
pub(super) struct Probe {
    pub(super) name: &'static str,
    url: String,
    pub(super) works: bool,
    /// What the server says it is, or why it failed.
    detail: String,
}

pub(super) async fn probe(endpoints: &CompatEndpoints) -> Vec<Probe> {
    let mut probes = Vec::new();
    if let Some(endpoint) = &endpoints.rpc {
        probes.push(finish("JSON-RPC", &endpoint.url, rpc(endpoint)).await);
    }
    for url in std::collections::BTreeSet::from_iter(endpoints.zmq.values()) {
        probes.push(finish("ZMQ", url, zmq(url)).await);
    }
    if let Some(url) = &endpoints.electrum {
        probes.push(finish("Electrum", url, electrum(url)).await);
    }
    probes
}

pub(super) fn text(probes: &[Probe]) -> String {
    let line = |probe: &Probe| {
        let verdict = if probe.works {
            "works"
        } else {
            "does not work"
        };
        format!(
            "\n{:<24} {verdict} at {}: {}",
            probe.name, probe.url, probe.detail
        )
    };
    probes.iter().map(line).collect()
}

async fn finish(
    name: &'static str,
    url: &str,
    probe: impl Future<Output = Result<String>>,
) -> Probe {
    let result = tokio::time::timeout(TIMEOUT, probe).await;
    let result = result.context("no response").flatten();
    Probe {
        name,
        url: url.to_owned(),
        works: result.is_ok(),
        detail: result.unwrap_or_else(|error| error.root_cause().to_string()),
    }
}

async fn rpc(endpoint: &RpcEndpoint) -> Result<String> {
    let request = synod_api::client::http_builder()
        .no_proxy()
        .build()?
        .post(&endpoint.url);
    let request = request.basic_auth(&endpoint.user, Some(&endpoint.password));
    let call = json!({"jsonrpc": "2.0", "id": 0, "method": "getnetworkinfo"});
    let response: Value = request
        .json(&call)
        .send()
        .await?
        .error_for_status()?
        .json()
        .await?;
    let version = response["result"]["subversion"].as_str();
    Ok(version
        .with_context(|| response["error"]["message"].to_string())?
        .to_owned())
}

/// Reads the signature and the major version of the server's greeting.
async fn zmq(url: &str) -> Result<String> {
    let mut greeting = [0; 11];
    connect(url).await?.read_exact(&mut greeting).await?;
    ensure!(
        greeting[0] == 0xff && greeting[9] == 0x7f,
        "its greeting is not ZMTP"
    );
    Ok(format!("ZMTP {}", greeting[10]))
}

async fn electrum(url: &str) -> Result<String> {
    let mut stream = connect(url).await?;
    let call = json!({"jsonrpc": "2.0", "id": 0, "method": "server.version", "params": ["synod doctor", ["1.4", "1.6"]]});
    stream.write_all(format!("{call}\n").as_bytes()).await?;
    let mut line = String::new();
    BufReader::new(stream.take(MAX_LINE_BYTES))
        .read_line(&mut line)
        .await?;
    let response: Value = serde_json::from_str(&line)?;
    let version = response["result"][1]
        .as_str()
        .context("no protocol version was agreed")?;
    Ok(format!("protocol {version}"))
}

async fn connect(url: &str) -> Result<TcpStream> {
    Ok(TcpStream::connect(url.trim_start_matches("tcp://")).await?)
}
