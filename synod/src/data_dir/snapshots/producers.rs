//! The state of miners and validators that belongs to a snapshot, although their own files lack it.

use std::path::Path;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synod_api::miner::MinerStatus;
use synod_api::validator::ValidatorStatus;

use super::SNAPSHOTS;
use crate::data_dir::secrets::write_private;

/// Its file in a snapshot's folder.
const FILE: &str = "producers.json";

/// What the block producers continue from after a save or revert; empty at the first start.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct SavedProducers {
    /// The faucet's address that blocks pay.
    pub(crate) payout: Option<String>,
    pub(crate) miners: Vec<MinerStatus>,
    pub(crate) validators: Vec<ValidatorStatus>,
}

impl SavedProducers {
    /// Reads the state of a snapshot; those of releases before 0.5.0 have none.
    pub(crate) fn load(data: &Path, snapshot: &str) -> Result<Self> {
        let path = data.join(SNAPSHOTS).join(snapshot).join(FILE);
        if !path.exists() {
            return Ok(Self::default());
        }
        let reading = || format!("reading {}", path.display());
        let bytes = synod_input::read(&path).with_context(reading)?;
        let mut saved: Value = serde_json::from_slice(&bytes).with_context(reading)?;
        // Up to 0.9.0 these fields were not saved. A validator resumes without them.
        let validators = saved.get_mut("validators").and_then(Value::as_array_mut);
        for validator in validators.into_iter().flatten() {
            if let Some(fields) = validator.as_object_mut() {
                fields.entry("state").or_insert(json!(""));
                fields.entry("key_states").or_insert(json!({}));
            }
        }
        serde_json::from_value(saved).with_context(reading)
    }

    pub(super) fn store(&self, folder: &Path) -> Result<()> {
        write_private(&folder.join(FILE), &serde_json::to_string_pretty(self)?)?;
        Ok(())
    }
}
