//! The options of `synod up` that are saved for later starts of a network, until they are overridden.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use synod_api::file;

use super::args::{Compat, Mine, Ports, UpArgs};
use super::network::Network;
use super::secrets::write_private;

/// The file in the data directory.
pub(super) const OPTIONS_FILE: &str = "options.json";
/// The newest version of the file that this build supports.
const VERSION: u64 = 1;

/// The content of the file. What the chain spec, the seed and the clock's file record is not repeated here.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    version: u64,
    nodes: Option<u16>,
    miners: Option<u16>,
    lightning: Option<u16>,
    ports: Option<Ports>,
    compat: Option<Compat>,
    mine: Option<Mine>,
    block_time_ms: Option<u64>,
    threads: Option<u16>,
    full_speed: bool,
    labels: Option<PathBuf>,
}

/// Completes the arguments by the options of the last start.
///
/// # Errors
/// The file cannot be read, is damaged, or is of a newer program.
pub(super) fn restore(args: &mut UpArgs, data: &Path) -> Result<()> {
    let last = read(&data.join(OPTIONS_FILE))?;
    args.given_mining = args.mining_settings();
    // `--block-time` and `--compat` imply a policy, which replaces the remembered one.
    if args.given_mining.policy.is_none() {
        args.mine = last.mine;
    }
    if args.given_mining.block_time_ms.is_none() {
        args.block_time = last.block_time_ms.map(Duration::from_millis);
    }
    args.nodes = args.nodes.or(last.nodes);
    args.miners = args.miners.or(last.miners);
    args.lightning = args.lightning.or(last.lightning);
    args.ports = args.ports.or(last.ports);
    args.compat = args.compat.or(last.compat);
    args.threads = args.threads.or(last.threads);
    args.full_speed |= last.full_speed && !args.no_full_speed;
    // Deleting the file is the way to do without labels again.
    args.labels = args.labels.take().or(last.labels.filter(|it| it.exists()));
    Ok(())
}

/// Saves the options with which a network is running.
///
/// # Errors
/// The file cannot be written.
pub(super) fn save(args: &UpArgs, network: &Network, data: &Path) -> Result<()> {
    let labels = args.labels.as_deref().map(std::path::absolute);
    let options = Options {
        version: VERSION,
        nodes: Some(network.nodes),
        miners: args.miners,
        lightning: args.lightning,
        ports: args.ports,
        compat: args.compat,
        mine: args.mine,
        block_time_ms: args
            .block_time
            .and_then(|it| it.as_millis().try_into().ok()),
        threads: args.threads,
        full_speed: args.full_speed,
        // JSON cannot hold a path that is not UTF-8.
        labels: labels.transpose()?.filter(|it| it.to_str().is_some()),
    };
    let text = serde_json::to_string_pretty(&options)?;
    write_private(&data.join(OPTIONS_FILE), &text)
}

/// Returns whether a network was last started with `--mine manual`.
///
/// # Errors
/// The file cannot be read.
pub(crate) fn is_manual(data: &Path) -> Result<bool> {
    Ok(read(&data.join(OPTIONS_FILE))?.mine == Some(Mine::Manual))
}

fn read(path: &Path) -> Result<Options> {
    let name = path.display().to_string();
    match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Options::default()),
        text => file::parse(&name, &text.context(name.clone())?, VERSION).map_err(|error| {
            anyhow::anyhow!(
                "{error}; without the file, the network starts with the options that are given"
            )
        }),
    }
}
