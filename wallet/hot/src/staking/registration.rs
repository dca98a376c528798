//! Refuses the registrations that nodes refuse. No option skips these checks.

use synod_wallet_core::wallet::StakeAction;

use super::{Staking, StakingError};
use crate::explorer::validators::{KeyOwner, Validator};

impl Staking<'_> {
    /// Checks the commission, the proof and the owner of a bond or a renewal. `listed` is its key, if that is registered.
    pub(super) async fn check_registration(
        &self,
        action: &StakeAction,
        listed: Option<&Validator>,
    ) -> Result<(), StakingError> {
        let (StakeAction::Bond { registration, .. } | StakeAction::Renew { registration, .. }) =
            action
        else {
            return Ok(());
        };
        if registration.commission_percent() > 0
            && self.explorer.shares_rewards().await == Some(false)
        {
            return Err(StakingError::NoCommission);
        }
        let has_proof = registration.proof_script().is_some();
        if has_proof && !self.terms.is_amended {
            return Err(StakingError::NoProof);
        }
        if has_proof
            && let Some(chain_id) = self.explorer.chain_id().await
            && !registration.proves(&self.owner, &chain_id)
        {
            return Err(StakingError::WrongProof);
        }
        // A displaced owner can still renew its own registration.
        if matches!(action, StakeAction::Renew { .. }) {
            return Ok(());
        }
        let key = registration.delegate();
        let owner = match listed.and_then(|it| Some((it.owner?, it.owner_proven == Some(true)))) {
            Some((owner, is_proven)) => Some(KeyOwner { owner, is_proven }),
            None => self.explorer.key_owner(key).await?,
        };
        let other = owner.filter(|it| it.owner.to_bytes() != self.owner.hash());
        if other.is_some_and(|it| it.is_proven || !has_proof) {
            return Err(StakingError::OwnedValidator(key));
        }
        Ok(())
    }
}
