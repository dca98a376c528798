//! `synod net`: partitions, delays and packet loss.

use clap::{Args, Subcommand};
use synod_api::control::{MAX_LINK_DELAY_MS, Partition, SetNodeLink};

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
    /// Remove all partitions, delays and losses.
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
        NetCommand::Heal(network) => {
            let network = RunningNetwork::find(network).await?;
            let control = network.services.control()?;
            listed(&control, control.heal().await, "cannot heal the network")
        }
    }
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
