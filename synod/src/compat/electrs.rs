//! `electrs`: an explorer that follows the node behind Synod's `bitcoind`, with the options of electrs.

use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use clap::{ArgAction, CommandFactory as _, FromArgMatches as _, Parser};
use serde_json::{Value, json};
use synod_explorer::{ExplorerConfig, Listeners};
use synod_service::logging::{self, LogFormat};
use synod_service::{Shutdown, WebOrigin, bind};
use tokio::signal::unix::{SignalKind, signal};

/// How long `bitcoind` may take to name its node.
const RPC_TIMEOUT: Duration = Duration::from_secs(30);

/// Synod in place of electrs: serves the Electrum protocol and the Esplora API for Synod's bitcoind.
#[derive(Parser)]
#[command(name = "electrs", version = concat!("(Synod ", env!("CARGO_PKG_VERSION"), ")"))]
struct Arguments {
    /// Directory of the index.
    #[arg(long, value_name = "DIR", default_value = "db")]
    db_dir: PathBuf,
    /// The network.
    #[arg(long, value_parser = ["regtest"])]
    network: String,
    /// Address of bitcoind's JSON-RPC.
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:18443")]
    daemon_rpc_addr: String,
    /// Credentials for the JSON-RPC.
    #[arg(long, value_name = "USER:PASSWORD")]
    cookie: Option<String>,
    /// File with those credentials [default: regtest/.cookie in --daemon-dir].
    #[arg(long, value_name = "FILE", conflicts_with = "cookie")]
    cookie_file: Option<PathBuf>,
    /// Data directory of bitcoind.
    #[arg(long, value_name = "DIR", required_unless_present_any = ["cookie", "cookie_file"])]
    daemon_dir: Option<PathBuf>,
    /// Listen address for the Electrum protocol.
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:60401")]
    electrum_rpc_addr: SocketAddr,
    /// Listen address for the Esplora API [default: not served].
    #[arg(long, value_name = "ADDR")]
    http_addr: Option<SocketAddr>,
    /// Listen address for /metrics and the explorer's pages [default: a free port of 127.0.0.1].
    #[arg(long, value_name = "ADDR")]
    monitoring_addr: Option<SocketAddr>,
    /// The origin whose pages may read the Esplora API, or * for any.
    #[arg(long, value_name = "ORIGIN", default_value = "*")]
    cors: String,
    /// No effect: log lines always have a timestamp.
    #[arg(long = "timestamp")]
    _timestamp: bool,
    /// Log more; repeatable.
    #[arg(short, long, action = ArgAction::Count)]
    verbose: u8,
    /// No effect: blocks are read from the node's REST API.
    #[arg(long = "jsonrpc-import")]
    _jsonrpc_import: bool,
    /// No effect, for the same reason.
    #[arg(long = "daemon-p2p-addr", value_name = "ADDR")]
    _daemon_p2p_addr: Option<String>,
}

/// Runs `electrs` with the words after the program's name.
pub(super) fn main(words: &[OsString]) -> Result<ExitCode> {
    let program = [OsString::from("electrs")];
    let words = [&program[..], words].concat();
    let matches = synod_cli_output::help::try_matches(Arguments::command(), &words)
        .unwrap_or_else(|error| error.exit());
    let arguments = Arguments::from_arg_matches(&matches)?;
    let runtime = tokio::runtime::Runtime::new().context("cannot start the runtime")?;
    runtime.block_on(run(arguments))?;
    Ok(ExitCode::SUCCESS)
}

async fn run(arguments: Arguments) -> Result<()> {
    let mut triggers = signal(SignalKind::user_defined1())?;
    let level = if arguments.verbose > 0 {
        "info"
    } else {
        "warn"
    };
    logging::init(LogFormat::Text, level)?;
    let origin = (arguments.cors != "*").then(|| arguments.cors.parse::<WebOrigin>());
    let origin = origin.transpose().context("invalid --cors")?;
    let node = find_node(&arguments).await?;
    let listeners = listen(&arguments).await?;
    tracing::info!(node, "starting Synod's explorer in place of electrs");
    for (name, listener) in [
        ("Pages", Some(&listeners.main)),
        ("Esplora", listeners.esplora_root.as_ref()),
        ("Electrum", listeners.electrum.as_ref()),
    ] {
        if let Some(listener) = listener {
            tracing::info!("{name} on {}", listener.local_addr()?);
        }
    }

    let mut config = ExplorerConfig::new(node, arguments.db_dir.join(arguments.network));
    config.esplora_waits_for_index = true;
    config.is_editable = Some(false);
    config.access.is_publicly_readable = origin.is_none();
    config.access.allowed_origins.extend(origin);
    // The crate `electrsd` listens on 0.0.0.0, and its users send that address as the host.
    let hosts = [arguments.http_addr, arguments.monitoring_addr].into_iter();
    config.access.allowed_hosts = hosts.flatten().map(|it| it.ip().to_string()).collect();
    // SIGUSR1 makes electrs index new blocks and notify its clients. This index is never behind, but BDK's tests
    // subscribe after mining, send the signal and wait for a notification.
    let repeat_tip = config.electrum.repeat_tip.clone();
    tokio::spawn(async move {
        while triggers.recv().await.is_some() {
            repeat_tip.send_replace(());
        }
    });
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    Ok(synod_explorer::run(config, listeners, shutdown).await?)
}

async fn listen(arguments: &Arguments) -> Result<Listeners> {
    let esplora_root = match arguments.http_addr {
        Some(address) => Some(bind(address).await?),
        None => None,
    };
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    Ok(Listeners {
        esplora_root,
        main: bind(arguments.monitoring_addr.unwrap_or(any_port)).await?,
        // Last: to `electrsd` an open port means that the start has succeeded.
        electrum: Some(bind(arguments.electrum_rpc_addr).await?),
    })
}

/// Asks `bitcoind` for the URL of its node.
async fn find_node(arguments: &Arguments) -> Result<String> {
    let address = &arguments.daemon_rpc_addr;
    let credentials = credentials(arguments)?;
    let parts = credentials.trim_end().split_once(':');
    let (user, password) = parts.context("invalid cookie (expected USER:PASSWORD)")?;
    let client = synod_api::client::http_builder()
        .no_proxy()
        .timeout(RPC_TIMEOUT);
    let request = client.build()?.post(format!("http://{address}/"));
    let call = json!({ "jsonrpc": "2.0", "id": 0, "method": "getsynodinfo" });
    let sent = request.basic_auth(user, Some(password)).json(&call).send();
    let response = sent
        .await
        .with_context(|| format!("cannot reach bitcoind at {address}; start it first"))?;
    if response.status() == reqwest::StatusCode::UNAUTHORIZED {
        bail!("bitcoind at {address} refused the credentials; check --cookie or --cookie-file");
    }
    let body: Value = response.json().await.unwrap_or_default();
    let node = body["result"]["node"].as_str().map(str::to_owned);
    node.with_context(|| {
        format!(
            "the server at {address} is not Synod's bitcoind; use the one from `synod compat link`"
        )
    })
}

fn credentials(arguments: &Arguments) -> Result<String> {
    if let Some(cookie) = &arguments.cookie {
        return Ok(cookie.clone());
    }
    let in_directory = || Some(arguments.daemon_dir.as_ref()?.join("regtest/.cookie"));
    let file = arguments.cookie_file.clone().or_else(in_directory);
    let file = file.context("no credentials; pass --cookie-file")?;
    synod_input::read_text(&file)
        .with_context(|| format!("cannot read the cookie file {}", file.display()))
}
