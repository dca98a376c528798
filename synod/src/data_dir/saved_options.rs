//! The file with the options of a network's last start.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use synod_api::file;

use super::layout::OPTIONS_FILE;
use super::secrets::write_private;

/// The newest version of the file that this build supports.
pub(crate) const VERSION: u64 = 1;

/// The content of the file. What the chain spec, the seed and the clock's file record is not repeated here.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    pub(crate) version: u64,
    pub(crate) nodes: Option<u16>,
    pub(crate) miners: Option<u16>,
    pub(crate) lightning: Option<u16>,
    pub(crate) ports: Option<Ports>,
    pub(crate) compat: Option<Compat>,
    pub(crate) mine: Option<Mine>,
    pub(crate) block_time_ms: Option<u64>,
    pub(crate) threads: Option<u16>,
    pub(crate) full_speed: bool,
    pub(crate) labels: Option<PathBuf>,
}

/// When miners make blocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mine {
    /// Continuously under real proof of work; otherwise for each new transaction, and once per block time.
    Auto,
    /// One block per block time, regardless of the mempool.
    Interval,
    /// Only while the mempool has a transaction.
    OnTx,
    /// Only by `synod mine`.
    Manual,
}

/// Another program whose scripts shall work with the network.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Compat {
    /// Its ports, its RPC login, its faucet, and a block for each payment that is sent.
    Nigiri,
    /// None; clears the setting of an earlier start.
    None,
}

/// How ports are chosen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ports {
    /// The default ports, from 9330 on.
    Default,
    /// The ports of the last start if they are free, otherwise any free ports.
    Auto,
}

/// Returns whether a network was last started with `--mine manual`.
///
/// # Errors
/// The file cannot be read.
pub(crate) fn is_manual(data: &Path) -> Result<bool> {
    Ok(read(data)?.mine == Some(Mine::Manual))
}

/// Reads the options of the last start; the defaults if there was none.
///
/// # Errors
/// The file cannot be read, is damaged, or is of a newer program.
pub(crate) fn read(data: &Path) -> Result<Options> {
    let path = data.join(OPTIONS_FILE);
    let name = path.display().to_string();
    match synod_input::read_text(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Options::default()),
        text => file::parse(&name, &text.context(name.clone())?, VERSION).map_err(|error| {
            anyhow::anyhow!(
                "{error}; without the file, the network starts with the options that are given"
            )
        }),
    }
}

/// Replaces the saved options.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn write(data: &Path, options: &Options) -> Result<()> {
    let text = serde_json::to_string_pretty(options)?;
    write_private(&data.join(OPTIONS_FILE), &text)
}
