//! The votes of the current round, for monitoring.

use malachitebft_core_types::{NilOrVal, VoteType};
use synod_engine::RoundSummary;

use super::Tendermint;

impl Tendermint {
    /// Returns `None` until the first round of the height has begun.
    pub(super) fn current_round(&self) -> Option<RoundSummary> {
        let driver = self.driver.as_ref().filter(|_| self.has_begun)?;
        let received = driver.votes().per_round(driver.round());
        let votes = |kind| {
            let all = received.iter().flat_map(|it| it.received_votes());
            all.filter(|it| it.message.kind == kind)
                .map(|it| match it.message.block {
                    NilOrVal::Val(block) => (it.message.voter.0, Some(block.0)),
                    NilOrVal::Nil => (it.message.voter.0, None),
                })
                .collect()
        };
        Some(RoundSummary {
            height: self.height()?,
            round: self.round(),
            prevotes: votes(VoteType::Prevote),
            precommits: votes(VoteType::Precommit),
        })
    }
}
