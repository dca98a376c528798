//! Checks the validator of a stake transaction, and describes what can be lost.

use synod_api::node::KeyState;
use synod_wallet_core::{
    amount::format_btc,
    bitcoin::Amount,
    stake::{Delegate, StakeCoin},
    wallet::StakeAction,
};

use super::{Staking, StakingError, entry};
use crate::explorer::validators::Validator;

/// The note for the owner of a voter that leaves.
const KEEP_RUNNING: &str = "keep its validator running for as long as `stake status` says that finality counts on its votes";

impl Staking<'_> {
    /// Refuses an unknown or slashed key unless forced. Returns the lines that precede the review, and for a bond
    /// whether it gets a seat.
    pub(super) async fn assess(
        &self,
        action: &StakeAction,
    ) -> Result<(Option<String>, Option<String>), StakingError> {
        let Some((delegate, exposed_sat)) = self.exposure(action) else {
            return Ok((None, None));
        };
        let key = delegate.to_string();
        let validators = self.explorer.validators().await?;
        let validator = validators
            .iter()
            .find(|listed| listed.delegate.to_string() == key);
        let status = validator.map(|it| it.state);
        if !self.is_forced {
            self.check(action, delegate, status).await?;
            check_last_validator(action, status, &validators)?;
        }
        self.check_registration(action, validator).await?;
        let state = status.map_or("not registered", KeyState::name);
        let terms = validator
            .and_then(Validator::terms)
            .map_or_else(String::new, |terms| format!(", {terms}"));
        // Security: the name comes from the network, and must not control the terminal.
        let name = validator
            .and_then(|listed| listed.name.as_deref())
            .map_or_else(String::new, |name| format!(" ({})", name.escape_default()));
        let risk = match exposed_sat
            .saturating_mul(self.terms.slash_percent.into())
            .div_ceil(100)
        {
            0 => "nothing: votes are never slashed".to_owned(),
            sat => format!(
                "{} if this key equivocates; a slashing starts a new unbonding period for the rest",
                format_btc(sat)
            ),
        };
        let mut lines = vec![format!(
            "validator    {key}{name}, {state}{terms}\nat risk      {risk}"
        )];
        let voter = validator.filter(|it| is_leaving(action) && it.is_voter == Some(true));
        lines.extend(
            self.caution(action)
                .into_iter()
                .chain(voter.map(|_| KEEP_RUNNING.to_owned()))
                .chain(voter.and_then(|it| finality_risk(it, &validators)))
                .map(|text| format!("note         {text}")),
        );
        Ok((Some(lines.join("\n")), self.seat_note(action, &validators)))
    }

    /// Returns the key of the stake that an action creates, and how many of its satoshis are slashable.
    fn exposure(&self, action: &StakeAction) -> Option<(Delegate, u64)> {
        let amounts = action.coins().iter().map(|coin| coin.amount_sat);
        let moved_sat = amounts.fold(0, u64::saturating_add);
        Some(match action {
            StakeAction::Bond {
                registration,
                amount,
            } => (registration.delegate(), amount.to_sat()),
            StakeAction::Delegate { delegate, amount } if !self.terms.has_liquid_votes() => {
                (*delegate, amount.to_sat())
            }
            StakeAction::Redelegate { delegate, .. } if !self.terms.has_liquid_votes() => {
                (*delegate, moved_sat)
            }
            StakeAction::Delegate { delegate, .. } | StakeAction::Redelegate { delegate, .. } => {
                (*delegate, 0)
            }
            StakeAction::Unbond(_) | StakeAction::UnbondPart(..) | StakeAction::Renew { .. } => {
                (action.coins().first()?.program.delegate, moved_sat)
            }
            StakeAction::Withdraw(_) | StakeAction::WithdrawPart(..) => return None,
        })
    }

    async fn check(
        &self,
        action: &StakeAction,
        delegate: Delegate,
        status: Option<KeyState>,
    ) -> Result<(), StakingError> {
        match (status, action) {
            (
                Some(KeyState::Slashed),
                StakeAction::Unbond(coins) | StakeAction::UnbondPart(coins, _),
            ) => self.check_unbonding(coins).await,
            (Some(KeyState::Slashed), _) => Err(StakingError::SlashedValidator(delegate)),
            (None, StakeAction::Delegate { .. } | StakeAction::Redelegate { .. }) => {
                // The wallet's own registration may still be unconfirmed.
                if self.has_registered(delegate).await? {
                    return Ok(());
                }
                Err(StakingError::UnknownValidator(delegate))
            }
            _ => Ok(()),
        }
    }

    async fn has_registered(&self, delegate: Delegate) -> Result<bool, StakingError> {
        let stake = self.find().await?;
        let mut own = stake
            .entries
            .iter()
            .filter_map(|entry| entry.registration.as_ref());
        Ok(own.any(|registration| registration.delegate() == delegate))
    }

    /// Before the amendment, stake that arrived after an offense becomes liable if it is unbonded within an unbonding period of it (ADR 5).
    async fn check_unbonding(&self, coins: &[StakeCoin]) -> Result<(), StakingError> {
        if self.terms.is_amended {
            return Ok(());
        }
        let stake = self.find().await?;
        for outpoint in coins.iter().map(StakeCoin::outpoint) {
            let bonded = entry(&stake, outpoint)?.height.unwrap_or(stake.height);
            let safe = bonded.saturating_add(self.terms.unbonding_blocks);
            if stake.height < safe {
                return Err(StakingError::EarlyUnbonding(outpoint, safe));
            }
        }
        Ok(())
    }

    /// Returns the action that releases stake, except for `kept` of the first coin.
    /// Votes are withdrawn at once, because unbonding outputs can be slashed.
    pub(super) fn release(
        &self,
        mut coins: Vec<StakeCoin>,
        kept: Amount,
    ) -> Result<StakeAction, StakingError> {
        let is_vote = |coin: &StakeCoin| self.terms.is_vote(coin);
        let is_partial = kept > Amount::ZERO;
        match coins
            .iter()
            .find(|coin| is_vote(coin))
            .map(StakeCoin::outpoint)
        {
            None if is_partial => Ok(StakeAction::UnbondPart(coins, kept)),
            None => {
                // The last one pays the fee.
                coins.sort_by_key(|coin| coin.amount_sat);
                Ok(StakeAction::Unbond(coins))
            }
            Some(_) if is_partial && coins.iter().all(is_vote) => {
                Ok(StakeAction::WithdrawPart(coins, kept))
            }
            Some(_) if coins.iter().all(is_vote) => Ok(StakeAction::Withdraw(coins)),
            Some(vote) => Err(StakingError::VoteWithBond(vote)),
        }
    }
}

fn is_leaving(action: &StakeAction) -> bool {
    matches!(action, StakeAction::Unbond(coins) if coins.iter().any(StakeCoin::is_registration))
}

/// Warns if a `dpos` voter leaves, and a quorum of the others would need a key that does not vote yet.
fn finality_risk(leaving: &Validator, validators: &[Validator]) -> Option<String> {
    let others = validators
        .iter()
        .filter(|it| it.is_voter == Some(true) && it.delegate != leaving.delegate);
    let heights = Vec::from_iter(others.clone().filter_map(|it| it.votes_above_height));
    let height = heights.iter().max()?;
    (3 * heights.len() >= others.count()).then(|| {
        format!("finality can stop until height {height}, because the remaining voters need a key that does not vote yet; let a new key join first, unless the network has the term handover_needs_votes")
    })
}

/// Without a validator nothing becomes final, and under stake rules version 1 the chain halts for good.
fn check_last_validator(
    action: &StakeAction,
    state: Option<KeyState>,
    validators: &[Validator],
) -> Result<(), StakingError> {
    let active = validators
        .iter()
        .filter(|listed| listed.state == KeyState::Active);
    if is_leaving(action) && state == Some(KeyState::Active) && active.count() == 1 {
        return Err(StakingError::LastValidator);
    }
    Ok(())
}
