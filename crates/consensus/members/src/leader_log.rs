//! Consensus by a replicated log: an elected leader appends one block after the other, and a block that a majority
//! has stored is decided. Raft and Paxos each provide the log ([`ReplicatedLog`]).
//!
//! Each membership change starts a new, empty log. A log therefore never needs reconfiguration, and
//! a new member needs only the blocks. Members that have not learned of the change cannot extend
//! the chain through the old log, because every member ignores the entries after the block with the
//! change.
//!
//! Two rules ensure that a decided entry is a valid next block. A member acknowledges an undecided
//! block only after validating it on its own tip (see `admission`). A leader proposes only on top
//! of the log's last block, which every snapshot and every saved state includes.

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

/// The key of the record that holds the log's state, preceded by the number of membership changes,
/// which identifies the log's member set.
const LOG_RECORD: RecordKey = RecordKey(1);
/// The shortest time between two ticks of a log.
const MIN_TICK_MS: u64 = 50;
/// How long the tip must be unchanged before a member without a saved log assumes that it is
/// synced, and opens an empty one.
const QUIET_MS: u64 = 300;
/// How long, plus one round trip, a leader waits for the tip's certificate so that it can include
/// it in the next seal.
const CERTIFICATE_MS: u64 = 250;
/// How long a leader waits for a requested block before it requests another.
const BUILD_MS: u64 = 2_000;
/// How long, plus one round trip, a decided block may remain unconnected or without a certificate
/// before that step is retried.
const REPEAT_MS: u64 = 1_000;
/// How many times a restarted leader tries to resume its leadership, one tick apart. After that the
/// normal election timeout applies.
const RESUME_ATTEMPTS: u8 = 4;

/// The blocks in a message that the log would append.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MessageEntries {
    /// The blocks that the sender knows to be decided, oldest first.
    pub decided: Vec<Bytes>,
    /// The blocks that are not decided yet, and must be validated.
    pub undecided: Vec<Bytes>,
    /// Whether the sender is a leader, whose log contains every decided block.
    pub is_from_leader: bool,
}

/// The progress of a log since it was last polled.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LogProgress {
    /// The state to persist before anything else is done; `None` when no vote and no entry has changed.
    ///
    /// A decision alone does not trigger a write. Its entry is already in the logs of a quorum, so
    /// it is decided again after a restart, and the node stores the block in a separate database
    /// transaction.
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

/// A replicated log with a fixed member set: the adapter around a Raft or Paxos library.
pub trait ReplicatedLog: Sized + Send + Sync {
    /// The name that chain specs use.
    const NAME: &'static str;
    /// The mode that this engine's seals carry.
    const MODE: Mode;
    /// The number of ticks that a round trip must fit into. Ticks are lengthened on slower
    /// networks.
    const ROUND_TRIP_TICKS: u64;

    /// Opens the log of a member; `saved` is its last [`LogProgress::state`], if it has one.
    /// Returns `None` if that state does not decode: an empty log would forget the member's votes.
    ///
    /// Correctness: the reopened log must report its last decided block again, because the node may
    /// have stopped before storing it.
    fn open(members: &MemberSet, own: &SealKey, saved: Option<&Bytes>) -> Option<Self>;

    /// Describes a message, for traces; `None` when it is malformed.
    fn describe(_message: &[u8]) -> Option<MessageLabel> {
        None
    }

    /// Advances the log's logical clock by one tick: 50 milliseconds, or more if round trips are
    /// long.
    fn tick(&mut self);

    /// Starts an election at once if this member led before its restart. It must not depose a newer leader.
    fn resume_leadership(&mut self);

    /// Starts an election at once if the log has never had a leader, and this member is the one
    /// that the timeouts would elect.
    fn start_first_election(&mut self);

    /// Returns the blocks that [`ReplicatedLog::receive`] would append for a message.
    fn entries(&self, message: &[u8]) -> MessageEntries;

    /// Handles a message from another member. It may be late, duplicated, out of order or
    /// malformed.
    fn receive(&mut self, from: &SealKey, message: &[u8]);

    /// Appends an entry, if this member leads.
    fn append(&mut self, entry: Bytes) -> bool;

    /// Returns what the log has produced since the last call: state to persist, messages to send
    /// and decided entries.
    fn progress(&mut self) -> LogProgress;

    /// Returns the entries that [`ReplicatedLog::progress`] has not returned as decided.
    fn undecided(&self) -> Vec<Bytes>;

    /// Returns whether this member leads, and nothing in the log is undecided.
    fn is_ready(&self) -> bool;

    /// Returns the current term or ballot, and its leader.
    fn leadership(&self) -> Leadership;
}

/// Calls into the log; `None` if the call panics.
///
/// Security: the libraries panic on some messages that no honest member sends. Catching the panic
/// closes only the log. It is reopened from its saved state, which is persisted before any message
/// that depends on it is sent.
fn catch_panic<T>(act: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(act)).ok()
}

/// Decodes an entry into its block, with the height and the seal.
fn decode_entry(entry: &Bytes) -> Option<(Block, Height, Seal)> {
    let block = Block::decode(entry).ok()?;
    let (height, seal) = SealedHeader::of_block(&block)?.check_form().ok()?;
    Some((block, height, seal))
}

/// The [`Protocol`] that decides blocks through a [`ReplicatedLog`].
pub struct LeaderLog<L> {
    log: Option<(u32, L)>,
    saved: Option<(u32, Bytes)>,
    inbox: Inbox,
    /// The last decided block: the tip, or a higher block that is not connected yet.
    last: Option<FinalBlock>,
    /// The block that `last` refers to, while it is not connected.
    unconnected: Option<Block>,
    /// When this member requested a block that is not decided yet.
    building_since: Option<Millis>,
    last_tick: Millis,
    /// The start of the retry timeout ([`REPEAT_MS`]): the last decision, connected block or retry.
    last_since: Millis,
    next_wake: Option<Millis>,
    /// When an empty log may be opened, unless another block arrives first.
    open_at: Option<Millis>,
    /// Whether this member has cast votes that its data lacks, and so must not vote.
    has_lost_memory: bool,
    /// How many more times a restarted leader tries to be re-elected without waiting for the
    /// election timeout, and when the next attempt is due.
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
    /// Opens the log of the current member set, if this node is a member and can vote safely.
    fn open_log(&mut self, context: &mut Context<'_>) {
        let changes = context.chain().changes();
        self.has_lost_memory = context.signer().is_some() && context.local.writes.has_lost(changes);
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
        // Correctness: a rebuilt chain may not have reached the last membership change yet. The log
        // of an earlier member set must not overwrite the saved one.
        if self
            .saved
            .as_ref()
            .is_some_and(|(number, _)| *number > changes)
        {
            return;
        }
        let saved = self.saved.as_ref().filter(|(number, _)| *number == changes);
        if saved.is_none() {
            // A member that has lost its disk finds its own signature in the certificates, but only
            // once it has synced the chain. So wait until blocks stop arriving.
            let open_at = context.chain().tip_connected_at().plus(QUIET_MS);
            self.has_lost_memory = context.chain().last_signed(&own).is_some();
            if self.has_lost_memory || (context.now < open_at && !is_new_test_network(context)) {
                self.open_at = Some(open_at).filter(|_| !self.has_lost_memory);
                return;
            }
        }
        let members = context.chain().members();
        let log = L::open(members, &own, saved.map(|(_, bytes)| bytes));
        self.has_lost_memory = saved.is_some() && log.is_none();
        let may_campaign = saved.is_some() || context.local.skips_idle_blocks;
        let attempts = if may_campaign { RESUME_ATTEMPTS } else { 0 };
        self.resume = (attempts, context.now);
        self.log = log.map(|it| (changes, it));
        self.last_tick = context.now;
    }

    /// Lets a former leader start an election at once, so that a network whose members all
    /// restarted does not wait for the election timeout. Neither does a new test network.
    ///
    /// Correctness: this waits until all members have responded to a ping, since their responses
    /// reveal whether this member's data was rolled back.
    fn resume_leadership(&mut self, context: &Context<'_>) {
        let ((attempts, due), chain) = (self.resume, context.chain());
        if attempts > 0
            && due <= context.now
            && context.local.peers.have_all_responded(chain.members())
            && !chain.is_ahead_of(context.wall)
            && let Some((_, log)) = &mut self.log
        {
            self.resume = (attempts - 1, context.now.plus(Self::tick_ms(context)));
            let is_new = is_new_test_network(context);
            let campaign = || {
                log.resume_leadership();
                if is_new {
                    log.start_first_election();
                }
            };
            if catch_panic(campaign).is_none() {
                self.log = None;
            }
        }
    }

    fn tick_ms(context: &Context<'_>) -> u64 {
        (context.round_trip_ms() / L::ROUND_TRIP_TICKS).max(MIN_TICK_MS)
    }

    /// Drains the log's progress: persists its state, then sends its messages, then applies its
    /// decided entries.
    fn advance(&mut self, context: &mut Context<'_>) {
        while let Some((number, log)) = &mut self.log {
            let number = *number;
            let Some(progress) = catch_panic(|| log.progress()) else {
                self.log = None;
                return;
            };
            if progress.is_empty() {
                return;
            }
            if let Some(state) = progress.state {
                let value = [&number.to_le_bytes()[..], &state].concat();
                let writes = &mut context.local.writes;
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

    /// Applies a decided entry. It is ignored unless it extends the last decided block or lies
    /// beyond a gap, so the first entry for a height wins.
    fn accept_entry(&mut self, context: &mut Context<'_>, entry: &Bytes) {
        let Some((block, height, seal)) = decode_entry(entry) else {
            return;
        };
        let last = self.last.unwrap_or_else(|| context.chain().tip());
        let parent = block.header().previous_block_hash;
        let follows = height == last.height.next() && parent == last.hash;
        // A member that was offline may have missed entries. It downloads their blocks from its
        // peers.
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

    /// Requests the next block, if this member is the leader and a block is needed.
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
        if lacks_certificate(context)
            && context.now < context.chain().tip_connected_at().plus(wait_ms)
        {
            return;
        }
        if context.build_block(log.leadership().term, 0) {
            self.building_since = Some(context.now);
        }
    }

    /// Retries after a timeout: passes the decided block to the node again if it is not connected,
    /// and broadcasts this member's signature if the tip has no certificate.
    fn repeat(&mut self, context: &mut Context<'_>) {
        if context.now < self.last_since.plus(REPEAT_MS + context.round_trip_ms()) {
            return;
        }
        self.last_since = context.now;
        if let (Some(last), Some(block)) = (self.last, &self.unconnected) {
            context.decide(last.height, block.clone());
        }
        // Sign only with an open log: a member that finds its signature in a certificate but has no
        // saved log concludes that it has lost its disk.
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

/// Returns whether blocks are made only on request, and all members have reported that they have
/// none above the bootstrap. Such a network has no blocks to wait for, and no leader to depose.
fn is_new_test_network(context: &Context<'_>) -> bool {
    let (chain, local) = (context.chain(), &context.local);
    let (members, first) = (chain.members(), chain.settings().bootstrap_height);
    let is_at_first = |key: &SealKey| {
        let reported = local.peers.find(key).and_then(|it| it.height);
        local.own_key() == Some(*key) || reported == Some(first)
    };
    local.skips_idle_blocks
        && chain.tip().height == first
        && local.peers.have_all_responded(members)
        && members.keys().iter().all(is_at_first)
}

/// Returns whether the tip is above the bootstrap and this node has no certificate for it.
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
        // A member whose clock is hours behind rejects every new block as too far in the future. It
        // stops ticking, so that another member takes the lead.
        if !context.chain().is_ahead_of(context.wall)
            && let Some((_, log)) = &mut self.log
            && catch_panic(|| log.tick()).is_none()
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
            // Delay the next proposal: it may be invalid too, and a network of one member would
            // decide and reject blocks in a busy loop.
            self.building_since = Some(context.now);
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        // A start from a saved state may connect no block, so `tip_moved` may not have set `last`.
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
        let entries = catch_panic(|| log.undecided())?;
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
