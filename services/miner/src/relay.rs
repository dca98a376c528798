//! Posts the blocks that the miner's node has accepted to its other nodes.
//!
//! The miner's node can be partitioned from most of the network and still have a peer. It then
//! looks healthy, so the miner does not fail over. Relaying gets its blocks to the rest of the
//! network anyway. Each node has its own task, which queues only the newest block, so a slow node
//! delays nothing.

use synod_api::node::SubmitStatus;
use synod_api::{ClientError, HashHex, NodeClient};
use synod_service::Shutdown;
use synod_service::upstreams::{Defect, Nodes};
use tokio::sync::watch;

/// The most ancestors that are posted to a node that lacks them. One that is further behind has to sync from its peers.
const MAX_ANCESTORS: u32 = 1024;

/// A block of this miner, and the node that has accepted it.
#[derive(Clone)]
pub(crate) struct AcceptedBlock {
    pub(crate) node: NodeClient,
    pub(crate) hash: HashHex,
    pub(crate) height: u32,
}

/// Announces the newest accepted block to the tasks.
pub(crate) type Relay = watch::Sender<Option<AcceptedBlock>>;

/// Starts a task for each node, which runs until shutdown.
pub(crate) fn start(nodes: &Nodes, shutdown: &Shutdown) -> Relay {
    let relay = Relay::new(None);
    for index in 0..nodes.all().len() {
        let (posting, shutdown) = (
            run(nodes.clone(), index, relay.subscribe()),
            shutdown.clone(),
        );
        tokio::spawn(async move {
            tokio::select! {
                () = shutdown.stopping() => {}
                () = posting => {}
            }
        });
    }
    relay
}

async fn run(nodes: Nodes, index: usize, mut blocks: watch::Receiver<Option<AcceptedBlock>>) {
    while blocks.changed().await.is_ok() {
        let block = blocks.borrow_and_update().clone();
        let target = nodes.all().iter().cloned().zip(nodes.defects()).nth(index);
        if let Some((block, (target, defect))) = block.zip(target)
            && target.root() != block.node.root()
            && !matches!(defect, Some(Defect::Down(_) | Defect::OtherChain { .. }))
        {
            let node = target.root();
            match post(&block, &target).await {
                Ok(true) => {}
                Ok(false) => tracing::debug!(node, "a node is too far behind for the new block"),
                Err(error) => {
                    tracing::warn!(node, %error, "could not post a block to another node");
                }
            }
        }
    }
}

/// Posts a block to `target`, with any ancestors that it lacks. Returns `false` if the block
/// remains an orphan there.
async fn post(block: &AcceptedBlock, target: &NodeClient) -> Result<bool, ClientError> {
    let has_parent = |status| status != SubmitStatus::Orphan;
    let raw = block.node.block_raw(block.hash).await?;
    if has_parent(target.submit_block(raw.clone()).await?.status) {
        return Ok(true);
    }
    let post_at = |height| async move {
        let ancestor = block.node.block_raw_at(height).await?;
        target.submit_block(ancestor).await
    };
    for depth in (0..=MAX_ANCESTORS.ilog2()).map(|power| 1 << power) {
        let first = block.height.saturating_sub(depth).max(1);
        if has_parent(post_at(first).await?.status) {
            for height in first + 1..block.height {
                post_at(height).await?;
            }
            // The node may have dropped the orphan meanwhile.
            return Ok(has_parent(target.submit_block(raw).await?.status));
        }
    }
    Ok(false)
}
