//! An owner's stake and rewards, and when they are released.

use serde::Serialize;
use synod_api::node::StakeTerms;
use synod_api::{HashHex, KeyHashHex};
use synod_primitives::TxOut;
use synod_seal::{OwnerHash, StakeKind, StakeProgram};
use utoipa::ToSchema;

use super::Staker;
use crate::explore::ExploreError;
use crate::pool::script_key;
use crate::snapshot::Snapshot;

/// When coins can be withdrawn.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct StakeRelease {
    /// The first block that can withdraw them.
    pub height: u32,
    /// Whether the next block can.
    pub is_released: bool,
    /// The time of that block if no slot is missed, in Unix seconds; null once they are released.
    pub estimated_time: Option<i64>,
}

/// What a stake output is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OwnedStakeKind {
    /// It registers a validator.
    Bond,
    /// It backs a validator under `pos`.
    Delegation,
    /// It backs a validator under `dpos`, and can be withdrawn at any time.
    Vote,
    /// It has been unbonded.
    Unbonding,
    /// It is what a slashing has left.
    Remainder,
}

/// An unspent stake output other than a reward.
#[derive(Debug, Serialize, ToSchema)]
pub struct OwnedStake {
    /// What it is.
    pub kind: OwnedStakeKind,
    /// Its transaction.
    pub txid: HashHex,
    /// Its index there.
    pub vout: u32,
    /// The height of its block.
    pub height: u32,
    /// Its validator; null for a remainder.
    pub delegate: Option<KeyHashHex>,
    /// Its amount.
    pub amount_sat: u64,
    /// When it can be withdrawn; null while it is bonded.
    pub release: Option<StakeRelease>,
}

/// The confirmed stake and rewards of an owner.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct OwnerTotals {
    /// Its bonds, delegations and votes.
    pub bonded_sat: u64,
    /// Stake that is unbonded or left by a slashing, and still locked.
    pub unbonding_sat: u64,
    /// Such stake that can be withdrawn now.
    pub released_sat: u64,
    /// What the mempool adds to its bonded stake; may be negative. No other sum includes it.
    pub unconfirmed_bonded_sat: i64,
    /// What it lost to slashing.
    pub slashed_sat: u64,
    /// All its rewards as a delegator. A validator's own share goes to its payout address instead.
    pub rewards_sat: u64,
    /// The rewards that are still locked.
    pub locked_rewards_sat: u64,
    /// The rewards that can be withdrawn now.
    pub released_rewards_sat: u64,
    /// The rewards that were withdrawn.
    pub withdrawn_rewards_sat: u64,
}

impl Snapshot {
    /// Sums up an owner's stake. A reward is locked for `reward_blocks`.
    pub async fn owner_totals(
        &mut self,
        owner: KeyHashHex,
        terms: StakeTerms,
        reward_blocks: u32,
    ) -> Result<OwnerTotals, ExploreError> {
        let mut totals = OwnerTotals::default();
        let script = script_key(&StakeProgram::reward(OwnerHash(owner.to_bytes())).script());
        let mut unspent_sat = self
            .script_use(&script)
            .await?
            .confirmed_sat()
            .unsigned_abs();
        for output in self.reader.owned_stake(owner, terms).await? {
            match output.release {
                None => totals.bonded_sat += output.amount_sat,
                Some(release) if release.is_released => totals.released_sat += output.amount_sat,
                Some(_) => totals.unbonding_sat += output.amount_sat,
            }
            // Remainders have the script of rewards.
            if output.kind == OwnedStakeKind::Remainder {
                unspent_sat = unspent_sat.saturating_sub(output.amount_sat);
            }
        }
        let heights = [
            (self.tip.height + 1).saturating_sub(reward_blocks.max(1)),
            self.tip.height,
        ];
        if let Some(locked) = self
            .reader
            .income_at(Staker::Owner(owner), &heights)
            .await?
            .pop()
        {
            totals.rewards_sat = locked.total_sat;
            totals.locked_rewards_sat = locked.reward_sat;
        }
        totals.released_rewards_sat = unspent_sat.saturating_sub(totals.locked_rewards_sat);
        totals.withdrawn_rewards_sat = totals.rewards_sat.saturating_sub(unspent_sat);
        totals.unconfirmed_bonded_sat = self.unconfirmed_bonded_sat(Staker::Owner(owner));
        totals.slashed_sat = self.reader.slashed_sat(Staker::Owner(owner)).await?;
        Ok(totals)
    }

    /// Returns what the mempool adds to the bonded stake of an owner or a validator.
    pub fn unconfirmed_bonded_sat(&self, staker: Staker) -> i64 {
        let sum = |outputs: &[TxOut]| -> i64 {
            let is_own = |program: StakeProgram| {
                program.kind == StakeKind::Bonded
                    && match staker {
                        Staker::Owner(owner) => program.owner.0 == owner.to_bytes(),
                        Staker::Validator(delegate) => program.delegate.0 == delegate.to_bytes(),
                    }
            };
            let own = outputs.iter().filter(|it| {
                StakeProgram::of_script(it.script_pubkey.as_bytes()).is_some_and(is_own)
            });
            own.map(|output| output.value.sat()).sum()
        };
        let entries = self.pool.lookup.with_staker(staker);
        entries
            .filter_map(|txid| self.pool.get(txid))
            .map(|entry| sum(entry.transaction.outputs()) - sum(&entry.prevouts))
            .sum()
    }
}
