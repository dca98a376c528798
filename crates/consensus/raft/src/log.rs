//! The Raft log of one member set.
//!
//! The persistent state consists of the term, the vote, the commit index, and the index and term of
//! the last compacted entry, 8 bytes each. Each later entry follows as its term, its length in 4
//! bytes, and its data. If those entries do not include the last committed block, it is appended as
//! a pseudo-entry of term 0. Numbers are little-endian.

use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState, Message, MessageType, Snapshot};
use raft::storage::MemStorage;
use raft::{Config, RawNode, SnapshotStatus, StateRole, Storage as _};
use synod_engine_members::{
    Leadership, LogProgress, MemberSet, MessageEntries, MessageLabel, ReplicatedLog,
};
use synod_primitives::{Reader, tagged_hash};
use synod_seal::{Mode, SealKey};

/// Ticks between two heartbeats of a leader.
const HEARTBEAT_TICKS: usize = 2;
/// The minimum election timeout, in ticks. Each member's timeout is below twice this.
const ELECTION_TICKS: usize = 8;
/// How many committed entries stay in memory for lagging members. A member that is further behind
/// gets a snapshot, and downloads the blocks from its peers.
const KEPT_ENTRIES: u64 = 8;
/// How many committed entries the persistent state includes.
const RETAINED_ENTRIES: u64 = 1;

/// The log of one set of members.
pub struct RaftLog {
    node: RawNode<MemStorage>,
    members: MemberSet,
    own: SealKey,
    /// The term and role that the election timeout was chosen for.
    timed: Option<(u64, StateRole)>,
    applied: u64,
    /// The last decided block: the state that a snapshot carries. Empty before the first.
    last_block: Bytes,
    /// A committed block from a snapshot or the saved state, which `progress` has yet to report.
    restored: Option<Bytes>,
    /// Whether the state has changed and must be persisted.
    is_changed: bool,
}

/// The decoded persistent state.
struct Saved {
    hard_state: HardState,
    compacted: (u64, u64),
    entries: Vec<Entry>,
    last_block: Option<Bytes>,
}

impl RaftLog {
    fn id(members: &MemberSet, key: &SealKey) -> Option<u64> {
        Some(u64::try_from(members.index(key)?).ok()? + 1)
    }

    fn key(&self, id: u64) -> Option<SealKey> {
        let index = usize::try_from(id.checked_sub(1)?).ok()?;
        self.members.keys().get(index).copied()
    }

    /// Sets this member's election timeout from its rank among the members. The ranking changes
    /// with the term, and staggers the timeouts so that split votes are rare.
    ///
    /// Correctness: the library draws a random timeout whenever it resets its role or term.
    /// Overwriting it after each such change keeps runs reproducible.
    fn choose_timeout(&mut self) {
        let raft = &mut self.node.raft;
        if self.timed == Some((raft.term, raft.state)) {
            return;
        }
        self.timed = Some((raft.term, raft.state));
        let place = |key: &SealKey| {
            let parts: [&[u8]; 2] = [&key.0, &raft.term.to_le_bytes()];
            tagged_hash("synod/raft/timeout", &parts)
        };
        let own = place(&self.own);
        let keys = self.members.keys();
        let before = keys.iter().filter(|it| place(it) < own).count();
        raft.set_randomized_election_timeout(ELECTION_TICKS + before * ELECTION_TICKS / keys.len());
    }

    /// Discards all but the latest committed entries.
    fn compact(&mut self) {
        let keep_from = self.applied.saturating_sub(KEPT_ENTRIES);
        // `MemStorage` returns no error here. It panics on an index beyond the log, which an
        // applied index never is.
        let _ = self.node.mut_store().wl().compact(keep_from);
    }

    fn encode_state(&self) -> Option<Bytes> {
        let store = self.node.store();
        let state = store.initial_state().ok()?.hard_state;
        let last = store.last_index().ok()?;
        let oldest = store.first_index().ok()?.saturating_sub(1);
        let compacted = self.applied.saturating_sub(RETAINED_ENTRIES).max(oldest);
        let compacted_term = store.term(compacted).ok()?;
        let mut out = Vec::new();
        for number in [
            state.term,
            state.vote,
            state.commit,
            compacted,
            compacted_term,
        ] {
            out.extend_from_slice(&number.to_le_bytes());
        }
        let mut entries = Vec::new();
        if compacted < last {
            let context = raft::GetEntriesContext::empty(false);
            entries = store.entries(compacted + 1, last + 1, None, context).ok()?;
        }
        let is_decided_block = |it: &Entry| it.index <= self.applied && !it.data.is_empty();
        if !self.last_block.is_empty() && !entries.iter().any(is_decided_block) {
            entries.push(Entry {
                data: self.last_block.clone(),
                ..Entry::default()
            });
        }
        for entry in entries {
            out.extend_from_slice(&entry.term.to_le_bytes());
            out.extend_from_slice(&u32::try_from(entry.data.len()).ok()?.to_le_bytes());
            out.extend_from_slice(&entry.data);
        }
        Some(out.into())
    }

    fn store_snapshot(&mut self, snapshot: &Snapshot) {
        let index = snapshot.get_metadata().index;
        if index > 0
            && self
                .node
                .mut_store()
                .wl()
                .apply_snapshot(snapshot.clone())
                .is_ok()
        {
            self.applied = self.applied.max(index);
            self.is_changed = true;
            self.restored = Some(snapshot.data.clone()).filter(|it| !it.is_empty());
        }
    }

    fn send(&mut self, mut message: Message, progress: &mut LogProgress) {
        if message.get_msg_type() == MessageType::MsgSnapshot {
            message.mut_snapshot().data = self.last_block.clone();
            // The library pauses replication to a member until the snapshot's outcome is reported,
            // so report success at once. If the snapshot is lost, the member rejects the next
            // append and is sent another snapshot.
            self.node
                .report_snapshot(message.to, SnapshotStatus::Finish);
        }
        if let (Some(to), Ok(bytes)) = (self.key(message.to), message.write_to_bytes()) {
            progress.messages.push((to, bytes));
        }
    }

    fn apply(&mut self, entries: Vec<Entry>, progress: &mut LogProgress) {
        progress.decided.extend(self.restored.take());
        for entry in entries {
            self.applied = self.applied.max(entry.index);
            // Skip the empty entry with which a new leader begins its term.
            if !entry.data.is_empty() {
                progress.decided.push(entry.data);
            }
        }
        if let Some(block) = progress.decided.last() {
            self.last_block = block.clone();
        }
    }
}

fn decode_state(bytes: &Bytes) -> Option<Saved> {
    let mut reader = Reader::new(bytes);
    let mut number = || reader.read_u64().ok();
    let (term, vote, commit) = (number()?, number()?, number()?);
    let compacted = (number()?, number()?);
    let hard_state = HardState {
        term,
        vote,
        commit,
        ..HardState::default()
    };
    let mut entries = Vec::new();
    let mut index = compacted.0;
    let mut last_block = None;
    while reader.remaining() > 0 {
        let term = reader.read_u64().ok()?;
        let length = usize::try_from(reader.read_u32().ok()?).ok()?;
        let data = reader.read_bytes(length).ok()?;
        if term == 0 {
            last_block = Some(data);
            continue;
        }
        index = index.checked_add(1)?;
        entries.push(Entry {
            term,
            index,
            data,
            ..Entry::default()
        });
    }
    // Reject an inconsistent state, such as a commit index outside the log, on which the library
    // would panic.
    let is_consistent = (compacted.0..=index).contains(&commit) && compacted.1 <= term;
    is_consistent.then_some(Saved {
        hard_state,
        compacted,
        entries,
        last_block,
    })
}

impl ReplicatedLog for RaftLog {
    const NAME: &'static str = "raft";
    const MODE: Mode = Mode::Raft;
    const ROUND_TRIP_TICKS: u64 = 5;

    fn open(members: &MemberSet, own: &SealKey, saved: Option<&Bytes>) -> Option<Self> {
        let id = Self::id(members, own)?;
        let ids: Vec<u64> = (1..).take(members.keys().len()).collect();
        let store = MemStorage::new_with_conf_state((ids.clone(), vec![]));
        let mut applied = store.first_index().ok()?.saturating_sub(1);
        let mut restored = None;
        if let Some(bytes) = saved {
            let saved = decode_state(bytes)?;
            restored = saved.last_block;
            let (index, term) = saved.compacted;
            if index >= store.first_index().ok()? {
                let mut snapshot = Snapshot::default();
                let metadata = snapshot.mut_metadata();
                (metadata.index, metadata.term) = (index, term);
                metadata.mut_conf_state().voters = ids;
                store.wl().apply_snapshot(snapshot).ok()?;
            }
            store.wl().append(&saved.entries).ok()?;
            store.wl().set_hardstate(saved.hard_state);
            applied = index.max(applied);
        }
        let config = Config {
            id,
            applied,
            election_tick: ELECTION_TICKS,
            heartbeat_tick: HEARTBEAT_TICKS,
            check_quorum: true,
            pre_vote: true,
            max_size_per_msg: 4 << 20,
            max_inflight_msgs: 16,
            ..Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&config, store, &logger).ok()?;
        let mut log = Self {
            node,
            members: members.clone(),
            own: *own,
            timed: None,
            applied,
            last_block: Bytes::new(),
            restored,
            is_changed: true,
        };
        log.choose_timeout();
        Some(log)
    }

    fn describe(message: &[u8]) -> Option<MessageLabel> {
        crate::label::describe(message)
    }

    fn tick(&mut self) {
        self.node.tick();
        self.choose_timeout();
    }

    fn resume_leadership(&mut self) {
        let state = &self.node.raft;
        let is_waiting = matches!(state.state, StateRole::Follower | StateRole::PreCandidate);
        if is_waiting && state.vote == state.id && state.leader_id == raft::INVALID_ID {
            // Correctness: this begins with a pre-vote, which members with a live leader ignore.
            let _ = self.node.campaign();
            self.choose_timeout();
        }
    }

    fn start_first_election(&mut self) {
        let state = &self.node.raft;
        if state.term == 0 && state.randomized_election_timeout() == ELECTION_TICKS {
            let _ = self.node.campaign();
            // The library may have drawn a timeout although term and role are the same.
            self.timed = None;
            self.choose_timeout();
        }
    }

    fn entries(&self, message: &[u8]) -> MessageEntries {
        let raft = &self.node.raft;
        let message = Message::parse_from_bytes(message).unwrap_or_default();
        let is_appended = message.get_msg_type() == MessageType::MsgAppend
            && message.term >= raft.term
            && message.index >= raft.raft_log.committed
            && raft.raft_log.match_term(message.index, message.log_term);
        let blocks = |is_decided: bool| -> Vec<Bytes> {
            let entries = message
                .entries
                .iter()
                .filter(|it| is_appended && !it.data.is_empty());
            let entries = entries.filter(|it| (it.index <= message.commit) == is_decided);
            entries.map(|it| it.data.clone()).collect()
        };
        MessageEntries {
            decided: blocks(true),
            undecided: blocks(false),
            is_from_leader: true,
        }
    }

    fn receive(&mut self, from: &SealKey, message: &[u8]) {
        let Ok(message) = Message::parse_from_bytes(message) else {
            return;
        };
        // Security: the sender id must belong to the member that signed the message, and the
        // entries must have consecutive indices.
        let is_own = Self::id(&self.members, from) == Some(message.from);
        let kind = message.get_msg_type();
        // Drop the library's internal messages, and forwarded proposals: a leader appends only
        // blocks that it has built itself.
        let is_local = raft::raw_node::is_local_msg(kind) || kind == MessageType::MsgPropose;
        let follows = |(entry, index): (&Entry, u64)| entry.index == index;
        let indices = (message.index.saturating_add(1))..;
        let is_consistent = message.entries.iter().zip(indices).all(follows);
        if is_own && !is_local && is_consistent && message.to == self.node.raft.id {
            // An error means that the library has refused the message, which is then dropped.
            let _ = self.node.step(message);
            self.choose_timeout();
        }
    }

    fn append(&mut self, entry: Bytes) -> bool {
        self.node.propose(Vec::new(), entry.to_vec()).is_ok()
    }

    fn progress(&mut self) -> LogProgress {
        let mut progress = LogProgress::default();
        self.apply(Vec::new(), &mut progress);
        let mut messages = Vec::new();
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            messages.extend(ready.take_messages());
            self.store_snapshot(ready.snapshot());
            if !ready.entries().is_empty() {
                self.is_changed = true;
                // `MemStorage` returns no error here, and the entries of a `Ready` never leave a
                // gap in the log.
                let _ = self.node.mut_store().wl().append(ready.entries());
            }
            if let Some(state) = ready.hs() {
                self.is_changed |= ready.must_sync();
                self.node.mut_store().wl().set_hardstate(state.clone());
            }
            self.apply(ready.take_committed_entries(), &mut progress);
            messages.extend(ready.take_persisted_messages());
            let mut light = self.node.advance(ready);
            if let Some(commit) = light.commit_index() {
                self.node.mut_store().wl().mut_hard_state().commit = commit;
            }
            messages.extend(light.take_messages());
            self.apply(light.take_committed_entries(), &mut progress);
            self.node.advance_apply();
        }
        for message in messages {
            self.send(message, &mut progress);
        }
        if self.is_changed {
            self.compact();
            progress.state = self.encode_state();
            self.is_changed = false;
        }
        self.choose_timeout();
        progress
    }

    fn undecided(&self) -> Vec<Bytes> {
        let entries = self.node.raft.raft_log.all_entries().into_iter();
        let undecided = entries.filter(|it| it.index > self.applied);
        undecided.map(|it| it.data).collect()
    }

    fn is_ready(&self) -> bool {
        let raft = &self.node.raft;
        raft.state == StateRole::Leader
            && raft.raft_log.last_index() == self.applied
            && raft.raft_log.committed == self.applied
            && self
                .node
                .store()
                .term(self.applied)
                .is_ok_and(|term| term == raft.term)
    }

    fn leadership(&self) -> Leadership {
        Leadership {
            term: self.node.raft.term,
            leader: self.key(self.node.raft.leader_id),
        }
    }
}
