//! The state at the active tip (tally, seats, reveals and votes), with undo data for each block.

mod codec;
mod schedule;
mod skipping;
mod turnover;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use synod_chainspec::{Recovery, Terms};
use synod_engine::{Connected, FinalBlock, HeaderError, StoredBlock};
use synod_primitives::{BlockHash, Height};
use synod_seal::{
    DelegateHash, Epoch, Mode, Reveal, RevealRule, RewardTurn, Seal, Slot, StakeChange, find_seal,
};

use crate::electorate::Electorate;
use crate::jail::Jail;
use crate::round::{ElectedDelegate, Round, mix};
use crate::settings::Settings;
use crate::tally::{Tally, TallyUndo};
use crate::votes::{BlockVote, Votes, VotesUndo};

/// The number of rounds whose seats are kept: the previous, the current and the next one.
const MAX_KNOWN_ROUNDS: usize = 3;

/// The delegates and slot order of the rounds that the chain has determined so far.
#[derive(Clone, Debug)]
pub(crate) struct RoundSchedule {
    /// The round of the tip.
    current: Epoch,
    /// For each delegate of the current round, the height since which it has held a seat
    /// continuously.
    since: BTreeMap<DelegateHash, Height>,
    rounds: BTreeMap<Epoch, Arc<Round>>,
    /// The delegates that vote on the current round's heights. `None` under rules version 1, where
    /// all seated delegates vote.
    electorate: Option<Arc<Electorate>>,
}

/// A delegate's position in its hash chain: the registered anchor and the latest reveal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct RevealState {
    anchor: [u8; 32],
    last: [u8; 32],
}

/// A block after the bootstrap whose slot, proposer, reveal and declared heights are valid.
struct ValidatedBlock {
    seal: Seal,
    seat: ElectedDelegate,
    reveal: Reveal,
    /// The new schedule and jail, if the block is the first of its round.
    next_round: Option<(Arc<RoundSchedule>, Arc<Jail>)>,
}

#[derive(Clone)]
struct Undo {
    hash: BlockHash,
    before: FinalBlock,
    slot: Slot,
    mix: [u8; 32],
    tally: TallyUndo,
    sealed: Option<SealedUndo>,
    round: Option<RoundUndo>,
}

/// Undo data for the first block of a round: the state that it replaced.
#[derive(Clone)]
struct RoundUndo {
    schedule: Option<Arc<RoundSchedule>>,
    jail: Arc<Jail>,
    sealed_slots: Vec<Slot>,
}

#[derive(Clone)]
struct SealedUndo {
    votes: VotesUndo,
    delegate: DelegateHash,
    revealed: Option<RevealState>,
}

/// The consensus state at the active tip, with undo data back to the last final block.
#[derive(Clone)]
pub(crate) struct ActiveChain {
    settings: Settings,
    pub(crate) recoveries: Arc<[Recovery]>,
    tip: FinalBlock,
    slot: Slot,
    mix: [u8; 32],
    tally: Tally,
    votes: Votes,
    revealed: BTreeMap<DelegateHash, RevealState>,
    /// `None` before the bootstrap's end.
    schedule: Option<Arc<RoundSchedule>>,
    jail: Arc<Jail>,
    /// Slots of the tip's round that have a block.
    sealed_slots: Vec<Slot>,
    undo: VecDeque<Undo>,
}

impl ActiveChain {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            recoveries: Arc::default(),
            tip: FinalBlock {
                height: Height::GENESIS,
                hash: settings.genesis,
            },
            slot: Slot(0),
            mix: [0; 32],
            tally: Tally::default(),
            votes: Votes::new(settings.bootstrap_height, settings.terms.clone()),
            revealed: BTreeMap::new(),
            schedule: None,
            jail: Arc::default(),
            sealed_slots: Vec::new(),
            undo: VecDeque::new(),
            settings,
        }
    }

    pub(crate) fn tip(&self) -> FinalBlock {
        self.tip
    }

    /// Returns the tip's slot; 0 in the bootstrap.
    pub(crate) fn slot(&self) -> Slot {
        self.slot
    }

    /// Returns the consensus rules at the tip's height, which govern the next election.
    pub(crate) fn terms(&self) -> &Terms {
        self.settings.terms.at(self.tip.height)
    }

    pub(crate) fn tally(&self) -> &Tally {
        &self.tally
    }

    pub(crate) fn votes(&self) -> &Votes {
        &self.votes
    }

    pub(crate) fn jail(&self) -> &Jail {
        &self.jail
    }

    /// Returns the delegates that vote in the tip's round. `None` under rules version 1, where all
    /// seated delegates vote.
    pub(crate) fn electorate(&self) -> Option<&Electorate> {
        self.schedule.as_ref()?.electorate.as_deref()
    }

    /// Returns the schedule and the jail that would apply to a child of the tip in this slot.
    fn state_at(&self, slot: Slot) -> Option<(Arc<RoundSchedule>, Arc<Jail>)> {
        let (number, schedule) = (self.settings.round_of(slot), self.schedule.as_ref()?);
        if schedule.current < number {
            self.advance_to(number)
        } else {
            Some((Arc::clone(schedule), Arc::clone(&self.jail)))
        }
    }

    /// Returns the delegates that vote on the tip, or would on a child of it in this slot. `None`
    /// under rules version 1.
    pub(crate) fn voters_until(&self, slot: Slot) -> Option<BTreeSet<DelegateHash>> {
        let (schedule, _) = self.state_at(slot)?;
        let sets = self
            .electorate()?
            .sets()
            .chain(schedule.electorate.as_ref()?.sets());
        Some(sets.flatten().copied().collect())
    }

    /// Returns the height from which a delegate of the tip's round has had a seat without a break.
    fn seated_since(&self, delegate: &DelegateHash) -> Option<Height> {
        self.schedule.as_ref()?.since.get(delegate).copied()
    }

    /// Returns how long a seated delegate has been inactive: the number of final blocks above its
    /// last block, or above the height at which it got its seat if that is later.
    pub(crate) fn silent_blocks(&self, delegate: &DelegateHash) -> Option<u32> {
        let seated = self.seated_since(delegate)?;
        let active = self.votes.last_sealed(delegate).unwrap_or_default();
        self.votes.last_final().0.checked_sub(active.max(seated).0)
    }

    pub(crate) fn is_started(&self) -> bool {
        self.schedule.is_some()
    }

    /// Returns the number of items in memory.
    pub(crate) fn held_items(&self) -> usize {
        self.undo.len() + self.votes.counted() + self.tally.outputs() + self.jail.len()
    }

    /// Returns the last block that is final on this chain, if its hash is still known.
    pub(crate) fn last_final(&self) -> Option<FinalBlock> {
        let height = self.votes.last_final();
        if self.tip.height < height {
            return None;
        }
        self.hash_at(height).map(|hash| FinalBlock { height, hash })
    }

    /// Returns the hash of the active chain's block at a height; `None` above the tip, or below the
    /// undo data.
    pub(crate) fn hash_at(&self, height: Height) -> Option<BlockHash> {
        let back = self.tip.height.0.checked_sub(height.0)?;
        if back == 0 {
            return Some(self.tip.hash);
        }
        let index = self.undo.len().checked_sub(usize::try_from(back).ok()?)?;
        self.undo.get(index).map(|undo| undo.before.hash)
    }

    /// Drops the undo data of the blocks up to `final_height`.
    pub(crate) fn prune(&mut self, final_height: Height) {
        while self
            .undo
            .front()
            .is_some_and(|it| it.before.height < final_height)
        {
            self.undo.pop_front();
        }
        self.votes.prune(final_height);
    }

    /// Returns the round that would apply to a child of the tip in this slot.
    pub(crate) fn round_at(&self, slot: Slot) -> Option<Arc<Round>> {
        let number = self.settings.round_of(slot);
        let schedule = self.schedule.as_ref()?;
        match schedule.rounds.get(&number) {
            Some(round) => Some(Arc::clone(round)),
            None => self.advance_to(number)?.0.rounds.get(&number).cloned(),
        }
    }

    /// Returns the round of a slot for a branch that leaves the active chain after the block in
    /// `fork_slot`; `None` unless the common blocks already determine that round.
    pub(crate) fn round_above(&self, slot: Slot, fork_slot: Slot) -> Option<Arc<Round>> {
        let number = self.settings.round_of(slot);
        // The seats of round r are assigned at the end of round r - 2.
        let fork_round = self.settings.round_of(fork_slot);
        let is_decided = number.0 <= fork_round.0.saturating_add(1);
        let schedule = self.schedule.as_ref().filter(|_| is_decided)?;
        schedule.rounds.get(&number).cloned()
    }

    /// Returns what a delegate's next reveal has to hash to.
    pub(crate) fn reveal_before(&self, seat: &ElectedDelegate) -> [u8; 32] {
        let revealed = self.revealed.get(&seat.delegate);
        let same = revealed.filter(|it| it.anchor == seat.anchor);
        same.map_or(seat.anchor, |it| it.last)
    }

    /// Returns the rule that the next block's hash chain reveal must satisfy.
    pub(crate) fn reveal_rule(&self) -> RevealRule {
        let height = self.tip.height.next();
        RevealRule {
            may_renew: self.terms().renews_keys
                || self
                    .recoveries
                    .iter()
                    .any(|recovery| recovery.allows_renewal(height)),
            epoch_slots: self.settings.round_slots,
        }
    }

    /// Returns the minimum `previously_sealed` and `prevoted` that a seal at this height must
    /// declare. It is zero unless a recovery from lost blocks has set a `signed_height`.
    ///
    /// Correctness: a seal can thus declare a `prevoted` height that no quorum has prevoted for.
    /// That finalizes nothing, because a block never votes for heights up to its
    /// `previously_sealed`.
    pub(crate) fn min_declared_height(&self, height: Height) -> Height {
        let earlier = self.recoveries.iter().filter(|it| it.height < height);
        earlier
            .filter_map(|it| it.signed_height)
            .max()
            .unwrap_or_default()
    }

    /// Validates a child of the tip: slot, proposer, reveal, declared heights and rewards.
    pub(crate) fn check(&self, block: &StoredBlock) -> Result<(), HeaderError> {
        if block.height <= self.settings.bootstrap_height {
            return Ok(());
        }
        match self.reward_turn(&self.validate_seal(block)?.seat) {
            Some(turn) if !turn.is_paid_by(self.tally.table(), &block.coinbase) => {
                Err(HeaderError::Rewards)
            }
            _ => Ok(()),
        }
    }

    /// Returns the inputs for splitting the next block's reward between its delegate and the
    /// delegators; `None` if rewards are not shared at that height.
    pub(crate) fn reward_turn(&self, seat: &ElectedDelegate) -> Option<RewardTurn> {
        let height = self.tip.height.next();
        let terms = self.settings.terms.at(height);
        terms.shares_rewards.then_some(RewardTurn {
            proposer: seat.delegate,
            height,
            cycle_slots: terms.cycle_slots,
            mix: self.mix,
            interval_blocks: terms.reward_interval_blocks,
            records_departures: terms.orderly_turnover,
        })
    }

    fn validate_seal(&self, block: &StoredBlock) -> Result<ValidatedBlock, HeaderError> {
        let seal = find_seal(&block.coinbase)?;
        if seal.mode != Mode::Dpos {
            return Err(HeaderError::SealMode);
        }
        if seal.slot <= self.slot {
            return Err(HeaderError::SealSlot);
        }
        let number = self.settings.round_of(seal.slot);
        let schedule = self.schedule.as_ref().ok_or(HeaderError::Proposer)?;
        let next_round = if schedule.current < number {
            Some(self.advance_to(number).ok_or(HeaderError::Proposer)?)
        } else {
            None
        };
        let after = next_round
            .as_ref()
            .map_or(schedule, |(schedule, _)| schedule);
        let round = after.rounds.get(&number).ok_or(HeaderError::Proposer)?;
        let seat = *round.leader(seal.slot).ok_or(HeaderError::Proposer)?;
        let is_leader = seat.delegate == seal.key.delegate_hash();
        if !is_leader || !self.may_seal(&seat.delegate, round) {
            return Err(HeaderError::Proposer);
        }
        let reveal = self
            .reveal_rule()
            .check(&seal, &self.reveal_before(&seat))
            .ok_or(HeaderError::Reveal)?;
        let last = self.votes.last_sealed(&seat.delegate);
        let floor = self.min_declared_height(block.height);
        let declares_too_little = seal.previously_sealed < last.unwrap_or_default().max(floor);
        if declares_too_little || seal.prevoted != self.votes.prevoted().max(floor) {
            return Err(HeaderError::SealStatement);
        }
        Ok(ValidatedBlock {
            seal,
            seat,
            reveal,
            next_round,
        })
    }

    /// Connects a block; returns false if it is not a valid child of the tip.
    pub(crate) fn connect(&mut self, connected: &Connected) -> bool {
        let block = &connected.block;
        let is_next = self.tip.height.0.checked_add(1) == Some(block.height.0);
        if !is_next || block.header.previous_block_hash != self.tip.hash {
            return false;
        }
        if block.height <= self.settings.bootstrap_height {
            return self.connect_bootstrap(block, &connected.stake);
        }
        match self.validate_seal(block) {
            Ok(validated) => self.connect_sealed(block, validated, &connected.stake),
            Err(_) => false,
        }
    }

    fn connect_bootstrap(&mut self, block: &StoredBlock, stake: &Arc<StakeChange>) -> bool {
        let Ok(tally) = self.tally.apply(stake, None) else {
            return false;
        };
        let starts = block.height == self.settings.bootstrap_height;
        let round = starts.then(|| RoundUndo {
            schedule: None,
            jail: Arc::clone(&self.jail),
            sealed_slots: Vec::new(),
        });
        self.push(block, tally, None, round);
        if starts {
            self.schedule = Some(Arc::new(self.first_schedule()));
        }
        true
    }

    fn connect_sealed(
        &mut self,
        block: &StoredBlock,
        validated: ValidatedBlock,
        stake: &Arc<StakeChange>,
    ) -> bool {
        let Ok(tally) = self.tally.apply(stake, self.reward_turn(&validated.seat)) else {
            return false;
        };
        let ValidatedBlock {
            seal,
            seat,
            reveal,
            next_round,
        } = validated;
        let round = next_round.map(|(schedule, jail)| RoundUndo {
            schedule: self.schedule.replace(schedule),
            jail: std::mem::replace(&mut self.jail, jail),
            sealed_slots: std::mem::take(&mut self.sealed_slots),
        });
        let quorum = self.quorum();
        let since = self.seated_since(&seat.delegate);
        let electorate = self
            .schedule
            .as_ref()
            .and_then(|schedule| schedule.electorate.clone());
        let vote = BlockVote {
            delegate: seat.delegate,
            previously_sealed: seal.previously_sealed,
            since,
            quorum,
        };
        let votes = self.votes.apply_with(&vote, electorate);
        let revealed = RevealState {
            anchor: seat.anchor,
            last: seal.reveal,
        };
        let sealed = SealedUndo {
            votes,
            delegate: seat.delegate,
            revealed: self.revealed.insert(seat.delegate, revealed),
        };
        self.push(block, tally, Some(sealed), round);
        if reveal == Reveal::Mixed {
            self.mix = mix(&self.mix, &seal.reveal);
        }
        self.slot = seal.slot;
        self.sealed_slots.push(seal.slot);
        true
    }

    fn push(
        &mut self,
        block: &StoredBlock,
        tally: TallyUndo,
        sealed: Option<SealedUndo>,
        round: Option<RoundUndo>,
    ) {
        self.undo.push_back(Undo {
            hash: block.hash,
            before: self.tip,
            slot: self.slot,
            mix: self.mix,
            tally,
            sealed,
            round,
        });
        self.tip = FinalBlock {
            height: block.height,
            hash: block.hash,
        };
    }

    /// Disconnects the tip; returns false if `hash` is not the tip or has no undo data.
    pub(crate) fn disconnect(&mut self, hash: BlockHash) -> bool {
        let Some(undo) = self.undo.pop_back_if(|undo| undo.hash == hash) else {
            return false;
        };
        self.tip = undo.before;
        self.slot = undo.slot;
        self.mix = undo.mix;
        self.tally.undo(undo.tally);
        if let Some(sealed) = undo.sealed {
            self.votes.undo(&sealed.votes);
            self.sealed_slots.pop();
            match sealed.revealed {
                Some(before) => self.revealed.insert(sealed.delegate, before),
                None => self.revealed.remove(&sealed.delegate),
            };
        }
        if let Some(round) = undo.round {
            self.schedule = round.schedule;
            self.jail = round.jail;
            self.sealed_slots = round.sealed_slots;
        }
        true
    }

    fn quorum(&self) -> u32 {
        let schedule = self.schedule.as_ref();
        let round = schedule.and_then(|it| it.rounds.get(&it.current));
        round.map_or(u32::MAX, |round| round.quorum())
    }
}
