//! What an owner should know about its stake and its validators.

use std::collections::BTreeSet;

use synod_api::{node::KeyState, wallet::StakeNotice};
use synod_wallet_core::{
    stake::{Delegate, StakeKind},
    wallet::StakeAction,
};

use super::Staking;
use crate::{
    explorer::validators::Validator,
    hot::{Stake, StakeEntry},
};

/// The codes that a report lists as `notes`. They are normal or pass by themselves, and scripts alert on any of its `notices`.
pub(super) const NOTES: [&str; 5] = [
    "stake-waiting",
    "validator-waiting",
    "validator-offline",
    "validator-keeps-rewards",
    "validator-needed",
];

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
            } else if !self.terms.is_amended && delegate.is_key() && self.is_free(stake, entry) {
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
        if bonded.is_empty() && unbonded_keys(stake).is_empty() {
            return notices;
        }
        // The explorer knows the stake even while its node, which lists the validators, is down.
        let validators = self.explorer.validators().await;
        notices.extend(remaining_duties(
            stake,
            validators.as_deref().unwrap_or_default(),
        ));
        for delegate in bonded {
            let found = match &validators {
                Ok(all) => match all.iter().find(|it| it.delegate.to_bytes() == delegate.0) {
                    Some(validator) => self.concerns(stake, validator),
                    // An explorer without the list returns none, and a new registration is listed only once it is confirmed.
                    None if all.is_empty() || registration(stake, delegate.0).is_some() => {
                        Vec::new()
                    }
                    None => vec![departure()],
                },
                Err(error) => vec![("validator-unchecked", error.to_string())],
            };
            notices.extend(
                found
                    .into_iter()
                    .map(|(code, text)| notice(code, delegate, &text)),
            );
        }
        notices
    }

    fn concerns(&self, stake: &Stake, validator: &Validator) -> Vec<(&'static str, String)> {
        let mut found = Vec::from_iter(
            validator
                .increase()
                .map(|text| ("commission-increase", text)),
        );
        let registration = registration(stake, validator.delegate.to_bytes());
        let is_own = registration.is_some();
        let warmup = || self.warmup(stake, validator).filter(|_| !is_own);
        found.extend(earnings(validator, registration).or_else(warmup));
        let duty = validator.finality_note().filter(|_| is_own);
        found.extend(duty.map(|text| match validator.is_voter {
            Some(true) => ("validator-needed", text),
            _ => ("validator-waiting", text),
        }));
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

    /// Says when the wallet's newest stake with a validator begins to earn, unless that is in the next block.
    fn warmup(&self, stake: &Stake, validator: &Validator) -> Option<(&'static str, String)> {
        let entries = stake.entries.iter().filter(|it| {
            let program = it.coin.program;
            program.kind == StakeKind::Bonded && program.delegate.0 == validator.delegate.to_bytes()
        });
        // Only locked stake has a history. A vote that is partly withdrawn starts anew.
        let has_history = self.terms.is_amended && !self.terms.has_liquid_votes();
        let heights = entries.map(|it| {
            if has_history {
                it.first_height
            } else {
                it.height
            }
        });
        let blocks = Some(validator.warmup_blocks).filter(|it| *it > 0)?;
        let start = match heights.max_by_key(|it| it.unwrap_or(u32::MAX))? {
            None => format!("{blocks} blocks after its confirmation"),
            Some(height) => {
                let first = height.saturating_add(blocks);
                (first - 1 > stake.height).then(|| format!("from block {first} on"))?
            }
        };
        Some((
            "stake-waiting",
            format!("your new stake earns only {start}"),
        ))
    }
}

fn notice(code: &'static str, delegate: Delegate, text: &str) -> StakeNotice {
    StakeNotice::new(
        code,
        delegate.to_string(),
        format!("validator {delegate}: {text}"),
    )
}

/// Returns the keys from which the wallet has unbonded stake, and which it does not register.
fn unbonded_keys(stake: &Stake) -> BTreeSet<Delegate> {
    let programs = stake.entries.iter().map(|it| &it.coin.program);
    programs
        .filter(|it| it.kind != StakeKind::Bonded && it.delegate.is_key())
        .map(|it| it.delegate)
        .filter(|it| registration(stake, it.0).is_none())
        .collect()
}

/// Names the validators that finality still needs although their bonds are unbonded, which is when owners stop them.
fn remaining_duties(stake: &Stake, validators: &[Validator]) -> Vec<StakeNotice> {
    let duty = |delegate: Delegate| {
        let validator = validators
            .iter()
            .find(|it| it.delegate.to_bytes() == delegate.0)?;
        let text = validator
            .finality_note()
            .filter(|_| validator.owner.is_none())?;
        Some(notice("validator-needed", delegate, &text))
    };
    unbonded_keys(stake).into_iter().filter_map(duty).collect()
}

/// Returns the wallet's registration of a key.
fn registration(stake: &Stake, delegate: [u8; 20]) -> Option<&StakeEntry> {
    let mut entries = stake.entries.iter();
    entries.find(|it| it.coin.is_registration() && it.coin.program.delegate.0 == delegate)
}

/// Says why the stake with a validator earns nothing, or soon will not.
fn earnings(validator: &Validator, own: Option<&StakeEntry>) -> Option<(&'static str, String)> {
    let state = validator.state;
    let income = if validator.has_seat() && !validator.is_offline() {
        "its stake earns only until it loses its seat"
    } else {
        "its stake earns nothing"
    };
    let inactive = format!("{}, so {income}", state.name());
    Some(match state {
        KeyState::Jailed => ("validator-inactive", inactive + &release(validator, own)),
        KeyState::Slashed | KeyState::Excluded => ("validator-inactive", inactive),
        // The wallet's new registration is not confirmed yet.
        KeyState::Unbonding if own.is_some() => return None,
        KeyState::Unbonding => (
            "validator-inactive",
            format!("{inactive}; redelegate or unbond yours"),
        ),
        KeyState::Pending => (
            "validator-waiting",
            format!("{inactive} until it gets its seat"),
        ),
        _ if !validator.has_seat() => (
            "validator-waiting",
            format!("it has no seat, so {income}; others have more stake"),
        ),
        _ if validator.is_offline() => (
            "validator-offline",
            format!("it does not seal, so {income}"),
        ),
        _ if own.is_none() && validator.keeps_all_rewards() => (
            "validator-keeps-rewards",
            "its commission is 100 %, so your stake earns nothing".to_owned(),
        ),
        _ => return None,
    })
}

/// Says what a jailed validator needs before it can be elected again.
fn release(validator: &Validator, own: Option<&StakeEntry>) -> String {
    match (validator.is_renewed, validator.jailed_until, own) {
        (Some(true), Some(round), _) => {
            format!("; it has been renewed, and can be elected from round {round} on")
        }
        (_, _, Some(entry)) if entry.height.is_none() => {
            "; its renewal waits for a block".to_owned()
        }
        (Some(false), _, Some(entry)) => {
            format!("; run `synod-wallet stake renew {}`", entry.coin.outpoint())
        }
        (Some(false), _, None) => "; its owner has not renewed it yet".to_owned(),
        _ => String::new(),
    }
}

fn departure() -> (&'static str, String) {
    let text =
        "it has left or never registered, so its stake earns nothing; redelegate or unbond yours";
    ("validator-inactive", text.to_owned())
}
