//! `synod down`: shuts a network down cleanly.

use std::fs::File;
use std::io::{IsTerminal as _, stderr, stdin};
use std::path::Path;
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::NetworkArgs;
use super::network::{connect, read_endpoints};
use crate::data_dir::delete::{delete_files, move_aside};
use crate::data_dir::ephemeral::{delete_killed, is_ephemeral};
use crate::data_dir::layout::LOCK_FILE;
use crate::data_dir::ownership::has_network;
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// How often the lock of a network that is exiting is tried.
const LOCK_POLL: Duration = Duration::from_millis(5);

/// Arguments of `synod down`.
#[derive(Args)]
pub struct DownArgs {
    /// How long to wait for its services to stop.
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = parse_duration)]
    timeout: Duration,
    /// Also delete the network's files, with its wallets and snapshots; works on a stopped network too.
    ///
    /// For a durable network outside the working directory that --data does not name, it asks on a terminal, and otherwise moves the files aside.
    #[arg(long)]
    delete: bool,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Stops the network, and deletes its files if that is requested.
///
/// # Errors
/// No network is there, it has not ended in time, or a file cannot be deleted.
pub async fn run(args: &DownArgs) -> Result<CommandOutput, Failure> {
    let data = args.network.data_directory()?;
    if !args.delete {
        return stop(&data, args).await;
    }
    let erases = may_erase(&data, &args.network)?;
    let mut report = match stop(&data, args).await {
        Err(failure) if failure.exit() == Exit::NotFound && has_network(&data) => {
            json!({"data": data, "services": []})
        }
        stopped => stopped?.into_data(),
    };
    let (place, mut warning) = (data.display(), None);
    let text = format!("deleted the network in {place}");
    let mut shown = text.clone();
    if !delete_killed(&data)? {
        let _lock = lock(&data, args.timeout).await?;
        if erases {
            delete_files(&data)?;
        } else {
            let aside = move_aside(&data)?;
            report["moved_to"] = json!(aside);
            let aside = aside.display();
            shown = format!("moved the network in {place} to {aside}");
            warning = Some(format!(
                "the network is outside the working directory, so its files were kept in {aside}; with that as --data, `synod up` starts it and `synod down --delete` erases it"
            ));
        }
    }
    report["deleted"] = true.into();
    Ok(CommandOutput::new(report, text)
        .on_terminal(|_| shown)
        .warn(warning))
}

/// Returns whether the user certainly means this network, or loses nothing durable with it.
///
/// # Errors
/// The user was asked, and has declined.
fn may_erase(data: &Path, args: &NetworkArgs) -> Result<bool, Failure> {
    if args.has_data_option() || is_in_working_directory(data) || is_ephemeral(data) {
        return Ok(true);
    }
    if args.json || !stdin().is_terminal() || !stderr().is_terminal() || !has_network(data) {
        return Ok(false);
    }
    let question = format!(
        "The network in {} is outside the working directory.\nDelete it, with the keys of its wallets?",
        data.display()
    );
    synod_wallet::confirm(&question)
        .map_err(|it| Failure::new(Exit::Refused, "not-confirmed", it))?;
    Ok(true)
}

fn is_in_working_directory(data: &Path) -> bool {
    let (Ok(here), Ok(data)) = (Path::new(".").canonicalize(), data.canonicalize()) else {
        return false;
    };
    data.ancestors().take(2).any(|folder| folder == here)
}

/// Locks a network's files once its process has released them.
async fn lock(data: &Path, limit: Duration) -> Result<Option<File>, Failure> {
    let started = Instant::now();
    // Without the file no process has the directory.
    let lock = File::open(data.join(LOCK_FILE)).ok();
    while lock.as_ref().is_some_and(|it| it.try_lock().is_err()) {
        if started.elapsed() >= limit {
            let message = format!(
                "nothing was deleted: a process still uses {}",
                data.display()
            );
            return Err(Failure::new(Exit::Timeout, "timeout", message));
        }
        sleep(LOCK_POLL).await;
    }
    Ok(lock)
}

/// Stops the network's process, waits until it has exited, and reports what was stopped.
///
/// # Errors
/// No network runs, or it has not ended in time.
async fn stop(data: &Path, args: &DownArgs) -> Result<CommandOutput, Failure> {
    let mut process = connect(data).await?;
    // An ephemeral network deletes the file when it ends.
    let endpoints = read_endpoints(data);
    // One that fails has ended by now.
    let _ = process.stop().await;
    let ending = timeout(args.timeout, process.ended()).await;
    let place = data.display();
    if ending.is_err() {
        let id = process
            .id
            .map_or(String::new(), |id| format!(" (process {id})"));
        let message = format!(
            "the network in {place}{id} is still stopping after {:?}",
            args.timeout
        );
        return Err(Failure::new(Exit::Timeout, "timeout", message));
    }
    // A network that was stopped before it was ready for the first time has no such file.
    let Ok(ends) = endpoints else {
        let text = format!("stopped the network in {place}");
        return Ok(CommandOutput::new(
            json!({"data": data, "services": []}),
            text,
        ));
    };
    let nodes = ends.nodes.iter().map(|node| node.name.as_str());
    let miner = ends.miner.iter().map(|_| "miner");
    let others = ends.other_miners.iter().chain(&ends.validators);
    let services: Vec<&str> = nodes
        .chain(miner)
        .chain(others.map(|it| it.name.as_str()))
        .chain(["explorer", "wallet"])
        .collect();
    let text = format!(
        "stopped {} in {place}: {}",
        ends.network,
        services.join(", ")
    );
    let data = json!({"data": data, "network": ends.network, "services": services});
    Ok(CommandOutput::new(data, text)
        .on_terminal(|_| format!("stopped the {} network in {place}", ends.engine)))
}
