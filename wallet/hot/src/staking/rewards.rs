//! Selects the rewards of delegated stake that can be withdrawn.

use synod_wallet_core::{bitcoin::OutPoint, stake::StakeCoin};
use synod_wallet_offline::exit::Failure;

use super::Staking;
use crate::{failure::explorer_failure, hot::Stake};

impl Staking<'_> {
    /// Returns the oldest rewards, each with the first block that can withdraw it.
    pub(super) async fn reward_releases(
        &self,
        stake: &Stake,
    ) -> Result<Vec<(OutPoint, u32)>, Failure> {
        if stake.oldest_rewards.is_empty() {
            return Ok(Vec::new());
        }
        let maturity = self
            .explorer
            .coinbase_maturity()
            .await
            .map_err(|error| explorer_failure(&error))?;
        let delay = maturity.max(self.terms.unbonding_blocks);
        Ok(stake
            .oldest_rewards
            .iter()
            .map(|(outpoint, height)| (*outpoint, height.saturating_add(delay)))
            .collect())
    }

    /// Fetches up to `limit` rewards that the next block can withdraw.
    pub(super) async fn free_rewards(
        &self,
        stake: &Stake,
        limit: usize,
    ) -> Result<Vec<StakeCoin>, Failure> {
        let mut coins = Vec::new();
        for (outpoint, height) in self.reward_releases(stake).await?.into_iter().take(limit) {
            if height > stake.height.saturating_add(1) {
                break;
            }
            let coinbase = self
                .explorer
                .transaction(outpoint.txid)
                .await
                .map_err(|error| explorer_failure(&error))?;
            coins.extend(coinbase.and_then(|coinbase| StakeCoin::of(&coinbase, outpoint.vout)));
        }
        Ok(coins)
    }
}
