//! The jail: delegates that have missed too many slots are ineligible for some rounds. The REST API
//! calls them benched.
//!
//! A miss counts once its round is final, so no delegate is jailed while more than a third is
//! offline.
//!
//! Security: misses above the last final block differ between the sides of a partition. If they
//! counted, each side would jail the other, fill the seats with its own standbys, and finalize
//! conflicting blocks.
//!
//! With [`JailRule::needs_quorum`], rounds in which no quorum sealed never count, even once they
//! are final. Without it, the minority that kept sealing then gets all seats, and the chain halts
//! for good if that minority fails.
//!
//! With the term `jail_outliers_only`, misses jail a delegate only while a quorum of the others is
//! reliable. The term `orderly_turnover` includes that, counts misses by [`laps`], and also jails a
//! delegate that has missed too many laps in a row. ADR 39 states the whole rule.

mod laps;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use synod_primitives::{Height, Reader};
use synod_seal::{DelegateHash, Epoch, put_count};

pub(crate) use self::laps::LapRule;
use self::laps::{Laps, Pace};
use crate::electorate::Electorate;
use crate::fields::{read_delegate, read_height};
use crate::settings::JailRule;

/// The maximum number of rounds that await finality. At the limit, the oldest is dropped uncounted.
pub const MAX_PENDING_ROUNDS: usize = 1024;
/// Consensus: a delegate is reliable if its miss rate is at most the jailing rate divided by this.
const RELIABLE_DIVISOR: u64 = 4;
/// Consensus: the minimum number of consecutive missed laps that jail a delegate. With fewer, a
/// slow period could jail one by chance.
const MIN_SILENT_LAPS: u32 = 12;

impl JailRule {
    /// Returns how many missed laps in a row jail a delegate.
    pub(crate) fn silent_laps(&self) -> u32 {
        self.misses.max(MIN_SILENT_LAPS)
    }
}

/// The slots of a round that has ended, and which of them have a block.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct EndedRound {
    /// The round.
    pub(crate) round: Epoch,
    /// The height of the round's last block.
    pub(crate) last: Height,
    /// The leader of each slot, and whether it sealed a block.
    pub(crate) turns: Vec<(DelegateHash, bool)>,
}

/// A jail term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Jailed {
    /// The delegate stays jailed until it renews its registration above this height.
    pub since: Height,
    /// The first round for which the delegate can be elected again.
    pub until: Epoch,
}

impl Jailed {
    /// Returns the jail term that starts after round `ended`, whose last block is at `tip`.
    fn after(rule: &JailRule, ended: Epoch, tip: Height) -> Self {
        Self {
            since: tip,
            until: Epoch(ended.0.saturating_add(1).saturating_add(rule.rounds.into())),
        }
    }
}

/// A delegate's attendance record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Participation {
    /// Whether the delegate sealed each of its last slots that count for the jail, oldest first.
    window: VecDeque<bool>,
    /// Slots that it sealed, over all final rounds.
    pub sealed: u64,
    /// Slots that it missed, over all final rounds.
    pub missed: u64,
    /// The delegate's latest jail term.
    pub jailed: Option<Jailed>,
}

/// The attendance and jail terms of the delegates, and the rounds that are not counted yet.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Jail {
    pending: VecDeque<Arc<EndedRound>>,
    records: BTreeMap<DelegateHash, Participation>,
    /// Empty without the term `orderly_turnover`.
    laps: Laps,
}

impl Jail {
    /// Serializes the rounds that await finality, and each delegate's sealed and missed slots.
    /// `has_laps` is set under `orderly_turnover`, and adds the absence counters of [`laps`].
    pub(crate) fn encode(&self, has_laps: bool, out: &mut Vec<u8>) {
        put_count(out, self.pending.len());
        for ended_round in &self.pending {
            out.extend_from_slice(&ended_round.round.0.to_le_bytes());
            out.extend_from_slice(&ended_round.last.0.to_le_bytes());
            put_count(out, ended_round.turns.len());
            for (delegate, sealed) in &ended_round.turns {
                out.extend_from_slice(&delegate.0);
                out.push(u8::from(*sealed));
            }
        }
        put_count(out, self.records.len());
        for (delegate, record) in &self.records {
            out.extend_from_slice(&delegate.0);
            record.encode(out);
        }
        if has_laps {
            self.laps.encode(out);
        }
    }

    /// Reads what [`Jail::encode`] wrote.
    pub(crate) fn decode(has_laps: bool, reader: &mut Reader<'_>) -> Option<Self> {
        let mut jail = Self::default();
        for _ in 0..reader.read_u32().ok()? {
            let mut ended_round = EndedRound {
                round: Epoch(reader.read_u64().ok()?),
                last: read_height(reader)?,
                turns: Vec::new(),
            };
            for _ in 0..reader.read_u32().ok()? {
                let delegate = read_delegate(reader)?;
                let sealed = reader.read_u8().ok()? != 0;
                ended_round.turns.push((delegate, sealed));
            }
            jail.pending.push_back(Arc::new(ended_round));
        }
        for _ in 0..reader.read_u32().ok()? {
            let delegate = read_delegate(reader)?;
            jail.records
                .insert(delegate, Participation::decode(reader)?);
        }
        if has_laps {
            jail.laps = Laps::decode(reader)?;
        }
        Some(jail)
    }

    /// Adds a round that has ended.
    pub(crate) fn add_round(&mut self, ended_round: EndedRound) {
        if self.pending.len() >= MAX_PENDING_ROUNDS {
            self.pending.pop_front();
        }
        self.pending.push_back(Arc::new(ended_round));
    }

    /// Under `orderly_turnover`, adds a round's sealed and missed slots to the current lap (see
    /// [`laps`]). If that completes the lap, jails the delegates that have missed too many laps in
    /// a row. If a quorum missed no slot in the lap, its slots are also queued, to count toward
    /// each delegate's miss rate once they are final. Returns whether the lap has ended.
    pub(crate) fn add_to_lap(
        &mut self,
        rule: &JailRule,
        voters: &Electorate,
        ended: &EndedRound,
        lap_rule: LapRule<'_>,
        registered: impl Fn(&DelegateHash) -> Option<Height>,
    ) -> bool {
        let lap = self.laps.add(&ended.turns, voters, lap_rule);
        self.laps
            .retain(|key| voters.contains(key) || registered(key).is_some());
        let Some(lap) = lap else {
            return false;
        };
        let is_jailed = |jail: &Self, key: &DelegateHash| {
            jail.is_jailed(key, ended.round, registered(key).unwrap_or_default())
        };
        // Laps that a delegate misses in jail do not count after its renewal.
        for key in Vec::from_iter(self.laps.silent_for(1).filter(|key| is_jailed(self, key))) {
            self.laps.reset(&key);
        }
        let silent = Vec::from_iter(self.laps.silent_for(rule.silent_laps()));
        for key in &silent {
            let record = self.records.entry(*key).or_default();
            record.jail(Jailed::after(rule, ended.round, ended.last));
            self.laps.reset(key);
        }
        // Correctness: the delegates that sealed in this lap are a quorum, so releasing them always
        // leaves a quorum outside the jail.
        if !silent.is_empty() && !voters.has_quorum(|key| !is_jailed(self, key)) {
            for key in lap.sealers.iter().filter(|key| voters.contains(key)) {
                self.records.entry(*key).or_default().jailed = None;
            }
        }
        match lap.pace {
            Pace::Steady(turns) => self.add_round(EndedRound { turns, ..*ended }),
            Pace::Disturbed => {}
            // The network is slow, so discard the recorded miss rates. The few laps that count in
            // such a period are a biased sample, which could jail a delegate by chance.
            Pace::Slow => {
                self.pending.clear();
                self.records.values_mut().for_each(|it| it.window.clear());
            }
        }
        true
    }

    /// Returns how many laps a delegate has missed since its last block, outside the jail.
    pub(crate) fn missed_laps(&self, delegate: &DelegateHash) -> u32 {
        self.laps.missed_by(delegate)
    }

    /// Returns the misses that a delegate's window has once the pending rounds and these later
    /// turns are counted.
    pub(crate) fn expected_misses(
        &self,
        rule: &JailRule,
        delegate: &DelegateHash,
        later: &[(DelegateHash, bool)],
    ) -> u32 {
        let pending = self.pending.iter().flat_map(|it| &it.turns).chain(later);
        let own = pending
            .filter(|(it, _)| it == delegate)
            .map(|(_, sealed)| sealed);
        let window = self
            .records
            .get(delegate)
            .into_iter()
            .flat_map(|it| &it.window);
        let last = window.chain(own).rev().take(rule.window_slots as usize);
        last.map(|sealed| u32::from(!sealed)).sum()
    }

    /// Counts the slots of the rounds that have become final, and jails the delegates that missed
    /// too many. `ended` is the round that has just ended at `tip`, and `registered` returns the
    /// height of a candidate's registration. If `voters` is given, a delegate is jailed only while
    /// a quorum of them is reliable.
    pub(crate) fn count_final_rounds(
        &mut self,
        rule: &JailRule,
        voters: Option<&Electorate>,
        last_final: Height,
        (ended, tip): (Epoch, Height),
        registered: impl Fn(&DelegateHash) -> Option<Height>,
    ) {
        let jailed = Jailed::after(rule, ended, tip);
        while let Some(front) = self.pending.front().filter(|it| it.last <= last_final) {
            let ended_round = Arc::clone(front);
            self.pending.pop_front();
            let mut at_limit = BTreeSet::new();
            for (delegate, sealed) in &ended_round.turns {
                let record = self.records.entry(*delegate).or_default();
                if record.count(rule, ended_round.round, *sealed) {
                    if voters.is_some() {
                        at_limit.insert(*delegate);
                    } else {
                        record.jail(jailed);
                    }
                }
            }
            let is_reliable = |voter: &DelegateHash| {
                !at_limit.contains(voter)
                    && !self.is_jailed(voter, ended, registered(voter).unwrap_or_default())
                    && self
                        .records
                        .get(voter)
                        .is_none_or(|it| it.is_reliable(rule))
            };
            if !at_limit.is_empty() && voters.is_some_and(|it| it.has_quorum(is_reliable)) {
                for delegate in at_limit {
                    self.records.entry(delegate).or_default().jail(jailed);
                }
            }
        }
        // Drop the record of an unregistered delegate, but only after its jail term.
        self.records.retain(|delegate, record| {
            let is_serving = record.jailed.is_some_and(|it| ended < it.until);
            is_serving || registered(delegate).is_some()
        });
    }

    /// Returns whether a delegate with this registration is jailed in a round.
    pub(crate) fn is_jailed(
        &self,
        delegate: &DelegateHash,
        round: Epoch,
        registered: Height,
    ) -> bool {
        let jailed = self.records.get(delegate).and_then(|it| it.jailed);
        jailed.is_some_and(|it| round < it.until || registered <= it.since)
    }

    pub(crate) fn participation(&self, delegate: &DelegateHash) -> Option<&Participation> {
        self.records.get(delegate)
    }

    pub(crate) fn len(&self) -> usize {
        self.pending.len() + self.records.len() + self.laps.len()
    }
}

impl Participation {
    fn encode(&self, out: &mut Vec<u8>) {
        put_count(out, self.window.len());
        out.extend(self.window.iter().map(|sealed| u8::from(*sealed)));
        out.extend_from_slice(&self.sealed.to_le_bytes());
        out.extend_from_slice(&self.missed.to_le_bytes());
        out.push(u8::from(self.jailed.is_some()));
        if let Some(jailed) = self.jailed {
            out.extend_from_slice(&jailed.since.0.to_le_bytes());
            out.extend_from_slice(&jailed.until.0.to_le_bytes());
        }
    }

    fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let mut window = VecDeque::new();
        for _ in 0..reader.read_u32().ok()? {
            window.push_back(reader.read_u8().ok()? != 0);
        }
        let sealed = reader.read_u64().ok()?;
        let missed = reader.read_u64().ok()?;
        let jailed = match reader.read_u8().ok()? {
            0 => None,
            _ => Some(Jailed {
                since: read_height(reader)?,
                until: Epoch(reader.read_u64().ok()?),
            }),
        };
        Some(Self {
            window,
            sealed,
            missed,
            jailed,
        })
    }

    /// Counts a turn; returns whether it is a miss and the window now has enough misses to jail the
    /// delegate.
    fn count(&mut self, rule: &JailRule, round: Epoch, sealed: bool) -> bool {
        let total = if sealed {
            &mut self.sealed
        } else {
            &mut self.missed
        };
        *total = total.saturating_add(1);
        // Turns that were assigned before the jail term took effect do not count toward another
        // term.
        if self.jailed.is_some_and(|it| round < it.until) {
            return false;
        }
        self.window.push_back(sealed);
        let limit = usize::try_from(rule.window_slots).unwrap_or(usize::MAX);
        while self.window.len() > limit {
            self.window.pop_front();
        }
        !sealed && self.recent_misses() >= u64::from(rule.misses.max(1))
    }

    fn recent_misses(&self) -> u64 {
        self.window.iter().filter(|sealed| !**sealed).count() as u64
    }

    /// Returns whether the delegate's miss rate is low. It compares rates, since a new delegate's
    /// window is not full. For example, if 12 misses of 24 jail, then 3 of 24 or 1 of 8 are
    /// reliable.
    fn is_reliable(&self, rule: &JailRule) -> bool {
        RELIABLE_DIVISOR * self.recent_misses() * u64::from(rule.window_slots)
            <= u64::from(rule.misses) * self.window.len() as u64
    }

    fn jail(&mut self, jailed: Jailed) {
        self.jailed = Some(jailed);
        self.window.clear();
    }
}

#[cfg(test)]
mod tests;
