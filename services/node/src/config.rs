//! The configuration of a node.

mod route_limits;
mod tls_files;

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow, bail};
use serde::{Deserialize, Serialize};
use synod_api::Payout;
use synod_chainspec::ChainSpec;
use synod_gossip::{MemberId, PeerUrl, UrlPolicy};
use synod_mempool::Policy;
use synod_primitives::{BlockHash, Height};
use synod_service::config::HttpSettings;

pub use route_limits::RouteLimits;
pub(crate) use tls_files::TlsFiles;

/// The default size of the coins cache in bytes.
const DEFAULT_COINS_CACHE: usize = 128 << 20;

/// The default seconds between two saves of the mempool.
const DEFAULT_MEMPOOL_SAVE_S: u64 = 60;

/// The default bytes of blocks per second for one peer address: one gigabit.
const DEFAULT_UPLOAD_BYTES_PER_S: u64 = 128 << 20;

/// The value of `trust_checkpoint` that trusts the stored chain.
const TRUST_TIP: &str = "tip";

/// How far the routes for tests control a node's clock and blocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum DevControl {
    /// Where blocks are signed, the clock cannot be moved.
    #[default]
    Off,
    /// All nodes and validators of the network share this process's clock, so it can be moved forward.
    Clock,
    /// As `Clock`, and blocks are only proposed on request.
    OnRequest,
}

/// The configuration of a node; unknown names are errors.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeConfig {
    /// The data directory.
    pub data: PathBuf,
    /// A preset's name, or a spec file.
    #[serde(default = "default_network")]
    pub network: String,
    /// The network of the data directory, for commands that are given none.
    #[serde(skip)]
    pub stored_network: Option<ChainSpec>,
    /// Overrides of activation heights, each `NAME@HEIGHT`.
    #[serde(default)]
    pub activation: Vec<String>,
    /// The address of the main listener.
    #[serde(default = "default_listen")]
    pub listen: SocketAddr,
    /// The address of a second listener that serves peers only.
    #[serde(default)]
    pub peer_listen: Option<SocketAddr>,
    /// The certificate that this node shows to peers, in PEM; with the next two, peers use TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_cert: Option<PathBuf>,
    /// The private key of the certificate, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_key: Option<PathBuf>,
    /// The certificates of the authorities that have signed those of the peers, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_ca: Option<PathBuf>,
    /// Where peers reach this node; by default `peer_listen`, else `listen`, with its own address for a wildcard.
    #[serde(default)]
    pub announce: Option<String>,
    /// Base URLs of peers.
    #[serde(default)]
    pub peer: Vec<String>,
    /// Whether the node dials only the peers that the operator names, and no address that it learns.
    #[serde(skip)]
    pub has_manual_peers: bool,
    /// The network of `synod up` that runs this node. Nodes of other such networks are refused.
    #[serde(skip)]
    pub instance: Option<synod_api::HashHex>,
    /// Set by `synod up --listen`, under which no caller is trusted for being local (ADR 42). A handshake then needs this
    /// key, and the routes for tests need the operator's token.
    #[serde(skip)]
    pub peer_key: Option<synod_service::Token>,
    /// The program name that peers see, in place of the node's own.
    #[serde(skip)]
    pub agent: Option<String>,
    /// Keys of nodes that may be peers, besides those of the chain spec and the current members; this node
    /// connects to no others.
    #[serde(default)]
    pub member: Vec<String>,
    /// The payout address of the blocks that this node proposes as a member; by default the address of its key.
    #[serde(default, skip_serializing_if = "has_no_payout")]
    pub payout: Payout,
    /// The round trip between members, in milliseconds, that consensus timeouts allow for at least. Under
    /// `raft` and `paxos` they also adapt to the measured one.
    #[serde(default)]
    pub member_round_trip_ms: u16,
    /// Whether peers may announce addresses of private networks.
    #[serde(default)]
    pub allow_private: bool,
    /// The most bytes of blocks per second that one peer address gets in the long run.
    #[serde(default = "default_upload")]
    pub peer_upload_bytes_per_s: u64,
    /// Whether the routes for tests exist.
    #[serde(default)]
    pub dev: bool,
    /// The first extra nonce of blocks from `/dev/v1/mine`, for networks whose blocks are reproducible. Each node
    /// needs its own; by default it is random.
    #[serde(skip)]
    pub extra_nonce: Option<u64>,
    /// The header version of mined blocks, in place of the default.
    #[serde(skip)]
    pub block_version: Option<i32>,
    /// Set by a program that runs the whole network in one process.
    #[serde(skip)]
    pub dev_control: DevControl,
    /// Kept by a program that restarts the service within its process.
    #[serde(skip)]
    pub idempotency_keys: synod_service::IdempotencyKeys,
    /// Blocks that the operator trusts, each `HEIGHT:HASH`; `tip` trusts the stored chain, for a
    /// network whose nodes were all down.
    #[serde(default)]
    pub trust_checkpoint: Vec<String>,
    /// Threads that check scripts; all processors by default.
    #[serde(default)]
    pub threads: Option<usize>,
    /// Whether libsecp256k1 verifies every signature, instead of the batch verifier. Imports then
    /// take about twice as long.
    #[serde(default)]
    pub no_batch_verify: bool,
    /// The size of the database in megabytes above which old blocks are deleted; 0 keeps as few as
    /// possible. Without it all blocks are kept.
    #[serde(default)]
    pub prune: Option<u64>,
    /// The seconds for which blocks are kept despite `prune`, and so for which a peer may be down. The default is two
    /// days, and 0 under `regtest`.
    #[serde(default)]
    pub prune_keep_s: Option<u32>,
    /// Whether to start although acknowledged commits are missing, as after restoring an older
    /// copy.
    #[serde(default)]
    pub accept_older: bool,
    /// The height at which the node stops.
    #[serde(default)]
    pub stop_at_height: Option<u32>,
    /// The size of the coins cache in bytes.
    #[serde(default = "default_coins_cache")]
    pub coins_cache_bytes: usize,
    /// How many final headers stay in memory, at least 16. A start after a crash replays up to that
    /// many final blocks.
    /// Under pow, 16 times as many below the tip.
    #[serde(default = "default_final_window")]
    pub final_window: u32,
    /// Seconds between two saves of the mempool, at least 1; it is also saved at shutdown.
    #[serde(default = "default_mempool_save")]
    pub mempool_save_s: u64,
    /// The mempool's policy, for programs that run the node in their own process. By default it is
    /// Bitcoin Core's, with the chain spec's `max_data_bytes` and `min_fee_sat_kvb`.
    #[serde(skip)]
    pub policy: Option<Policy>,
    /// Limits for each class of requests, besides those of every service.
    #[serde(default)]
    pub limits: RouteLimits,
    /// The settings that all services have.
    #[serde(skip)]
    pub http: HttpSettings,
}

fn has_no_payout(payout: &Payout) -> bool {
    *payout == Payout::default()
}

fn default_network() -> String {
    "devnet".to_owned()
}

fn default_listen() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], synod_api::NODE_PORT))
}

fn default_upload() -> u64 {
    DEFAULT_UPLOAD_BYTES_PER_S
}

fn default_coins_cache() -> usize {
    DEFAULT_COINS_CACHE
}

fn default_final_window() -> u32 {
    synod_node_core::DEFAULT_FINAL_WINDOW
}

fn default_mempool_save() -> u64 {
    DEFAULT_MEMPOOL_SAVE_S
}

impl NodeConfig {
    /// Makes a configuration with defaults.
    #[must_use]
    pub fn new(data: PathBuf) -> Self {
        Self {
            data,
            network: default_network(),
            stored_network: None,
            activation: Vec::new(),
            listen: default_listen(),
            peer_listen: None,
            tls_cert: None,
            tls_key: None,
            tls_ca: None,
            announce: None,
            peer: Vec::new(),
            has_manual_peers: false,
            instance: None,
            peer_key: None,
            agent: None,
            member: Vec::new(),
            payout: Payout::default(),
            member_round_trip_ms: 0,
            allow_private: false,
            peer_upload_bytes_per_s: default_upload(),
            http: HttpSettings::default(),
            dev: false,
            extra_nonce: None,
            block_version: None,
            dev_control: DevControl::Off,
            idempotency_keys: synod_service::IdempotencyKeys::default(),
            trust_checkpoint: Vec::new(),
            threads: None,
            no_batch_verify: false,
            prune: None,
            prune_keep_s: None,
            accept_older: false,
            stop_at_height: None,
            coins_cache_bytes: default_coins_cache(),
            final_window: default_final_window(),
            mempool_save_s: default_mempool_save(),
            policy: None,
            limits: RouteLimits::default(),
        }
    }

    /// Loads the chain spec with all overrides and trusted blocks.
    ///
    /// # Errors
    /// There is no such preset or file, the file is not a chain spec, or a trusted block is not
    /// written as `HEIGHT:HASH`.
    pub fn spec(&self) -> Result<ChainSpec> {
        let mut spec = match &self.stored_network {
            Some(stored) => with_activations(stored.clone(), &self.activation)?,
            None => resolve_spec(&self.network, &self.activation)?,
        };
        for text in self.trust_checkpoint.iter().filter(|it| *it != TRUST_TIP) {
            spec.trust.checkpoints.push(parse_checkpoint(text)?);
        }
        Ok(spec)
    }

    /// Checks the settings of the network; the error has the name of the first wrong setting.
    ///
    /// # Errors
    /// As [`NodeConfig::spec`].
    pub fn check_spec(&self) -> Result<(), (&'static str, anyhow::Error)> {
        resolve_spec(&self.network, &[]).map_err(|error| ("network", error))?;
        resolve_spec(&self.network, &self.activation).map_err(|error| ("activation", error))?;
        let trusted = self.trust_checkpoint.iter().filter(|it| *it != TRUST_TIP);
        for text in trusted {
            parse_checkpoint(text).map_err(|error| ("trust_checkpoint", error))?;
        }
        Ok(())
    }

    /// Checks the settings that name peers and members, as [`NodeConfig::check_spec`] does.
    ///
    /// # Errors
    /// The URL of a peer or the key of a member is malformed.
    pub fn check_peers(&self) -> Result<(), (&'static str, anyhow::Error)> {
        self.tls().map_err(|error| ("tls_cert", error))?;
        for url in &self.peer {
            self.peer_url(url).map_err(|error| ("peer", error))?;
        }
        for key in &self.member {
            let parsed = key.parse::<MemberId>();
            parsed.map_err(|error| ("member", error.into()))?;
        }
        Ok(())
    }

    /// Returns the files for TLS between peers; `None` without any.
    ///
    /// # Errors
    /// One of the three files is not named, or there is no listener for peers.
    pub(crate) fn tls(&self) -> Result<Option<TlsFiles>> {
        TlsFiles::of(self)
    }

    /// Parses the URL of a peer. With TLS `https` is accepted as an equivalent scheme.
    ///
    /// # Errors
    /// The URL is malformed, or `https` without certificates.
    pub(crate) fn peer_url(&self, url: &str) -> Result<PeerUrl> {
        let plain = match url.strip_prefix("https://") {
            Some(rest) if self.tls_cert.is_some() => format!("http://{rest}"),
            Some(_) => bail!("{url}: https needs --tls-cert, --tls-key and --tls-ca"),
            None => url.to_owned(),
        };
        let parsed = PeerUrl::parse(&plain, UrlPolicy::Operator);
        parsed.map_err(|error| anyhow!("{url}: {error}"))
    }

    /// Returns the names by which others may address this node: the listed ones, and the announced one.
    pub(crate) fn hosts(&self) -> Vec<String> {
        let announced = self.announce.as_deref();
        let announced = announced.and_then(|it| self.peer_url(it).ok());
        let announced = announced.map(|it| it.bare_host().to_owned());
        self.http
            .allowed_hosts
            .iter()
            .cloned()
            .chain(announced)
            .collect()
    }

    /// Returns whether the operator trusts the stored chain.
    #[must_use]
    pub fn trusts_tip(&self) -> bool {
        self.trust_checkpoint.iter().any(|it| it == TRUST_TIP)
    }

    /// Returns the number of threads that check scripts.
    #[must_use]
    pub fn thread_count(&self) -> usize {
        let all = || std::thread::available_parallelism().map_or(1, usize::from);
        self.threads.filter(|it| *it > 0).unwrap_or_else(all)
    }
}

fn parse_checkpoint(text: &str) -> Result<(Height, BlockHash)> {
    let parts = text.split_once(':').and_then(|(height, hash)| {
        Some((
            Height(height.parse().ok()?),
            hash.parse::<BlockHash>().ok()?,
        ))
    });
    parts.with_context(|| format!("invalid trusted block {text} (expected HEIGHT:HASH, such as 1200:3f9a...c41e with 64 hex digits)"))
}

/// Loads a preset by its name, or else a spec file, and applies overrides.
///
/// # Errors
/// There is no such preset or file, or the file is not a chain spec.
pub fn resolve_spec(network: &str, activations: &[String]) -> Result<ChainSpec> {
    let spec = if ChainSpec::PRESETS.contains(&network) {
        synod_registry::preset(network)?
    } else {
        let text = synod_input::read_text(network).with_context(|| {
            format!("{network} is neither a preset (devnet, regtest) nor a file that can be read")
        })?;
        synod_registry::parse_spec(&text)?
    };
    with_activations(spec, activations)
}

fn with_activations(mut spec: ChainSpec, activations: &[String]) -> Result<ChainSpec> {
    for activation in activations {
        spec.override_activation(activation)?;
    }
    Ok(spec)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(trusted: &[&str]) -> NodeConfig {
        NodeConfig {
            network: "regtest".to_owned(),
            trust_checkpoint: trusted.iter().map(|it| (*it).to_owned()).collect(),
            ..NodeConfig::new(PathBuf::from("nowhere"))
        }
    }

    #[test]
    fn trusted_blocks_are_heights_and_hashes_and_the_tip() {
        let hash = "ab".repeat(32);
        let config = with(&[&format!("7:{hash}"), "tip"]);
        let spec = config.spec().expect("a spec");
        let hash = hash.parse().expect("a hash");
        assert_eq!(spec.trust.checkpoints, [(Height(7), hash)]);
        assert!(config.trusts_tip() && !with(&[]).trusts_tip());
        for wrong in ["7", "7:ab", "-1:00", "TIP", &format!("x:{hash}")] {
            assert!(with(&[wrong]).spec().is_err(), "{wrong}");
        }
    }
}
