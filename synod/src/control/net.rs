//! `synod net`: partitions, delays, packet loss and failing requests.

use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;
use synod_api::control::{
    FaultyService, MAX_FAULT_DELAY_MS, MAX_LINK_DELAY_MS, Partition, ServiceFault, SetNodeLink,
};

use super::NetworkArgs;
use super::network::RunningNetwork;
use super::node::listed;
use crate::duration::parse_duration;
use crate::failure::Failure;
use crate::output::CommandOutput;

/// What to do with the connections between nodes.
#[derive(Subcommand)]
pub enum NetCommand {
    /// Partition the network into sides that cannot reach each other.
    Partition(PartitionArgs),
    /// Delay everything that a node sends and receives.
    Delay(DelayArgs),
    /// Drop some of what a node sends and receives; each loss resets the connection.
    Drop(DropArgs),
    /// Make the next request to a path of a service fail; only under `synod up --test`.
    Fail(FailArgs),
    /// Remove all partitions, delays, losses and faults of services.
    Heal(NetworkArgs),
}

/// Arguments of `synod net partition`.
#[derive(Args)]
pub struct PartitionArgs {
    /// The sides, such as node-1,node-2/node-3; unnamed nodes form one more side.
    sides: String,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Arguments of `synod net delay`.
#[derive(Args)]
pub struct DelayArgs {
    /// The node's name, such as node-2.
    node: String,
    /// The delay in each direction, such as 200ms; 0 removes it.
    #[arg(value_parser = parse_delay)]
    delay: u32,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Arguments of `synod net drop`.
#[derive(Args)]
pub struct DropArgs {
    /// The node's name, such as node-2.
    node: String,
    /// The share of messages to drop, such as 5%; 0 removes the loss.
    #[arg(value_parser = parse_share)]
    share: u32,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Arguments of `synod net fail`.
#[derive(Args)]
pub struct FailArgs {
    /// The service; it refuses the request with 503, unless an option names another effect.
    service: Service,
    /// The whole path without a query, such as /v1/wallets/shop/payments.
    #[arg(value_name = "URL_PATH")]
    route: String,
    /// Only a request with this method, such as POST [default: any].
    #[arg(long)]
    method: Option<String>,
    /// Execute the request after this time, such as 2s.
    #[arg(long, value_name = "TIME", value_parser = parse_request_delay)]
    delay: Option<u32>,
    /// Execute the request, and close its connection without a response.
    #[arg(long, conflicts_with = "delay")]
    lose_response: bool,
    #[command(flatten)]
    network: NetworkArgs,
}

/// A service that a test can make fail.
#[derive(Clone, Copy, ValueEnum)]
enum Service {
    Wallet,
    Explorer,
}

/// Reads sides such as `node-1,node-2/node-3`.
pub(crate) fn parse_sides(text: &str) -> Partition {
    let side = |names: &str| names.split(',').map(|it| it.trim().to_owned()).collect();
    Partition {
        sides: text.split('/').map(side).collect(),
    }
}

/// Reads a delay in milliseconds.
pub(crate) fn parse_delay(text: &str) -> Result<u32, String> {
    if text == "0" {
        return Ok(0);
    }
    let delay = u32::try_from(parse_duration(text)?.as_millis());
    let delay = delay.ok().filter(|ms| *ms <= MAX_LINK_DELAY_MS);
    delay.ok_or_else(|| format!("the delay must be at most {MAX_LINK_DELAY_MS}ms"))
}

/// Reads the delay of a request in milliseconds.
fn parse_request_delay(text: &str) -> Result<u32, String> {
    let delay = u32::try_from(parse_duration(text)?.as_millis()).ok();
    let delay = delay.filter(|ms| (1..=MAX_FAULT_DELAY_MS).contains(ms));
    delay.ok_or_else(|| format!("the delay must be 1ms to {}s", MAX_FAULT_DELAY_MS / 1000))
}

/// Parses a percentage.
pub(crate) fn parse_share(text: &str) -> Result<u32, String> {
    let number = text.strip_suffix('%').unwrap_or(text).parse::<u32>();
    let number = number.ok().filter(|percent| *percent <= 100);
    number.ok_or_else(|| "expected a percentage such as 5%, at most 100%".to_owned())
}

/// Changes the connections between nodes, and returns when that is done.
///
/// # Errors
/// No network runs, or it has no such nodes.
pub async fn run(command: &NetCommand) -> Result<CommandOutput, Failure> {
    match command {
        NetCommand::Partition(args) => {
            let network = RunningNetwork::find(&args.network).await?;
            let partition = parse_sides(&args.sides);
            let control = network.services.control()?;
            let parted = control.part(&partition).await;
            listed(&control, parted, "cannot partition the network")
        }
        NetCommand::Delay(args) => {
            let link = SetNodeLink {
                delay_ms: Some(args.delay),
                ..SetNodeLink::default()
            };
            set_link(&args.network, &args.node, link).await
        }
        NetCommand::Drop(args) => {
            let link = SetNodeLink {
                drop_percent: Some(args.share),
                ..SetNodeLink::default()
            };
            set_link(&args.network, &args.node, link).await
        }
        NetCommand::Fail(args) => fail(args).await,
        NetCommand::Heal(network) => {
            let network = RunningNetwork::find(network).await?;
            let control = network.services.control()?;
            listed(&control, control.heal().await, "cannot heal the network")
        }
    }
}

async fn fail(args: &FailArgs) -> Result<CommandOutput, Failure> {
    let service = match args.service {
        Service::Wallet => FaultyService::Wallet,
        Service::Explorer => FaultyService::Explorer,
    };
    let path = &args.route;
    let (mut fault, effect) = match args.delay {
        Some(ms) => (
            ServiceFault::delay(service, path, ms),
            format!("waits {ms} ms"),
        ),
        None if args.lose_response => (
            ServiceFault::lose_response(service, path),
            "is executed, and loses its response".to_owned(),
        ),
        None => (
            ServiceFault::refuse(service, path),
            "is refused with 503".to_owned(),
        ),
    };
    fault.method.clone_from(&args.method);
    let network = RunningNetwork::find(&args.network).await?;
    let added = network.services.control()?.fail(&fault).await;
    added.map_err(|error| Failure::of_request("cannot make the service fail", &error))?;
    let request = args.method.as_deref().unwrap_or("request");
    let text = format!("the next {request} to {path} {effect}");
    Ok(CommandOutput::new(json!(fault), text))
}

async fn set_link(
    args: &NetworkArgs,
    name: &str,
    link: SetNodeLink,
) -> Result<CommandOutput, Failure> {
    let network = RunningNetwork::find(args).await?;
    let control = network.services.control()?;
    let changed = control.set_node_link(name, link).await;
    listed(
        &control,
        changed,
        &format!("cannot change the connections of {name}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_and_percentages_are_parsed_up_to_their_limits() {
        assert_eq!(parse_delay("200ms"), Ok(200));
        assert_eq!([parse_delay("2s"), parse_delay("0")], [Ok(2000), Ok(0)]);
        assert_eq!([parse_share("5%"), parse_share("100")], [Ok(5), Ok(100)]);
        assert!(parse_delay("2001ms").is_err() && parse_delay("fast").is_err());
        assert!(parse_share("101%").is_err() && parse_share("0.1").is_err());
    }
}
