//! Whether a disruption budget may count this validator, and so let another one stop.

use synod_api::validator::ValidatorPhase;

use crate::state::Progress;

/// Returns why the validator must not be counted.
///
/// One that has no vote to give, such as a standby, is counted while the voters can spare one of
/// their own. It could otherwise never be ready, and would stop every rolling update.
pub(crate) fn objection(phase: ValidatorPhase, progress: &Progress) -> Option<&'static str> {
    if phase == ValidatorPhase::Paused {
        return Some("it is paused");
    } else if phase != ValidatorPhase::Active || progress.are_all_keys_disabled() {
        return Some("it cannot sign");
    } else if progress.listed.is_empty() {
        return Some("no node has listed its keys yet");
    }
    let mut voters = progress
        .listed
        .iter()
        .filter(|(_, it)| it.is_voter)
        .peekable();
    let has_spare = progress.network.has_spare_voter;
    if voters.peek().is_none() {
        return (!has_spare).then_some("it has no vote, and the network has no voter to spare");
    }
    for (key, listed) in voters {
        // The node's count of spare voters allows for a withheld vote only once it lists that.
        let is_withholding = listed.is_withholding || progress.votes_above.contains_key(key);
        if is_withholding && !(listed.is_withholding && has_spare) {
            return Some("one of its keys does not vote yet, as after a restore");
        }
    }
    let duty = if progress.network.votes_by_sealing {
        "seal"
    } else {
        "vote"
    };
    match progress.has_signed.get(duty) {
        Some(true) => None,
        Some(false) => Some("its last vote has failed"),
        None => Some("it has not voted since its start"),
    }
}
