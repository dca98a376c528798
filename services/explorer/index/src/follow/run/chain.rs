//! The follower's work on blocks.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use synod_service::upstreams::{Defect, MAX_TIP_LEAD_S};

use super::Follower;
use crate::clock::system_time;
use crate::follow::catch_up::{self, Step};
use crate::follow::finality;
use crate::follow::identity::{self, FollowError, Network};
use crate::follow::live::LiveEvent;
use crate::index::{Adoption, BranchSwitch};
use crate::node::NodeChain;
use crate::store::ISSUANCE;

/// The wait before a node is asked again that has moved on meanwhile.
const MOVED_RETRY: Duration = Duration::from_millis(10);
/// Blocks that reads do not wait for when more of them are missing.
const FAR_BEHIND: u32 = 1000;

impl Follower {
    /// Moves the index towards the node's tip, by one batch at most.
    pub(super) async fn advance(&mut self) -> Result<(), FollowError> {
        let source = Some(self.node.url());
        let (chain, ()) = tokio::join!(self.node.chain(), self.clock.sync(&self.node));
        let chain = chain?;
        self.check_identity(&chain).await?;
        match self.indexer.adopt().await? {
            Adoption::Nothing => {}
            Adoption::Advanced => self.announce(Step::Advanced),
            Adoption::Reorganized { fork_height, depth } => {
                self.is_pool_stale = true;
                self.announce(Step::Reorganized { fork_height, depth });
            }
            Adoption::Moved => {
                self.is_pool_stale = true;
                self.announce(Step::Advanced);
            }
            Adoption::Lost => {
                self.start_again();
                return Ok(());
            }
        }
        let finalized = chain.status.finalized.map(|it| Arc::new(it.height));
        let is_newly_final = self.shared.final_height.swap(finalized.clone()) != finalized;
        self.indexer.finalize(chain.final_block()).await?;
        let height = self.indexer.tip().map_or(0, |tip| tip.height);
        let missing = chain.tip.height.saturating_sub(height);
        self.change_progress(|progress| progress.is_far_behind = missing > FAR_BEHIND);
        if self.indexer.tip() == Some(chain.tip) {
            if is_newly_final {
                self.live.announce(LiveEvent::Health);
            }
            (self.is_behind, self.is_at_tip) = (false, true);
            self.branch_source = source;
            self.set_held(false);
            return Ok(());
        }
        let now = self.clock.now();
        if catch_up::add_newest(&mut self.indexer, &self.node, &chain, now).await? {
            // Correctness: an event reports whatever happened after the request.
            (self.is_behind, self.is_at_tip) = (false, true);
            self.prefetched = None;
            self.branch_source = source;
            self.set_held(false);
            self.announce(Step::Advanced);
            return Ok(());
        }
        let is_node_change = self.has_changed_node(&chain);
        let switch =
            catch_up::find_reorg(&self.indexer, &self.node, &chain, is_node_change).await?;
        if let Some(switch) = switch
            && self.keeps_branch(&chain, switch.fork_height).await?
        {
            self.is_behind = false;
            return Ok(());
        }
        self.set_held(false);
        self.add_batch(&chain, switch).await?;
        self.branch_source = source;
        Ok(())
    }

    /// Returns whether the branch of the index came from another node. After a start only less work reveals that.
    fn has_changed_node(&self, chain: &NodeChain) -> bool {
        match &self.branch_source {
            Some(url) => *url != self.node.url(),
            None => chain.work < self.indexer.work(),
        }
    }

    /// Continues as after a start, which includes the facts about the network that the index may have lost.
    fn start_again(&mut self) {
        let height = self.indexer.tip().map(|tip| tip.height);
        tracing::warn!(
            height,
            "the index database has lost commits; indexing again"
        );
        self.change_progress(|progress| progress.has_caught_up = false);
        self.prefetched = None;
        (self.is_behind, self.is_at_tip) = (true, false);
        (self.is_pool_stale, self.are_parameters_stale) = (true, true);
    }

    /// Decides whether the index keeps the blocks above `fork_height`, which the node lacks.
    async fn keeps_branch(
        &mut self,
        chain: &NodeChain,
        fork_height: u32,
    ) -> Result<bool, FollowError> {
        if chain.status.initial_sync && fork_height == chain.tip.height {
            // The node was restarted behind us and is fetching what we have already.
            return Ok(true);
        }
        let (indexer, node) = (&self.indexer, &self.node);
        if !self.is_at_tip {
            identity::check_reset(indexer, chain, fork_height, &node.url())?;
        }
        // Another explorer's node is ahead of ours, or stays on the branch that was first.
        let is_overtaken = indexer.is_shared() && chain.work <= indexer.work();
        // After a failover the node may lag the last one. Sealed branches do not compete by their length.
        let is_lagging = node.pool.all().len() > 1
            && chain.work < indexer.work()
            && (chain.status.is_mined() || fork_height == chain.tip.height);
        if !(is_overtaken || is_lagging) || self.refuses_future_blocks(chain) {
            if finality::may_disconnect(indexer, node, &self.shared, chain, fork_height).await? {
                return Ok(false);
            }
            self.set_held(true);
        }
        self.is_at_tip = true;
        Ok(true)
    }

    /// Returns whether the index ends in the future, and the node stays in the present although it could have those blocks.
    fn refuses_future_blocks(&self, chain: &NodeChain) -> bool {
        let limit = self.clock.now().max(system_time()) + i64::from(MAX_TIP_LEAD_S);
        let is_in_future = |time: u32| i64::from(time) > limit;
        let defects = self.node.pool.defects();
        let is_cut_off = chain.status.peer_count == 0
            && defects.iter().flatten().any(|it| *it != Defect::FutureTip);
        self.indexer.tip_time().is_some_and(is_in_future)
            && !is_in_future(chain.status.time)
            && !chain.status.initial_sync
            && !is_cut_off
    }

    /// Records whether the index waits for a node that lacks final blocks.
    fn set_held(&mut self, is_held: bool) {
        let held_at = self.indexer.tip().filter(|_| is_held);
        if self.shared.progress.borrow().held_at == held_at {
            return;
        }
        if is_held {
            tracing::warn!(
                node = self.node.url(),
                "the node lacks final blocks; the index keeps them and waits"
            );
        }
        // Transactions that depend on the node's own branch are skipped meanwhile.
        self.is_pool_stale |= !is_held;
        self.change_progress(|progress| progress.held_at = held_at);
        self.live.announce(LiveEvent::Health);
    }

    async fn add_batch(
        &mut self,
        chain: &NodeChain,
        switch: Option<BranchSwitch>,
    ) -> Result<(), FollowError> {
        // Blocks that were read ahead may be older than the events taken since.
        let (is_current, now) = (self.prefetched.is_none(), self.clock.now());
        let (indexer, node) = (&mut self.indexer, &self.node);
        let step = catch_up::step(indexer, node, chain, switch, &mut self.prefetched, now).await?;
        let height = self.indexer.tip().map_or(0, |tip| tip.height);
        match step {
            // The node has moved on since it was asked.
            Step::AtTip => tokio::time::sleep(MOVED_RETRY).await,
            // What the node did not take back is in no event.
            Step::Reorganized { .. } => self.is_pool_stale = true,
            // Correctness: events report later blocks. Asking again would never end on a busy chain.
            Step::Advanced if is_current && height >= chain.tip.height => {
                (self.is_behind, self.is_at_tip) = (false, true);
            }
            Step::Advanced => {}
        }
        self.change_progress(|progress| progress.fault = None);
        self.announce(step);
        Ok(())
    }

    fn announce(&self, step: Step) {
        if let Step::Reorganized { fork_height, depth } = step {
            tracing::warn!(fork_height, depth, "chain reorganization");
            self.live.announce(LiveEvent::Reorg { fork_height, depth });
        }
        if let (Step::Advanced | Step::Reorganized { .. }, Some(tip)) = (step, self.indexer.tip()) {
            let hash = tip.hash.to_string();
            self.live.announce(LiveEvent::Tip {
                height: tip.height,
                hash,
            });
        }
    }

    async fn check_identity(&mut self, chain: &NodeChain) -> Result<(), FollowError> {
        if self.are_parameters_stale
            || self
                .shared
                .network
                .load()
                .as_ref()
                .is_none_or(|known| **known != Network::of(chain))
        {
            identity::check_network(&self.indexer, chain, &self.node).await?;
            let parameters = self
                .node
                .parameters()
                .await
                .map_err(crate::node::NodeError::from)?;
            if let Some(issuance) = &parameters.issuance {
                // The chain id covers it, so it never changes.
                let text = serde_json::json!(issuance).to_string();
                self.indexer.meta_or_set(ISSUANCE, text).await?;
            }
            self.are_parameters_stale = false;
            self.shared
                .retarget
                .store(parameters.retarget.map(Arc::new));
            let ticker = parameters.ticker.and_then(|it| it.parse().ok());
            self.shared.ticker.store(ticker.map(Arc::new));
            let max_data_bytes = parameters.max_data_bytes.map(Arc::new);
            self.shared.max_data_bytes.store(max_data_bytes);
            let min_fee = parameters.min_fee_sat_kvb.map(Arc::new);
            self.shared.min_fee_sat_kvb.store(min_fee);
            self.shared
                .is_closed
                .store(parameters.is_closed, Ordering::Relaxed);
            self.shared
                .is_manual
                .store(parameters.is_manual, Ordering::Relaxed);
            let can_mine = !Network::of(chain).has_validators() && self.node.can_mine().await;
            self.shared.can_mine.store(can_mine, Ordering::Relaxed);
            self.shared
                .network
                .store(Some(Arc::new(Network::of(chain))));
        }
        self.change_progress(|progress| progress.is_connected = true);
        Ok(())
    }
}
