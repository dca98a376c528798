//! `synod node`: adds, stops, freezes and starts single nodes of a network.

use std::fmt::Write as _;
use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::json;
use synod_api::ControlClient;
use synod_api::control::{NetworkNodes, NodeState, SetNodeState};

use super::NetworkArgs;
use super::condition::Condition;
use super::network::RunningNetwork;
use super::remote::as_reached;
use crate::failure::Failure;
use crate::output::CommandOutput;

/// The timeout for a new node to sync.
const SYNC_LIMIT: Duration = Duration::from_secs(540);

/// What to do with the nodes.
#[derive(Subcommand)]
pub enum NodeCommand {
    /// Show the nodes and their states (the default).
    List(NetworkArgs),
    /// Start one more node, which gets its blocks from the others.
    Add(NetworkArgs),
    /// Stop a node cleanly; it can be restarted with the same port and data.
    Stop(NodeArgs),
    /// Start a stopped node.
    Start(NodeArgs),
    /// Pause a node: it accepts no blocks or transactions, but still serves reads.
    Pause(NodeArgs),
    /// Resume a paused node.
    Resume(NodeArgs),
    /// Stop a node abruptly: open requests get no response. It still closes its files cleanly, since it
    /// is a part of the network's process; for a crash kill that process. A Lightning node does crash.
    Kill(NodeArgs),
    /// Make the explorer follow a node; wallets, the faucet and commands then use its side of a partition.
    Follow(NodeArgs),
}

/// Arguments of the commands for one node.
#[derive(Args)]
pub struct NodeArgs {
    /// The node's name, such as node-2 or lightning-2.
    name: String,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Shows the nodes, or changes what one does and returns when it is done.
///
/// # Errors
/// No network runs, it has no such node, or the node does not come up.
pub async fn run(command: &NodeCommand) -> Result<CommandOutput, Failure> {
    let (args, state, at_once) = match command {
        NodeCommand::List(network) => {
            let network = RunningNetwork::find(network).await?;
            let control = network.services.control()?;
            let nodes = control.nodes().await;
            return listed(&control, nodes, "the nodes cannot be listed");
        }
        NodeCommand::Add(network) => {
            let network = RunningNetwork::find(network).await?;
            let control = network.services.control()?;
            let nodes = control.add_node().await;
            return listed(&control, nodes, "the new node is not ready");
        }
        NodeCommand::Follow(args) => return follow(args).await,
        NodeCommand::Stop(args) => (args, NodeState::Stopped, false),
        NodeCommand::Kill(args) => (args, NodeState::Stopped, true),
        NodeCommand::Pause(args) => (args, NodeState::Paused, false),
        NodeCommand::Start(args) | NodeCommand::Resume(args) => (args, NodeState::Running, false),
    };
    let network = RunningNetwork::find(&args.network).await?;
    let wanted = SetNodeState { state, at_once };
    let control = network.services.control()?;
    let nodes = control.set_node_state(&args.name, wanted).await;
    listed(&control, nodes, &format!("{} was not changed", args.name))
}

async fn follow(args: &NodeArgs) -> Result<CommandOutput, Failure> {
    let network = RunningNetwork::find(&args.network).await?;
    let followed = network
        .services
        .control()?
        .follow_node(&args.name)
        .await
        .map_err(|error| Failure::of_request("cannot move the explorer", &error))?;
    let text = format!("the explorer follows {}", followed.node);
    Ok(CommandOutput::new(json!(followed), text))
}

/// Waits until all nodes have a chain as long as that of the first one is now.
///
/// # Errors
/// It takes too long, or the network was stopped.
pub(crate) async fn wait_for_chain(network: &NetworkArgs) -> Result<(), Failure> {
    let mut network = RunningNetwork::find(network).await?;
    let chain = network.services.first_node()?.chain().await;
    let chain = chain.map_err(|error| Failure::of_request("the chain cannot be read", &error))?;
    let reached = Condition::Height(chain.height);
    reached.wait(&mut network, SYNC_LIMIT).await.map(drop)
}

/// Formats the network's response.
pub(super) fn listed(
    control: &ControlClient,
    nodes: Result<NetworkNodes, synod_api::ClientError>,
    what: &str,
) -> Result<CommandOutput, Failure> {
    let nodes = nodes.map_err(|error| Failure::of_request(what, &error))?;
    let nodes = as_reached(nodes, control);
    let is_parted = nodes.nodes.iter().any(|it| it.side != nodes.nodes[0].side);
    let mut text = String::new();
    for node in &nodes.nodes {
        let state = match node.state {
            NodeState::Running => "running",
            NodeState::Paused => "paused",
            NodeState::Stopped => "stopped",
        };
        // Writing to a string does not fail.
        let _ = write!(text, "{}  {}  {state}", node.name, node.url);
        if is_parted {
            let _ = write!(text, ", side {}", node.side + 1);
        }
        if node.delay_ms > 0 {
            let _ = write!(text, ", {} ms late", node.delay_ms);
        }
        if node.drop_percent > 0 {
            let _ = write!(text, ", {} % lost", node.drop_percent);
        }
        text.push('\n');
    }
    Ok(CommandOutput::new(json!(nodes), text))
}
