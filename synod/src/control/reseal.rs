//! A reorganization where validators seal the blocks.
//!
//! No key equivocates. All nodes invalidate the old blocks, and the validators seal the new branch
//! in later slots, as they would after losing blocks in a partition.

use bytes::Bytes;
use futures_util::future::{join_all, try_join_all};
use synod_api::control::ReplacedBlocks;
use synod_api::node::TipStatus;
use synod_api::{HashHex, NodeClient};
use synod_primitives::Block;

use super::branch::Choice;
use super::network::Services;
use super::reorg::{Conflict, malformed, unread};
use super::{mine, produce};
use crate::failure::{Exit, Failure};

/// The fee delta that keeps a transaction, and any package with it, out of blocks: minus all coins there are.
const HOLD_SAT: i64 = -2_100_000_000_000_000;
/// The rounds without a block after which no validator will seal the new branch. Each empty slot moves the clock.
const MAX_EMPTY_ROUNDS: usize = 4;

/// Replaces the blocks above a height by one more.
///
/// # Errors
/// The validators cannot leave one of the blocks, or not all nodes are reachable.
pub(super) async fn replace(
    network: &Services,
    fork: u32,
    mut choice: Choice,
    conflict: Option<Conflict>,
) -> Result<ReplacedBlocks, Failure> {
    let (first, nodes) = (network.first_node()?, network.clients());
    let height = check(network, fork).await?;
    let (mut replaced, mut contents, mut pending) = (Vec::new(), Vec::new(), Vec::new());
    for height in fork + 1..=height {
        let raw = first.block_raw_at(height).await.map_err(unread)?;
        let block = Block::decode(&raw).map_err(malformed)?;
        replaced.push(HashHex::from_internal(block.hash().to_bytes()));
        let mut kept = Vec::new();
        for payment in block.transactions().iter().skip(1) {
            if choice.keeps(payment) {
                kept.push(payment.raw().clone());
            } else if conflict.is_none() {
                pending.push(payment.raw().clone());
            }
        }
        contents.push(kept);
    }
    contents.push(Vec::new());
    // As under proof of work, what was unconfirmed stays so.
    produce::share_mempools(&nodes).await?;
    let unconfirmed = choice.left_out_ids();
    let mut held = unconfirmed.clone();
    for entry in mine::mempool_entries(first).await? {
        held.push(entry.txid);
        // It may have been replaced meanwhile.
        pending.extend(first.transaction_raw(entry.txid).await.ok());
    }
    add_fee_deltas(&nodes, &held, HOLD_SAT).await?;
    let blocks = seal_branch(network, &replaced, &contents, conflict).await;
    let blocks = match (blocks, replaced.last()) {
        (Err(failure), Some(tip)) => Err(restore(&nodes, fork, *tip, failure).await),
        (blocks, _) => blocks,
    };
    add_fee_deltas(&nodes, &held, -HOLD_SAT).await?;
    resubmit(&nodes, &pending).await;
    let blocks = blocks?;
    Ok(ReplacedBlocks {
        fork_height: fork,
        blocks,
        replaced,
        unconfirmed,
    })
}

/// Checks that the blocks above a height can be replaced; returns the height of the tip.
async fn check(network: &Services, fork: u32) -> Result<u32, Failure> {
    let status = network.first_node()?.finality_status().await;
    let status = status.map_err(unread)?;
    let tip = status.tip.height;
    let last_final = status.finalized.map_or(0, |it| it.height);
    // Fork choice never leaves these, and the keys that built on them may not sign for a branch without them.
    let sources = status.epochs.iter().filter_map(|it| it.source.height);
    let locked = sources
        .chain(status.prevoted_height)
        .fold(last_final, u32::max);
    if fork < locked {
        let (code, message) = if fork < last_final {
            ("final", format!("block {last_final} is final"))
        } else {
            let why = "its validators would have to equivocate to replace it";
            (
                "locked",
                format!("a quorum has voted for block {locked}, and {why}"),
            )
        };
        let depth = tip.saturating_sub(locked);
        let hint = format!(
            "the greatest depth is now {depth}; a network with --preset regtest has no finality"
        );
        return Err(Failure::new(Exit::Refused, code, message).hint(hint));
    }
    if network.nodes.len() < network.all_nodes.len() {
        let message = "replacing sealed blocks requires all nodes to be running and connected";
        return Err(Failure::new(Exit::Refused, "parted", message).hint(network.remedy()));
    }
    network.check_shared_clock("needs-clock").await?;
    Ok(tip)
}

/// Leaves the old blocks, and has one sealed for each list of transactions.
async fn seal_branch(
    network: &Services,
    replaced: &[HashHex],
    contents: &[Vec<Bytes>],
    conflict: Option<Conflict>,
) -> Result<Vec<HashHex>, Failure> {
    let (nodes, Some(lowest)) = (network.clients(), replaced.first()) else {
        return Ok(Vec::new());
    };
    let left = try_join_all(nodes.iter().map(|it| it.dev_invalidate(*lowest))).await;
    left.map_err(|error| Failure::of_request("the old blocks were not replaced", &error))?;
    if let Some(conflict) = conflict {
        let raw = conflict.transaction.raw();
        let sent = try_join_all(nodes.iter().map(|it| it.forward_transaction(raw.clone()))).await;
        sent.map_err(|error| Failure::of_request("the double spend is rejected", &error))?;
    }
    let mut blocks = Vec::new();
    for transactions in contents {
        resubmit(&nodes, transactions).await;
        blocks.extend(seal_block(network, &nodes).await?);
    }
    Ok(blocks)
}

async fn seal_block(network: &Services, nodes: &[NodeClient]) -> Result<Vec<HashHex>, Failure> {
    if !synod_registry::find(&network.endpoints.engine).is_some_and(|engine| engine.has_elections) {
        return produce::blocks(network.place.directory()?, nodes, 1).await;
    }
    let slots =
        u32::try_from(MAX_EMPTY_ROUNDS * network.endpoints.validators.len()).map_err(malformed)?;
    produce::blocks_within(network.place.directory()?, nodes, 1, slots).await
}

/// Returns transactions to the mempools, which evict those whose lock time or coinbase input is premature on the shortened chain.
async fn resubmit(nodes: &[NodeClient], transactions: &[Bytes]) {
    for raw in transactions {
        // A node refuses what it has mined again, and the descendants of a double-spent payment.
        join_all(nodes.iter().map(|it| it.forward_transaction(raw.clone()))).await;
    }
}

/// Returns to the old branch after the new one has failed; returns the failure to report.
async fn restore(nodes: &[NodeClient], fork: u32, tip: HashHex, failure: Failure) -> Failure {
    let not_restored = format!(
        "{}, and the old blocks were not restored",
        failure.message()
    );
    // Fork choice may prefer what was sealed of the new branch, even if that is shorter.
    for node in nodes {
        if let Ok(block) = node.block_at(fork + 1).await {
            // The check below reports a failure.
            let _ = node.dev_invalidate(block.header.hash).await;
        }
    }
    if let Err(error) = try_join_all(nodes.iter().map(|it| it.dev_reconsider(tip))).await {
        return Failure::of_request(&not_restored, &error);
    }
    for node in nodes {
        let status = match node.block(tip).await {
            Ok(block) => block.header.status,
            Err(error) => return Failure::of_request(&not_restored, &error),
        };
        if status != TipStatus::Active {
            return Failure::new(failure.exit(), "not-restored", not_restored)
                .hint("`synod status` shows the tip of each node");
        }
    }
    if failure.code() != produce::NOT_SEALED {
        return failure;
    }
    // A delegate seals a height only once, and earlier reorganizations may have used up all of them.
    let message = "no validator seals at these heights again, so the old blocks stay";
    Failure::new(Exit::Refused, "locked", message)
        .hint("run `synod mine 10` first, or choose a smaller depth")
}

async fn add_fee_deltas(nodes: &[NodeClient], txids: &[HashHex], sat: i64) -> Result<(), Failure> {
    for txid in txids {
        let added = try_join_all(nodes.iter().map(|it| it.add_fee_delta(*txid, sat))).await;
        added
            .map_err(|error| Failure::of_request("cannot set a transaction's fee delta", &error))?;
    }
    Ok(())
}
