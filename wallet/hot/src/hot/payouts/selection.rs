//! Selecting the payouts of a batch, and setting aside those that cannot be paid now.

use synod_wallet_core::{
    bitcoin::Amount,
    psbt::{FEE_SHARE_FLOOR_SAT, MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT},
    wallet::{BuildError, ChainSize, Payment},
};

use super::{PayoutError, batch::with_recipients};
use crate::{
    hot::{HotError, HotWallet, RecentWallet},
    store::PayoutRow,
};

/// How often a selection is reduced before the search ends.
const MAX_REDUCTIONS: usize = 48;
/// What a batch leaves free in its unconfirmed chain, for children that raise its fee.
const HEADROOM: ChainSize = ChainSize {
    count: 5,
    size_vb: 5000,
};
/// The size of an output without its script.
const OUTPUT_OVERHEAD_VB: u64 = 9;

/// How a selection must change.
enum Reduction {
    /// It may pay only this sum.
    Budget(Amount),
    /// Its fee is too large a share of what it pays.
    Smallest,
}

/// The search for a batch. The caller has the wallet's turn.
pub(super) struct Selector<'w> {
    hot: &'w HotWallet,
    /// The payment without its recipients.
    pub(super) terms: Payment,
    limit: u32,
    /// The smallest payout that is selected.
    floor: Amount,
    budget: Amount,
    /// The value of the coins that are left out to keep the headroom.
    crowded: Amount,
    /// Whether the reasons for skipping payouts are not stored.
    pub(super) is_dry_run: bool,
}

impl<'w> Selector<'w> {
    pub(super) async fn new(
        hot: &'w HotWallet,
        terms: Payment,
        limit: u32,
    ) -> Result<Self, HotError> {
        let budget = Amount::from_sat(hot.balance().await?.spendable_sat);
        Ok(Self {
            hot,
            terms,
            limit,
            floor: Amount::ZERO,
            budget,
            crowded: Amount::ZERO,
            is_dry_run: false,
        })
    }

    /// Returns the oldest payouts that can be paid; else those that only their fee keeps from it, which a user can allow.
    pub(super) async fn select(&mut self) -> Result<Option<Vec<PayoutRow>>, HotError> {
        let (spendable, affordable) = (self.budget, self.take().await?);
        self.keep_headroom(&affordable).await?;
        let is_crowded = !affordable.is_empty() && self.crowded > Amount::ZERO;
        // Speed: with an unchanged budget, the first round would read the same payouts again.
        let (mut first, mut found) = ((!is_crowded).then_some(affordable), None);
        for _ in 0..MAX_REDUCTIONS {
            let selected = match first.take() {
                Some(payouts) => payouts,
                None => self.take().await?,
            };
            let Some(smallest) = selected.iter().map(|payout| payout.amount).min() else {
                break;
            };
            let payment = with_recipients(&self.terms, &selected);
            match self
                .hot
                .read_recent(|wallet| reduction(wallet, &payment))
                .await?
            {
                Some(Reduction::Budget(budget)) => self.budget = budget,
                Some(Reduction::Smallest) => {
                    self.floor = smallest + smallest / 2;
                    found.get_or_insert(selected);
                }
                None => {
                    found = Some(selected);
                    break;
                }
            }
        }
        let largest = if found.is_some() {
            spendable
        } else {
            self.budget + self.crowded
        };
        if !self.is_dry_run {
            self.hot.store.set_aside(self.floor..=largest).await?;
        }
        if found.is_none() && is_crowded {
            return Err(PayoutError::ChainFull.into());
        }
        Ok(found)
    }

    /// Leaves out the coins whose chain could not take a batch of these payouts and the headroom.
    async fn keep_headroom(&mut self, payouts: &[PayoutRow]) -> Result<(), HotError> {
        let outputs_vb: u64 = payouts
            .iter()
            .map(|payout| payout.address.script_pubkey().len() as u64 + OUTPUT_OVERHEAD_VB)
            .sum();
        let added = ChainSize {
            count: HEADROOM.count + 1,
            size_vb: HEADROOM.size_vb + outputs_vb,
        };
        let coins = self
            .hot
            .read_recent(|wallet| wallet.crowded_coins(added))
            .await?;
        self.crowded = coins.values().copied().sum();
        self.budget = self.budget.checked_sub(self.crowded).unwrap_or_default();
        self.terms.reserved = coins.into_keys().collect();
        Ok(())
    }

    /// Takes payouts in the order of their arrival, skipping those below the floor or above what is left of the budget.
    async fn take(&self) -> Result<Vec<PayoutRow>, HotError> {
        let (mut selected, mut after) = (Vec::new(), 0);
        let (mut budget, mut missing) = (self.budget, self.limit);
        while missing > 0 {
            let candidates = self
                .hot
                .store
                .queued_payouts(after, self.floor..=budget, missing)
                .await?;
            let Some(last) = candidates.last() else { break };
            after = last.id;
            for payout in candidates {
                if let Some(rest) = budget.checked_sub(payout.amount) {
                    budget = rest;
                    missing -= 1;
                    selected.push(payout);
                }
            }
        }
        Ok(selected)
    }
}

/// Returns what to try next if a payment lacks funds, needs too many inputs, or would be refused for its fee.
fn reduction(wallet: &RecentWallet, payment: &Payment) -> Option<Reduction> {
    let sum: Amount = payment
        .recipients
        .iter()
        .filter_map(|recipient| recipient.amount)
        .sum();
    let built = wallet
        .build_payment(payment)
        .and_then(|psbt| wallet.check_size(&psbt.unsigned_tx).map(|()| psbt));
    let psbt = match built {
        Ok(psbt) => psbt,
        Err(error) => return reduced_budget(&error, sum).map(Reduction::Budget),
    };
    let parents = psbt
        .unsigned_tx
        .input
        .iter()
        .map(|input| input.previous_output.txid);
    let fee = psbt
        .fee()
        .ok()?
        .checked_sub(wallet.ancestor_fee(parents, payment.fee_rate))?;
    // The review estimates the size anew, and can find a slightly higher fee.
    let fee = fee + fee / 100;
    if fee.to_sat() > FEE_SHARE_FLOOR_SAT && fee > sum * MAX_FEE_SHARE_PERCENT / 100 {
        return Some(Reduction::Smallest);
    }
    (fee.to_sat() > MAX_FEE_SAT && payment.recipients.len() > 1).then(|| Reduction::Budget(sum / 2))
}

fn reduced_budget(error: &BuildError, sum: Amount) -> Option<Amount> {
    match error {
        BuildError::Unconfirmed { cause, .. } | BuildError::Immature { cause, .. } => {
            reduced_budget(cause, sum)
        }
        BuildError::InsufficientFunds {
            needed_sat,
            available_sat,
        } => {
            let shortfall = Amount::from_sat(needed_sat.saturating_sub(*available_sat).max(1));
            Some(sum.checked_sub(shortfall).unwrap_or(sum / 2))
        }
        BuildError::TooLarge { .. } => Some(sum / 2),
        _ => None,
    }
}
