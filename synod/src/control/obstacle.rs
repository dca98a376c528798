//! Why a network will not produce the block that a command waits for, and what the user can do about it.

use synod_api::control::NodeState;
use synod_api::miner::MiningPolicy;
use synod_api::{HashHex, MinerClient};

use super::network::Services;
use super::{produce, quorum};
use crate::data_dir::saved_options;
use crate::failure::{Exit, Failure};

/// The block time above which a user is better off mining than waiting, in milliseconds.
const LONG_BLOCK_TIME_MS: u64 = 30_000;

/// Returns what keeps the next block from being produced soon, with the remedy.
pub(super) async fn to_blocks(network: &Services) -> Option<String> {
    if let Err(failure) = quorum::check(network).await {
        return Some(failure.to_string());
    }
    let Some(miner) = &network.endpoints.miner else {
        let advice =
            "blocks are made only on request (--mine manual); run `synod mine` in another terminal";
        return is_manual(network).await.then(|| advice.to_owned());
    };
    let miner = MinerClient::new(&miner.url).ok()?;
    let status = miner.status().await.ok()?;
    let reason = match status.policy {
        _ if !status.running => {
            let root = miner.root();
            return Some(format!(
                "the miner is stopped; start it with POST {root}/v1/start"
            ));
        }
        MiningPolicy::Manual => "blocks are mined only on request (--mine manual)".to_owned(),
        MiningPolicy::OnTx if has_empty_mempool(network).await => {
            "blocks are mined only while a payment is unconfirmed (--mine on-tx)".to_owned()
        }
        MiningPolicy::Interval if status.block_time_ms > LONG_BLOCK_TIME_MS => {
            format!("a block is mined every {} s", status.block_time_ms / 1000)
        }
        _ => return None,
    };
    Some(format!("{reason}; run `synod mine` in another terminal"))
}

/// Returns what keeps a transaction from confirming. More blocks do not help one that was replaced.
pub(super) async fn to_confirmation(network: &Services, txid: HashHex) -> Option<String> {
    match network.replaced_by(txid).await {
        Some(other) => Some(format!("it was replaced by {other}")),
        None => to_blocks(network).await,
    }
}

/// Refuses to run slots on a side of a partition without validators: there, validator N uses only node N.
///
/// # Errors
/// No validator uses one of the addressed nodes.
pub(super) fn check_validators(network: &Services) -> Result<(), Failure> {
    let mut used = network
        .all_nodes
        .iter()
        .take(network.endpoints.validators.len());
    let has_validator = used.any(|used| network.nodes.iter().any(|node| node.name == used.name));
    if has_validator || !network.is_partitioned() {
        return Ok(());
    }
    let message = "no validator is on this side of the partition";
    Err(Failure::new(Exit::Refused, produce::NOT_SEALED, message).hint(network.remedy()))
}

/// Returns what keeps the nodes from settling on one tip: only a further block decides between branches of equal work.
pub(super) async fn to_sync(network: &Services) -> Option<String> {
    let first = network.first_node().ok()?.chain().await.ok()?;
    for node in &network.nodes {
        let other = node.client.chain().await.ok()?;
        if other.chainwork == first.chainwork && other.best_block_hash != first.best_block_hash {
            let obstacle = to_blocks(network).await?;
            return Some(format!("two branches have equal work, and {obstacle}"));
        }
    }
    None
}

/// Returns what may keep blocks from becoming final, with the remedy.
pub(super) async fn to_finality(network: &Services) -> Option<String> {
    let mut nodes = network.all_nodes.iter();
    // A stopped node alone is no obstacle: its validators use another one.
    let reason = if network.has_members() || is_manual(network).await {
        return to_blocks(network).await;
    } else if network.is_partitioned() {
        "the network is partitioned, and finality needs more than two thirds of the validators on one side"
    } else if nodes.any(|it| it.state == NodeState::Paused) {
        "validators miss slots while they wait for a paused node"
    } else {
        return None;
    };
    Some(format!("{reason}; {}", network.remedy()))
}

/// Returns whether blocks are only made on request.
pub(super) async fn is_manual(network: &Services) -> bool {
    let Some(miner) = &network.endpoints.miner else {
        let data = network.place.directory();
        return data.is_ok_and(|it| saved_options::is_manual(it).unwrap_or(false));
    };
    let Ok(miner) = MinerClient::new(&miner.url) else {
        return false;
    };
    let status = miner.status().await;
    status.is_ok_and(|it| it.policy == MiningPolicy::Manual)
}

async fn has_empty_mempool(network: &Services) -> bool {
    let Ok(node) = network.first_node() else {
        return false;
    };
    node.chain().await.is_ok_and(|it| it.mempool_count == 0)
}
