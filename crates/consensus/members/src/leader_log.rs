//! Consensus by a replicated log: an elected leader appends one block after the other, and a block that a majority
//! has stored is decided. Raft and Paxos each provide the log ([`ReplicatedLog`]).
//!
//! Each change of the members begins a new, empty log. So a log never has to change its members,
//! and a new member needs the blocks alone. Members that have not learned of the change yet cannot
//! decide anything in the old log: what comes after the block with the change is void in all of
//! them.
//!
//! Two rules make the log's decisions the chain's. A member acknowledges an undecided block only after it has
//! validated it on its own tip (see `admission`). A leader proposes only on the last block of the log, which
//! every snapshot and every saved state carries.

mod admission;

use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use synod_engine::{FinalBlock, MessageLabel, Millis, Record, RecordKey};
use synod_primitives::{Block, BlockHash, Height};
use synod_seal::{Mode, Seal, SealKey, SealedHeader};

use self::admission::Inbox;
use crate::context::Context;
use crate::member_set::{FaultModel, MemberSet};
use crate::protocol::{Leadership, Protocol};

/// The record of the log.
const LOG_RECORD: RecordKey = RecordKey(1);
/// The shortest time between two ticks of a log.
const MIN_TICK_MS: u64 = 50;
/// How long no block has come when a member without any memory opens its log.
const QUIET_MS: u64 = 300;
/// How long a leader waits for the certificate of the tip, which belongs into the next seal, beside a round
/// trip.
const CERTIFICATE_MS: u64 = 250;
/// How long a leader waits for its own block; then it requests another.
const BUILD_MS: u64 = 2_000;
/// How long a decided block may stay without certificate or unconnected, beside a round trip.
const REPEAT_MS: u64 = 1_000;
/// How often a restarted leader tries to resume, a tick apart; after that the election timeout applies.
const RESUME_ATTEMPTS: u8 = 4;

/// The blocks in a message that the log would append.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MessageEntries {
    /// Those that the sender knows to be decided, oldest first.
    pub decided: Vec<Bytes>,
    /// The others.
    pub undecided: Vec<Bytes>,
    /// Whether a leader sends them, whose log has every decided block.
    pub is_from_leader: bool,
}

/// The progress of a log since it was last polled.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LogProgress {
    /// The state to persist before anything else is done; `None` when no vote and no entry has changed.
    ///
    /// A decision alone is not persisted: its entry is in the logs of a quorum, so after a restart it is decided
    /// again, and the block is stored with a commit of its own.
    pub state: Option<Bytes>,
    /// Messages, each for one member.
    pub messages: Vec<(SealKey, Vec<u8>)>,
    /// Entries that are decided, oldest first.
    pub decided: Vec<Bytes>,
}

impl LogProgress {
    fn is_empty(&self) -> bool {
        self.state.is_none() && self.messages.is_empty() && self.decided.is_empty()
    }
}

/// A log that the members of one set replicate.
pub trait ReplicatedLog: Sized + Send + Sync {
    /// The name that chain specs use.
    const NAME: &'static str;
    /// The mode of its seals.
    const MODE: Mode;
    /// How many ticks a round trip may take; ticks are as long as that needs.
    const ROUND_TRIP_TICKS: u64;

    /// Opens the log of a member; `saved` is its last [`LogProgress::state`], if it has one.
    ///
    /// Correctness: the last decided block comes once more, since the node may have ended before it was
    /// stored.
    fn open(members: &MemberSet, own: &SealKey, saved: Option<&Bytes>) -> Option<Self>;

    /// Describes a message, for traces; `None` when it is malformed.
    fn describe(_message: &[u8]) -> Option<MessageLabel> {
        None
    }

    /// Passes one tick: 50 milliseconds, or more where round trips are long.
    fn tick(&mut self);

    /// Starts an election at once if this member led before its restart. It must not depose a newer leader.
    fn resume_leadership(&mut self);

    /// Returns the blocks that [`ReplicatedLog::receive`] would append for a message.
    fn entries(&self, message: &[u8]) -> MessageEntries;

    /// Takes a message of another member: late, repeated, out of order, or malformed.
    fn receive(&mut self, from: &SealKey, message: &[u8]);

    /// Appends an entry, if this member leads.
    fn append(&mut self, entry: Bytes) -> bool;

    /// Takes what has come of all this.
    fn progress(&mut self) -> LogProgress;

    /// Returns the entries that [`ReplicatedLog::progress`] has not returned as decided.
    fn undecided(&self) -> Vec<Bytes>;

    /// Returns whether this member leads, and nothing in the log is undecided.
    fn is_ready(&self) -> bool;

    /// Returns the log's progress.
    fn leadership(&self) -> Leadership;
}

/// Runs a part of the log; `None` when it panics.
///
/// Security: the libraries panic when a member sends what no honest one does. Here that ends the
/// log alone, which is opened again with what it had persisted before it became visible.
fn guard<T>(act: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(act)).ok()
}

/// Decodes an entry into its block, with the height and the seal.
fn decode_entry(entry: &Bytes) -> Option<(Block, Height, Seal)> {
    let block = Block::decode(entry).ok()?;
    let (height, seal) = SealedHeader::of_block(&block)?.check_form().ok()?;
    Some((block, height, seal))
}

/// Agreement by a replicated log.
pub struct LeaderLog<L> {
    log: Option<(u32, L)>,
    saved: Option<(u32, Bytes)>,
    inbox: Inbox,
    /// The last block of the log, or the tip.
    last: Option<FinalBlock>,
    /// That block, until it is connected.
    unconnected: Option<Block>,
    /// When this member requested a block that is not decided yet.
    building_since: Option<Millis>,
    last_tick: Millis,
    /// When the last block was decided or connected, or what it lacks was last repeated.
    last_since: Millis,
    next_wake: Option<Millis>,
    /// When the log can be opened, if no further block comes.
    open_at: Option<Millis>,
    /// This member has voted, and remembers nothing of it.
    has_lost_memory: bool,
    /// The attempts to resume leadership that are left, and when the next one is due.
    resume: (u8, Millis),
}

impl<L> Default for LeaderLog<L> {
    fn default() -> Self {
        Self {
            log: None,
            saved: None,
            inbox: Inbox::default(),
            last: None,
            unconnected: None,
            building_since: None,
            last_tick: Millis::default(),
            last_since: Millis::default(),
            next_wake: None,
            open_at: None,
            has_lost_memory: false,
            resume: (0, Millis::default()),
        }
    }
}

impl<L: ReplicatedLog> LeaderLog<L> {
    /// Opens the log of the members that decide now, if this node is one of them.
    fn open_log(&mut self, context: &mut Context<'_>) {
        let changes = context.chain().changes();
        self.has_lost_memory = context.signer().is_some() && context.link.writes.has_lost(changes);
        if self.has_lost_memory {
            (self.log, self.open_at) = (None, None);
            return;
        }
        if self
            .log
            .as_ref()
            .is_some_and(|(number, _)| *number == changes)
        {
            return;
        }
        let tip = context.chain().tip();
        if self.last.is_some_and(|last| last.height > tip.height) && self.log.is_none() {
            // The block that changes the members is decided, and about to be connected.
            return;
        }
        self.log = None;
        self.building_since = None;
        self.inbox = Inbox::default();
        self.open_at = None;
        let Some(own) = context.signer().map(synod_engine::MemberSigner::key) else {
            return;
        };
        // Correctness: a rebuilt chain may lack the last membership change. An older log must not replace the saved one.
        if self
            .saved
            .as_ref()
            .is_some_and(|(number, _)| *number > changes)
        {
            return;
        }
        let saved = self.saved.as_ref().filter(|(number, _)| *number == changes);
        if saved.is_none() {
            // Who has lost its disk sees that from the blocks, once it has them.
            let open_at = context.chain().since().plus(QUIET_MS);
            self.has_lost_memory = context.chain().last_signed(&own).is_some();
            if self.has_lost_memory || context.now < open_at {
                self.open_at = Some(open_at).filter(|_| !self.has_lost_memory);
                return;
            }
        }
        let members = context.chain().members();
        let log = L::open(members, &own, saved.map(|(_, bytes)| bytes));
        self.resume = (saved.map_or(0, |_| RESUME_ATTEMPTS), context.now);
        self.log = log.map(|it| (changes, it));
        self.last_tick = context.now;
    }

    /// Spares a network that was restarted as a whole the election timeout.
    ///
    /// Correctness: the responses to pings show first whether this member's data has been rolled back.
    fn resume_leadership(&mut self, context: &Context<'_>) {
        let ((attempts, due), chain) = (self.resume, context.chain());
        if attempts > 0
            && due <= context.now
            && context.link.peers.have_all_responded(chain.members())
            && !chain.is_ahead_of(context.wall)
            && let Some((_, log)) = &mut self.log
        {
            self.resume = (attempts - 1, context.now.plus(Self::tick_ms(context)));
            if guard(|| log.resume_leadership()).is_none() {
                self.log = None;
            }
        }
    }

    fn tick_ms(context: &Context<'_>) -> u64 {
        (context.round_trip_ms() / L::ROUND_TRIP_TICKS).max(MIN_TICK_MS)
    }

    /// Carries out what the log has come to.
    fn advance(&mut self, context: &mut Context<'_>) {
        while let Some((number, log)) = &mut self.log {
            let number = *number;
            let Some(progress) = guard(|| log.progress()) else {
                self.log = None;
                return;
            };
            if progress.is_empty() {
                return;
            }
            if let Some(state) = progress.state {
                let value = [&number.to_le_bytes()[..], &state].concat();
                let writes = &mut context.link.writes;
                writes.own.count = writes.own.count.saturating_add(1);
                let counts = writes.record();
                context.persist([(LOG_RECORD, value.into()), (counts.key, counts.value)]);
                self.saved = Some((number, state));
            }
            for (to, message) in progress.messages {
                context.send(to, &[&number.to_le_bytes()[..], &message].concat());
            }
            for entry in progress.decided {
                self.accept_entry(context, &entry);
            }
        }
    }

    /// Takes a decided entry: the first that follows the last block is the next one, all others are void.
    fn accept_entry(&mut self, context: &mut Context<'_>, entry: &Bytes) {
        let Some((block, height, seal)) = decode_entry(entry) else {
            return;
        };
        let last = self.last.unwrap_or_else(|| context.chain().tip());
        let parent = block.header().previous_block_hash;
        let follows = height == last.height.next() && parent == last.hash;
        // A member that was offline has missed entries: their blocks come from the peers.
        let is_after_gap = height > last.height.next();
        if !follows && !is_after_gap {
            return;
        }
        self.last = Some(FinalBlock {
            height,
            hash: block.hash(),
        });
        self.last_since = context.now;
        self.building_since = None;
        let ends_log = seal.sections.change().is_some();
        self.unconnected = Some(block.clone());
        context.decide(height, block);
        if ends_log {
            self.log = None;
        }
    }

    /// Requests the next block, when this member leads and there is something to decide on.
    fn propose(&mut self, context: &mut Context<'_>) {
        let Some((_, log)) = &self.log else { return };
        let tip = context.chain().tip();
        let is_building = self
            .building_since
            .is_some_and(|since| context.now < since.plus(BUILD_MS));
        if !log.is_ready() || is_building || self.last != Some(tip) || !context.has_work() {
            return;
        }
        let wait_ms = CERTIFICATE_MS + context.round_trip_ms();
        if lacks_certificate(context) && context.now < context.chain().since().plus(wait_ms) {
            return;
        }
        if context.build_block(log.leadership().term, 0) {
            self.building_since = Some(context.now);
        }
    }

    /// Repeats the last decision where something was lost: the block for the node, the statement for the
    /// members.
    fn repeat(&mut self, context: &mut Context<'_>) {
        if context.now < self.last_since.plus(REPEAT_MS + context.round_trip_ms()) {
            return;
        }
        self.last_since = context.now;
        if let (Some(last), Some(block)) = (self.last, &self.unconnected) {
            context.decide(last.height, block.clone());
        }
        // A member that signs before its log is saved would appear to have lost its disk.
        if self.log.is_some() && lacks_certificate(context) {
            context.sign_decision(None);
        }
    }

    fn is_own_log(&self, changes: &[u8; 4]) -> bool {
        self.log
            .as_ref()
            .is_some_and(|(number, _)| number.to_le_bytes() == *changes)
    }
}

/// Returns whether the members have decided on the tip, and this node has no certificate of that.
fn lacks_certificate(context: &Context<'_>) -> bool {
    let (chain, tip) = (context.chain(), context.chain().tip());
    tip.height > chain.settings().bootstrap_height && chain.certificate(&tip).is_none()
}

impl<L: ReplicatedLog> Protocol for LeaderLog<L> {
    const NAME: &'static str = L::NAME;
    const MODE: Mode = L::MODE;
    const FAULTS: FaultModel = FaultModel::Crash;

    fn describe(_from: &SealKey, payload: &Bytes) -> Option<MessageLabel> {
        L::describe(payload.get(4..)?)
    }

    fn restore(&mut self, records: &[Record]) {
        let record = records.iter().find(|it| it.key == LOG_RECORD);
        self.saved = record.and_then(|it| {
            let number = u32::from_le_bytes(*it.value.first_chunk()?);
            Some((number, it.value.slice(4..)))
        });
    }

    fn tip_moved(&mut self, context: &mut Context<'_>) {
        let tip = context.chain().tip();
        let is_deciding = self.log.is_some() || self.last == Some(tip);
        let is_last = self.last.is_none_or(|last| last.height <= tip.height);
        if is_deciding && is_last && lacks_certificate(context) {
            context.sign_decision(self.leadership().leader);
        }
        if is_last {
            self.last = Some(tip);
            self.unconnected = None;
            self.last_since = context.now;
        }
    }

    fn receive(&mut self, context: &mut Context<'_>, from: &SealKey, payload: &Bytes) {
        self.open_log(context);
        let is_for_log = payload.first_chunk().is_some_and(|it| self.is_own_log(it));
        if is_for_log && !context.chain().is_ahead_of(context.wall) {
            self.inbox.push(*from, payload.slice(4..), context.now);
        }
    }

    fn wake(&mut self, context: &mut Context<'_>) {
        if context.now < self.last_tick.plus(Self::tick_ms(context)) {
            return;
        }
        self.last_tick = context.now;
        // A member whose clock is hours behind can store no block: it pauses, so that another one leads.
        if !context.chain().is_ahead_of(context.wall)
            && let Some((_, log)) = &mut self.log
            && guard(|| log.tick()).is_none()
        {
            self.log = None;
        }
    }

    fn block_built(&mut self, context: &mut Context<'_>, block: Block) {
        let is_next = self
            .last
            .is_some_and(|last| last.hash == block.header().previous_block_hash);
        if let Some((_, log)) = &mut self.log
            && is_next
            && log.is_ready()
        {
            log.append(block.raw().clone());
            self.advance(context);
        }
    }

    fn block_tested(&mut self, _context: &mut Context<'_>, hash: BlockHash, is_valid: bool) {
        self.inbox.set_validity(hash, is_valid);
    }

    fn block_rejected(&mut self, context: &mut Context<'_>, hash: BlockHash) {
        if self.last.is_some_and(|last| last.hash == hash) {
            self.last = Some(context.chain().tip());
            self.unconnected = None;
            // The next block may be just as invalid, and a lone member would decide on it at once.
            self.building_since = Some(context.now);
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        // A start from a saved state has no block to connect.
        self.last.get_or_insert(context.chain().tip());
        self.open_log(context);
        self.resume_leadership(context);
        self.advance(context);
        self.deliver(context);
        self.propose(context);
        self.repeat(context);
        self.next_wake = match self.log {
            Some(_) => Some(self.last_tick.plus(Self::tick_ms(context))),
            None => self.open_at,
        };
    }

    fn next_wake(&self) -> Option<Millis> {
        self.next_wake
    }

    fn leadership(&self) -> Leadership {
        let log = self.log.as_ref();
        log.map_or_else(Leadership::default, |(_, log)| log.leadership())
    }

    fn voted_height(&self) -> Option<Height> {
        let (_, log) = self.log.as_ref()?;
        let entries = guard(|| log.undecided())?;
        let blocks = entries.iter().filter_map(decode_entry);
        let heights = blocks.map(|(_, height, _)| height);
        heights.chain(self.last.map(|it| it.height)).max()
    }

    fn has_lost_memory(&self) -> bool {
        self.has_lost_memory
    }

    fn held_items(&self) -> usize {
        usize::from(self.log.is_some()) + self.inbox.len()
    }
}
