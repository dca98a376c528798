//! A validator's state in words: whether it has a seat, seals, and counts for finality.

use synod_api::node::{KeyState, ValidatorDetails};

use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::stake::has_renewed_since_jail;

/// Returns whether finality counts on a key whose state suggests otherwise.
fn is_still_needed(details: &ValidatorDetails) -> bool {
    details.is_voter == Some(true) && (details.state != KeyState::Active || details.seat.is_none())
}

/// A badge with a validator's state.
pub(super) fn badge(details: &ValidatorDetails, is_online: Option<bool>, t: &Texts) -> Html {
    let (mut class, state) = match details.state {
        KeyState::Pending => ("pending", t.standing_pending),
        KeyState::Active if details.is_outvoted => ("pending", t.staking.outvoted),
        KeyState::Active => ("ok", t.standing_active),
        KeyState::Standby => ("quiet", t.standing_standby),
        KeyState::Jailed => ("pending", t.standing_jailed),
        KeyState::Unbonding => ("quiet", t.standing_unbonding),
        KeyState::Slashed => ("stale", t.standing_slashed),
        KeyState::Excluded => ("stale", t.standing_excluded),
        other => ("quiet", other.name()),
    };
    let is_offline = is_online == Some(false);
    let is_withholding = details.votes_above_height.is_some()
        && (details.is_voter == Some(true) || details.seat.is_some());
    let words = [
        (!is_offline || details.state != KeyState::Active, state),
        (is_offline, t.staking.offline),
        (is_online == Some(true), t.staking.online),
        (is_withholding, t.staking.not_voting),
        (is_still_needed(details), t.staking.is_needed),
    ];
    if is_offline {
        class = "stale";
    } else if is_withholding || is_still_needed(details) {
        class = "pending";
    }
    let words = words
        .into_iter()
        .filter_map(|(applies, word)| applies.then_some(word));
    html::badge(class, &Vec::from_iter(words).join(" · "))
}

/// The sentences that say what the state means for rewards and for finality.
pub(super) fn explanation(
    details: &ValidatorDetails,
    is_online: Option<bool>,
    t: &Texts,
) -> Vec<String> {
    let (words, state) = (&t.staking, details.state);
    let has_seat = details.seat.is_some();
    let is_leaving = details.is_outvoted || matches!(state, KeyState::Jailed | KeyState::Unbonding);
    let is_offline = is_online == Some(false);
    let sentences = [
        (state == KeyState::Jailed, words.jailed_text),
        (details.is_outvoted, words.outvoted_text),
        (!has_seat, words.no_seat_text),
        (!has_seat && state == KeyState::Pending, words.pending_text),
        (
            has_seat && is_online.is_none() && has_renewed_since_jail(details),
            words.returned_text,
        ),
        (has_seat && is_offline, words.offline_text),
        (has_seat && !is_offline && is_leaving, words.last_seat_text),
        (
            has_seat && !is_leaving && details.is_voter == Some(false),
            words.no_vote_text,
        ),
        (
            details.commission_percent == Some(100),
            words.keeps_rewards_text,
        ),
        (is_still_needed(details), words.needed_text),
        (details.is_renewed == Some(false), words.renew_text),
    ];
    let sentences = sentences.into_iter().filter(|(applies, _)| *applies);
    let mut all = Vec::from_iter(sentences.map(|(_, text)| text.to_owned()));
    let round = details
        .jailed_until
        .filter(|_| details.is_renewed == Some(true));
    all.extend(round.map(|it| words.renewed_text.replace("{round}", &it.to_string())));
    let height = details.votes_above_height.filter(|_| has_seat);
    all.extend(height.map(|it| words.withheld_text.replace("{height}", &it.to_string())));
    if height.is_some() && is_offline && details.is_voter == Some(true) {
        all.push(words.skipping_text.to_owned());
    }
    all
}

/// Names a validator's share of the stake with a seat. Under `dpos` every delegate has the same weight, whatever its votes.
pub(super) fn share_label(engine: &str, t: &Texts) -> &'static str {
    if engine == "dpos" {
        t.vote_share
    } else {
        t.weight_share
    }
}
