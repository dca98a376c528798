//! `synod down`: shuts a network down cleanly.

use std::time::Duration;

use clap::Args;
use serde_json::json;
use tokio::time::timeout;

use super::NetworkArgs;
use super::network::{connect, read_endpoints};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod down`.
#[derive(Args)]
pub struct DownArgs {
    /// How long to wait for its services to stop.
    #[arg(long, value_name = "TIME", default_value = "2m", value_parser = parse_duration)]
    timeout: Duration,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Stops the network's process, waits until it has exited, and reports what was stopped.
///
/// # Errors
/// No network runs, or it has not ended in time.
pub async fn run(args: &DownArgs) -> Result<CommandOutput, Failure> {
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
