//! Selects the rewards of delegated stake that can be withdrawn.

use synod_wallet_core::{
    bitcoin::{FeeRate, OutPoint, consensus::deserialize},
    psbt::{MAX_BATCH_BYTES, MAX_BATCH_PSBTS, MAX_PSBT_BYTES, Overrides, Review},
    stake::StakeCoin,
    wallet::{MAX_STAKE_INPUTS, StakeAction},
};

use super::{Staking, StakingError};
use crate::{
    explorer::ExplorerError,
    hot::{Order, Stake},
    store::{PaymentRow, RequestKey},
};

/// What a signed stake input adds to a PSBT beside its previous transaction, with a margin, in bytes.
const INPUT_BYTES: usize = 400;
/// The most pages of 500 rewards that are read, including those that are still locked.
const MAX_PAGES: usize = 10_000;

impl Staking<'_> {
    /// Makes up to `limit` PSBTs that withdraw the free stake and rewards.
    ///
    /// The stake key links them anyway, so all pay one address. Only the first is stored as a draft, which reveals that address.
    pub async fn draft_withdrawals(
        &self,
        limit: usize,
        fee_rate: FeeRate,
        overrides: Overrides,
        key: Option<&RequestKey>,
    ) -> Result<(Vec<Review>, PaymentRow), StakingError> {
        let stake = self.find().await?;
        let free = stake.entries.iter().filter(|it| self.is_free(&stake, it));
        let mut coins: Vec<StakeCoin> = free.map(|entry| entry.coin.clone()).collect();
        let limit = limit.clamp(1, MAX_BATCH_PSBTS);
        let rewards = self
            .all_free_rewards(&stake, limit * MAX_STAKE_INPUTS)
            .await?;
        match rewards {
            Some(rewards) if coins.len() + rewards.len() > 0 => coins.extend(rewards),
            // This works with an explorer of an earlier release, and fails if nothing is free.
            _ => coins = self.free(&stake, &[]).await?,
        }
        let input_bytes = coins.iter().map(psbt_bytes).max().unwrap_or(1);
        let most = (MAX_PSBT_BYTES / input_bytes).clamp(1, MAX_STAKE_INPUTS);
        coins.truncate(limit * most);
        // Equal parts, so that the last is not too small for its fee.
        let (first, rest) = coins.split_at(coins.len().div_ceil(coins.len().div_ceil(most)));
        let order = |coins: &[StakeCoin]| {
            Order::of_stake(
                self.plan(StakeAction::Withdraw(coins.to_vec()), fee_rate),
                overrides,
            )
        };
        let mut reviews = Vec::new();
        for part in rest.chunks(first.len()) {
            reviews.push(self.wallet.preview_order(None, &order(part)).await?.review);
        }
        for review in &reviews {
            self.wallet.expect_spend(review.txid).await?;
        }
        let mut first = order(first);
        first.response_key = key.map(|key| key.before_psbts(&reviews));
        let (preview, draft) = self.wallet.draft_order(Some(self.explorer), &first).await?;
        reviews.insert(0, preview.review);
        Ok((reviews, draft))
    }

    /// Fetches as many free rewards as fit into a batch, up to `limit`; `None` if the explorer lacks the route.
    async fn all_free_rewards(
        &self,
        stake: &Stake,
        limit: usize,
    ) -> Result<Option<Vec<StakeCoin>>, ExplorerError> {
        let (mut coins, mut cursor) = (Vec::new(), None::<String>);
        if stake.rewards_sat == 0 {
            return Ok(Some(coins));
        }
        let delay = self.reward_delay().await?;
        let mut bytes: usize = stake.entries.iter().map(|it| psbt_bytes(&it.coin)).sum();
        for _ in 0..MAX_PAGES {
            let Some(page) = self
                .explorer
                .unspent_rewards(&self.owner, cursor.as_deref())
                .await?
            else {
                return Ok(None);
            };
            for reward in page.items {
                if reward.height.saturating_add(delay) > stake.height.saturating_add(1) {
                    continue;
                }
                let coinbase = deserialize(&reward.coinbase.0).ok();
                let coin = coinbase.and_then(|it| StakeCoin::of(&it, reward.vout));
                let coin = coin.ok_or_else(|| {
                    ExplorerError::Invalid("a reward is not a stake output".to_owned())
                })?;
                bytes += psbt_bytes(&coin);
                if coins.len() == limit || bytes > MAX_BATCH_BYTES {
                    return Ok(Some(coins));
                }
                coins.push(coin);
            }
            cursor = page.next_cursor;
            if cursor.is_none() {
                break;
            }
        }
        Ok(Some(coins))
    }

    /// Returns the number of blocks after which a reward can be withdrawn.
    async fn reward_delay(&self) -> Result<u32, ExplorerError> {
        let maturity = self.explorer.coinbase_maturity().await?;
        Ok(maturity.max(self.terms.unbonding_blocks))
    }

    /// Returns the oldest rewards, each with the first block that can withdraw it.
    pub(super) async fn reward_releases(
        &self,
        stake: &Stake,
    ) -> Result<Vec<(OutPoint, u32)>, StakingError> {
        if stake.oldest_rewards.is_empty() {
            return Ok(Vec::new());
        }
        let delay = self.reward_delay().await?;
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
    ) -> Result<Vec<StakeCoin>, StakingError> {
        let mut coins = Vec::new();
        for (outpoint, height) in self.reward_releases(stake).await?.into_iter().take(limit) {
            if height > stake.height.saturating_add(1) {
                break;
            }
            let coinbase = self.explorer.transaction(outpoint.txid).await?;
            coins.extend(coinbase.and_then(|coinbase| StakeCoin::of(&coinbase, outpoint.vout)));
        }
        Ok(coins)
    }
}

/// Returns the most base64 text that spending a coin adds to a PSBT.
fn psbt_bytes(coin: &StakeCoin) -> usize {
    (coin.previous.total_size() + INPUT_BYTES).div_ceil(3) * 4
}
