//! Polls the on-chain state of our keys. A key that has lost its seat just gets no duties, so no
//! other error would reveal that.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{KeyState, ValidatorDetails, ValidatorsQuery, WarningCode};
use synod_api::validator::{ValidatorKey, ValidatorStatus};
use synod_api::{HashHex, NodeClient};
use synod_service::Check;
use tokio::time::sleep;

use crate::metrics::ValidatorMetrics;
use crate::signed_ahead::SlotTime;
use crate::state::State;

/// The time between two updates.
const INTERVAL: Duration = Duration::from_secs(10);
/// The time between updates after a failure, or before any node has responded.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of validator pages to search. If the list is longer, the states are not
/// updated.
const MAX_PAGES: usize = 20;

/// Our keys, as a node lists them.
pub(crate) struct Listing {
    pub(crate) keys: BTreeMap<HashHex, ListedKey>,
    /// Whether the engine is `dpos`, under which blocks are the votes.
    votes_by_sealing: bool,
    now: SlotTime,
}

/// What a node reports about one of our keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ListedKey {
    pub(crate) state: KeyState,
    /// Whether finality counts on its votes.
    pub(crate) is_voter: bool,
    /// Whether its blocks cast no votes yet.
    pub(crate) is_withholding: bool,
    /// Whether a bond registers it.
    is_bonded: bool,
    /// The round in which its jail term ends, once its owner has renewed it.
    renewed_for: Option<u64>,
    /// The number of recent slots that it has missed on the chain.
    missed: u64,
}

impl From<KeyState> for ListedKey {
    fn from(state: KeyState) -> Self {
        Self {
            state,
            is_voter: matches!(state, KeyState::Active | KeyState::Unbonding),
            is_withholding: false,
            is_bonded: !matches!(state, KeyState::Unbonding | KeyState::Unregistered),
            renewed_for: None,
            missed: 0,
        }
    }
}

impl From<&ValidatorDetails> for ListedKey {
    fn from(details: &ValidatorDetails) -> Self {
        let by_state = Self::from(details.state);
        Self {
            is_voter: details.is_voter.unwrap_or(by_state.is_voter),
            is_withholding: details.votes_above_height.is_some(),
            renewed_for: details
                .jailed_until
                .filter(|_| details.is_renewed == Some(true)),
            missed: details.missed,
            ..by_state
        }
    }
}

/// What a node reports about the network, as far as it concerns our keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct NetworkState {
    /// The node's warning that one of our keys cannot seal without contradicting its earlier
    /// blocks.
    pub(crate) blocked_key: Option<String>,
    /// Whether finality survives the failure of any one voter.
    pub(crate) has_spare_voter: bool,
    pub(crate) votes_by_sealing: bool,
}

/// Copies the keys' states from a node into the status, and fails the health check while no key can sign.
#[derive(Clone)]
pub(crate) struct KeyStates {
    pub(crate) nodes: Vec<NodeClient>,
    pub(crate) state: State,
    pub(crate) metrics: ValidatorMetrics,
    pub(crate) check: Check,
}

impl KeyStates {
    /// Keeps the states up to date.
    pub(crate) async fn run(&self) -> Infallible {
        loop {
            let is_updated = self.update().await;
            sleep(if is_updated { INTERVAL } else { RETRY_INTERVAL }).await;
        }
    }

    /// Reads the states once; returns whether the node has listed them.
    pub(crate) async fn update(&self) -> bool {
        let status = self.state.status();
        let Some((listing, network)) = fetch(&self.nodes, &status).await else {
            return false;
        };
        for (key, listed) in &listing.keys {
            self.metrics.set_missed_slots(*key, listed.missed);
        }
        let mut progress = self.state.progress();
        progress.listed = listing.keys;
        progress.network = network;
        progress.signed_ahead.update(&status.keys, listing.now);
        let (problem, is_disabled) = (progress.key_problem(), progress.are_all_keys_disabled());
        drop(progress);
        match problem {
            Some((problem, _)) if is_disabled => self.check.fail(problem),
            Some((problem, _)) => self.check.warn(problem),
            None => self.check.pass(),
        }
        true
    }
}

/// Reads the states of the keys and of the network from the node that supplies duties.
async fn fetch(nodes: &[NodeClient], status: &ValidatorStatus) -> Option<(Listing, NetworkState)> {
    let node = nodes
        .iter()
        .find(|node| Some(node.root()) == status.node.as_deref())?;
    let listing = read(node, &status.keys).await?;
    let blocked_key = node.chain().await.ok()?.warning(WarningCode::BlockedKey);
    let names_own_key = |text: &String| {
        status
            .keys
            .iter()
            .any(|it| text.contains(&it.key.to_string()))
    };
    let spare_voters = node
        .finality_status()
        .await
        .ok()
        .and_then(|it| it.spare_voters);
    let network = NetworkState {
        blocked_key: blocked_key.filter(names_own_key),
        has_spare_voter: spare_voters > Some(0),
        votes_by_sealing: listing.votes_by_sealing,
    };
    Some((listing, network))
}

/// Reads the states of keys from a node.
pub(crate) async fn read(node: &NodeClient, keys: &[ValidatorKey]) -> Option<Listing> {
    let mut unlisted: BTreeMap<_, _> = keys
        .iter()
        .map(|key| (key.delegate.clone(), key.key))
        .collect();
    let mut keys = BTreeMap::new();
    let mut query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    for _ in 0..MAX_PAGES {
        let page = node.validators(&query).await.ok()?;
        for validator in page.validators {
            if let Some(key) = unlisted.remove(&validator.delegate.to_string()) {
                keys.insert(key, ListedKey::from(&validator));
            }
        }
        query.cursor = page.next_cursor;
        if unlisted.is_empty() || query.cursor.is_none() {
            keys.extend(
                unlisted
                    .into_values()
                    .map(|key| (key, KeyState::Unregistered.into())),
            );
            let now = SlotTime {
                slot: page.slot,
                slot_s: page.slot_s,
                epoch_slots: page.epoch_slots,
            };
            return Some(Listing {
                keys,
                votes_by_sealing: page.engine == "dpos",
                now,
            });
        }
    }
    None
}

/// Describes the first key that cannot seal by itself, and what its operator has to do.
pub(crate) fn problem(keys: &BTreeMap<HashHex, ListedKey>) -> Option<String> {
    let has_successor = keys.values().any(|it| is_in_use(it.state));
    let (key, listed) = keys.iter().find(|(_, it)| is_disabled(it.state))?;
    let remedy = match (listed.state, listed.renewed_for) {
        (KeyState::Exhausted, _) if !listed.is_bonded && listed.is_voter => "it has unbonded".to_owned(),
        (KeyState::Jailed, Some(round)) => format!("it has been renewed, and can be elected from round {round} on"),
        (KeyState::Jailed, None) => "run `synod-wallet stake renew` once, and wait for its jail term to end".to_owned(),
        (KeyState::Exhausted, _) if listed.is_bonded && has_successor => "another key of this validator is bonded, so unbond this one".to_owned(),
        (KeyState::Exhausted, _) if listed.is_bonded => "bond a new key, or have the network run `synod-node recover --renew-keys`".to_owned(),
        _ if has_successor => "another key of this validator is bonded, so remove this one's file from the folder `keys`, and restart".to_owned(),
        _ => "bond a new key".to_owned(),
    };
    let duty = if listed.is_voter && matches!(listed.state, KeyState::Jailed | KeyState::Exhausted)
    {
        ". Keep the validator running, because finality still counts on its votes"
    } else {
        ""
    };
    Some(format!(
        "the key {key} is {}; {remedy}{duty}",
        listed.state.name()
    ))
}

/// Returns whether a key in this state has a bond that can get it a seat.
pub(crate) fn is_in_use(state: KeyState) -> bool {
    matches!(
        state,
        KeyState::Active | KeyState::Pending | KeyState::Standby
    )
}

/// Returns whether a key in this state gets no seat unless its operator acts.
pub(crate) fn is_disabled(state: KeyState) -> bool {
    matches!(
        state,
        KeyState::Jailed | KeyState::Exhausted | KeyState::Excluded | KeyState::Slashed
    )
}
