//! The Paxos log of one member set.
//!
//! Its persistent state is the `Saved` of the storage in the format of `postcard`, and so are its
//! messages.

use std::collections::BTreeSet;

use bytes::Bytes;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::messages::ballot_leader_election::{BLEMessage, HeartbeatMsg, HeartbeatRequest};
use omnipaxos::messages::sequence_paxos::PaxosMsg;
use omnipaxos::storage::SnapshotType;
use omnipaxos::util::{LogEntry, LogSync, NodeId};
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use synod_engine_members::{
    Leadership, LogProgress, MemberSet, MessageEntries, MessageLabel, ReplicatedLog,
};
use synod_seal::{Mode, SealKey};

use crate::storage::{BlockEntry, LastBlock, LogStorage, Saved};

/// Ticks between two rounds of heartbeats; a leader that misses one is replaced in the next.
const ELECTION_TICKS: u64 = 5;
/// Ticks after which an unanswered request is sent again.
const RESEND_TICKS: u64 = 10;
/// The most ticks that a leader waits for an entry to be decided.
const MAX_RETRY_TICKS: u64 = 8 * RESEND_TICKS;
/// Decided entries that are kept for members that lag behind; others get the last one alone, and the
/// blocks before it from their peers.
const KEPT_ENTRIES: usize = 2;
/// A heartbeat round that the library never uses, so that it ignores the replies.
const PROBE_ROUND: u32 = 0;

/// The log of one set of members.
pub struct PaxosLog {
    node: OmniPaxos<BlockEntry, LogStorage>,
    storage: LogStorage,
    members: MemberSet,
    /// Entries up to here were returned as decided.
    returned: usize,
    /// For how many ticks this member has led with an undecided entry.
    undecided_ticks: u64,
    /// After how many it tries again; doubles while nothing is decided.
    retry_ticks: u64,
    /// The leader, if it has reported a quorum of followers in this round of heartbeats.
    live_leader: Option<NodeId>,
    /// Set if this member led before its restart.
    former_term: Option<FormerTerm>,
    /// Heartbeat requests to send beside those of the library.
    probes: Vec<Message<BlockEntry>>,
}

/// The ballot that a restarted member led with, and the members that report no later one.
struct FormerTerm {
    ballot: Ballot,
    followers: BTreeSet<NodeId>,
}

impl PaxosLog {
    fn id(members: &MemberSet, key: &SealKey) -> Option<NodeId> {
        Some(NodeId::try_from(members.index(key)?).ok()? + 1)
    }

    fn key(&self, id: NodeId) -> Option<SealKey> {
        let index = usize::try_from(id.checked_sub(1)?).ok()?;
        self.members.keys().get(index).copied()
    }

    /// Returns the entries that were decided since the last time.
    fn take_decided(&mut self) -> Vec<Bytes> {
        let decided = self.node.get_decided_idx();
        let entries = self.node.read_decided_suffix(self.returned);
        if decided > self.returned {
            self.returned = decided;
            (self.undecided_ticks, self.retry_ticks) = (0, RESEND_TICKS);
        }
        let block = |entry| match entry {
            LogEntry::Decided(BlockEntry(raw)) => Some(raw),
            LogEntry::Snapshotted(it) => Some(it.snapshot).map(|LastBlock(raw)| raw),
            _ => None,
        };
        entries.into_iter().flatten().filter_map(block).collect()
    }

    /// Returns whether this member leads, and a quorum has promised to follow it.
    fn is_leading(&self) -> bool {
        self.node.get_current_leader() == Some((self.node.get_pid(), true))
    }

    /// Records whether a heartbeat reply shows that the leader is live and has a quorum.
    fn observe_heartbeat(&mut self, message: &Message<BlockEntry>) {
        let promise = self.node.get_promise();
        if let Message::BLE(heartbeat) = message
            && let HeartbeatMsg::Reply(reply) = &heartbeat.msg
            && (reply.ballot, reply.leader, reply.happy) == (promise, promise, true)
        {
            self.live_leader = Some(heartbeat.from);
        }
    }

    /// Starts a new ballot once a quorum reports that this member has no successor.
    fn observe_probe(&mut self, message: &Message<BlockEntry>) {
        if let Some(term) = &mut self.former_term
            && let Message::BLE(heartbeat) = message
            && let HeartbeatMsg::Reply(reply) = &heartbeat.msg
            && reply.round == PROBE_ROUND
            && reply.leader == term.ballot
            && self.node.get_promise() == term.ballot
        {
            term.followers.insert(heartbeat.from);
            if term.followers.len() + 1 >= self.members.quorum() {
                self.node.try_become_leader();
            }
        }
    }

    /// Keeps the heartbeats linear in the number of members: a follower polls only its leader while that is live.
    ///
    /// The library polls all members in every round, but one reply of a leader with a quorum outweighs the others.
    /// After a round without such a reply, all are polled again.
    fn drop_needless_heartbeats(&mut self, messages: &mut Vec<Message<BlockEntry>>) {
        let is_request = |message: &Message<BlockEntry>| matches!(message, Message::BLE(it) if matches!(it.msg, HeartbeatMsg::Request(_)));
        if messages.iter().any(is_request)
            && let Some(leader) = self.live_leader.take()
            && leader == self.node.get_promise().pid
        {
            messages.retain(|it| !is_request(it) || it.get_receiver() == leader);
        }
    }

    /// Drops entries that were decided long ago.
    fn compact(&mut self) {
        let keep_from = self.returned.saturating_sub(KEPT_ENTRIES);
        if keep_from > self.node.get_compacted_idx() {
            // It only fails for entries that are not decided.
            let _ = self.node.snapshot(Some(keep_from), true);
        }
    }
}

/// Sorts the blocks that bring a log up to date by the number of entries that are decided.
fn entries_of(
    sync: LogSync<BlockEntry>,
    decided_idx: usize,
    is_from_leader: bool,
) -> MessageEntries {
    let snapshot = sync.decided_snapshot.map(|it| match it {
        SnapshotType::Complete(LastBlock(raw)) | SnapshotType::Delta(LastBlock(raw)) => raw,
    });
    let mut suffix = sync.suffix.into_iter().map(|BlockEntry(raw)| raw);
    let decided = suffix
        .by_ref()
        .take(decided_idx.saturating_sub(sync.sync_idx));
    MessageEntries {
        decided: snapshot.into_iter().chain(decided).collect(),
        undecided: suffix.collect(),
        is_from_leader,
    }
}

/// Returns whether a message names no more entries than there can be.
fn is_well_formed(message: &Message<BlockEntry>) -> bool {
    match message {
        Message::BLE(_) => true,
        Message::SequencePaxos(it) => !matches!(
            it.msg,
            // Only a leader appends, and no log is ever stopped or cut by others.
            PaxosMsg::ProposalForward(_)
                | PaxosMsg::Compaction(_)
                | PaxosMsg::AcceptStopSign(_)
                | PaxosMsg::ForwardStopSign(_)
        ),
    }
}

impl ReplicatedLog for PaxosLog {
    const NAME: &'static str = "paxos";
    const MODE: Mode = Mode::Paxos;
    const ROUND_TRIP_TICKS: u64 = 3;

    fn open(members: &MemberSet, own: &SealKey, saved: Option<&Bytes>) -> Option<Self> {
        let pid = Self::id(members, own)?;
        let saved = saved.and_then(|bytes| postcard::from_bytes::<Saved>(bytes).ok());
        let saved = saved.filter(Saved::is_well_formed).unwrap_or_default();
        // The last decided entry comes once more.
        let returned = saved.decided.saturating_sub(1);
        let storage = LogStorage::new(saved);
        let cluster = ClusterConfig {
            configuration_id: 1,
            nodes: (1..).take(members.keys().len()).collect(),
            flexible_quorum: None,
        };
        let server = ServerConfig {
            pid,
            election_tick_timeout: ELECTION_TICKS,
            resend_message_tick_timeout: RESEND_TICKS,
            ..ServerConfig::default()
        };
        let node = cluster.build_for_server(server, storage.clone()).ok()?;
        let ballot = node.get_promise();
        let former_term = (ballot.pid == pid).then(|| FormerTerm {
            ballot,
            followers: BTreeSet::new(),
        });
        Some(Self {
            node,
            storage,
            members: members.clone(),
            returned,
            undecided_ticks: 0,
            retry_ticks: RESEND_TICKS,
            live_leader: None,
            former_term,
            probes: Vec::new(),
        })
    }

    fn describe(message: &[u8]) -> Option<MessageLabel> {
        crate::label::describe(message)
    }

    fn tick(&mut self) {
        self.node.tick();
        let is_waiting = self.is_leading() && self.node.get_accepted_idx() > self.returned;
        self.undecided_ticks = if is_waiting {
            self.undecided_ticks + 1
        } else {
            0
        };
        if self.undecided_ticks >= self.retry_ticks {
            // The library repeats neither an entry nor its acknowledgement; a new ballot synchronizes all logs.
            self.node.try_become_leader();
            self.retry_ticks = (2 * self.retry_ticks).min(MAX_RETRY_TICKS);
        }
    }

    fn resume_leadership(&mut self) {
        let (from, promise) = (self.node.get_pid(), self.node.get_promise());
        if self
            .former_term
            .as_ref()
            .is_none_or(|term| term.ballot != promise)
        {
            return;
        }
        let others = (1..)
            .take(self.members.keys().len())
            .filter(|to| *to != from);
        self.probes.extend(others.map(|to| {
            let msg = HeartbeatMsg::Request(HeartbeatRequest { round: PROBE_ROUND });
            Message::BLE(BLEMessage { from, to, msg })
        }));
    }

    fn entries(&self, message: &[u8]) -> MessageEntries {
        let Ok(Message::SequencePaxos(message)) =
            postcard::from_bytes::<Message<BlockEntry>>(message)
        else {
            return MessageEntries::default();
        };
        let ballot = self.node.get_promise();
        match message.msg {
            PaxosMsg::Promise(promise) if promise.n == ballot && !self.is_leading() => {
                let entries = promise
                    .log_sync
                    .map(|it| entries_of(it, promise.decided_idx, false));
                entries.unwrap_or_default()
            }
            PaxosMsg::AcceptSync(sync) if sync.n == ballot => {
                entries_of(sync.log_sync, sync.decided_idx, true)
            }
            PaxosMsg::AcceptDecide(accept) if accept.n == ballot => MessageEntries {
                decided: Vec::new(),
                undecided: accept.entries.into_iter().map(|it| it.0).collect(),
                is_from_leader: true,
            },
            _ => MessageEntries::default(),
        }
    }

    fn receive(&mut self, from: &SealKey, message: &[u8]) {
        let Ok(message) = postcard::from_bytes::<Message<BlockEntry>>(message) else {
            return;
        };
        // Security: a member speaks for itself alone.
        let is_own = Self::id(&self.members, from) == Some(message.get_sender());
        if is_own && message.get_receiver() == self.node.get_pid() && is_well_formed(&message) {
            self.observe_heartbeat(&message);
            self.observe_probe(&message);
            self.node.handle_incoming(message);
        }
    }

    fn append(&mut self, entry: Bytes) -> bool {
        self.node.append(BlockEntry(entry)).is_ok()
    }

    fn progress(&mut self) -> LogProgress {
        let decided = self.take_decided();
        self.compact();
        let mut messages = Vec::new();
        self.node.take_outgoing_messages(&mut messages);
        self.drop_needless_heartbeats(&mut messages);
        messages.append(&mut self.probes);
        let encoded = messages.iter().filter_map(|message| {
            let to = self.key(message.get_receiver())?;
            Some((to, postcard::to_allocvec(message).ok()?))
        });
        let messages = encoded.collect();
        let state = self.storage.take_changed();
        LogProgress {
            state: state.and_then(|it| postcard::to_allocvec(&it).ok().map(Bytes::from)),
            messages,
            decided,
        }
    }

    fn undecided(&self) -> Vec<Bytes> {
        self.storage.entries_from(self.returned)
    }

    fn is_ready(&self) -> bool {
        self.is_leading() && self.node.get_accepted_idx() == self.returned
    }

    fn leadership(&self) -> Leadership {
        Leadership {
            term: self.node.get_promise().n.into(),
            leader: self
                .node
                .get_current_leader()
                .and_then(|(id, _)| self.key(id)),
        }
    }
}
