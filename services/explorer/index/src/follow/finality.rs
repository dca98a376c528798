//! Keeps final blocks in the index while the node lacks them.
//!
//! Such a node is behind or in a minority, unless a recovery or a revert has removed the blocks from the network. Two
//! things prove that: the node finalizes another branch, or a quorum of members confirms a shorter chain.

use std::sync::Arc;
use std::time::Duration;

use super::handle::Shared;
use super::identity::FollowError;
use crate::index::Indexer;
use crate::node::{Node, NodeChain};

/// The wait between two requests for the committed block.
const POLL: Duration = Duration::from_secs(1);

/// Returns whether the index may disconnect its blocks above `fork_height`.
pub(super) async fn may_disconnect(
    indexer: &Indexer,
    node: &Node,
    shared: &Shared,
    chain: &NodeChain,
    fork_height: u32,
) -> Result<bool, FollowError> {
    let is_lost = shared
        .lost_tip
        .swap(None)
        .is_some_and(|tip| Some(*tip) == indexer.tip());
    if is_lost || indexer.final_height().await? <= Some(fork_height) {
        return Ok(true);
    }
    let Some(conflicting) = chain
        .final_block()
        .filter(|block| block.height > fork_height)
    else {
        return Ok(false);
    };
    // Correctness: after a failover, `chain` may be from another node than the fork.
    let hashes = node.hashes(conflicting.height, 1).await?;
    Ok(hashes.contains(&(conflicting.height, conflicting.hash)))
}

/// Queries the members while the index is held, since an idle network finalizes no other branch.
///
/// It is a task of its own, because a node without a quorum takes seconds to respond.
pub(super) async fn detect_loss(node: Node, shared: Arc<Shared>) {
    loop {
        tokio::time::sleep(POLL).await;
        let held_at = shared.progress.borrow().held_at;
        if let Some(tip) = held_at
            && node
                .committed()
                .await
                .is_ok_and(|block| block.height < tip.height)
        {
            shared.lost_tip.store(Some(Arc::new(tip)));
            shared.recheck.notify_one();
        }
    }
}
