//! Notes on the keys of a network with stake that do not seal or do not vote.

use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{KeyState, ValidatorDetails, ValidatorsQuery};
use synod_api::{ClientError, KeyHashHex, NodeClient};

/// The most pages of validators that are read. Those with the most stake come first.
const MAX_PAGES: usize = 20;

/// Describes each key that fails a duty, and a handover that waits for some of them.
pub(super) async fn notes(node: &NodeClient) -> Result<Vec<String>, ClientError> {
    let finality = node.finality_status().await?;
    let voters = finality.voter_sets.iter().flat_map(|set| &set.voters);
    let silent = Vec::from_iter(voters.filter(|it| !it.is_voting).map(|it| it.delegate));
    let is_stalled = finality.spare_voters.is_none();
    let mut notes = Vec::new();
    let mut query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    for _ in 0..MAX_PAGES {
        let page = node.validators(&query).await?;
        let listed = page.validators.iter();
        notes.extend(listed.filter_map(|it| note(it, &silent, is_stalled)));
        query.cursor = page.next_cursor;
        if query.cursor.is_none() {
            break;
        }
    }
    if let Some(handover) = finality.handover.filter(|it| !it.waiting_for.is_empty()) {
        let keys = Vec::from_iter(handover.waiting_for.iter().map(ToString::to_string));
        notes.push(format!(
            "A handover between voters waits for {}",
            keys.join(", ")
        ));
    }
    Ok(notes)
}

fn note(details: &ValidatorDetails, silent: &[KeyHashHex], is_stalled: bool) -> Option<String> {
    let key = details.delegate;
    let check = "its operator can check it with `synod doctor --validator URL`";
    let has_seat = details.seat.is_some();
    let state = details.state;
    Some(match (details.is_online, details.votes_above_height) {
        _ if has_seat && matches!(state, KeyState::Slashed | KeyState::Excluded) => {
            format!(
                "The key {key} has a seat, but does not seal, because it is {}",
                state.name()
            )
        }
        (Some(false), Some(height)) => {
            let cause = if is_stalled && silent.contains(&key) {
                ". Without the term handover_needs_votes, it leaves its slots empty while finality waits for another voter"
            } else {
                ""
            };
            format!(
                "The key {key} has a seat, but does not seal; {check}. It votes only above height {height}{cause}"
            )
        }
        (Some(false), None) if has_seat => {
            format!("The key {key} has a seat, but does not seal; {check}")
        }
        (Some(_), Some(height)) => {
            format!("The key {key} seals, but votes only above height {height}")
        }
        _ if silent.contains(&key) => {
            format!("The key {key} counts for finality, but does not vote; {check}")
        }
        _ => return None,
    })
}
