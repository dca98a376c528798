//! Settings of `run` and `signer`: flags, variables `SYNOD_VALIDATOR_...`, a TOML file.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use serde::Deserialize;
use synod_api::{LaterPayout, NODE_PORT, VALIDATOR_PORT};
use synod_service::config::{ConfigError, HttpArguments, HttpSettings, Sources};
use toml::{Table, Value};

use super::DEFAULT_DATA;

/// The settings file and the variables.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Settings {
    /// The address to listen on.
    pub(super) listen: SocketAddr,
    /// The nodes' base URLs, the preferred one first.
    pub(super) nodes: Vec<String>,
    /// Files with the nodes' operator tokens: one for each node, or one for all.
    pub(super) node_token_files: Vec<PathBuf>,
    /// Waits for token files that do not exist yet, instead of exiting.
    pub(super) wait_for_tokens: bool,
    /// The address that sealed blocks pay.
    pub(super) payout: Option<String>,
    /// Another address and the height from which it is paid, written `HEIGHT=ADDRESS`.
    pub(super) payout_from: Option<LaterPayout>,
    /// Slots to watch for doppelgangers before the first signature. By default two epochs or rounds, or until a dpos key has skipped two of its slots.
    pub(super) watch_slots: Option<u64>,
    /// A file with the passphrase of the keys.
    pub(super) passphrase_file: Option<PathBuf>,
    /// The base URL of a remote signer, which then has the keys and their protection.
    pub(super) remote_signer: Option<String>,
    /// A file with the remote signer's token.
    pub(super) remote_signer_token_file: Option<PathBuf>,
    /// The data directory.
    pub(super) data: PathBuf,
    /// The high-water file of the protection database; by default `<data>.high-water`.
    pub(super) high_water: Option<PathBuf>,
    /// Signs even if the protection database is lost or an old copy, which risks slashing.
    pub(super) dangerously_accept_protection_loss: bool,
    /// The settings that all services have.
    #[serde(skip)]
    pub(super) http: HttpSettings,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], VALIDATOR_PORT)),
            nodes: vec![format!("http://127.0.0.1:{NODE_PORT}")],
            node_token_files: Vec::new(),
            wait_for_tokens: false,
            payout: None,
            payout_from: None,
            watch_slots: None,
            passphrase_file: None,
            remote_signer: None,
            remote_signer_token_file: None,
            data: PathBuf::from(DEFAULT_DATA),
            high_water: None,
            dangerously_accept_protection_loss: false,
            http: HttpSettings::default(),
        }
    }
}

/// Flags of `run` and `signer`.
#[derive(Debug, Args)]
struct CommonArguments {
    /// The settings file (TOML); flags and variables SYNOD_VALIDATOR_... override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The data directory, for keys, protection and token
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The high-water file of the protection database [default: DIR.high-water]
    #[arg(long, value_name = "FILE")]
    high_water: Option<PathBuf>,
    /// Where to listen [default: 127.0.0.1:9334]
    #[arg(long, value_name = "ADDR")]
    listen: Option<SocketAddr>,
    /// Read the passphrase of the keys from the first line of this file
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
    /// Sign although the protection database was lost or is an older copy: what was lost can
    /// be signed again, and that is slashed. `key restore` is the safe alternative
    #[arg(long)]
    dangerously_accept_protection_loss: bool,
    #[command(flatten)]
    http: HttpArguments,
}

/// Flags of `run`.
#[derive(Debug, Args)]
pub(super) struct RunArguments {
    /// A node's base URL, the preferred one first; may be given more than once
    /// [default: http://127.0.0.1:9330]
    #[arg(long, value_name = "URL")]
    node: Vec<String>,
    /// A file with a node's operator token: one for each node, or one for all
    #[arg(long, value_name = "FILE")]
    node_token_file: Vec<PathBuf>,
    /// Wait for token files that do not exist yet, instead of exiting
    #[arg(long)]
    wait_for_tokens: bool,
    /// The address that sealed blocks pay
    #[arg(long, value_name = "ADDRESS")]
    payout: Option<String>,
    /// Pay another address from a height on
    #[arg(long, value_name = "HEIGHT=ADDRESS")]
    payout_from: Option<LaterPayout>,
    /// Slots to watch for doppelgangers before the first signature [default: two epochs, or two turns of a dpos key]
    #[arg(long, value_name = "N")]
    watch_slots: Option<u32>,
    /// The base URL of a remote signer, which then has the keys and their protection
    #[arg(long, value_name = "URL", requires = "remote_signer_token_file")]
    remote_signer: Option<String>,
    /// A file with the remote signer's token
    #[arg(long, value_name = "FILE")]
    remote_signer_token_file: Option<PathBuf>,
    #[command(flatten)]
    common: CommonArguments,
}

/// Flags of `signer`.
#[derive(Debug, Args)]
pub(super) struct SignerArguments {
    #[command(flatten)]
    common: CommonArguments,
}

fn text(path: PathBuf) -> Value {
    let name = path.into_os_string().into_string();
    Value::String(name.unwrap_or_else(|raw| raw.to_string_lossy().into_owned()))
}

impl CommonArguments {
    fn load(self, mut flags: Table) -> Result<Settings, ConfigError> {
        let mut set = |name: &str, value: Option<Value>| {
            if let Some(value) = value {
                flags.insert(name.to_owned(), value);
            }
        };
        set("data", self.data.map(text));
        set("high_water", self.high_water.map(text));
        set(
            "listen",
            self.listen.map(|it| Value::String(it.to_string())),
        );
        set("passphrase_file", self.passphrase_file.map(text));
        let accepts = self.dangerously_accept_protection_loss;
        set(
            "dangerously_accept_protection_loss",
            accepts.then_some(Value::Boolean(true)),
        );
        flags.extend(self.http.flags());
        let sources = Sources {
            file: self.config.as_deref(),
            flags,
            ..Sources::default()
        };
        let (own, http, _) = sources
            .with_environment("SYNOD_VALIDATOR_")
            .load_service(&[])?;
        Ok(Settings { http, ..own })
    }
}

impl RunArguments {
    pub(super) fn settings(self) -> Result<Settings, ConfigError> {
        let mut flags = Table::new();
        let nodes: Vec<_> = self.node.into_iter().map(Value::String).collect();
        if !nodes.is_empty() {
            flags.insert("nodes".to_owned(), Value::Array(nodes));
        }
        let tokens: Vec<_> = self.node_token_file.into_iter().map(text).collect();
        if !tokens.is_empty() {
            flags.insert("node_token_files".to_owned(), Value::Array(tokens));
        }
        let others = [
            (
                "wait_for_tokens",
                self.wait_for_tokens.then_some(Value::Boolean(true)),
            ),
            ("payout", self.payout.map(Value::String)),
            (
                "payout_from",
                self.payout_from.map(|it| Value::String(it.to_string())),
            ),
            (
                "watch_slots",
                self.watch_slots.map(|it| Value::Integer(it.into())),
            ),
            ("remote_signer", self.remote_signer.map(Value::String)),
            (
                "remote_signer_token_file",
                self.remote_signer_token_file.map(text),
            ),
        ];
        for (name, value) in others {
            if let Some(value) = value {
                flags.insert(name.to_owned(), value);
            }
        }
        self.common.load(flags)
    }
}

impl SignerArguments {
    pub(super) fn settings(self) -> Result<Settings, ConfigError> {
        self.common.load(Table::new())
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Run {
        #[command(flatten)]
        arguments: RunArguments,
    }

    #[test]
    fn flags_become_settings() {
        let run = Run::parse_from([
            "run",
            "--node=http://127.0.0.1:1",
            "--node=http://127.0.0.1:2",
            "--watch-slots=0",
            "--payout=bcrt1qxyz",
            "--payout-from=1501=bcrt1qabc",
            "--high-water=/elsewhere/mark",
            "--log-format=json",
        ]);
        let settings = run.arguments.settings().expect("valid");
        assert_eq!(settings.nodes, ["http://127.0.0.1:1", "http://127.0.0.1:2"]);
        assert_eq!(settings.watch_slots, Some(0));
        let later = settings.payout_from.expect("given");
        assert_eq!((later.height, later.address.as_str()), (1501, "bcrt1qabc"));
        assert_eq!(settings.high_water, Some(PathBuf::from("/elsewhere/mark")));
        assert_eq!(settings.listen.port(), VALIDATOR_PORT);
        assert!(!settings.dangerously_accept_protection_loss);
    }

    #[test]
    fn a_remote_signer_needs_its_token() {
        let words = ["run", "--remote-signer=http://127.0.0.1:1"];
        assert!(Run::try_parse_from(words).is_err());
    }
}
