//! What a whole network can be waited for to show, on every node and in the explorer.

use std::time::Duration;

use serde_json::json;
use synod_api::node::{BlockRef, ChainStatus, Topic};
use synod_api::{ClientError, HashHex};
use tokio::time::timeout;

use super::changes::Changes;
use super::network::{NamedNode, RunningNetwork, Services, stopped};
use crate::answer::Answer;
use crate::failure::{Exit, Failure};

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
    /// Waits until the condition holds; asks again only when something has changed.
    ///
    /// # Errors
    /// The time is over, or the network was stopped.
    pub(super) async fn wait(
        &self,
        network: &mut RunningNetwork,
        limit: Duration,
    ) -> Result<Answer, Failure> {
        let RunningNetwork { services, process } = network;
        let mut pending = match self.check(services).await {
            Ok(answer) => return Ok(answer),
            Err(pending) => pending,
        };
        let changes = Changes::follow(services, self.topics());
        let holds = async {
            loop {
                changes.next().await;
                match self.check(services).await {
                    Ok(answer) => return answer,
                    Err(reason) => pending = reason,
                }
            }
        };
        let outcome = tokio::select! {
            outcome = timeout(limit, holds) => outcome,
            () = process.ended() => return Err(stopped(&services.data)),
        };
        outcome.map_err(|_| {
            let message = format!("the time limit has passed: {pending}");
            Failure::new(Exit::Timeout, "timeout", message)
        })
    }

    /// The events that can make the condition hold.
    fn topics(&self) -> &'static [Topic] {
        match self {
            Self::Transaction { .. } => &[Topic::Blocks, Topic::Transactions],
            Self::Final(_) => &[Topic::Finality],
            _ => &[Topic::Blocks],
        }
    }

    async fn check(&self, network: &Services) -> Result<Answer, Pending> {
        let block = match self {
            Self::Transaction {
                txid,
                confirmations,
            } => return check_transaction(network, *txid, *confirmations).await,
            Self::Block(hash) => check_block(network, *hash).await?,
            _ => self.check_tips(network).await?,
        };
        check_explorer(network, block.hash).await?;
        let height = block.height;
        let text = match self {
            Self::Final(_) => format!("block {height} is final on all nodes"),
            _ => format!("all nodes and the explorer are at height {height}"),
        };
        Ok(Answer::new(
            json!({"height": height, "hash": block.hash}),
            text,
        ))
    }

    /// Checks a condition on the tips of all nodes; returns the block that it holds with.
    async fn check_tips(&self, network: &Services) -> Result<BlockRef, Pending> {
        let mut reached = None;
        for node in &network.nodes {
            let chain = node.client.chain().await;
            let chain = chain.map_err(|error| silent(node, &error))?;
            let block = self.reached_block(&chain);
            let first = *reached.get_or_insert(block);
            if block.is_none() || (*self == Self::Synced && block != first) {
                return Err(self.behind(node, &chain));
            }
        }
        reached
            .flatten()
            .ok_or_else(|| "there is no node".to_owned())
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
) -> Result<Answer, Pending> {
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
        None => format!("{txid} is in the mempool of all nodes"),
    };
    let data = json!({
        "txid": txid,
        "confirmations": confirmations,
        "height": block.as_ref().map(|it| it.height),
        "block_hash": block.as_ref().map(|it| it.hash),
    });
    Ok(Answer::new(data, text))
}

/// Checks that the explorer shows a block on the active chain, where it is on this side of a partition.
async fn check_explorer(network: &Services, hash: HashHex) -> Result<(), Pending> {
    if !network.has_explorer {
        return Ok(());
    }
    match network.explorer.has_block(hash).await {
        Ok(true) => Ok(()),
        Err(error) if error.status() != Some(404) => {
            Err(format!("the explorer does not answer: {error}"))
        }
        _ => Err(format!("the explorer does not show block {hash}")),
    }
}

fn silent(node: &NamedNode, error: &ClientError) -> Pending {
    format!("{} does not answer: {error}", node.name)
}

fn unknown(node: &NamedNode, what: &str, error: &ClientError) -> Pending {
    match error.status() {
        Some(404) => format!("{} does not know {what}", node.name),
        _ => silent(node, error),
    }
}
