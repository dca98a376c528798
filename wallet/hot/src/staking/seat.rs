//! Whether a bond gets a seat. Both engines elect the registered keys with the most stake, and on a tie the smaller hash.

use std::cmp::Reverse;

use synod_api::node::KeyState;
use synod_wallet_core::{amount::format_btc, wallet::StakeAction};

use super::Staking;
use crate::explorer::validators::Validator;

impl Staking<'_> {
    /// Returns the note for the review of a bond; `None` for other actions, and if the explorer lists no seats.
    pub(super) fn seat_note(&self, action: &StakeAction, listed: &[Validator]) -> Option<String> {
        let StakeAction::Bond {
            registration,
            amount,
        } = action
        else {
            return None;
        };
        let seats = usize::try_from(listed.first()?.seats)
            .ok()
            .filter(|it| *it > 0)?;
        let key = registration.delegate().0;
        let (own, others): (Vec<_>, Vec<_>) =
            listed.iter().partition(|it| it.delegate.to_bytes() == key);
        let lost = format!(
            "Without a seat it earns nothing, and getting the coins back takes {} blocks of unbonding",
            self.terms.unbonding_blocks
        );
        let state = own.first().map(|it| it.state);
        if let Some(state @ (KeyState::Jailed | KeyState::Excluded | KeyState::Slashed)) = state {
            return Some(format!(
                "this key gets no seat while it is {}. {lost}",
                state.name()
            ));
        }
        let own_sat = own.first().map_or(0, |it| stake_sat(it));
        let own_sat = own_sat.saturating_add(amount.to_sat());
        let candidates = others.into_iter().filter(|it| {
            matches!(
                it.state,
                KeyState::Active | KeyState::Pending | KeyState::Standby
            )
        });
        let mut ranking =
            Vec::from_iter(candidates.map(|it| (Reverse(stake_sat(it)), it.delegate.to_bytes())));
        ranking.sort_unstable();
        let rank = 1 + ranking.partition_point(|it| *it < (Reverse(own_sat), key));
        let place = format!(
            "with {} it ranks {rank}, and the first {seats} are elected",
            format_btc(own_sat)
        );
        Some(match ranking.get(seats - 1) {
            Some((Reverse(last_sat), _)) if rank > seats => format!(
                "this key gets no seat: {place}, which takes more than {} of bond and delegated stake. {lost}",
                format_btc(*last_sat)
            ),
            _ => format!("this key gets a seat unless others overtake it: {place}"),
        })
    }
}

fn stake_sat(validator: &Validator) -> u64 {
    let (bond, delegated) = (validator.bond_sat, validator.delegated_sat);
    bond.to_sat().saturating_add(delegated.to_sat())
}
