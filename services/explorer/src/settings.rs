//! The command line, and the settings merged from it, the environment and a file.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context;
use clap::{Parser, Subcommand};
use serde::Deserialize;
use synod_api::{AmountSat, ESPLORA_PORT, EXPLORER_PORT, NODE_PORT, NodeClient, WalletClient};
use synod_service::auth::client_token;
use synod_service::config::{HttpArguments, HttpSettings, Sources};
use synod_service::{Shutdown, Token, bind_option};
use toml::{Table, Value};

use crate::ExplorerConfig;
use crate::Listeners;
use crate::Names;
use crate::Retarget;
use crate::WalletFaucet;
use crate::export::Export;
use crate::run;

/// The prefix of this service's variables in the environment.
const ENVIRONMENT: &str = "SYNOD_EXPLORER_";

/// Block explorer: indexes a node's chain and serves web pages and the Esplora API.
///
/// Every option can also be set in a configuration file or the environment: `--node` is `SYNOD_EXPLORER_NODE`. The
/// command line overrides the environment, which overrides the file.
#[derive(Parser, Debug)]
#[command(
    name = "synod-explorer",
    version,
    args_conflicts_with_subcommands = true
)]
pub struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Configuration file in TOML.
    #[arg(long, env = "SYNOD_EXPLORER_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Data directory, which holds the index.
    #[arg(long, value_name = "DIR")]
    data: Option<String>,
    /// PostgreSQL connection string for the index, such as postgres://user@host/name; PG* variables supply the rest.
    /// Several explorers may share a database [default: SQLite in the data directory].
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    /// Base URL of the node to follow; repeat it to fail over between several [default: http://127.0.0.1:9330].
    #[arg(long, value_name = "URL")]
    node: Vec<String>,
    /// File with the first node's token; the Network page then shows the tip of each of its peers.
    #[arg(long, value_name = "FILE")]
    node_token_file: Option<String>,
    /// Base URL of another node whose tip is shown; repeatable.
    #[arg(long = "other-node", value_name = "URL")]
    other_nodes: Vec<String>,
    /// Base URL of a Lightning node whose announced channels `/api/v1/lightning` shows.
    #[arg(long, value_name = "URL")]
    lightning: Option<String>,
    /// Whether visitors may set names and mine blocks: true or false [default: true if the explorer is
    /// reachable only from this machine].
    #[arg(long, value_name = "BOOL")]
    editable: Option<bool>,
    /// File with the bearer token that webhooks need, which is created if missing; names and mining then need it too
    /// [default: token in the data directory].
    #[arg(long, value_name = "FILE")]
    token_file: Option<String>,
    /// Listen address for pages and `/api` [default: 127.0.0.1:9332].
    #[arg(long, value_name = "ADDR")]
    listen: Option<String>,
    /// Listen address that serves the Esplora API without the `/api` prefix [default: 127.0.0.1:9335].
    #[arg(long, value_name = "ADDR")]
    esplora_listen: Option<String>,
    /// Listen address that serves the Electrum protocol over TCP [default: not served].
    #[arg(long, value_name = "ADDR")]
    electrum_listen: Option<String>,
    /// Base URL of the wallet service that funds the faucet.
    #[arg(long, value_name = "URL")]
    faucet_url: Option<String>,
    /// File with that service's token.
    #[arg(long, value_name = "FILE")]
    faucet_token_file: Option<String>,
    /// BIP329 label file with names for addresses, transactions and keys.
    #[arg(long, value_name = "FILE")]
    labels: Option<String>,
    /// Rebuild the index from the node, and keep a copy of the old one.
    #[arg(long)]
    reindex: bool,
    #[command(flatten)]
    http: HttpArguments,
}

/// What the program does instead of serving.
#[derive(Subcommand, Debug)]
enum Command {
    /// Write the chain to Parquet files.
    Export(Export),
}

/// The settings, whatever their source.
#[derive(Deserialize, Debug)]
#[serde(default, deny_unknown_fields)]
struct Settings {
    /// The configuration file; only as an environment variable.
    config: Option<PathBuf>,
    /// The data directory, which holds the index.
    data: PathBuf,
    /// A PostgreSQL connection string for the index, such as `postgres://user@host/name`.
    database: Option<String>,
    /// The base URL of the node to follow, or several in the order of preference: a list, or with commas.
    #[serde(deserialize_with = "synod_service::upstreams::deserialize_urls")]
    node: String,
    /// A file with the token of the first node, for the list of its peers.
    node_token_file: Option<PathBuf>,
    /// The base URLs of other nodes whose tips are shown.
    other_nodes: Vec<String>,
    /// The base URL of a Lightning node whose announced channels are shown.
    lightning: Option<String>,
    /// Whether visitors may set names and mine.
    editable: Option<bool>,
    /// A file with the bearer token for webhooks, names and mining; created if missing.
    token_file: Option<PathBuf>,
    /// The listen address for pages and `/api`.
    listen: SocketAddr,
    /// The listen address that serves the Esplora API without the `/api` prefix.
    esplora_listen: SocketAddr,
    /// The listen address that serves the Electrum protocol over TCP.
    electrum_listen: Option<SocketAddr>,
    /// The base URL of the wallet service that funds the faucet.
    faucet_url: Option<String>,
    /// A file with the token of that service.
    faucet_token_file: Option<PathBuf>,
    /// The wallet that pays.
    faucet_wallet: String,
    /// The maximum faucet payment in satoshis.
    faucet_max_sat: u64,
    /// Blocks between difficulty adjustments. With `block_spacing_s` it overrides what the node reports.
    retarget_interval: Option<u32>,
    /// The target time between blocks, in seconds.
    block_spacing_s: Option<u32>,
    /// A BIP329 label file with names for the pages.
    labels: Option<PathBuf>,
    /// Whether to clear the index and rebuild it from the node.
    reindex: bool,
    /// The settings that all services have.
    #[serde(skip)]
    http: HttpSettings,
}

impl Default for Settings {
    fn default() -> Self {
        let local = |port| SocketAddr::from(([127, 0, 0, 1], port));
        Self {
            config: None,
            data: PathBuf::from(".synod/explorer"),
            database: None,
            node_token_file: None,
            other_nodes: Vec::new(),
            lightning: None,
            editable: None,
            token_file: None,
            node: format!("http://127.0.0.1:{NODE_PORT}"),
            listen: local(EXPLORER_PORT),
            esplora_listen: local(ESPLORA_PORT),
            electrum_listen: None,
            http: HttpSettings::default(),
            faucet_url: None,
            faucet_token_file: None,
            faucet_wallet: "faucet".to_owned(),
            faucet_max_sat: 10_000_000_000,
            retarget_interval: None,
            block_spacing_s: None,
            labels: None,
            reindex: false,
        }
    }
}

impl Arguments {
    /// Takes what was said on the command line.
    fn flags(&self) -> Table {
        let mut flags = self.http.flags();
        let texts = [
            ("data", &self.data),
            ("database", &self.database),
            (
                "node",
                &(!self.node.is_empty()).then(|| self.node.join(",")),
            ),
            ("node_token_file", &self.node_token_file),
            ("lightning", &self.lightning),
            ("listen", &self.listen),
            ("esplora_listen", &self.esplora_listen),
            ("electrum_listen", &self.electrum_listen),
            ("faucet_url", &self.faucet_url),
            ("faucet_token_file", &self.faucet_token_file),
            ("token_file", &self.token_file),
            ("labels", &self.labels),
        ];
        for (name, text) in texts {
            if let Some(text) = text {
                flags.insert(name.to_owned(), Value::String(text.clone()));
            }
        }
        if !self.other_nodes.is_empty() {
            flags.insert("other_nodes".to_owned(), self.other_nodes.clone().into());
        }
        let switches = [
            ("reindex", self.reindex.then_some(true)),
            ("editable", self.editable),
        ];
        for (name, switch) in switches {
            if let Some(switch) = switch {
                flags.insert(name.to_owned(), Value::Boolean(switch));
            }
        }
        flags
    }

    /// Refuses a listen address such as `9332` or `localhost:9332`, and shows the valid form.
    fn check_addresses(&self) -> anyhow::Result<()> {
        for (option, text) in [
            ("--listen", &self.listen),
            ("--esplora-listen", &self.esplora_listen),
            ("--electrum-listen", &self.electrum_listen),
        ] {
            anyhow::ensure!(
                text.iter().all(|it| it.parse::<SocketAddr>().is_ok()),
                "invalid socket address; write an IP address and a port, as in {option} 127.0.0.1:PORT"
            );
        }
        Ok(())
    }

    /// Runs the explorer until a signal asks it to stop.
    ///
    /// # Errors
    /// Settings that are not valid, a port that is taken, a data directory in use, another
    /// network.
    pub async fn execute(self) -> anyhow::Result<()> {
        if let Some(Command::Export(export)) = self.command {
            return export.run().await;
        }
        self.check_addresses()?;
        let sources = Sources {
            file: self.config.as_deref(),
            environment: None,
            flags: self.flags(),
        };
        let (own, http, _) = sources.with_environment(ENVIRONMENT).load_service(&[])?;
        let settings = Settings { http, ..own };
        if settings.reindex {
            synod_service::atomic_file::data_directory::check_user(&settings.data)?;
        }
        settings.http.init_logging()?;
        synod_service::reload_on_sighup()?;
        let listeners = Listeners {
            main: bind_option("--listen", settings.listen).await?,
            esplora_root: Some(bind_option("--esplora-listen", settings.esplora_listen).await?),
            electrum: match settings.electrum_listen {
                Some(address) => Some(bind_option("--electrum-listen", address).await?),
                None => None,
            },
        };
        let shutdown = Shutdown::new();
        shutdown.listen_for_signals()?;
        tracing::info!(address = %settings.listen, node = settings.node, "starting the explorer");
        Ok(run(settings.into_config()?, listeners, shutdown).await?)
    }
}

impl Settings {
    fn into_config(self) -> anyhow::Result<ExplorerConfig> {
        let mut config = ExplorerConfig::new(self.node, self.data);
        config.reindex = self.reindex;
        config.database = self.database;
        config.other_nodes = self.other_nodes;
        if let Some(file) = &self.node_token_file {
            let node = NodeClient::new(synod_service::upstreams::split_urls(&config.node_url)[0])?;
            config.peers_source = Some(node.with_token_source(client_token(file)?)?);
        }
        if let Some(root) = self.lightning {
            config.lightning = Arc::new(root.into());
        }
        config.is_editable = self.editable;
        if let Some(file) = &self.labels {
            config.names = Arc::new(Names::read(file)?);
        }
        config.token = self
            .token_file
            .as_deref()
            .map(Token::load_or_create)
            .transpose()?;
        config.access = self.http.access(config.access);
        config.limits = self.http.limits(config.limits);
        if let (Some(interval), Some(spacing_s)) = (self.retarget_interval, self.block_spacing_s) {
            config.retarget = Some(Retarget {
                interval,
                spacing_s,
            });
        }
        if let Some(url) = &self.faucet_url {
            let file = self
                .faucet_token_file
                .context("--faucet-url needs --faucet-token-file")?;
            let client = WalletClient::new(url)?.with_token_source(client_token(&file)?)?;
            let most = AmountSat::new(self.faucet_max_sat)?;
            config.faucet = Some(Arc::new(WalletFaucet::new(
                client,
                self.faucet_wallet,
                most,
            )));
        }
        Ok(config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_turned_into_settings() {
        let line = [
            "synod-explorer",
            "--data",
            "d",
            "--listen",
            "127.0.0.1:1",
            "--reindex",
        ];
        let arguments = Arguments::try_parse_from(line).expect("valid");
        let sources = Sources {
            flags: arguments.flags(),
            ..Sources::default()
        };
        let settings: Settings = sources.load().expect("valid");
        assert_eq!(settings.listen.port(), 1);
        assert!(settings.reindex);
        assert_eq!(settings.node, "http://127.0.0.1:9330");
        let config = settings.into_config().expect("valid");
        assert_eq!(config.data, PathBuf::from("d"));
    }

    #[test]
    fn a_faucet_without_its_token_is_refused() {
        let settings = Settings {
            faucet_url: Some("http://127.0.0.1:1".to_owned()),
            ..Settings::default()
        };
        let error = settings.into_config().expect_err("refused");
        assert!(error.to_string().contains("--faucet-token-file"));
    }
}
