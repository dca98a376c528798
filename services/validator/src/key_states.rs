//! Follows the state of our keys on the chain. A key that has lost its seat gets no duties, and so causes no error.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{KeyState, ValidatorsQuery};
use synod_api::validator::ValidatorKey;
use synod_api::{HashHex, NodeClient};
use synod_service::Check;
use tokio::time::sleep;

use crate::state::State;

/// The time between two updates.
const INTERVAL: Duration = Duration::from_secs(10);
/// The same after a failure, and before a node has responded.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The most pages of validators that are searched; after them the states stay as they were.
const MAX_PAGES: usize = 20;

/// Keeps the keys' states up to date. The check fails while every key needs its operator.
pub(crate) async fn run(nodes: &[NodeClient], state: &State, check: &Check) -> Infallible {
    loop {
        let Some((states, blocked_key)) = fetch(nodes, state).await else {
            sleep(RETRY_INTERVAL).await;
            continue;
        };
        state.progress().listed = states;
        state.progress().blocked_key.clone_from(&blocked_key);
        let states = state.progress().key_states();
        let problem = problem(&states).or(blocked_key);
        match &problem {
            Some(problem) if are_all_disabled(&states) => check.fail(problem.clone()),
            Some(problem) => check.warn(problem.clone()),
            None => check.pass(),
        }
        sleep(INTERVAL).await;
    }
}

/// Reads the states from the node that duties come from, and its warning about one of our keys.
async fn fetch(
    nodes: &[NodeClient],
    state: &State,
) -> Option<(BTreeMap<HashHex, KeyState>, Option<String>)> {
    let status = state.status();
    let node = nodes
        .iter()
        .find(|node| Some(node.root()) == status.node.as_deref())?;
    let states = read(node, &status.keys).await?;
    let warnings = node.chain().await.ok()?.warnings;
    let blocked_key = warnings.into_iter().find(|warning| {
        let mut keys = status.keys.iter();
        keys.any(|it| warning.contains(&format!("key {} cannot seal", it.key)))
    });
    Some((states, blocked_key))
}

/// Reads the states of keys from a node.
pub(crate) async fn read(
    node: &NodeClient,
    keys: &[ValidatorKey],
) -> Option<BTreeMap<HashHex, KeyState>> {
    let mut missing: BTreeMap<_, _> = keys
        .iter()
        .map(|key| (key.delegate.clone(), key.key))
        .collect();
    let mut states = BTreeMap::new();
    let mut query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    for _ in 0..MAX_PAGES {
        let page = node.validator_details(&query).await.ok()?;
        for validator in page.validators {
            if let Some(key) = missing.remove(&validator.body.delegate.to_string()) {
                states.insert(key, validator.state());
            }
        }
        query.cursor = page.next_cursor;
        if missing.is_empty() || query.cursor.is_none() {
            states.extend(
                missing
                    .into_values()
                    .map(|key| (key, KeyState::Unregistered)),
            );
            return Some(states);
        }
    }
    None
}

/// Returns whether no key can seal before the operator acts.
pub(crate) fn are_all_disabled(states: &BTreeMap<HashHex, KeyState>) -> bool {
    !states.is_empty() && states.values().all(|state| remedy(*state).is_some())
}

/// Describes the first key that needs its operator.
pub(crate) fn problem(states: &BTreeMap<HashHex, KeyState>) -> Option<String> {
    states.iter().find_map(|(key, state)| {
        Some(format!(
            "the key {key} is {}; {}",
            state.name(),
            remedy(*state)?
        ))
    })
}

fn remedy(state: KeyState) -> Option<&'static str> {
    match state {
        KeyState::Jailed => {
            Some("run `synod-wallet stake renew` once, and wait for its jail term to end")
        }
        KeyState::Exhausted => {
            Some("bond a new key, or have the network run `synod-node recover --renew-keys`")
        }
        KeyState::Excluded | KeyState::Slashed => Some("bond a new key"),
        _ => None,
    }
}
