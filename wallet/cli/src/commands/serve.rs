//! `serve`: the REST service on this wallet directory.

use std::{net::SocketAddr, path::PathBuf, sync::Arc};

use clap::Args;
use serde_json::json;
use synod_service::{Shutdown, bind_option, config::HttpArguments};
use synod_wallet_hot::clock::Clock;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};
use synod_wallet_service::{self as service, Config, Settings, TOKEN_FILE};

use super::HotSession;
use crate::network::{Given, Network};

/// Options of `serve`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ServeArgs {
    /// Configuration file (TOML); options and variables override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[arg(skip)]
    settings: Box<Settings>,
    /// Address to listen on [default: 127.0.0.1:9333]
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// Directory of the token file [default: the wallet directory]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Unlock a wallet with the password in a file; can be repeated
    #[arg(long, value_name = "NAME=FILE", value_parser = parse_unlock)]
    unlock: Vec<(String, PathBuf)>,
    /// Number of wallets to keep open; beyond it, idle ones are closed and stay unlocked [default: 128]
    #[arg(long, value_name = "N")]
    keep_open: Option<usize>,
    #[command(flatten)]
    http: HttpArguments,
}

impl ServeArgs {
    /// Reads the settings, puts the options over them, and fills in the global options that were not given.
    pub(crate) fn load(
        &mut self,
        dir: &mut Option<PathBuf>,
        explorer: &mut Option<Given<String>>,
    ) -> Result<(), Failure> {
        let mut settings = Settings::load(self.config.as_deref(), &self.http)
            .map_err(|e| Failure::new(Exit::Usage, "config", e))?;
        *dir = dir.take().or(settings.dir.take());
        let configured = settings.explorer.take().map(|value| Given {
            value,
            is_option: true,
        });
        *explorer = explorer.take().or(configured);
        settings.listen = self.listen.or(settings.listen);
        settings.data = self.data.take().or(settings.data);
        settings.keep_open = self.keep_open.or(settings.keep_open);
        settings.unlock.extend(self.unlock.drain(..));
        *self.settings = settings;
        Ok(())
    }
}

fn parse_unlock(text: &str) -> Result<(String, PathBuf), String> {
    let (name, file) = text
        .split_once('=')
        .ok_or("expected NAME=FILE, such as shop=password.txt")?;
    let file = synod_input::expand_home(file).map_err(|it| it.to_string())?;
    Ok((name.to_owned(), file))
}

pub(crate) async fn run(
    hot: &HotSession,
    args: &ServeArgs,
    network: Network,
) -> Result<Output, Failure> {
    let broken = |e: &dyn std::fmt::Display| Failure::new(Exit::Internal, "wallet-service", e);
    let settings = Settings::clone(&args.settings);
    let listen = settings.listen.unwrap_or_else(service::default_address);
    settings
        .http
        .init_logging()
        .map_err(|e| Failure::new(Exit::Usage, "log-filter", e))?;
    hot.session.home.make()?;
    let wallet_dir = hot.session.home.dir().to_owned();
    let data_dir = settings.data.unwrap_or_else(|| wallet_dir.clone());
    let mut config = Config {
        explorer: network.explorer,
        expected_network: network.expected,
        explorer_timeout: hot.explorer.timeout(),
        follows_network: true,
        clock: settings
            .clock_offset_file
            .map_or_else(Clock::system, Clock::with_offset_file),
        keep_open: settings.keep_open.unwrap_or(service::KEEP_OPEN),
        unlock: settings.unlock.into_iter().collect(),
        ..Config::new(wallet_dir, data_dir)
    };
    config.access = settings.http.access(config.access);
    config.limits = settings.http.limits(config.limits);
    for (_, file) in &config.unlock {
        synod_service::warn_if_public(file);
    }
    synod_service::reload_on_sighup().map_err(|e| broken(&e))?;
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals().map_err(|e| broken(&e))?;
    let listener = bind_option("--listen", listen)
        .await
        .map_err(|e| Failure::new(Exit::Usage, "listen", e))?;
    let stopped = Output::new(json!({"stopped": true}), String::new());
    let wallets = tokio::select! {
        opened = service::open_wallets(&config) => opened.map_err(|e| broken(&e))?,
        () = shutdown.stopping() => return Ok(stopped),
    };
    let token = config.data_dir.join(TOKEN_FILE);
    // With port 0 the system has chosen one.
    let address = listener.local_addr().unwrap_or(listen);
    tracing::info!(%address, token = %token.display(), "the wallet service is ready");
    let ended = service::run(&config, Arc::clone(&wallets), listener, shutdown).await;
    // Closing moves the newest changes from each WAL into its database.
    wallets.close().await;
    ended.map_err(|e| broken(&e))?;
    Ok(stopped)
}
