//! Conditions that commands wait for, checked on every node and in the explorer.

use std::time::Duration;

use serde_json::{Value, json};
use synod_api::node::{BlockRef, ChainStatus, Topic};
use synod_api::{ClientError, HashHex};
use tokio::time::{Instant, MissedTickBehavior, interval_at, timeout};

use super::changes::Changes;
use super::network::{NamedNode, RunningNetwork, Services, stopped};
use super::obstacle;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// How often a wait reads the states of the nodes again and looks for an obstacle.
const REVIEW_INTERVAL: Duration = Duration::from_secs(2);

/// A state of the whole network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Condition {
    /// The chain has at least this height.
    Height(u32),
    /// All have the same tip.
    Synced,
    /// The chain is final at least up to this height.
    Final(u32),
    /// A block is on the active chain.
    Block(HashHex),
    /// A transaction has at least so many confirmations; 0 is enough in the mempool.
    Transaction { txid: HashHex, confirmations: u32 },
}

/// Why a condition does not hold yet, as a sentence without its full stop.
type Pending = String;

impl Condition {
    /// Waits until the condition holds on the nodes that run and reach each other, which may change meanwhile.
    ///
    /// # Errors
    /// The timeout has passed, no node runs, or the network was stopped.
    pub(super) async fn wait(
        &self,
        network: &mut RunningNetwork,
        limit: Duration,
    ) -> Result<CommandOutput, Failure> {
        let RunningNetwork {
            services,
            process,
            args,
        } = network;
        services.first_node()?;
        let mut pending = match self.check(services).await {
            Ok(output) => return Ok(output),
            Err(pending) => pending,
        };
        let changes = Changes::follow(services, self.topics());
        let holds = async {
            let mut review = interval_at(Instant::now() + REVIEW_INTERVAL, REVIEW_INTERVAL);
            review.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let mut noted = None;
            loop {
                let is_review = tokio::select! {
                    () = changes.next() => false,
                    _ = review.tick() => true,
                };
                // A network that has ended is reported below.
                if is_review && services.refresh_states().await.is_ok() {
                    services.first_node()?;
                }
                match self.check(services).await {
                    Ok(output) => return Ok(output),
                    Err(reason) => pending = reason,
                }
                if is_review
                    && let Some(obstacle) = self.obstacle(services).await
                    && noted.as_ref() != Some(&obstacle)
                {
                    args.note(&format!("still waiting: {obstacle}"));
                    noted = Some(obstacle);
                }
            }
        };
        let outcome = tokio::select! {
            outcome = timeout(limit, holds) => outcome,
            () = process.ended() => return Err(stopped(&services.place)),
        };
        if let Ok(outcome) = outcome {
            return outcome;
        }
        let message = format!("the time limit has passed: {pending}");
        let failure = Failure::new(Exit::Timeout, "timeout", message);
        Err(match self.obstacle(services).await {
            Some(obstacle) => failure.hint(obstacle),
            None => failure,
        })
    }

    /// Returns what keeps the condition from holding until the user does something.
    async fn obstacle(&self, network: &Services) -> Option<String> {
        match self {
            Self::Block(_)
            | Self::Transaction {
                confirmations: 0, ..
            } => None,
            Self::Synced => obstacle::to_sync(network).await,
            Self::Final(_) => obstacle::to_finality(network).await,
            Self::Height(_) => obstacle::to_blocks(network).await,
            Self::Transaction { txid, .. } => obstacle::to_confirmation(network, *txid).await,
        }
    }

    /// The events that can make the condition hold.
    fn topics(&self) -> &'static [Topic] {
        match self {
            Self::Transaction { .. } => &[Topic::Blocks, Topic::Transactions],
            Self::Final(_) => &[Topic::Finality],
            _ => &[Topic::Blocks],
        }
    }

    async fn check(&self, network: &Services) -> Result<CommandOutput, Pending> {
        let block = match self {
            Self::Transaction {
                txid,
                confirmations,
            } => return check_transaction(network, *txid, *confirmations).await,
            Self::Block(hash) => check_block(network, *hash).await?,
            _ => self.check_tips(network).await?,
        };
        check_explorer(network, block.hash).await?;
        let (height, nodes) = (block.height, names(network));
        let text = match self {
            Self::Final(_) => format!("block {height} is final on {nodes}"),
            _ if network.has_explorer => format!("{nodes} and the explorer are at height {height}"),
            _ => format!("the chain of {nodes} is at height {height}"),
        };
        let data = json!({"height": height, "hash": block.hash});
        Ok(to_output(network, data, text))
    }

    /// Checks a condition on the tips of all nodes; returns the lowest block that it holds with.
    async fn check_tips(&self, network: &Services) -> Result<BlockRef, Pending> {
        let mut lowest: Option<BlockRef> = None;
        for node in &network.nodes {
            let chain = node.client.chain().await;
            let chain = chain.map_err(|error| silent(node, &error))?;
            let block = self.reached_block(&chain);
            let block = block.filter(|it| *self != Self::Synced || *it == lowest.unwrap_or(*it));
            let block = block.ok_or_else(|| self.behind(node, &chain))?;
            if lowest.is_none_or(|it| block.height < it.height) {
                lowest = Some(block);
            }
        }
        lowest.ok_or_else(|| "no node is running".to_owned())
    }

    /// Returns the block with which a chain fulfils the condition, if it does.
    fn reached_block(&self, chain: &ChainStatus) -> Option<BlockRef> {
        let tip = BlockRef {
            height: chain.height,
            hash: chain.best_block_hash,
        };
        match self {
            Self::Height(height) => Some(tip).filter(|tip| tip.height >= *height),
            Self::Final(height) => chain.finalized.filter(|it| it.height >= *height),
            _ => Some(tip),
        }
    }

    fn behind(&self, node: &NamedNode, chain: &ChainStatus) -> Pending {
        let (name, height) = (&node.name, chain.height);
        match (self, chain.finalized) {
            (Self::Final(_), Some(last)) => {
                format!("the last final block of {name} is {}", last.height)
            }
            (Self::Final(_), None) => format!("{name} has no final block"),
            (Self::Synced, _) => format!("{name} is at height {height}, on another block"),
            _ => format!("{name} is at height {height}"),
        }
    }
}

async fn check_block(network: &Services, hash: HashHex) -> Result<BlockRef, Pending> {
    let mut height = 0;
    for node in &network.nodes {
        let header = match node.client.block(hash).await {
            Ok(block) => block.header,
            Err(error) => return Err(unknown(node, &format!("block {hash}"), &error)),
        };
        if header.confirmations == 0 {
            let name = &node.name;
            return Err(format!("block {hash} is not on the chain of {name}"));
        }
        height = header.height;
    }
    Ok(BlockRef { height, hash })
}

async fn check_transaction(
    network: &Services,
    txid: HashHex,
    wanted: u32,
) -> Result<CommandOutput, Pending> {
    let (mut confirmations, mut block) = (u32::MAX, None);
    for node in &network.nodes {
        let found = node.client.transaction(txid).await;
        let found = found.map_err(|error| unknown(node, &format!("transaction {txid}"), &error))?;
        if found.confirmations < wanted {
            let (name, count) = (&node.name, found.confirmations);
            return Err(format!("{txid} has {count} confirmations on {name}"));
        }
        confirmations = confirmations.min(found.confirmations);
        // Where miners have tied, each node has its own block, and the explorer that of the first.
        block = block.or(found.block);
    }
    if let Some(block) = &block {
        check_explorer(network, block.hash).await?;
    }
    let text = match &block {
        Some(block) => format!(
            "{txid} is in block {}, confirmations: {confirmations}",
            block.height
        ),
        None => format!("{txid} is in the mempool of {}", names(network)),
    };
    let data = json!({
        "txid": txid,
        "confirmations": confirmations,
        "height": block.as_ref().map(|it| it.height),
        "block_hash": block.as_ref().map(|it| it.hash),
    });
    Ok(to_output(network, data, text))
}

/// Names the nodes that were waited for.
fn names(network: &Services) -> String {
    if network.nodes.len() == network.all_nodes.len() {
        return "all nodes".to_owned();
    }
    let names: Vec<&str> = network.nodes.iter().map(|it| it.name.as_str()).collect();
    names.join(", ")
}

/// Adds the skipped services to a result. They come first: scripts read the height from the end of the line.
fn to_output(network: &Services, mut data: Value, text: String) -> CommandOutput {
    let left_out = network.left_out();
    if left_out.is_empty() {
        return CommandOutput::new(data, text);
    }
    data["left_out"] = left_out.iter().map(|(name, _)| *name).collect();
    let reasons = left_out.iter().map(|(name, why)| format!("{name} ({why})"));
    let reasons = reasons.collect::<Vec<_>>().join(", ");
    CommandOutput::new(data, format!("left out: {reasons}; {text}"))
}

/// Checks that the explorer shows a block on the active chain, where it is on this side of a partition and follows its node.
async fn check_explorer(network: &Services, hash: HashHex) -> Result<(), Pending> {
    if !network.has_explorer {
        return Ok(());
    }
    match network.explorer.has_block(hash).await {
        Ok(true) => Ok(()),
        Err(error) if error.status() != Some(404) => {
            Err(format!("the explorer does not respond: {error}"))
        }
        _ if network.explorer_keeps_chain().await => Ok(()),
        _ => Err(format!("the explorer does not show block {hash}")),
    }
}

fn silent(node: &NamedNode, error: &ClientError) -> Pending {
    format!("{} does not respond: {error}", node.name)
}

fn unknown(node: &NamedNode, what: &str, error: &ClientError) -> Pending {
    match error.status() {
        Some(404) => format!("{} has not seen {what}", node.name),
        _ => silent(node, error),
    }
}
