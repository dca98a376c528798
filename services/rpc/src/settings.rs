//! The configuration and command line of `synod-rpc`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context as _, Result, bail};
use clap::Parser;
use serde::{Deserialize, Serialize};
use synod_api::{NODE_PORT, NodeClient, WalletClient};
use synod_service::auth::client_token;
use synod_service::config::{HttpArguments, HttpSettings, Sources};
use synod_service::{DataDir, bind};

use crate::{Config, Credential, RPC_PORT, ZmqEndpoint, ZmqTopic};

/// The cookie's name in the data directory.
const COOKIE_FILE: &str = ".cookie";

/// The configuration file and the variables `SYNOD_RPC_...`.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The address to listen on.
    pub listen: SocketAddr,
    /// The node's base URL.
    pub node: String,
    /// The file with the node's token.
    pub node_token_file: Option<PathBuf>,
    /// The wallet service's base URL; without it there are no wallet methods.
    pub wallet: Option<String>,
    /// The file with the wallet service's token.
    pub wallet_token_file: Option<PathBuf>,
    /// The user that logs in with `password`. Neither has a flag, since other users can read command lines.
    pub user: Option<String>,
    /// That user's password.
    pub password: Option<String>,
    /// Users as `USER:SALT$HASH`, like Bitcoin Core's `rpcauth`.
    pub rpcauth: Vec<String>,
    /// Whether to serve Bitcoin Core's `/rest` routes, which need no login.
    pub rest: bool,
    /// The address that publishes the ZMQ topic `hashblock`.
    pub zmq_hashblock: Option<SocketAddr>,
    /// The address that publishes the ZMQ topic `hashtx`.
    pub zmq_hashtx: Option<SocketAddr>,
    /// The address that publishes the ZMQ topic `rawblock`.
    pub zmq_rawblock: Option<SocketAddr>,
    /// The address that publishes the ZMQ topic `rawtx`.
    pub zmq_rawtx: Option<SocketAddr>,
    /// The data directory.
    pub data: PathBuf,
    /// The settings that all services have.
    #[serde(skip)]
    pub http: HttpSettings,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], RPC_PORT)),
            node: format!("http://127.0.0.1:{NODE_PORT}"),
            node_token_file: None,
            wallet: None,
            wallet_token_file: None,
            user: None,
            password: None,
            rpcauth: Vec::new(),
            rest: false,
            zmq_hashblock: None,
            zmq_hashtx: None,
            zmq_rawblock: None,
            zmq_rawtx: None,
            data: PathBuf::from(".synod-rpc"),
            http: HttpSettings::default(),
        }
    }
}

impl Settings {
    /// Reads the secrets and binds the ZMQ addresses.
    ///
    /// # Errors
    /// A URL or a user is malformed, a file cannot be read, or an address is in use.
    pub async fn config(&self, data: &DataDir) -> Result<Config> {
        let mut node = NodeClient::new(&self.node)?;
        if let Some(file) = &self.node_token_file {
            node = node.with_token_source(client_token(file)?)?;
        }
        let mut config = Config::new(node);
        if let Some(url) = &self.wallet {
            let file = self.wallet_token_file.as_ref();
            let file =
                file.context("the wallet service needs its token; set --wallet-token-file")?;
            config.wallet = Some(WalletClient::new(url)?.with_token_source(client_token(file)?)?);
        }
        config.credentials = self.credentials()?;
        config.cookie_file = Some(data.join(COOKIE_FILE));
        config.serves_rest = self.rest;
        config.zmq = self.bind_zmq().await?;
        config.http.clone_from(&self.http);
        Ok(config)
    }

    fn credentials(&self) -> Result<Vec<Credential>> {
        let hashed = self.rpcauth.iter().map(|it| Credential::from_rpcauth(it));
        let mut credentials = hashed.collect::<Result<Vec<_>, _>>()?;
        match (
            &self.user,
            self.password.as_ref().filter(|it| !it.is_empty()),
        ) {
            (Some(user), Some(password)) => credentials.push(Credential::password(user, password)),
            (None, None) => {}
            _ => bail!("a user needs a password; set both SYNOD_RPC_USER and SYNOD_RPC_PASSWORD"),
        }
        Ok(credentials)
    }

    /// Topics with the same address share a socket.
    async fn bind_zmq(&self) -> Result<Vec<ZmqEndpoint>> {
        let mut by_address = BTreeMap::<_, Vec<_>>::new();
        for (topic, address) in [
            (ZmqTopic::HashBlock, self.zmq_hashblock),
            (ZmqTopic::HashTx, self.zmq_hashtx),
            (ZmqTopic::RawBlock, self.zmq_rawblock),
            (ZmqTopic::RawTx, self.zmq_rawtx),
        ] {
            if let Some(address) = address {
                by_address.entry(address).or_default().push(topic);
            }
        }
        let mut endpoints = Vec::new();
        for (address, topics) in by_address {
            let listener = bind(address).await?;
            endpoints.push(ZmqEndpoint { listener, topics });
        }
        Ok(endpoints)
    }
}

/// Serves Bitcoin Core's JSON-RPC and ZMQ interfaces for a Synod node.
#[derive(Debug, Parser, Serialize)]
#[command(name = "synod-rpc", version)]
pub struct Arguments {
    /// The configuration file (TOML); flags and SYNOD_RPC_... variables override it
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    config: Option<PathBuf>,
    /// The data directory, for the cookie file .cookie [default: .synod-rpc]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The address to listen on [default: 127.0.0.1:18443]
    #[arg(long, value_name = "ADDR")]
    listen: Option<SocketAddr>,
    /// The node's base URL [default: http://127.0.0.1:9330]
    #[arg(long, value_name = "URL")]
    node: Option<String>,
    /// The file with the node's token, for the methods about peers, priorities and the whole UTXO set
    #[arg(long, value_name = "FILE")]
    node_token_file: Option<PathBuf>,
    /// The wallet service's base URL; without it there are no wallet methods
    #[arg(long, value_name = "URL")]
    wallet: Option<String>,
    /// The file with the wallet service's token
    #[arg(long, value_name = "FILE")]
    wallet_token_file: Option<PathBuf>,
    /// A user with a hashed password, like Bitcoin Core's rpcauth; may be repeated
    #[arg(long, value_name = "USER:SALT$HASH")]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rpcauth: Vec<String>,
    /// Serve Bitcoin Core's /rest routes, which need no login
    #[arg(long)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    rest: bool,
    /// Publish the ZMQ topic hashblock on this address; topics may share one
    #[arg(long, value_name = "ADDR")]
    zmq_hashblock: Option<SocketAddr>,
    /// Publish the ZMQ topic hashtx on this address
    #[arg(long, value_name = "ADDR")]
    zmq_hashtx: Option<SocketAddr>,
    /// Publish the ZMQ topic rawblock on this address
    #[arg(long, value_name = "ADDR")]
    zmq_rawblock: Option<SocketAddr>,
    /// Publish the ZMQ topic rawtx on this address
    #[arg(long, value_name = "ADDR")]
    zmq_rawtx: Option<SocketAddr>,
    #[serde(skip)]
    #[command(flatten)]
    http: HttpArguments,
}

impl Arguments {
    /// Merges flags, variables and the configuration file.
    ///
    /// # Errors
    /// A setting is unknown or has a wrong value.
    pub fn settings(&self) -> Result<Settings> {
        let mut flags = toml::Table::try_from(self)?;
        flags.extend(self.http.flags());
        let sources = Sources {
            file: self.config.as_deref(),
            flags,
            ..Sources::default()
        };
        let (own, http, _) = sources.with_environment("SYNOD_RPC_").load_service(&[])?;
        Ok(Settings { http, ..own })
    }
}
