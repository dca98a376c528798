//! The state of miners and validators that belongs to a snapshot, although their own files lack it.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use synod_api::miner::MinerStatus;
use synod_api::validator::ValidatorStatus;
use synod_api::{MinerClient, ValidatorClient};

use super::SNAPSHOTS;
use crate::up::secrets::write_private;
use crate::up::services::Services;

/// Its file in a snapshot's folder.
const FILE: &str = "producers.json";

/// What the block producers continue from after a save or revert; empty at the first start.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(in crate::up) struct SavedProducers {
    /// The faucet's address that blocks pay.
    pub(in crate::up) payout: Option<String>,
    pub(in crate::up) miners: Vec<MinerStatus>,
    pub(in crate::up) validators: Vec<ValidatorStatus>,
}

impl SavedProducers {
    /// Reads the state of running services.
    pub(in crate::up) async fn of(services: &Services) -> Result<Self> {
        let mut saved = Self {
            payout: Some(services.payout.address.clone()),
            ..Self::default()
        };
        for miner in &services.miners {
            let client = MinerClient::new(&miner.url)?.with_token(&miner.token)?;
            saved.miners.push(client.status().await?);
        }
        for validator in &services.validators {
            let client = ValidatorClient::new(&validator.url)?.with_token(&validator.token)?;
            saved.validators.push(client.status().await?);
        }
        Ok(saved)
    }

    /// Reads the state of a snapshot; those of releases before 0.5.0 have none.
    pub(in crate::up) fn load(data: &Path, snapshot: &str) -> Result<Self> {
        let path = data.join(SNAPSHOTS).join(snapshot).join(FILE);
        if !path.exists() {
            return Ok(Self::default());
        }
        let reading = || format!("reading {}", path.display());
        serde_json::from_slice(&fs::read(&path).with_context(reading)?).with_context(reading)
    }

    pub(super) fn store(&self, folder: &Path) -> Result<()> {
        write_private(&folder.join(FILE), &serde_json::to_string_pretty(self)?)?;
        Ok(())
    }
}
