//! What the history of stake needs from the node.

use synod_api::node::{ChainParameters, MissedSlots, RewardPool, RewardPoolQuery};
use synod_api::{ClientError, KeyHashHex};

use super::{Node, PAGE_TIMEOUT};
use crate::stake::Staker;

impl Node {
    /// Reads what a delegator or a validator itself is owed; `None` if rewards do not accrue, or the node does not report
    /// them promptly.
    pub async fn accrued_rewards(&self, staker: Staker) -> Option<RewardPool> {
        let mut query = RewardPoolQuery::default();
        match staker {
            Staker::Owner(owner) => query.owner = Some(owner),
            Staker::Validator(delegate) => query.delegate = Some(delegate),
        }
        self.reward_pool(&query).await
    }

    /// The same for all delegators of a validator.
    pub async fn accrued_by_delegators(&self, delegate: KeyHashHex) -> Option<RewardPool> {
        let mut query = RewardPoolQuery::default();
        query.delegators_of = Some(delegate);
        self.reward_pool(&query).await
    }

    async fn reward_pool(&self, query: &RewardPoolQuery) -> Option<RewardPool> {
        let client = self.client();
        let pool = tokio::time::timeout(PAGE_TIMEOUT, client.reward_pool(query));
        pool.await
            .ok()?
            .ok()
            .filter(|pool| pool.interval_blocks.is_some())
    }

    /// Reads whose the recent empty slots were; `None` if the node does not report it promptly.
    pub async fn missed_slots(&self) -> Option<MissedSlots> {
        let client = self.client();
        let missed = tokio::time::timeout(PAGE_TIMEOUT, client.missed_slots());
        missed.await.ok()?.ok()
    }

    /// Reads the parameters of the chain spec.
    pub async fn parameters(&self) -> Result<ChainParameters, ClientError> {
        self.request(|node| async move { node.chain_parameters().await })
            .await
    }
}
