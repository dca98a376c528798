//! What an owner should know about its stake and its validators.

use std::collections::BTreeSet;

use synod_api::{node::KeyState, wallet::StakeNotice};
use synod_wallet_core::{
    stake::{Delegate, StakeKind},
    wallet::StakeAction,
};

use super::Staking;
use crate::{explorer::validators::Validator, hot::Stake};

impl Staking<'_> {
    /// Returns a consequence of an action that its transaction does not show.
    pub(super) fn caution(&self, action: &StakeAction) -> Option<String> {
        let blocks = self.terms.unbonding_blocks;
        Some(match (action, self.terms.is_amended) {
            (StakeAction::Delegate { .. } | StakeAction::Redelegate { .. }, false) => {
                "this network lacks the stake amendment, so a commission can rise without notice".to_owned()
            }
            (StakeAction::Unbond(_), false) => {
                "this network lacks the stake amendment, so this can be slashed until it is withdrawn".to_owned()
            }
            (StakeAction::Redelegate { .. }, true) if !self.terms.has_liquid_votes() => {
                format!("for {blocks} blocks this stays liable for its former key, and cannot be redelegated again")
            }
            (StakeAction::Renew { coin, registration }, true) if registration.commission_percent() > coin.registration()?.commission_percent() => {
                format!("the higher commission applies after {blocks} blocks")
            }
            _ => return None,
        })
    }

    pub(super) async fn notices(&self, stake: &Stake) -> Vec<StakeNotice> {
        let (mut notices, mut bonded) = (Vec::new(), BTreeSet::new());
        for entry in &stake.entries {
            let delegate = entry.coin.program.delegate;
            if entry.coin.program.kind == StakeKind::Bonded {
                bonded.insert(delegate);
            } else if !self.terms.is_amended
                && delegate != Delegate::NOBODY
                && self.is_free(stake, entry)
            {
                let message = format!(
                    "withdraw {} now: without the stake amendment it can still be slashed",
                    entry.coin.outpoint()
                );
                notices.push(StakeNotice::new(
                    "still-slashable",
                    delegate.to_string(),
                    message,
                ));
            }
        }
        if bonded.is_empty() {
            return notices;
        }
        // The explorer knows the stake even while its node, which lists the validators, is down.
        let validators = self.explorer.validators().await;
        for delegate in bonded {
            let found = match &validators {
                Ok(all) => match all.iter().find(|it| it.delegate.to_bytes() == delegate.0) {
                    Some(validator) => self.concerns(stake, validator),
                    // An explorer without the list returns none, and a new registration is listed only once it is confirmed.
                    None if all.is_empty() || has_registration(stake, delegate.0) => Vec::new(),
                    None => vec![departure()],
                },
                Err(error) => vec![("validator-unchecked", error.to_string())],
            };
            notices.extend(found.into_iter().map(|(code, text)| {
                StakeNotice::new(
                    code,
                    delegate.to_string(),
                    format!("validator {delegate}: {text}"),
                )
            }));
        }
        notices
    }

    fn concerns(&self, stake: &Stake, validator: &Validator) -> Vec<(&'static str, String)> {
        let mut found = Vec::from_iter(
            validator
                .increase()
                .map(|text| ("commission-increase", text)),
        );
        let state = validator.state();
        if matches!(
            state,
            KeyState::Jailed | KeyState::Slashed | KeyState::Excluded
        ) {
            found.push((
                "validator-inactive",
                format!("{}, so its stake earns nothing", state.name()),
            ));
        }
        let is_own = has_registration(stake, validator.delegate.to_bytes());
        if !is_own && matches!(state, KeyState::Unbonding | KeyState::Unregistered) {
            found.push(departure());
        }
        let is_foreign = validator
            .owner
            .is_some_and(|owner| owner.to_bytes() != self.owner.hash());
        if is_own && is_foreign && validator.owner_proven == Some(true) {
            let text = "another wallet has proven that it holds this key; your bond sets no terms and can still be slashed, so unbond it";
            found.push(("owner-displaced", text.to_owned()));
        }
        if is_own && self.terms.is_amended && validator.owner_proven == Some(false) {
            let text = "anyone with its sealing key can become its owner; renew it with the proof of `synod-validator key prove`";
            found.push(("owner-unproven", text.to_owned()));
        }
        found
    }
}

fn has_registration(stake: &Stake, delegate: [u8; 20]) -> bool {
    let mut coins = stake.entries.iter().map(|entry| &entry.coin);
    coins.any(|it| it.is_registration() && it.program.delegate.0 == delegate)
}

fn departure() -> (&'static str, String) {
    let text =
        "it has left or never registered, so its stake earns nothing; redelegate or unbond yours";
    ("validator-inactive", text.to_owned())
}
