//! The settings of `synod-wallet serve` from its configuration file and the environment.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use serde::Deserialize;
use synod_service::config::{ConfigError, HttpArguments, HttpSettings, Sources};

/// Unknown variables with this prefix are refused, so it differs from that of the other wallet commands.
const PREFIX: &str = "SYNOD_WALLET_SERVE_";

/// The settings that command-line options override.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    /// The address to listen on; 127.0.0.1:9333 by default.
    pub listen: Option<SocketAddr>,
    /// The wallet directory.
    pub dir: Option<PathBuf>,
    /// The directory of the token file; the wallet directory by default.
    pub data: Option<PathBuf>,
    /// The URL of the explorer's Esplora API, or several in the order of preference: a list, or with commas.
    #[serde(deserialize_with = "synod_service::upstreams::deserialize_urls")]
    pub explorer: Option<String>,
    /// A table of the wallets that are unlocked at the start: `NAME = "PASSWORD_FILE"`.
    pub unlock: BTreeMap<String, PathBuf>,
    /// The number of wallets to keep open.
    pub keep_open: Option<usize>,
    /// For tests of expiries and daily limits: a file with seconds that are added to the system's time at each reading.
    pub clock_offset_file: Option<PathBuf>,
    /// The settings that all services have.
    #[serde(skip)]
    pub http: HttpSettings,
}

impl Settings {
    /// Reads the options, and below them the variables and a TOML file.
    ///
    /// # Errors
    /// When the file cannot be read, a name is unknown, or a value has the wrong type.
    pub fn load(file: Option<&Path>, options: &HttpArguments) -> Result<Self, ConfigError> {
        let sources = Sources {
            file,
            flags: options.flags(),
            ..Sources::default()
        };
        let (own, http, _) = sources.with_environment(PREFIX).load_service(&[])?;
        Ok(Self { http, ..own })
    }
}
