//! Settings of the service.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::Deserialize;
use synod_api::{EXPLORER_PORT, LIGHTNING_PEER_PORT, LIGHTNING_PORT};
use synod_service::WebOrigin;
use synod_service::config::{ConfigError, Sources};
use synod_service::logging::LogFormat;
use toml::{Table, Value};

/// The data directory where nothing else is said.
pub(crate) const DEFAULT_DATA: &str = ".synod-lightning";

/// The settings file and the variables `SYNOD_LIGHTNING_...`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Settings {
    /// Where REST listens.
    pub(crate) listen: SocketAddr,
    /// Where other Lightning nodes connect.
    pub(crate) peer_listen: SocketAddr,
    /// The explorer's root.
    pub(crate) explorer: String,
    /// The alias announced to other nodes.
    pub(crate) alias: String,
    /// Nodes whose channels can be used before their funding transaction is confirmed, by public key.
    pub(crate) trusted_peers: Vec<String>,
    /// The witness file, which records the channel states that peers have seen; by default beside the data directory.
    pub(crate) witness: Option<PathBuf>,
    /// Whether the witness file is never restored with the directory, so that it proves that the states are the latest.
    pub(crate) trust_witness: bool,
    /// The data directory.
    pub(crate) data: PathBuf,
    /// Accepted host names besides loopback.
    pub(crate) allowed_hosts: Vec<String>,
    /// Origins of web applications that may use all routes, such as `http://localhost:5173`.
    pub(crate) allowed_origins: Vec<WebOrigin>,
    /// The log's level or filter.
    pub(crate) log: String,
    /// The log format.
    pub(crate) log_format: LogFormat,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], LIGHTNING_PORT)),
            peer_listen: SocketAddr::from(([127, 0, 0, 1], LIGHTNING_PEER_PORT)),
            explorer: format!("http://127.0.0.1:{EXPLORER_PORT}"),
            alias: "synod".to_owned(),
            trusted_peers: Vec::new(),
            witness: None,
            trust_witness: false,
            data: PathBuf::from(DEFAULT_DATA),
            allowed_hosts: Vec::new(),
            allowed_origins: Vec::new(),
            log: "info,ldk=warn".to_owned(),
            log_format: LogFormat::Text,
        }
    }
}

impl Settings {
    /// Returns the root of the explorer's Esplora API.
    pub(crate) fn esplora(&self) -> String {
        format!("{}/api", self.explorer.trim_end_matches('/'))
    }

    /// Returns the file that says what was shown to others.
    pub(crate) fn witness_path(&self) -> PathBuf {
        self.witness.clone().unwrap_or_else(|| beside(&self.data))
    }
}

/// Returns `DATA.shown`, beside the data directory: a copy of the directory that is put back leaves it as it is.
fn beside(data: &Path) -> PathBuf {
    let mut name = data.file_name().unwrap_or(data.as_os_str()).to_owned();
    name.push(".shown");
    data.with_file_name(name)
}

/// Options of `synod-lightning run`; flags and variables `SYNOD_LIGHTNING_...` go before the file.
#[derive(Debug, Default, Args)]
pub(crate) struct RunArgs {
    /// The settings file (TOML); flags and variables SYNOD_LIGHTNING_... override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Where to listen for REST [default: 127.0.0.1:9336]
    #[arg(long, value_name = "ADDR")]
    listen: Option<SocketAddr>,
    /// Where other Lightning nodes connect [default: 127.0.0.1:9735]
    #[arg(long, value_name = "ADDR")]
    peer_listen: Option<SocketAddr>,
    /// The explorer's root [default: http://127.0.0.1:9332]
    #[arg(long, value_name = "URL")]
    explorer: Option<String>,
    /// The alias announced to other nodes [default: synod]
    #[arg(long, value_name = "NAME")]
    alias: Option<String>,
    /// A node whose channels can be used before their funding transaction is confirmed; may be given more than once
    #[arg(long, value_name = "NODE_ID")]
    trust_peer: Vec<String>,
    /// The witness file, which records the channel states that peers have seen [default: the data directory's name with .shown, beside it]
    #[arg(long, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// The witness file is never restored with the data directory, so never withhold a close
    #[arg(long)]
    trust_witness: bool,
    /// The data directory is the newest copy: start although it was moved, and broadcast withheld closes
    #[arg(long)]
    pub(crate) trust_state: bool,
    /// Stop when standard input ends, as when the parent process exits
    #[arg(long)]
    pub(crate) stop_with_input: bool,
    /// Another host name to accept; may be given more than once
    #[arg(long, value_name = "HOST")]
    allowed_host: Vec<String>,
    /// Origin of a web application that may use all routes, such as `http://localhost:5173`; may be repeated
    #[arg(long, value_name = "ORIGIN")]
    allowed_origin: Vec<String>,
    /// The log's level or filter; ldk=debug shows what the node's library does [default: info,ldk=warn]
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
    /// The log format: text or json [default: text]
    #[arg(long, value_name = "FORM")]
    log_format: Option<String>,
}

impl RunArgs {
    /// Joins flags, variables and file.
    ///
    /// # Errors
    /// A setting is unknown or has a wrong value.
    pub(crate) fn settings(&self, data: Option<&Path>) -> Result<Settings, ConfigError> {
        let text = |path: &Path| path.to_string_lossy().into_owned();
        let single = [
            ("data", data.map(text)),
            ("listen", self.listen.map(|it| it.to_string())),
            ("peer_listen", self.peer_listen.map(|it| it.to_string())),
            ("explorer", self.explorer.clone()),
            ("alias", self.alias.clone()),
            ("witness", self.witness.as_deref().map(text)),
            ("log", self.log.clone()),
            ("log_format", self.log_format.clone()),
        ];
        let lists = [
            ("trusted_peers", &self.trust_peer),
            ("allowed_hosts", &self.allowed_host),
            ("allowed_origins", &self.allowed_origin),
        ];
        let single = single
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), Value::String(value?))));
        let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
        let lists = lists.map(|(name, list)| {
            let items = list.iter().cloned().map(Value::String).collect();
            (name.to_owned(), Value::Array(items))
        });
        let trust = self
            .trust_witness
            .then(|| ("trust_witness".to_owned(), Value::Boolean(true)));
        let flags: Table = single.chain(lists).chain(trust).collect();
        let sources = Sources {
            file: self.config.as_deref(),
            flags,
            ..Sources::default()
        };
        sources.with_environment("SYNOD_LIGHTNING_").load()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_become_settings() {
        let args = RunArgs {
            peer_listen: Some(SocketAddr::from(([127, 0, 0, 1], 1))),
            trust_peer: vec!["02aa".to_owned(), "03bb".to_owned()],
            ..RunArgs::default()
        };
        let settings = args.settings(Some(Path::new("some/alice"))).expect("valid");
        assert_eq!(settings.peer_listen.port(), 1);
        assert_eq!(settings.listen.port(), LIGHTNING_PORT);
        assert_eq!(settings.trusted_peers, ["02aa", "03bb"]);
        assert_eq!(settings.witness_path(), Path::new("some/alice.shown"));
    }

    #[test]
    fn the_witness_is_never_within_the_directory() {
        for (data, witness) in [
            (".synod-lightning", ".synod-lightning.shown"),
            ("/srv/a/", "/srv/a.shown"),
        ] {
            assert_eq!(beside(Path::new(data)), Path::new(witness));
        }
    }
}
