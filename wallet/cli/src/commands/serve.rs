//! `serve`: the REST service on this wallet directory.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use clap::Args;
use serde_json::json;
use synod_service::{Shutdown, WebOrigin, bind, logging};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};
use synod_wallet_service::{self as service, Config, TOKEN_FILE};

use super::HotSession;

/// Options of `serve`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ServeArgs {
    /// Address to listen on
    #[arg(long, value_name = "ADDRESS", default_value_t = service::default_address())]
    listen: SocketAddr,
    /// Directory of the token file [default: the wallet directory]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Unlock a wallet with the password in a file; can be repeated
    #[arg(long, value_name = "NAME=FILE", value_parser = parse_unlock)]
    unlock: Vec<(String, PathBuf)>,
    /// Number of wallets to keep open; beyond it, idle ones are closed and stay unlocked
    #[arg(long, value_name = "N", default_value_t = synod_wallet_service::KEEP_OPEN)]
    keep_open: usize,
    /// Additional host name to accept in requests (for example in a container)
    #[arg(long, value_name = "HOST")]
    allowed_host: Vec<String>,
    /// Origin of a web application that may use all routes, such as `http://localhost:5173`; may be repeated
    #[arg(long, value_name = "ORIGIN")]
    allowed_origin: Vec<WebOrigin>,
    /// Log level or filter
    #[arg(long, value_name = "FILTER", default_value = "info")]
    log: String,
}

fn parse_unlock(text: &str) -> Result<(String, PathBuf), String> {
    let (name, file) = text.split_once('=').ok_or("expected NAME=FILE")?;
    Ok((name.to_owned(), PathBuf::from(file)))
}

pub(crate) async fn run(
    hot: &HotSession,
    args: &ServeArgs,
    explorer: String,
    explorer_timeout: Duration,
) -> Result<Output, Failure> {
    let broken = |e: &dyn std::fmt::Display| Failure::new(Exit::Internal, "wallet-service", e);
    logging::init(logging::LogFormat::Text, &args.log)
        .map_err(|e| Failure::new(Exit::Usage, "log-filter", e))?;
    hot.session.home.make()?;
    let wallet_dir = hot.session.home.dir().to_owned();
    let data_dir = args.data.clone().unwrap_or_else(|| wallet_dir.clone());
    let mut config = Config {
        explorer,
        explorer_timeout,
        keep_open: args.keep_open,
        ..Config::new(wallet_dir, data_dir)
    };
    config.unlock.clone_from(&args.unlock);
    config.access.allowed_hosts.clone_from(&args.allowed_host);
    config
        .access
        .allowed_origins
        .clone_from(&args.allowed_origin);
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals().map_err(|e| broken(&e))?;
    let listener = bind(args.listen)
        .await
        .map_err(|e| Failure::new(Exit::Usage, "listen", e))?;
    let wallets = service::open_wallets(&config)
        .await
        .map_err(|e| broken(&e))?;
    let token = config.data_dir.join(TOKEN_FILE);
    // With port 0 the system has chosen one.
    let address = listener.local_addr().unwrap_or(args.listen);
    tracing::info!(%address, token = %token.display(), "the wallet service is ready");
    service::run(&config, wallets, listener, shutdown)
        .await
        .map_err(|e| broken(&e))?;
    Ok(Output::new(json!({"stopped": true}), String::new()))
}
