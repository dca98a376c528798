//! The configuration of a node from its file, the environment and the command line.

use std::path::Path;

use anyhow::Result;
use synod_service::atomic_file::data_directory::check_user;
use synod_service::config::{Origin, Origins, Sources};
use toml::{Table, Value};

use super::arguments::NodeArgs;
use crate::{NodeConfig, RouteLimits, tools};

impl NodeArgs {
    /// Loads the configuration for a tool. Where no network is named, it is that of the data
    /// directory.
    pub(super) async fn load(self) -> Result<NodeConfig> {
        let (mut config, origins) = self.load_with_origins(Table::new())?;
        prepare(&config, &origins)?;
        if origins.of("network") == Origin::Default {
            config.stored_network = tools::network::of_directory(&config.data).await?;
        }
        Ok(config)
    }

    /// As [`Self::load`], for a tool that may create files in the data directory.
    pub(super) async fn load_to_write(self) -> Result<NodeConfig> {
        let config = self.load().await?;
        check_user(&config.data)?;
        Ok(config)
    }

    /// As [`Self::load`], for a tool that creates files in the data directory only to recover from a crash or a restore.
    pub(super) async fn load_to_read(self) -> Result<NodeConfig> {
        let config = self.load().await?;
        if !synod_sqlite::was_closed(&config.data) {
            check_user(&config.data)?;
        }
        Ok(config)
    }

    /// Loads the configuration and where each setting comes from.
    pub(super) fn load_with_origins(self, mut flags: Table) -> Result<(NodeConfig, Origins)> {
        let file = self.config.clone();
        self.write_into(&mut flags);
        let sources = Sources {
            file: file.as_deref(),
            flags,
            ..Sources::default()
        };
        let (mut config, http, origins) = sources
            .with_environment("SYNOD_NODE_")
            .load_service::<NodeConfig>(&RouteLimits::KEYS)?;
        config.limits.reads = http.limits.requests.unwrap_or(config.limits.reads);
        config.http = http;
        Ok((config, origins))
    }

    /// Writes the arguments that were given into a table of settings.
    fn write_into(self, flags: &mut Table) {
        let text = |it: &dyn ToString| Value::String(it.to_string());
        let switch = |is_set: bool| is_set.then_some(Value::Boolean(true));
        let data = self.data.map(|it| it.to_string_lossy().into_owned());
        flags.extend(self.listener.flags());
        let settings = [
            ("data", data.map(Value::String)),
            ("network", self.network.map(Value::String)),
            ("activation", list(self.activation)),
            ("listen", self.listen.map(|it| text(&it))),
            ("peer_listen", self.peer_listen.map(|it| text(&it))),
            ("tls_cert", self.tls_cert.as_deref().map(path)),
            ("tls_key", self.tls_key.as_deref().map(path)),
            ("tls_ca", self.tls_ca.as_deref().map(path)),
            ("announce", self.announce.map(Value::String)),
            ("peer", list(self.peer)),
            ("member", list(self.member)),
            ("payout", self.payout.map(payout)),
            ("allow_private", switch(self.allow_private)),
            ("trust_checkpoint", list(self.trust_checkpoint)),
            ("dev", switch(self.dev)),
            ("no_batch_verify", switch(self.no_batch_verify)),
            ("threads", self.threads.map(|it| Value::Integer(it.into()))),
        ];
        for (name, value) in settings {
            if let Some(value) = value {
                flags.insert(name.to_owned(), value);
            }
        }
    }
}

/// Checks the chain spec, and applies the settings of the process.
pub(super) fn prepare(config: &NodeConfig, origins: &Origins) -> Result<()> {
    let checked = config.check_spec();
    checked.map_err(|(name, error)| origins.refuse(name, &format!("{error:#}")))?;
    if config.no_batch_verify {
        // The switch is process-wide, so the program sets it and not the service.
        synod_sigcheck::disable_batch_verifier();
        tracing::info!("batch verification is disabled; libsecp256k1 verifies every signature");
    }
    Ok(())
}

fn path(path: &Path) -> Value {
    Value::String(path.to_string_lossy().into_owned())
}

fn payout(address: String) -> Value {
    let address = ("address".to_owned(), Value::String(address));
    Value::Table(Table::from_iter([address]))
}

fn list(items: Vec<String>) -> Option<Value> {
    let values = items.into_iter().map(Value::String).collect::<Vec<_>>();
    (!values.is_empty()).then_some(Value::Array(values))
}
