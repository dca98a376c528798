//! Where the files are in `DATADIR/regtest`.
//!
//! Core's test framework caches a chain by keeping `chainstate`, and expects no other directory but an empty `wallets`.
//! So the chain is in `chainstate/synod` and wallets are in `wallets/synod`. Earlier releases kept both in `synod`.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use synod_service::DataDir;
use synod_service::atomic_file::{data_directory, private};

/// The locked directories of an instance.
pub(super) struct Layout {
    /// Holds the directories of the node and the explorer.
    pub(super) chain: DataDir,
    wallets: PathBuf,
    /// Whether everything is in `synod`, where the node's token stays valid across restarts.
    is_single: bool,
}

impl Layout {
    pub(super) fn open(regtest: &Path) -> Result<Self> {
        let (single, chain) = (regtest.join("synod"), regtest.join("chainstate/synod"));
        // Core's own directory stays as it is: a new `wallets` would hide those that Core keeps at the top level.
        let belongs_to_core = regtest.join("blocks").exists();
        let is_single = !chain.exists() && (single.exists() || belongs_to_core);
        let (chain, wallets) = if is_single {
            (single.clone(), single)
        } else {
            create_private(&regtest.join("wallets"))?;
            (chain, regtest.join("wallets/synod"))
        };
        let layout = Self {
            chain: DataDir::open(&chain)?,
            wallets,
            is_single,
        };
        layout.remove_identity();
        Ok(layout)
    }

    /// Creates the directory of the wallet service.
    pub(super) fn create_wallets(&self) -> Result<&Path> {
        data_directory::create(&self.wallets)
            .with_context(|| format!("cannot create the directory {}", self.wallets.display()))?;
        Ok(&self.wallets)
    }

    /// Removes what copies of the chain must not share. Each start creates these files again.
    pub(super) fn remove_identity(&self) {
        // Both are missing after a clean shutdown.
        let _ = fs::remove_file(self.chain.join("node/peers.json"));
        if !self.is_single {
            for token in ["node/token", "explorer/token"] {
                let _ = fs::remove_file(self.chain.join(token));
            }
        }
    }
}

fn create_private(path: &Path) -> Result<()> {
    private::create_directory(path)
        .with_context(|| format!("cannot create the directory {}", path.display()))
}
