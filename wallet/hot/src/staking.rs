//! Staking as the command line and the service share it: the stake of a wallet, and the transaction of a request.

mod error;
mod names;
mod notices;
mod registration;
mod request;
mod rewards;
mod risk;
mod seat;
mod status;

use std::collections::BTreeSet;

use synod_wallet_core::{
    bitcoin::{Amount, FeeRate, OutPoint},
    psbt::Overrides,
    stake::{Delegate, StakeCoin, StakeKind, StakeOwner, StakeTerms},
    wallet::{StakeAction, StakePlan},
};

pub use self::{
    error::StakingError,
    names::find_delegate,
    request::{Renewal, Selection, StakeRequest, parse_delegate, parse_registration},
};
use crate::{
    explorer::Explorer,
    hot::{HotWallet, Order, Stake, StakeEntry},
    request::Request,
};

/// The most outputs that a withdrawal selects, unless it is signed elsewhere.
pub const WITHDRAWAL_INPUTS: usize = 100;

/// A wallet on a network with stake.
pub struct Staking<'a> {
    wallet: &'a HotWallet,
    explorer: &'a Explorer,
    owner: StakeOwner,
    terms: StakeTerms,
    /// Whether unknown and slashed keys are accepted.
    pub is_forced: bool,
}

impl<'a> Staking<'a> {
    /// Fetches the network's terms; fails for a multisig wallet, and under an engine without stake.
    pub async fn new(wallet: &'a HotWallet, explorer: &'a Explorer) -> Result<Self, StakingError> {
        let owner = wallet.descriptors().stake_owner()?;
        let terms = explorer.stake_terms().await?.ok_or(StakingError::NoStake)?;
        Ok(Self {
            wallet,
            explorer,
            owner,
            terms,
            is_forced: false,
        })
    }

    /// Looks up the outputs of a request, and returns the order that builds its transaction, with a description of
    /// its validator and risk.
    pub async fn order(
        &self,
        request: &StakeRequest,
        fee_rate: FeeRate,
        overrides: Overrides,
    ) -> Result<(Order, Option<String>), StakingError> {
        let plan = self.plan(self.action(request.clone()).await?, fee_rate);
        // The wallet does not know the fees of transactions that spend stake.
        let parents = plan
            .action
            .coins()
            .iter()
            .filter(|coin| coin.program.kind == StakeKind::Bonded)
            .map(|coin| coin.outpoint().txid)
            .collect();
        self.wallet
            .fetch_ancestors(Some(self.explorer), parents, false)
            .await?;
        let (risk, seat) = self.assess(&plan.action).await?;
        let mut order =
            Order::of_stake(plan, overrides).with_request(Request::new(None, request.purpose()));
        order.notes.extend(seat);
        Ok((order, risk))
    }

    fn plan(&self, action: StakeAction, fee_rate: FeeRate) -> StakePlan {
        StakePlan {
            action,
            owner: self.owner.clone(),
            terms: self.terms.clone(),
            fee_rate,
            reserved: Vec::new(),
        }
    }

    async fn action(&self, request: StakeRequest) -> Result<StakeAction, StakingError> {
        Ok(match request {
            StakeRequest::Bond(registration, amount) => StakeAction::Bond {
                registration,
                amount,
            },
            StakeRequest::Delegate(delegate, amount) => StakeAction::Delegate { delegate, amount },
            StakeRequest::Unbond(selection, amount) => {
                let mut coins = select(&self.find().await?, &selection)?;
                let kept = amount.map_or(Ok(Amount::ZERO), |amount| take(&mut coins, amount))?;
                self.release(coins, kept)?
            }
            StakeRequest::Redelegate(selection, delegate) => {
                let stake = self.find().await?;
                let mut coins = select(&stake, &selection)?;
                if matches!(selection, Selection::Delegate(_))
                    && coins.iter().any(StakeCoin::is_delegation)
                {
                    coins.retain(StakeCoin::is_delegation);
                }
                self.check_movable(&stake, &coins)?;
                StakeAction::Redelegate { coins, delegate }
            }
            StakeRequest::Withdraw(outputs) => {
                StakeAction::Withdraw(self.free(&self.find().await?, &outputs).await?)
            }
            StakeRequest::Renew(changes) => renewal(&self.find().await?, &changes)?,
        })
    }

    async fn find(&self) -> Result<Stake, StakingError> {
        Ok(self.wallet.find_stake(self.explorer, &self.owner).await?)
    }

    /// Returns the first block that can withdraw unbonding stake; `None` for other stake, and while the unbonding is
    /// unconfirmed.
    fn free_height(&self, stake: &Stake, entry: &StakeEntry) -> Option<u32> {
        let is_unbonding = entry.coin.program.kind == StakeKind::Unbonding;
        let height = entry.height.filter(|_| is_unbonding)?;
        let after_period = height.saturating_add(self.terms.unbonding_blocks);
        let Some(date) = entry.coin.program.delegate.release_height() else {
            return Some(after_period);
        };
        // Security: anyone can give the owner a dated output. A network without the term ignores its date, and would
        // refuse every withdrawal that includes it.
        let txid = entry.coin.outpoint().txid;
        let is_rest = stake.slashed.iter().any(|it| it.txid == txid);
        Some(if is_rest {
            date
        } else {
            date.max(after_period)
        })
    }

    /// As [`Self::free_height`]; an unconfirmed unbonding counts as confirmed by the next block.
    fn first_release(&self, stake: &Stake, entry: &StakeEntry) -> Option<u32> {
        let confirmed = StakeEntry {
            height: Some(entry.height.unwrap_or(stake.height.saturating_add(1))),
            ..entry.clone()
        };
        self.free_height(stake, &confirmed)
    }

    /// Refuses delegations that are unconfirmed, or still liable for a former key. Votes move at any time.
    fn check_movable(&self, stake: &Stake, coins: &[StakeCoin]) -> Result<(), StakingError> {
        if self.terms.has_liquid_votes() || !self.terms.is_amended {
            return Ok(());
        }
        let (next, mut heights) = (stake.height.saturating_add(1), Vec::new());
        for outpoint in coins
            .iter()
            .filter(|it| it.is_delegation())
            .map(StakeCoin::outpoint)
        {
            let entry = entry(stake, outpoint)?;
            heights.push((entry.height.unwrap_or(next).saturating_add(1), outpoint));
            if entry.is_redelegated {
                let moved = entry.first_height.unwrap_or(next);
                heights.push((moved.saturating_add(self.terms.unbonding_blocks), outpoint));
            }
        }
        match last_after_next_block(stake, heights) {
            Some((height, outpoint)) => Err(StakingError::Unmovable(outpoint, height)),
            None => Ok(()),
        }
    }

    fn is_free(&self, stake: &Stake, entry: &StakeEntry) -> bool {
        let next = stake.height.saturating_add(1);
        self.free_height(stake, entry)
            .is_some_and(|free| free <= next)
    }

    /// Selects what is withdrawn: the named outputs, or as many free ones as fit into a transaction.
    async fn free(
        &self,
        stake: &Stake,
        outputs: &[OutPoint],
    ) -> Result<Vec<StakeCoin>, StakingError> {
        let mut releases = Vec::new();
        for outpoint in outputs {
            let release = self.first_release(stake, entry(stake, *outpoint)?);
            releases.extend(release.map(|height| (height, *outpoint)));
        }
        if let Some((height, outpoint)) = last_after_next_block(stake, releases) {
            return Err(StakingError::Locked(outpoint, height));
        }
        if !outputs.is_empty() {
            return named(stake, outputs);
        }
        let mut coins: Vec<StakeCoin> = stake
            .entries
            .iter()
            .filter(|entry| self.is_free(stake, entry))
            .take(WITHDRAWAL_INPUTS)
            .map(|entry| entry.coin.clone())
            .collect();
        coins.extend(
            self.free_rewards(stake, WITHDRAWAL_INPUTS - coins.len())
                .await?,
        );
        if coins.is_empty() {
            let rewards = self.reward_releases(stake).await?;
            let releases = stake
                .entries
                .iter()
                .filter_map(|it| self.first_release(stake, it));
            let first = releases.chain(rewards.iter().map(|it| it.1)).min();
            return Err(StakingError::NothingFree(first));
        }
        Ok(coins)
    }
}

/// Returns the output that can be spent last, with the first block for that, unless the next block can spend all of them.
fn last_after_next_block(stake: &Stake, heights: Vec<(u32, OutPoint)>) -> Option<(u32, OutPoint)> {
    let last = heights.into_iter().max();
    last.filter(|(height, _)| *height > stake.height.saturating_add(1))
}

fn select(stake: &Stake, selection: &Selection) -> Result<Vec<StakeCoin>, StakingError> {
    match selection {
        Selection::Outputs(outputs) => named(stake, outputs),
        Selection::Delegate(delegate) => bonded(stake, *delegate),
    }
}

/// Keeps the coins that make up an amount, and returns the excess, which is part of the first. Registrations are taken last.
fn take(coins: &mut Vec<StakeCoin>, amount: Amount) -> Result<Amount, StakingError> {
    let wanted = amount.to_sat();
    let mut sum = 0_u64;
    coins.sort_by_key(|coin| {
        (
            coin.is_registration(),
            coin.amount_sat != wanted,
            coin.amount_sat,
        )
    });
    let last = coins.iter().position(|coin| {
        sum = sum.saturating_add(coin.amount_sat);
        (1..=sum).contains(&wanted)
    });
    let last = last.ok_or(StakingError::Amount {
        wanted_sat: wanted,
        bonded_sat: sum,
    })?;
    coins.truncate(last + 1);
    coins.reverse();
    Ok(Amount::from_sat(sum - wanted))
}

fn named(stake: &Stake, outputs: &[OutPoint]) -> Result<Vec<StakeCoin>, StakingError> {
    let mut seen = BTreeSet::new();
    let distinct = outputs.iter().filter(|it| seen.insert(**it));
    let coins = distinct.map(|it| Ok(entry(stake, *it)?.coin.clone()));
    coins.collect()
}

fn bonded(stake: &Stake, delegate: Delegate) -> Result<Vec<StakeCoin>, StakingError> {
    let coins = stake.entries.iter().map(|it| &it.coin);
    let coins =
        coins.filter(|it| it.program.kind == StakeKind::Bonded && it.program.delegate == delegate);
    let coins: Vec<StakeCoin> = coins.cloned().collect();
    if coins.is_empty() {
        return Err(StakingError::NotBonded(delegate));
    }
    Ok(coins)
}

fn entry(stake: &Stake, outpoint: OutPoint) -> Result<&StakeEntry, StakingError> {
    let mut entries = stake.entries.iter();
    let found = entries.find(|it| it.coin.outpoint() == outpoint);
    found.ok_or(StakingError::UnknownOutput(outpoint))
}

fn renewal(stake: &Stake, changes: &Renewal) -> Result<StakeAction, StakingError> {
    let all: Vec<_> = stake
        .entries
        .iter()
        .filter(|it| it.registration.is_some())
        .collect();
    let entry = match (changes.registration, all.as_slice()) {
        (Some(outpoint), _) => entry(stake, outpoint)?,
        (None, [only]) => *only,
        (None, []) => return Err(StakingError::NoRegistration),
        (None, _) => return Err(StakingError::SeveralRegistrations),
    };
    let before = entry
        .registration
        .as_ref()
        .ok_or_else(|| StakingError::NotRegistration(entry.coin.outpoint()))?;
    Ok(StakeAction::Renew {
        coin: entry.coin.clone(),
        registration: changes.apply(before)?,
    })
}
