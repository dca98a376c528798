//! The options of `synod up` that are saved for later starts of a network, until they are overridden.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use super::args::UpArgs;
use crate::data_dir::saved_options::{self, Options, VERSION};
use crate::up::network::Network;

/// Completes the arguments by the options of the last start.
///
/// # Errors
/// The file cannot be read, is damaged, or is of a newer program.
pub(in crate::up) fn restore(args: &mut UpArgs, data: &Path) -> Result<()> {
    let last = saved_options::read(data)?;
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
pub(in crate::up) fn save(args: &UpArgs, network: &Network, data: &Path) -> Result<()> {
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
    saved_options::write(data, &options)
}
