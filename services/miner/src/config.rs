//! The miner's configuration and command line.

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use serde::Deserialize;
use synod_api::miner::{MAX_THREADS, MinerStatus, MiningPolicy};
use synod_api::{LaterPayout, MINER_PORT, NODE_PORT, Payout};
use synod_service::atomic_file::private::LOCK_FILE;
use synod_service::config::{ConfigError, HttpArguments, HttpSettings, Sources};
use synod_service::logging::LogFormat;
use synod_service::upstreams::Nodes;
use synod_service::{DataDir, Token, auth::TokenError};
use toml::Value;

use crate::handle::MinerHandle;
use crate::mining_settings::MiningSettings;

/// The default time between blocks.
pub const BLOCK_TIME: Duration = Duration::from_secs(5);
/// How long `POST /v1/mine` waits for other services.
const WAIT_LIMIT: Duration = Duration::from_secs(10);
/// The file in the data directory that keeps what is set over REST.
pub const SAVED_SETTINGS_FILE: &str = "choices.json";
/// The file with the operator's bearer token.
const TOKEN_FILE: &str = "token";

/// Returns whether a file or folder in the data directory is the miner's. Snapshots of `synod up` copy only these,
/// and `synod down --delete` deletes only these.
pub fn is_data_file(name: &str) -> bool {
    [LOCK_FILE, TOKEN_FILE, SAVED_SETTINGS_FILE].contains(&name)
}

/// The configuration of [`run`](crate::run).
#[derive(Debug, Clone)]
pub struct MinerConfig {
    /// The base URLs of the nodes, separated by commas.
    pub node: String,
    /// A shared node pool that replaces `node`, so that the caller can switch the miner's nodes
    /// while it runs.
    pub pool: Option<Nodes>,
    /// Settings from the command line, which override those that an earlier run saved.
    pub given: MiningSettings,
    /// Settings that apply unless another source sets them. Without a payout the miner waits for `PUT /v1/payout`.
    pub defaults: MiningSettings,
    /// The file that persists the settings changed over REST. Without one, they are lost on exit.
    pub saved_settings: Option<PathBuf>,
    /// The CPU limit of each thread, 1 to 100 percent. It does not apply during `POST /v1/mine`.
    pub cpu_share: u8,
    /// Whether to exceed `cpu_share` when a block would otherwise take more than two block times.
    /// Where the difficulty is capped or constant, the miner does so regardless.
    pub keeps_block_time: bool,
    /// A fixed extra nonce, so that the same transactions and times give the same blocks. Only for
    /// chains without real proof of work, since all threads search the same headers.
    pub only_extra_nonce: Option<u64>,
    /// The idempotency keys of REST requests. A program that restarts the service in-process passes
    /// the same ones again, so that retries stay idempotent.
    pub idempotency_keys: synod_service::IdempotencyKeys,
    /// A handle through which an embedding program reads the miner's status and adds blocks to its
    /// statistics.
    pub handle: MinerHandle,
    /// The status of an earlier run to continue from: whether it was stopped, and the blocks that it found.
    pub resumes: Option<MinerStatus>,
    /// Nodes and explorers that should have a block before `POST /v1/mine` responds.
    pub wait_for: Vec<String>,
    /// How long `POST /v1/mine` waits for the services in `wait_for`.
    pub wait_limit: Duration,
    /// The token that write routes require.
    pub token: Token,
    /// Whether to show a live status line with the hash rate on standard error.
    pub has_status_line: bool,
    /// The HTTP settings common to all services.
    pub http: HttpSettings,
}

impl MinerConfig {
    /// Creates a configuration that mines for `node` on all processors and pays the address
    /// `payout`.
    #[must_use]
    pub fn new(node: &str, payout: &str, token: Token) -> Self {
        let defaults = MiningSettings {
            payout: Some(Payout::to(payout)),
            ..MiningSettings::default()
        };
        Self {
            node: node.to_owned(),
            pool: None,
            given: MiningSettings::default(),
            defaults,
            saved_settings: None,
            cpu_share: 100,
            keeps_block_time: true,
            only_extra_nonce: None,
            idempotency_keys: synod_service::IdempotencyKeys::default(),
            handle: MinerHandle::default(),
            resumes: None,
            wait_for: Vec::new(),
            wait_limit: WAIT_LIMIT,
            token,
            http: HttpSettings::default(),
            has_status_line: false,
        }
    }
}

/// Returns one thread for each processor.
#[must_use]
pub fn all_processors() -> u16 {
    let found = std::thread::available_parallelism().map_or(1, usize::from);
    u16::try_from(found).unwrap_or(MAX_THREADS).min(MAX_THREADS)
}

/// The configuration file and the variables `SYNOD_MINER_...`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The address to listen on.
    pub listen: SocketAddr,
    /// The node's base URL, or several in the order of preference: a list, or with commas.
    #[serde(deserialize_with = "synod_service::upstreams::deserialize_urls")]
    pub node: String,
    /// The payout address.
    pub payout: String,
    /// A second payout address and the height from which it applies, as `HEIGHT=ADDRESS`.
    pub payout_from: Option<LaterPayout>,
    /// The mining policy.
    pub policy: Option<MiningPolicy>,
    /// The time between two blocks in milliseconds.
    pub block_time_ms: Option<u64>,
    /// Mining threads; 0 means one per processor.
    pub threads: u16,
    /// The CPU share of each thread, in percent.
    pub cpu_share: u8,
    /// A fixed extra nonce, so that the same transactions and times give the same blocks. Only for
    /// chains without real proof of work, since all threads search the same headers.
    pub only_extra_nonce: Option<u64>,
    /// Nodes and explorers that should have a block before `POST /v1/mine` responds.
    pub wait_for: Vec<String>,
    /// The data directory.
    pub data: PathBuf,
    /// The settings that all services have.
    #[serde(skip)]
    pub http: HttpSettings,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], MINER_PORT)),
            node: format!("http://127.0.0.1:{NODE_PORT}"),
            payout: String::new(),
            payout_from: None,
            policy: None,
            block_time_ms: None,
            threads: 0,
            cpu_share: 100,
            only_extra_nonce: None,
            wait_for: Vec::new(),
            data: PathBuf::from(".synod-miner"),
            http: HttpSettings::default(),
        }
    }
}

impl Settings {
    /// Turns the settings into what [`run`](crate::run) needs.
    ///
    /// # Errors
    /// The token file cannot be used.
    pub fn miner(&self, data: &DataDir) -> Result<MinerConfig, TokenError> {
        let token = Token::load_or_create(&data.join(TOKEN_FILE))?;
        let payout = Payout {
            address: self.payout.clone(),
            later: self.payout_from.clone(),
        };
        let given = MiningSettings {
            policy: self.policy,
            block_time_ms: self.block_time_ms.map(|it| it.max(1)),
            threads: Some(self.threads).filter(|it| *it > 0),
            payout: Some(payout).filter(|it| !it.is_empty()),
        };
        let is_for_people =
            self.http.log_format == LogFormat::Text && std::io::stderr().is_terminal();
        Ok(MinerConfig {
            given,
            defaults: MiningSettings::default(),
            saved_settings: Some(data.join(SAVED_SETTINGS_FILE)),
            cpu_share: self.cpu_share,
            keeps_block_time: false,
            only_extra_nonce: self.only_extra_nonce,
            wait_for: self.wait_for.clone(),
            http: self.http.clone(),
            has_status_line: is_for_people,
            ..MinerConfig::new(&self.node, "", token)
        })
    }
}

/// Mines blocks for a Synod node.
#[derive(Debug, Parser)]
#[command(name = "synod-miner", version)]
pub struct Arguments {
    /// The configuration file (TOML); flags and SYNOD_MINER_... variables override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The data directory, for the token and the settings changed over REST
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The address to listen on [default: 127.0.0.1:9331]
    #[arg(long, value_name = "ADDR")]
    listen: Option<SocketAddr>,
    /// The node's base URL; repeat it to fail over between several [default: http://127.0.0.1:9330]
    #[arg(long, value_name = "URL")]
    node: Vec<String>,
    /// The payout address
    #[arg(long, value_name = "ADDRESS")]
    payout: Option<String>,
    /// Switch to another payout address at a height
    #[arg(long, value_name = "HEIGHT=ADDRESS")]
    payout_from: Option<LaterPayout>,
    /// The mining policy: auto, interval, on-tx or manual [default: auto]
    #[arg(long, value_name = "POLICY")]
    policy: Option<String>,
    /// Milliseconds between blocks under the policy interval; also the maximum under auto on regtest
    /// [default: 5000]
    #[arg(long, value_name = "MS")]
    block_time_ms: Option<u64>,
    /// Mining threads [default: one per processor]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    threads: Option<u16>,
    /// The CPU share of each thread; exceeded for POST /v1/mine, and to keep the block time where the
    /// difficulty is capped [default: 100]
    #[arg(long, value_name = "PERCENT", value_parser = synod_service::help::percent_in(1..=100_u8))]
    cpu_share: Option<u8>,
    /// The base URL of a node or explorer that should have a block before POST /v1/mine responds; may
    /// be repeated
    #[arg(long, value_name = "URL")]
    wait_for: Vec<String>,
    #[command(flatten)]
    http: HttpArguments,
}

impl Arguments {
    /// Merges flags, variables and the configuration file.
    ///
    /// # Errors
    /// A setting is unknown or has a wrong value.
    pub fn settings(self) -> Result<Settings, ConfigError> {
        let mut flags = self.http.flags();
        let mut set = |name: &str, value: Option<String>| {
            if let Some(value) = value {
                flags.insert(name.to_owned(), Value::String(value));
            }
        };
        set(
            "data",
            self.data.map(|it| it.to_string_lossy().into_owned()),
        );
        set("listen", self.listen.map(|it| it.to_string()));
        set("node", (!self.node.is_empty()).then(|| self.node.join(",")));
        set("payout", self.payout);
        set("payout_from", self.payout_from.map(|it| it.to_string()));
        set("policy", self.policy);
        if let Some(block_time_ms) = self.block_time_ms {
            let number = i64::try_from(block_time_ms).unwrap_or(i64::MAX);
            flags.insert("block_time_ms".to_owned(), Value::Integer(number));
        }
        if let Some(threads) = self.threads {
            flags.insert("threads".to_owned(), Value::Integer(threads.into()));
        }
        if let Some(cpu_share) = self.cpu_share {
            flags.insert("cpu_share".to_owned(), Value::Integer(cpu_share.into()));
        }
        if !self.wait_for.is_empty() {
            flags.insert("wait_for".to_owned(), self.wait_for.into());
        }
        let sources = Sources {
            file: self.config.as_deref(),
            flags,
            ..Sources::default()
        };
        let (own, http, _) = sources.with_environment("SYNOD_MINER_").load_service(&[])?;
        Ok(Settings { http, ..own })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_become_settings() {
        let arguments = Arguments::parse_from([
            "synod-miner",
            "--policy=on-tx",
            "--threads=3",
            "--block-time-ms=250",
            "--payout=bcrt1qxyz",
            "--payout-from=1501=bcrt1qabc",
            "--cpu-share=5",
            "--wait-for=http://127.0.0.1:1",
            "--wait-for=http://127.0.0.1:2",
            "--allowed-host=miner",
            "--log-format=json",
        ]);
        let settings = arguments.settings().expect("valid");
        assert_eq!(settings.policy, Some(MiningPolicy::OnTx));
        assert_eq!((settings.threads, settings.block_time_ms), (3, Some(250)));
        let later = settings.payout_from.expect("given");
        assert_eq!((later.height, later.address.as_str()), (1501, "bcrt1qabc"));
        assert_eq!(settings.cpu_share, 5);
        assert_eq!(
            settings.wait_for,
            ["http://127.0.0.1:1", "http://127.0.0.1:2"]
        );
        assert_eq!(settings.http.allowed_hosts, ["miner"]);
        assert_eq!(settings.http.log_format, LogFormat::Json);
        assert_eq!(settings.listen.port(), MINER_PORT);
    }

    #[test]
    fn wrong_settings_are_refused() {
        let arguments = Arguments::parse_from(["synod-miner", "--policy=sometimes"]);
        assert!(arguments.settings().is_err());
        assert!(Arguments::try_parse_from(["synod-miner", "--threads=0"]).is_err());
        assert!(Arguments::try_parse_from(["synod-miner", "--threads=1025"]).is_err());
        assert!(Arguments::try_parse_from(["synod-miner", "--cpu-share=0"]).is_err());
        assert!(Arguments::try_parse_from(["synod-miner", "--cpu-share=101"]).is_err());
        assert!(Arguments::try_parse_from(["synod-miner", "--payout-from=bcrt1q"]).is_err());
    }
}
