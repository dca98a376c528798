//! Checks what an engine reports about each key against what the key does.

use std::collections::{BTreeMap, BTreeSet};

use synod_engine::{Engine, Finality, ValidatorStatus, ValidatorSummary};
use synod_primitives::Height;

use crate::keys::{KEYS, index_of};
use crate::network::{Conduct, Network};
use crate::run::{Property, members};

/// The rounds for which a network runs on without the keys that read as not needed.
const TRIAL_ROUNDS: usize = 6;

#[derive(Clone, Default)]
pub(crate) struct Display {
    /// The running keys that have read as not needed in the round before.
    idle: BTreeSet<usize>,
    /// The tip at the time when the owner of a key that is still jailed has renewed it.
    renewals: BTreeMap<usize, Height>,
}

impl Display {
    pub(crate) fn forget_idle_keys(&mut self) {
        self.idle.clear();
    }

    pub(crate) fn record_renewal<E: Engine + Clone>(&mut self, network: &Network<E>, index: usize) {
        self.renewals
            .entry(index)
            .or_insert(network.node().tip.height);
    }

    /// Returns the properties that the listing after a round breaks.
    pub(crate) fn check_round<E: Engine + Clone>(
        &mut self,
        network: &Network<E>,
        voters: &Finality,
        listed: &[ValidatorSummary],
    ) -> Vec<Property> {
        let find = |index: usize| listed.iter().find(|it| it.delegate == KEYS[index].delegate);
        let mut idle = BTreeSet::from_iter(0..network.keys.len());
        idle.retain(|it| find(*it).is_none_or(reads_as_not_needed));
        let has_idle_voter = !idle.is_disjoint(&members(voters));
        idle.retain(|it| network.keys[*it].conduct != Conduct::Down);
        let is_new = !idle.is_subset(&self.idle);
        let is_harmful = is_new && needs_one_of(network, &idle);
        self.idle = idle;
        // A round's last slot is in that round, so its leader must have one of the seats.
        let slot = network.overview().slot;
        let has_lent_slot = listed
            .iter()
            .any(|it| it.last_slot == Some(slot) && it.seat.is_none());
        let is_jailed = |it: &ValidatorSummary| matches!(it.state, ValidatorStatus::Jailed(_));
        self.renewals
            .retain(|index, _| find(*index).is_some_and(is_jailed));
        let tip = network.node().tip.height;
        // A renewal is lost if its block is, so only one that was never made is certain.
        let is_advice_wrong = listed.iter().filter(|it| is_jailed(it)).any(|it| {
            match self.renewals.get(&index_of(it.delegate)) {
                None => it.is_renewed,
                Some(height) => !it.is_renewed && tip > *height && !network.was_split(),
            }
        });
        let findings = [
            (Property::NotNeeded, has_idle_voter || is_harmful),
            (Property::Seats, has_lent_slot),
            (Property::Advice, is_advice_wrong),
        ];
        Vec::from_iter(
            findings
                .into_iter()
                .filter_map(|(it, is_broken)| is_broken.then_some(it)),
        )
    }

    /// Returns whether no key with a seat is shown as online while it is down, or as offline while it is reliable.
    pub(crate) fn shows_who_seals<E: Engine + Clone>(network: &Network<E>) -> bool {
        let overview = network.overview();
        let mut seated = overview.validators.iter().filter(|it| it.seat.is_some());
        seated.all(|it| {
            let shown = overview.is_online(it, false);
            match network.keys[index_of(it.delegate)].conduct {
                Conduct::Reliable => shown != Some(false),
                Conduct::Flaky => true,
                Conduct::Down => shown != Some(true),
            }
        })
    }
}

/// A key that is not listed at all reads so too.
fn reads_as_not_needed(validator: &ValidatorSummary) -> bool {
    match validator.state {
        ValidatorStatus::Standby | ValidatorStatus::Slashed | ValidatorStatus::Excluded => true,
        ValidatorStatus::Jailed(_) => !validator.is_voter,
        ValidatorStatus::Pending | ValidatorStatus::Active | ValidatorStatus::Unbonding => false,
    }
}

/// Stops keys in a copy of the network; returns whether finality then comes to count on one of them.
fn needs_one_of<E: Engine + Clone>(network: &Network<E>, keys: &BTreeSet<usize>) -> bool {
    let mut network = network.clone();
    keys.iter()
        .for_each(|it| network.keys[*it].conduct = Conduct::Down);
    network.update();
    (0..TRIAL_ROUNDS).any(|_| {
        network.run_round();
        !keys.is_disjoint(&members(&network.real_voters()))
    })
}
