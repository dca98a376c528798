//! The descriptions of closed wallets, saved so that the first list after a start reads no database.
//!
//! The file can be deleted at any time. It serves only the list: background work always comes from the databases, so a wrong
//! entry cannot hide a pending payment.

use std::{collections::BTreeMap, fs, io, path::Path};

use serde::{Deserialize, Serialize};
use synod_api::wallet::WalletBody;
use synod_service::atomic_file::{self, Mode};

use super::{Wallets, closed::FileVersion, registry::Registry};

/// The name of the file in the wallet directory.
pub(super) const FILE: &str = ".summaries.json";
/// Fewer closed wallets are listed quickly without the file.
const MIN_WALLETS: usize = 32;

/// The content of the file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Summaries {
    /// Identifies the explorer, where that selects each wallet's database.
    explorer: Option<String>,
    wallets: BTreeMap<String, Summary>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Summary {
    version: FileVersion,
    body: WalletBody,
}

impl Summaries {
    /// Reads the file. One that is missing, damaged or of another explorer has no entries.
    fn load(path: &Path, explorer: Option<String>) -> Self {
        let bytes = synod_input::read(path).unwrap_or_default();
        match serde_json::from_slice::<Self>(&bytes) {
            Ok(saved) if saved.explorer == explorer => saved,
            _ => Self {
                explorer,
                ..Self::default()
            },
        }
    }

    fn save(&self, path: &Path) -> io::Result<()> {
        if self.wallets.len() >= MIN_WALLETS {
            atomic_file::replace(path, &serde_json::to_vec(self)?, Mode::Private)
        } else if path.exists() {
            fs::remove_file(path)
        } else {
            Ok(())
        }
    }
}

impl Wallets {
    /// Returns the saved description of a wallet that this run has not read yet, unless its files have changed.
    pub(super) async fn saved_summary(&self, name: &str) -> Option<WalletBody> {
        let mut registry = self.registry.lock().await;
        if registry.open.contains_key(name) || registry.closed.contains_key(name) {
            return None;
        }
        let saved = self.summaries(&mut registry).wallets.get(name)?;
        (saved.version == self.file_version(name)).then(|| saved.body.clone())
    }

    /// Brings the file up to date. Wallets that this run has not read keep their entries.
    pub(super) async fn save_summaries(&self) -> io::Result<()> {
        let names = self
            .names()
            .await
            .map_err(|error| io::Error::other(error.to_string()))?;
        let mut registry = self.registry.lock().await;
        let mut updated = self.summaries(&mut registry).clone();
        for (name, closed) in &registry.closed {
            let (version, body) = (closed.version, closed.body.clone());
            updated
                .wallets
                .insert(name.clone(), Summary { version, body });
        }
        updated
            .wallets
            .retain(|name, _| names.binary_search(name).is_ok());
        if registry.summaries.as_ref() == Some(&updated) {
            return Ok(());
        }
        drop(registry);
        let path = self.home.dir().join(FILE);
        let saved =
            tokio::task::spawn_blocking(move || updated.save(&path).map(|()| updated)).await??;
        self.registry.lock().await.summaries = Some(saved);
        Ok(())
    }

    fn summaries<'a>(&self, registry: &'a mut Registry) -> &'a Summaries {
        registry.summaries.get_or_insert_with(|| {
            let explorer = self.follows_network.then(|| self.explorer.url_hash());
            Summaries::load(&self.home.dir().join(FILE), explorer)
        })
    }
}
