//! Status reports for the API: validators, schedule and finality.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use synod_engine::{
    Finality, LinkVotes, LocatedCheckpoint, MAX_LINKS, MAX_TURNS, Millis, RegistrationBond, Turn,
    TurnCount, ValidatorOverview, ValidatorStatus, ValidatorSummary,
};
use synod_primitives::Height;
use synod_seal::{Checkpoint, DelegateHash, Epoch, SealKey, Slot};

use crate::ProofOfStake;
use crate::snapshot::Snapshot;

/// The total stake and the registration of one validator key.
#[derive(Default)]
struct Bonds {
    amount: u128,
    registration: Option<RegistrationBond>,
}

/// Values that are computed once for all validator summaries.
struct OverviewContext {
    current: Option<Arc<Snapshot>>,
    /// The validators of the next epoch, which are already determined.
    following: Option<Arc<Snapshot>>,
    /// The validators that a snapshot at the current tip would select.
    next_validators: Snapshot,
    voters: BTreeSet<DelegateHash>,
    counts: BTreeMap<DelegateHash, TurnCount>,
    next: BTreeMap<DelegateHash, Slot>,
}

impl ProofOfStake {
    pub(crate) fn validator_overview(&self, now: Millis) -> ValidatorOverview {
        let state = &self.active.state;
        let schedule = &self.rules.schedule;
        let slot = schedule.slot_at(now);
        let epoch = schedule.epoch_of(slot);
        let bonds = self.bonds();
        let turns = self.turns(slot);
        let mut next = BTreeMap::new();
        for turn in &turns {
            next.entry(turn.delegate).or_insert(turn.slot);
        }
        let has_started = state.tip.height.0 >= self.rules.bootstrap.blocks;
        let snapshot = |epoch| {
            self.snapshot(&state.tip.hash, epoch)
                .filter(|_| has_started)
        };
        let context = OverviewContext {
            current: snapshot(epoch),
            following: snapshot(Epoch(epoch.0.saturating_add(1))),
            voters: if has_started {
                self.voters(epoch)
            } else {
                BTreeSet::new()
            },
            next_validators: Snapshot::clone(&self.take_snapshot(Epoch(epoch.0.saturating_add(2)))),
            counts: self.recent.count(state.slot),
            next,
        };
        let following = context.following.iter().flat_map(|it| it.validators());
        let mut listed: BTreeSet<DelegateHash> = following.map(|it| it.delegate).collect();
        listed.extend(state.table.guilty());
        listed.extend(&context.voters);
        let registered = bonds.iter().filter(|(_, it)| it.registration.is_some());
        listed.extend(registered.map(|(delegate, _)| *delegate));
        let validators = listed.iter().map(|it| self.summary(it, &bonds, &context));
        let mut validators: Vec<ValidatorSummary> = validators.collect();
        validators.sort_by_key(|it| (std::cmp::Reverse(it.amount_sat), it.delegate));
        ValidatorOverview {
            at: state.tip,
            tip_slot: state.slot,
            slot,
            epoch,
            start_time: schedule.start_time,
            slot_s: schedule.slot_s,
            epoch_slots: schedule.epoch_slots,
            cycle_slots: schedule.epoch_slots,
            seats: self.rules.terms.at(self.active.state.tip.height).seats,
            counted_slots: self.recent.counted(state.slot),
            bonded_sat: bonds.values().map(|it| it.amount).sum(),
            turns,
            missed: self.recent.missed(),
            validators,
        }
    }

    fn bonds(&self) -> BTreeMap<DelegateHash, Bonds> {
        let mut bonds: BTreeMap<DelegateHash, Bonds> = BTreeMap::new();
        let table = &self.active.state.table;
        for (_, coin) in table.coins() {
            bonds.entry(coin.program.delegate).or_default().amount +=
                u128::from(coin.amount.to_sat_unsigned());
        }
        for (delegate, bonded) in &mut bonds {
            bonded.registration =
                table
                    .registration(delegate)
                    .map(|(outpoint, coin)| RegistrationBond {
                        outpoint: *outpoint,
                        owner: coin.program.owner,
                        amount: coin.amount,
                        height: coin.height,
                        commission_percent: coin.commission_percent,
                    });
        }
        bonds
    }

    /// Returns the leaders of the remaining slots of the current epoch and of the next one. Later
    /// epochs depend on blocks that do not exist yet.
    fn turns(&self, slot: Slot) -> Vec<Turn> {
        let state = &self.active.state;
        if state.tip.height.0 < self.rules.bootstrap.blocks {
            return Vec::new();
        }
        let schedule = &self.rules.schedule;
        let first = Slot(slot.0.max(state.slot.0.saturating_add(1)).max(1));
        let last = schedule.checkpoint_slot(Epoch(schedule.epoch_of(slot).0.saturating_add(2)));
        let mut turns = Vec::new();
        let mut known: Option<(Epoch, Option<Arc<Snapshot>>)> = None;
        for slot in (first.0..=last.0).map(Slot).take(MAX_TURNS) {
            let epoch = schedule.epoch_of(slot);
            let snapshot = match &known {
                Some((it, snapshot)) if *it == epoch => snapshot.clone(),
                _ => self.snapshot(&state.tip.hash, epoch),
            };
            let leader = snapshot.as_ref().and_then(|it| it.leader(slot));
            turns.extend(leader.map(|it| Turn {
                slot,
                delegate: it.delegate,
            }));
            known = Some((epoch, snapshot));
        }
        turns
    }

    fn summary(
        &self,
        delegate: &DelegateHash,
        bonds: &BTreeMap<DelegateHash, Bonds>,
        context: &OverviewContext,
    ) -> ValidatorSummary {
        let bonds = bonds.get(delegate);
        let registration = bonds.and_then(|it| it.registration);
        let current = context.current.as_ref();
        let seat = current.and_then(|it| it.seat_of(delegate));
        let validator = current.and_then(|it| it.find(delegate));
        let count = context.counts.get(delegate).copied().unwrap_or_default();
        let seen_key = self.recent.seen_key(delegate);
        let is_voter = context.voters.contains(delegate);
        let following = context.following.as_ref();
        let is_following = following.is_some_and(|it| it.find(delegate).is_some());
        let state = if self.active.state.table.is_guilty(delegate) {
            ValidatorStatus::Slashed
        } else if self
            .active
            .state
            .is_excluded(delegate, &self.rules.recoveries)
        {
            ValidatorStatus::Excluded
        } else if registration.is_none() && (is_voter || is_following) {
            ValidatorStatus::Unbonding
        } else if is_voter {
            ValidatorStatus::Active
        } else if is_following || context.next_validators.find(delegate).is_some() {
            ValidatorStatus::Pending
        } else {
            ValidatorStatus::Standby
        };
        ValidatorSummary {
            delegate: *delegate,
            key: seen_key.map(|it| it.key),
            name: None,
            state,
            seat,
            is_voter: is_voter
                && !matches!(state, ValidatorStatus::Slashed | ValidatorStatus::Excluded),
            votes_above: None,
            is_renewed: false,
            last_jailed: None,
            is_outvoted: state == ValidatorStatus::Active
                && context.next_validators.find(delegate).is_none(),
            registration,
            amount_sat: bonds.map_or(0, |it| it.amount),
            active_sat: validator.map_or(0, |it| it.amount.into()),
            sealed: count.sealed,
            missed: count.missed,
            last_slot: count.last_slot,
            missed_in_a_row: count.missed_in_a_row,
            last_missed_slot: count.last_missed_slot,
            last_vote: seen_key.and_then(|it| it.vote),
            next_slot: context.next.get(delegate).copied(),
        }
    }

    pub(crate) fn finality_status(&self) -> Finality {
        let finality = self.checkpoints.finality;
        let locate = |checkpoint: Checkpoint| LocatedCheckpoint {
            checkpoint,
            height: self.height_of(&checkpoint),
        };
        let schedule = &self.rules.schedule;
        let links = self.votes.by_link().into_iter().rev().take(MAX_LINKS);
        let links = links.map(|((_, link), voters)| {
            let snapshot = self.snapshot(&link.target.hash, link.target.epoch);
            let weights = voters.iter().filter_map(|key| {
                let snapshot = snapshot.as_ref()?;
                Some(snapshot.find(&key.delegate_hash())?.amount)
            });
            let voted: BTreeSet<DelegateHash> = voters.iter().map(SealKey::delegate_hash).collect();
            let missing = snapshot.iter().flat_map(|it| it.validators());
            let missing = missing.map(|it| it.delegate);
            LinkVotes {
                missing: missing.filter(|it| !voted.contains(it)).collect(),
                link,
                source_height: self.height_of(&link.source),
                target_height: self.height_of(&link.target),
                votes: u32::try_from(voters.len()).unwrap_or(u32::MAX),
                weight_sat: weights.fold(0, u64::saturating_add),
                electorate: snapshot.as_ref().map(|it| {
                    let count = u32::try_from(it.validators().len()).unwrap_or(u32::MAX);
                    (count, it.total)
                }),
                is_justified: self.checkpoints.justified.contains(&link.target),
            }
        });
        let links: Vec<LinkVotes> = links.collect();
        Finality {
            at: self.active.state.tip,
            finalized: finality.map(|it| it.block),
            finalized_epoch: finality.map(|it| it.epoch),
            justified: self.justified().map(locate),
            prevoted: None,
            lag_blocks: schedule.epoch_slots.saturating_add(1),
            slot_s: schedule.slot_s,
            unjustified_source: self.unjustified_source(&links),
            blocked_key: None,
            links,
            voters: self.voter_sets(),
            unjailed: Vec::new(),
            leaving: self.leaving(),
        }
    }

    /// Returns the earliest epoch after the justified one that validators already use as a source,
    /// which shows that this node lacks the votes that justified it.
    ///
    /// Security: only the local keys, or more than a third of the stake, are trusted to show this.
    fn unjustified_source(&self, links: &[LinkVotes]) -> Option<Epoch> {
        let justified = self.justified()?.epoch;
        links
            .iter()
            .filter(|votes| {
                votes
                    .electorate
                    .is_some_and(|(_, total)| votes.weight_sat > total / 3)
            })
            .map(|votes| votes.link)
            .chain(self.duties.last_links())
            .map(|link| link.source.epoch)
            .filter(|source| *source > justified)
            .min()
    }

    pub(crate) fn height_of(&self, checkpoint: &Checkpoint) -> Option<Height> {
        let root = &self.tree.root;
        if checkpoint.hash == root.hash {
            return Some(root.height);
        }
        self.tree.find(&checkpoint.hash).map(|it| it.block.height)
    }

    /// Records a block and the empty slots before it in the statistics. Call this while the block's
    /// parent is still the tip.
    pub(crate) fn record_turns(&mut self, slot: Slot, key: SealKey) {
        let before = self.active.state.slot;
        let tip = self.active.state.tip.hash;
        let schedule = self.rules.schedule;
        let first = before.0.saturating_add(1);
        let first = first.max(slot.0.saturating_sub(synod_engine::COUNTED_SLOTS));
        let mut leaders = BTreeMap::new();
        let mut known: Option<(Epoch, Option<Arc<Snapshot>>)> = None;
        for empty in (first..slot.0).map(Slot) {
            let epoch = schedule.epoch_of(empty);
            let snapshot = match &known {
                Some((it, snapshot)) if *it == epoch => snapshot.clone(),
                _ => self.snapshot(&tip, epoch),
            };
            if let Some(leader) = snapshot.as_ref().and_then(|it| it.leader(empty)) {
                leaders.insert(empty, leader.delegate);
            }
            known = Some((epoch, snapshot));
        }
        self.recent
            .connect(before, slot, key, |it| leaders.get(&it).copied());
    }
}
