//! The engine's state, and its handlers for blocks, evidence and timers.

mod interface;

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::{
    Connected, FinalBlock, HeaderError, Millis, Output, Proposal, RecentTurns, Record, RecordKey,
    RequestId, STATE_RECORD, StoredBlock, TimerId,
};
use synod_primitives::{Amount, Block, BlockHash, Header, Height};
use synod_seal::{
    DelegateHash, Evidence, Mode, Seal, SealKey, SealedHeader, Sections, Slot, find_seal,
};

use crate::chain::ActiveChain;
use crate::duty::{Duties, RECORD_KEY};
use crate::proof::{FinalityProof, decode_block, encode_block};
use crate::round::Round;
use crate::settings::Settings;
use crate::tally::{Tally, Turnout};
use crate::tree::{Rank, Tree};

/// The maximum number of keys reported for equivocation while the process runs.
pub const MAX_REPORTED_KEYS: usize = 1024;

/// The storage key of the last final block.
const FINAL_RECORD: RecordKey = RecordKey(0);
/// Fires at the next slot of a local key, or at the start of the next round.
const SLOT_TIMER: TimerId = TimerId(0);
/// Fires when the slot of a block that arrived early begins.
const EARLY_TIMER: TimerId = TimerId(1);

/// The engine `dpos`, configured by one chain spec.
///
/// After a restart, the engine resumes from its saved state at a final block, and the node replays
/// the blocks above it. Without a saved state, the node replays the whole chain.
#[derive(Clone)]
pub struct DelegatedStake {
    pub(crate) settings: Settings,
    pub(crate) chain: ActiveChain,
    pub(crate) tree: Tree,
    duties: Duties,
    pub(crate) finalized: Option<FinalBlock>,
    reported: BTreeSet<SealKey>,
    /// The time of the last input.
    now: Millis,
    timers: [Option<Millis>; 2],
    pub(crate) recent: RecentTurns,
}

impl DelegatedStake {
    /// Creates the engine for a chain spec; `None` if the spec names another engine or has no
    /// bootstrap. A parsed `dpos` spec always has one.
    #[must_use]
    pub fn of_spec(spec: &ChainSpec) -> Option<Self> {
        let mut engine = Self::new(Settings::of_spec(spec)?);
        engine.chain.recoveries = spec.recoveries.as_slice().into();
        Some(engine)
    }

    /// Creates an engine whose tip is the genesis block.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self {
            chain: ActiveChain::new(settings.clone()),
            tree: Tree::new(settings.genesis),
            settings,
            duties: Duties::default(),
            finalized: None,
            reported: BTreeSet::new(),
            now: Millis::default(),
            timers: [None; 2],
            recent: RecentTurns::default(),
        }
    }

    /// Returns the tally at the chain's tip.
    #[must_use]
    pub fn tally(&self) -> &Tally {
        self.chain.tally()
    }

    /// Returns the voting share of the coin supply, which the caller gets from the ledger.
    #[must_use]
    pub fn turnout(&self, supply: Amount) -> Turnout {
        self.chain.tally().turnout(supply)
    }

    /// Returns the seats and slot order that would apply to a child of the tip in this slot; `None`
    /// during the bootstrap, and for rounds that are no longer kept.
    #[must_use]
    pub fn round_at(&self, slot: Slot) -> Option<Arc<Round>> {
        self.chain.round_at(slot)
    }

    /// Returns the greatest height with a quorum of prevotes on the active chain.
    #[must_use]
    pub fn prevoted(&self) -> Height {
        self.chain.votes().prevoted()
    }

    /// Returns a local key that cannot seal the next block without contradicting its earlier ones,
    /// and the greatest height that it has sealed or declared as prevoted.
    pub(crate) fn blocked_key(&self) -> Option<(SealKey, Height)> {
        let height = self.chain.tip().height.next();
        let prevoted = self.prevoted().max(self.chain.min_declared_height(height));
        self.duties.blocked_key(height, prevoted)
    }

    fn restore(&mut self, records: &[Record]) {
        for record in records {
            if record.key == STATE_RECORD {
                self.restore_state(&record.value);
            }
        }
        for record in records {
            match record.key {
                // The state record is saved less often, so its final block may be older than this
                // one, but never newer.
                FINAL_RECORD => self.finalized = self.finalized.max(decode_block(&record.value)),
                RECORD_KEY => {
                    self.duties.restore(&record.value);
                }
                _ => {}
            }
        }
    }

    fn store(&mut self, block: &Arc<StoredBlock>, outputs: &mut Vec<Output>) {
        let slot_now = self.settings.slot_at(self.now);
        let Some(seal) = self.tree.insert(block, self.now, slot_now) else {
            return;
        };
        if seal.mode == Mode::Dpos {
            outputs.extend(self.duties.observe(&seal, block.height).map(persist));
        }
        if let Some(evidence) = self.tree.watch(block, seal, &self.settings.chain_id) {
            self.report(evidence, outputs);
        }
    }

    fn connect(&mut self, connected: &Connected, outputs: &mut Vec<Output>) {
        let block = &connected.block;
        let before = self.chain.slot();
        let seal = find_seal(&block.coinbase).ok();
        let seal = seal.filter(|it| it.mode == Mode::Dpos);
        let missed = seal
            .as_ref()
            .map(|it| self.leaders_between(before, it.slot));
        if !self.chain.connect(connected) {
            return;
        }
        if let (Some(seal), Some(missed)) = (seal, missed) {
            let leader = |slot| missed.get(&slot).copied();
            self.recent.connect(before, seal.slot, seal.key, leader);
        }
        // After a restart, the node connects blocks without first reporting them as stored.
        self.store(&connected.block, outputs);
        let Some(last) = self.chain.last_final() else {
            return;
        };
        if self.finalized.is_none_or(|it| it.height < last.height) {
            self.finalized = Some(last);
            let proof = FinalityProof {
                block: last,
                shown_by: self.chain.tip(),
            };
            outputs.push(persist(Record {
                key: FINAL_RECORD,
                value: Bytes::copy_from_slice(&encode_block(&last)),
            }));
            outputs.push(Output::Final {
                block: last,
                proof: Bytes::copy_from_slice(&proof.encode()),
            });
        }
        self.tree.finalize(last);
        self.chain.prune(last.height);
    }

    /// Verifies evidence and reports it to the node, once per key that is not yet slashed.
    fn report(&mut self, evidence: Evidence, outputs: &mut Vec<Output>) {
        let Ok(key) = evidence.check(&self.settings.chain_id) else {
            return;
        };
        let delegate = key.delegate_hash();
        let has_capacity = self.reported.len() < MAX_REPORTED_KEYS;
        let is_unslashed = !self.chain.tally().is_guilty(&delegate);
        if has_capacity && is_unslashed && self.reported.insert(key) {
            outputs.push(Output::Misbehaviour(Box::new(evidence)));
        }
    }

    /// Handles evidence received from outside.
    ///
    /// Security: only candidates and former delegates can be reported. Otherwise an attacker could
    /// fill the list of reported keys with keys that have no stake.
    fn handle_evidence(&mut self, evidence: Evidence, outputs: &mut Vec<Output>) {
        let Ok(key) = evidence.check(&self.settings.chain_id) else {
            return;
        };
        let delegate = key.delegate_hash();
        let is_candidate = self.chain.tally().registration(&delegate).is_some();
        let has_had_seat = self.chain.jail().participation(&delegate).is_some()
            || self.chain.votes().last_sealed(&delegate).is_some();
        if is_candidate || has_had_seat {
            self.report(evidence, outputs);
        }
    }

    fn accept_sealed_block(
        &mut self,
        request: RequestId,
        block: Box<Block>,
        outputs: &mut Vec<Output>,
    ) {
        let sealed = SealedHeader::of_block(&block);
        let Some(Ok((height, seal))) = sealed.map(|it| it.check_form()) else {
            return;
        };
        if let Some(record) = self.duties.accept_sealed(request, &seal, height) {
            outputs.push(persist(record));
            outputs.push(Output::CheckBlock(block));
        }
    }

    /// Sets the timer for the next duty; when `is_time`, requests a block if the current slot
    /// belongs to a local key.
    fn run_duties(&mut self, now: Millis, is_time: bool, outputs: &mut Vec<Output>) {
        let is_behind = self
            .finalized
            .is_some_and(|it| self.chain.tip().height < it.height);
        if self.duties.is_idle() || !self.chain.is_started() || is_behind {
            return;
        }
        let slot = self.settings.slot_at(now);
        if let Some((record, proposal)) = is_time.then(|| self.propose(slot)).flatten() {
            outputs.push(persist(record));
            outputs.push(Output::BuildBlock(Box::new(proposal)));
        }
        if let Some(at) = self.next_duty(slot) {
            self.set_timer(SLOT_TIMER, at, outputs);
        }
    }

    fn propose(&mut self, slot: Slot) -> Option<(Record, Proposal)> {
        if slot <= self.chain.slot() {
            return None;
        }
        let round = self.chain.round_at(slot)?;
        let seat = round.leader(slot)?;
        let key = self.duties.key_of(&seat.delegate)?;
        if !self.chain.may_seal(&seat.delegate, &round) || self.should_skip(&seat.delegate, slot) {
            return None;
        }
        if let Some(last) = self.chain.votes().last_sealed(&seat.delegate) {
            self.duties.raise_height(&key, last);
        }
        let tip = self.chain.tip();
        let height = Height(tip.height.0.checked_add(1)?);
        let floor = self.chain.min_declared_height(height);
        let prevoted = self.chain.votes().prevoted().max(floor);
        if !self.duties.may_seal(&key, height, prevoted) {
            return None;
        }
        let seal = Seal {
            mode: Mode::Dpos,
            slot,
            round: 0,
            previously_sealed: self.duties.history(&key).height.max(floor),
            prevoted,
            reveal: self.chain.reveal_before(seat),
            key,
            signature: self.chain.reveal_rule().signature_placeholder(),
            sections: Sections::default(),
        };
        let time = self.settings.slot_time(slot)?;
        let request = RequestId(slot.0);
        let record = self.duties.record_request(request, &seal, height)?;
        let proposal = Proposal {
            request,
            parent: tip.hash,
            time,
            seal,
        };
        Some((record, proposal))
    }

    fn should_skip(&self, delegate: &DelegateHash, slot: Slot) -> bool {
        let empty = LazyCell::new(|| self.leaders_between(self.chain.slot(), slot));
        let is_absent = |key: &DelegateHash| {
            empty.values().any(|it| it == key) || self.recent.missed_of_last(key, 1) > 0
        };
        self.chain.should_skip(delegate, slot, is_absent) == Some(true)
    }

    /// Returns the start of a local key's next slot in the round of the next slot, or else the
    /// start of the following round.
    fn next_duty(&self, slot: Slot) -> Option<Millis> {
        let next = Slot(slot.0.checked_add(1)?);
        let round = self.settings.round_of(next);
        let after = self
            .settings
            .first_slot(synod_seal::Epoch(round.0.checked_add(1)?));
        let seats = self.chain.round_at(next);
        let is_own = |slot: &Slot| {
            let seat = seats.as_ref().and_then(|it| it.leader(*slot));
            seat.is_some_and(|seat| self.duties.key_of(&seat.delegate).is_some())
        };
        let own = (next.0..after.0).map(Slot).find(is_own);
        let time = self.settings.slot_time(own.unwrap_or(after))?;
        Some(Millis::from_seconds(time.into()))
    }

    fn set_timer(&mut self, id: TimerId, at: Millis, outputs: &mut Vec<Output>) {
        let timer = &mut self.timers[usize::from(id == EARLY_TIMER)];
        if *timer != Some(at) {
            *timer = Some(at);
            outputs.push(Output::SetTimer { id, at });
        }
    }

    fn activate_due_blocks(&mut self, outputs: &mut Vec<Output>) {
        let due = self.tree.take_due(self.now);
        outputs.extend(due.into_iter().map(Output::Connect));
        if let Some(time) = self.tree.next_early() {
            self.set_timer(EARLY_TIMER, Millis::from_seconds(time.into()), outputs);
        }
    }

    /// Returns a branch's fork choice rank; `None` if the branch must not become active.
    fn rank(&self, hash: &BlockHash) -> Option<Rank> {
        let rank = self.tree.rank(hash, self.now)?;
        let contains_final = self.finalized.is_none_or(|block| {
            self.tree.is_root_at(block.height) || self.tree.has_ancestor(hash, &block)
        });
        contains_final.then_some(rank)
    }

    fn read_seal(header: &Header, proof: &[u8]) -> Result<(Height, Seal), HeaderError> {
        Ok(SealedHeader::decode_proof(*header, proof)?.check_form()?)
    }

    fn is_bootstrap(&self, height: Height) -> bool {
        height <= self.settings.bootstrap_height
    }

    /// Checks that a seal's key leads its slot, if the active chain already determines that round.
    ///
    /// Security: otherwise any peer could force a reorganization with a block that declares a high
    /// prevoted height, and that fails only when it is connected.
    fn check_seat(&self, header: &Header, seal: &Seal) -> Result<(), HeaderError> {
        let parent = header.previous_block_hash;
        let is_active = |hash, height| self.chain.hash_at(height) == Some(hash);
        let Some((_, _, fork_slot)) = self.tree.find_below(&parent, is_active) else {
            return Ok(());
        };
        // Unless the parent is the tip, the blocks after the fork point can change the order of
        // later rounds.
        let round = if parent == self.chain.tip().hash {
            self.chain.round_at(seal.slot)
        } else {
            self.chain.round_above(seal.slot, fork_slot)
        };
        let Some(round) = round else {
            return Ok(());
        };
        match round.leader(seal.slot) {
            Some(seat) if seat.delegate == seal.key.delegate_hash() => Ok(()),
            _ => Err(HeaderError::Proposer),
        }
    }
}

/// Persists a record with a barrier, so that it is durable before any later output takes effect.
fn persist(record: Record) -> Output {
    Output::Persist {
        records: vec![record],
        barrier: true,
    }
}
