//! `synod down`: shuts a network down cleanly.

use std::fs::File;
use std::path::Path;
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::NetworkArgs;
use super::network::{connect, read_endpoints};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;
use crate::up::{LOCK_FILE, delete_files, delete_killed, has_network};

/// How often the lock of a network that is exiting is tried.
const LOCK_POLL: Duration = Duration::from_millis(5);

/// Arguments of `synod down`.
#[derive(Args)]
pub struct DownArgs {
    /// How long to wait for its services to stop.
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = parse_duration)]
    timeout: Duration,
    /// Also delete the network's files, with its wallets and snapshots; works on a stopped network too.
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
    if !args.delete {
        return stop(args).await;
    }
    let data = args.network.data_directory()?;
    let mut report = match stop(args).await {
        Err(failure) if failure.exit() == Exit::NotRunning && has_network(&data) => {
            json!({"data": data, "services": []})
        }
        stopped => stopped?.into_data(),
    };
    delete(&data, args.timeout).await?;
    report["deleted"] = true.into();
    let text = format!("deleted the network in {}", data.display());
    Ok(CommandOutput::new(report, text))
}

/// Deletes a network's files once its process has released them.
async fn delete(data: &Path, limit: Duration) -> Result<(), Failure> {
    if delete_killed(data)? {
        return Ok(());
    }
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
    Ok(delete_files(data)?)
}

/// Stops the network's process, waits until it has exited, and reports what was stopped.
///
/// # Errors
/// No network runs, or it has not ended in time.
async fn stop(args: &DownArgs) -> Result<CommandOutput, Failure> {
    let data = args.network.data_directory()?;
    let mut process = connect(&data).await?;
    // An ephemeral network deletes the file when it ends.
    let endpoints = read_endpoints(&data);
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
    Ok(CommandOutput::new(data, text))
}
