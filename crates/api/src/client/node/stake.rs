//! The node's voters, missed slots, accrued rewards and amendments.

use crate::node::{Amendments, MissedSlots, RewardPool, RewardPoolQuery};
use crate::{ClientError, NodeClient};

impl NodeClient {
    /// Reads `GET /v1/amendments`.
    pub async fn amendments(&self) -> Result<Amendments, ClientError> {
        self.http
            .json(self.http.get(&["v1", "amendments"], &[]))
            .await
    }

    /// Reads `GET /v1/reward-pool`.
    pub async fn reward_pool(&self, query: &RewardPoolQuery) -> Result<RewardPool, ClientError> {
        let given = [
            ("owner", query.owner),
            ("delegate", query.delegate),
            ("delegators_of", query.delegators_of),
        ];
        let query = Vec::from_iter(
            given
                .into_iter()
                .filter_map(|(name, hash)| Some((name, hash?.to_string()))),
        );
        let query = Vec::from_iter(query.iter().map(|(name, hash)| (*name, hash.as_str())));
        self.http
            .json(self.http.get(&["v1", "reward-pool"], &query))
            .await
    }

    /// Reads `GET /v1/missed-slots`.
    pub async fn missed_slots(&self) -> Result<MissedSlots, ClientError> {
        self.http
            .json(self.http.get(&["v1", "missed-slots"], &[]))
            .await
    }
}
