//! A wallet's stake as REST returns it and `stake status --json` prints it.

use synod_api::KeyHashHex;
use synod_api::wallet::{WalletSlashedStake, WalletStake, WalletStakeOutput, WalletStakeTerms};
use synod_wallet_core::stake::{Delegate, StakeKind};

use super::{Staking, StakingError, notices::NOTES};
use crate::{
    hot::{SlashedStake, Stake, StakeEntry},
    responses::{OutOfRange, amount, txid_hex},
};

impl Staking<'_> {
    /// Looks up the wallet's stake and rewards.
    pub async fn status(&self) -> Result<WalletStake, StakingError> {
        let mut stake = self.find().await?;
        self.add_own_shares(&mut stake).await?;
        let stake = &stake;
        let notices = self.notices(stake).await.into_iter();
        let (notes, notices) = notices.partition(|it| NOTES.contains(&it.code.as_str()));
        let releases = self.reward_releases(stake).await?;
        let sum = |counts: &dyn Fn(&StakeEntry) -> bool| {
            let entries = stake.entries.iter().filter(|it| counts(it));
            amount(
                entries
                    .map(|it| it.coin.amount_sat)
                    .fold(0, u64::saturating_add),
            )
        };
        let lost = stake.slashed.iter().map(|it| it.lost_sat);
        let outputs = stake.entries.iter().map(|it| self.output(stake, it));
        Ok(WalletStake {
            height: stake.height,
            terms: WalletStakeTerms {
                engine: self.terms.engine.clone(),
                min_bond_sat: amount(self.terms.min_bond_sat)?,
                min_delegation_sat: amount(self.terms.min_delegation_sat)?,
                unbonding_blocks: self.terms.unbonding_blocks,
                slash_percent: self.terms.slash_percent,
                fee_cap_sat: amount(self.terms.fee_cap_sat)?,
                liquid_votes: self.terms.liquid_votes,
            },
            bonded_sat: sum(&|it| it.coin.program.kind == StakeKind::Bonded)?,
            unbonding_sat: sum(&|it| it.coin.program.kind == StakeKind::Unbonding)?,
            free_sat: sum(&|it| self.is_free(stake, it))?,
            slashed_sat: amount(lost.fold(0, u64::saturating_add))?,
            earned_sat: amount(stake.earned_sat)?,
            stake: outputs.collect::<Result<_, _>>()?,
            slashed: stake
                .slashed
                .iter()
                .map(slashed)
                .collect::<Result<_, _>>()?,
            rewards_sat: amount(stake.rewards_sat)?,
            rewards_free_height: releases.first().map(|(_, height)| *height),
            accrued_sat: stake.accrued_sat.map(amount).transpose()?,
            accrued_due_height: stake.accrued_due_height,
            owner: Some(KeyHashHex::from_bytes(self.owner.hash())),
            is_amended: self.terms.is_amended,
            notices,
            notes,
        })
    }

    /// Adds what has accrued to the validators that the wallet has bonded. It goes to their payout addresses, which may be
    /// of another wallet, so the balance does not count it.
    async fn add_own_shares(&self, stake: &mut Stake) -> Result<(), StakingError> {
        let Some(accrued_sat) = &mut stake.accrued_sat else {
            return Ok(());
        };
        let own = KeyHashHex::from_bytes(self.owner.hash());
        for &delegate in &stake.validators {
            let share = self.explorer.own_share(delegate).await?;
            // Anyone can bond for a key, but only one registration counts. After unbonding there is none, and the share is still owed.
            if let Some(share) = share
                && share
                    .current
                    .and_then(|it| it.owner)
                    .is_none_or(|owner| owner == own)
            {
                *accrued_sat += share.accrued_sat.unwrap_or_default().to_sat();
                let heights = [stake.accrued_due_height, share.accrued_due_height];
                stake.accrued_due_height = heights.into_iter().flatten().min();
            }
        }
        Ok(())
    }

    fn output(&self, stake: &Stake, entry: &StakeEntry) -> Result<WalletStakeOutput, OutOfRange> {
        let program = entry.coin.program;
        let kind = match program.kind {
            StakeKind::Unbonding if !program.delegate.is_key() => "remainder",
            StakeKind::Unbonding => "unbonding",
            StakeKind::Bonded if entry.coin.is_registration() => "bond",
            StakeKind::Bonded if self.terms.has_liquid_votes() => "vote",
            StakeKind::Bonded => "delegation",
        };
        let delegate = Some(program.delegate).filter(Delegate::is_key);
        let name = entry.registration.as_ref().and_then(|it| it.name());
        Ok(WalletStakeOutput {
            outpoint: entry.coin.outpoint().to_string(),
            kind: kind.to_owned(),
            amount_sat: amount(entry.coin.amount_sat)?,
            delegate: delegate.unwrap_or(Delegate::NOBODY).to_string(),
            address: program.address().to_string(),
            name: name.map(str::to_owned),
            height: entry.height,
            free_height: self.free_height(stake, entry),
            is_free: self.is_free(stake, entry),
        })
    }
}

fn slashed(it: &SlashedStake) -> Result<WalletSlashedStake, OutOfRange> {
    Ok(WalletSlashedStake {
        outpoint: it.outpoint.to_string(),
        txid: txid_hex(it.txid),
        delegate: it.delegate.to_string(),
        amount_sat: amount(it.amount_sat)?,
        lost_sat: amount(it.lost_sat)?,
        height: it.height,
    })
}
