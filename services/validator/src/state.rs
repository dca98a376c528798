//! The state shared by the validator's tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use synod_api::HashHex;
use synod_api::node::{KeyState, WarningCode};
use synod_api::validator::{
    LastSeal, ValidatorKey, ValidatorNode, ValidatorPhase, ValidatorStatus,
};
use tokio::sync::watch;

use crate::key_states::{self, ListedKey, NetworkState};
use crate::signed_ahead::SignedAhead;

/// The validator's current phase, counters and key states, for status reports.
#[derive(Debug, Clone)]
pub(crate) struct Progress {
    pub(crate) phase: ValidatorPhase,
    pub(crate) keys: Vec<ValidatorKey>,
    pub(crate) node: Option<String>,
    pub(crate) nodes: Vec<ValidatorNode>,
    pub(crate) slot: Option<u64>,
    pub(crate) watch_slots_left: u64,
    pub(crate) sealed: u64,
    pub(crate) voted: u64,
    pub(crate) refused: u64,
    pub(crate) missed: u64,
    pub(crate) last_seal: Option<LastSeal>,
    pub(crate) last_error: Option<String>,
    /// The keys' states as a node lists them.
    pub(crate) listed: BTreeMap<HashHex, ListedKey>,
    /// The keys whose hash chain had no reveal for their last duty. Nodes cannot detect this.
    pub(crate) exhausted: BTreeSet<HashHex>,
    /// The `dpos` keys whose blocks cast no votes until the chain passes a height, with that
    /// height.
    pub(crate) votes_above: BTreeMap<HashHex, u32>,
    /// Whether the last attempt succeeded, for each kind of duty that there has been.
    pub(crate) has_signed: BTreeMap<&'static str, bool>,
    pub(crate) network: NetworkState,
    pub(crate) signed_ahead: SignedAhead,
}

impl Progress {
    /// Describes the key that has to wait longest before its blocks count as votes again.
    pub(crate) fn withheld_votes(&self) -> Option<String> {
        let states = self.key_states();
        let withheld = self.votes_above.iter();
        let (key, height) = withheld
            .filter(|(key, _)| states.get(*key) != Some(&KeyState::Unregistered))
            .max_by_key(|(_, height)| **height)?;
        let has_successor = states
            .iter()
            .any(|(it, state)| !self.votes_above.contains_key(it) && key_states::is_in_use(*state));
        let remedy = match states.get(key) {
            Some(KeyState::Unbonding) => "it has unbonded, so keep it running until it is released",
            _ if has_successor => "another key of this validator is bonded, so unbond this one",
            _ => "if that is far, bond a new key, and then unbond this one",
        };
        Some(format!(
            "the key {key} seals, but votes only above height {height}; {remedy}"
        ))
    }

    /// Describes what keeps keys from signing. A key that has signed for a future slot can be
    /// blocked for hours, so a problem that needs operator action is reported along with that one.
    pub(crate) fn key_problem(&self) -> Option<Problem> {
        let mut keys = self.listed_keys();
        // Do not advise renewing a jailed key that has signed for a future slot: it would miss its
        // slots and be jailed again.
        keys.retain(|key, it| it.state != KeyState::Jailed || !self.signed_ahead.is_waiting(key));
        match (self.signed_ahead.problem(), key_states::problem(&keys)) {
            (Some(wait), Some(other)) => coded(
                Some(format!("{wait}. Also, {other}")),
                WarningCode::SignedAhead,
            ),
            (None, Some(other)) => Some((other, None)),
            (wait, None) => coded(wait, WarningCode::SignedAhead)
                .or_else(|| coded(self.network.blocked_key.clone(), WarningCode::BlockedKey)),
        }
    }

    /// Returns whether no key can sign, because each needs operator action or has signed for a
    /// future time.
    pub(crate) fn are_all_keys_disabled(&self) -> bool {
        let states = self.key_states();
        !states.is_empty()
            && states.iter().all(|(key, state)| {
                key_states::is_disabled(*state) || self.signed_ahead.is_waiting(key)
            })
    }

    fn listed_keys(&self) -> BTreeMap<HashHex, ListedKey> {
        let mut keys = self.listed.clone();
        for key in &self.exhausted {
            keys.entry(*key).or_insert(KeyState::Exhausted.into()).state = KeyState::Exhausted;
        }
        keys
    }

    pub(crate) fn key_states(&self) -> BTreeMap<HashHex, KeyState> {
        let keys = self.listed_keys().into_iter();
        keys.map(|(key, listed)| (key, listed.state)).collect()
    }
}

/// A message for the operator, and its code if programs need one.
type Problem = (String, Option<WarningCode>);

fn coded(message: Option<String>, code: WarningCode) -> Option<Problem> {
    Some((message?, Some(code)))
}

/// The tasks' common state; clones share it.
#[derive(Clone)]
pub(crate) struct State {
    chain_id: [u8; 32],
    signer: String,
    progress: Arc<Mutex<Progress>>,
    /// Whether signing is enabled; `POST /v1/stop` clears it.
    pub(crate) is_running: watch::Sender<bool>,
}

impl State {
    pub(crate) fn new(chain_id: [u8; 32], signer: String, nodes: Vec<ValidatorNode>) -> Self {
        let progress = Progress {
            phase: ValidatorPhase::WaitingForNode,
            keys: Vec::new(),
            node: None,
            nodes,
            slot: None,
            watch_slots_left: 0,
            sealed: 0,
            voted: 0,
            refused: 0,
            missed: 0,
            last_seal: None,
            last_error: None,
            listed: BTreeMap::new(),
            exhausted: BTreeSet::new(),
            votes_above: BTreeMap::new(),
            has_signed: BTreeMap::new(),
            network: NetworkState::default(),
            signed_ahead: SignedAhead::default(),
        };
        Self {
            chain_id,
            signer,
            progress: Arc::new(Mutex::new(progress)),
            is_running: watch::Sender::new(true),
        }
    }

    /// Continues from the status of an earlier run.
    pub(crate) fn resume(&self, earlier: &ValidatorStatus) {
        self.is_running
            .send_replace(earlier.phase != ValidatorPhase::Paused);
        let mut progress = self.progress();
        progress.slot = earlier.slot;
        progress.sealed = earlier.sealed;
        progress.voted = earlier.voted;
        progress.refused = earlier.refused;
        progress.missed = earlier.missed;
        progress.last_seal = earlier.last_seal;
    }

    /// Locks the progress. Do not hold the guard across an await.
    pub(crate) fn progress(&self) -> MutexGuard<'_, Progress> {
        // Correctness: fields are independent, so a panic leaves nothing half-changed.
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn phase(&self) -> ValidatorPhase {
        let phase = self.progress().phase;
        match *self.is_running.borrow() {
            true => phase,
            false => ValidatorPhase::Paused,
        }
    }

    pub(crate) fn status(&self) -> ValidatorStatus {
        let progress = self.progress().clone();
        let phase = self.phase();
        let failure = progress.last_error.clone().map(|text| (text, None));
        let problem = match phase {
            ValidatorPhase::Active => progress
                .key_problem()
                .or(failure)
                .or_else(|| coded(progress.withheld_votes(), WarningCode::WithheldVotes)),
            ValidatorPhase::Watching => {
                coded(progress.signed_ahead.problem(), WarningCode::SignedAhead).or(failure)
            }
            _ => failure,
        };
        let (last_error, code) = problem.unzip();
        let key_states = progress.key_states();
        let state = match phase {
            ValidatorPhase::Active => key_states.values().min().map_or("active", |it| it.name()),
            ValidatorPhase::WaitingForNode => "waiting-for-node",
            ValidatorPhase::Watching => "watching",
            ValidatorPhase::Paused => "paused",
            ValidatorPhase::ClockRefused => "clock-refused",
        };
        ValidatorStatus {
            phase,
            chain_id: HashHex::from_bytes(self.chain_id),
            keys: progress.keys,
            node: progress.node,
            nodes: progress.nodes,
            signer: self.signer.clone(),
            slot: progress.slot,
            watch_slots_left: progress.watch_slots_left,
            sealed: progress.sealed,
            voted: progress.voted,
            refused: progress.refused,
            missed: progress.missed,
            last_seal: progress.last_seal,
            last_error,
            state: state.to_owned(),
            key_states,
            last_error_code: code.flatten(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::signed_ahead::SlotTime;

    /// Returns the error of a validator with keys in these states, of which the first has signed for the future.
    fn error_beside_a_wait(states: [KeyState; 2]) -> String {
        let state = State::new([0; 32], String::new(), Vec::new());
        let ids = [1, 2].map(|byte| HashHex::from_bytes([byte; 32]));
        let ahead = ValidatorKey {
            key: ids[0],
            delegate: String::new(),
            anchor: ids[0],
            last_slot: Some(1_000),
            last_target: None,
        };
        let now = SlotTime {
            slot: 100,
            slot_s: 10,
            epoch_slots: 4,
        };
        {
            let mut progress = state.progress();
            progress.phase = ValidatorPhase::Active;
            progress.listed = ids.into_iter().zip(states.map(ListedKey::from)).collect();
            progress.signed_ahead.update(&[ahead], now);
        }
        state.status().last_error.expect("an error")
    }

    /// Returns the error of a validator with keys in these states, after `change`.
    fn error_of(
        states: [KeyState; 2],
        change: impl Fn(&mut Progress, [HashHex; 2]),
    ) -> Option<String> {
        let state = State::new([0; 32], String::new(), Vec::new());
        let ids = [1, 2].map(|byte| HashHex::from_bytes([byte; 32]));
        {
            let mut progress = state.progress();
            progress.phase = ValidatorPhase::Active;
            progress.listed = ids.into_iter().zip(states.map(ListedKey::from)).collect();
            change(&mut progress, ids);
        }
        state.status().last_error
    }

    #[test]
    fn the_advice_for_an_exhausted_key_changes_with_each_step() {
        use KeyState::{Active, Unbonding, Unregistered};
        for (states, advice) in [
            ([Active, Unregistered], "; bond a new key"),
            ([Active, Active], "so unbond this one"),
            (
                [Unbonding, Active],
                "it has unbonded. Keep the validator running",
            ),
            ([Unregistered, Active], "so remove this one's file"),
        ] {
            let error = error_of(states, |progress, [old, _]| {
                progress.exhausted.insert(old);
            });
            assert!(
                error.as_ref().is_some_and(|it| it.contains(advice)),
                "{error:?}"
            );
        }
    }

    #[test]
    fn a_restored_key_that_has_left_hides_no_other() {
        use KeyState::{Active, Unregistered};
        let restore = |progress: &mut Progress, [first, second]: [HashHex; 2]| {
            progress.votes_above = [(first, 500), (second, 900)].into();
        };
        let error = error_of([Active, Unregistered], restore).expect("an error");
        assert!(error.contains("votes only above height 500"), "{error}");
        assert_eq!(error_of([Unregistered; 2], restore), None);
    }

    #[test]
    fn a_wait_hides_only_the_jail_of_its_own_key() {
        use KeyState::{Active, Excluded, Jailed, Slashed};
        for (states, shown) in [
            ([Active, Active], None),
            ([Jailed, Active], None),
            ([Active, Jailed], Some((2, Jailed))),
            ([Jailed, Jailed], Some((2, Jailed))),
            ([Active, Slashed], Some((2, Slashed))),
            ([Slashed, Active], Some((1, Slashed))),
            ([Excluded, Active], Some((1, Excluded))),
        ] {
            let error = error_beside_a_wait(states);
            assert!(error.contains("a time in the future"), "{error}");
            match shown {
                None => assert!(!error.contains("jail"), "{states:?}: {error}"),
                Some((byte, state)) => {
                    let key = HashHex::from_bytes([byte; 32]);
                    let expected = format!("{key} is {}", state.name());
                    assert!(error.contains(&expected), "{states:?}: {error}");
                }
            }
        }
    }
}
