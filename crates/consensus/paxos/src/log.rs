//! The Paxos log of one member set.
//!
//! The persistent state (`storage::Saved`) and the messages are encoded with `postcard`.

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

/// The length of a heartbeat round, in ticks. A leader that misses one round is replaced in the
/// next.
const ELECTION_TICKS: u64 = 5;
/// Ticks after which an unanswered request is sent again.
const RESEND_TICKS: u64 = 10;
/// The upper limit of `retry_ticks`: how long a leader waits for a decision before it starts a new
/// ballot.
const MAX_RETRY_TICKS: u64 = 8 * RESEND_TICKS;
/// How many decided entries are kept for lagging members. A member that is further behind gets a
/// snapshot with one block, and downloads the earlier blocks from its peers.
const KEPT_ENTRIES: usize = 2;
/// The round number of the heartbeats that a restarted leader sends as probes. The library's rounds
/// start at 1, so it ignores the replies.
const PROBE_ROUND: u32 = 0;

/// The log of one set of members.
pub struct PaxosLog {
    node: OmniPaxos<BlockEntry, LogStorage>,
    storage: LogStorage,
    members: MemberSet,
    /// The number of log entries that have been reported as decided.
    returned: usize,
    /// For how many ticks this member has led with an undecided entry.
    undecided_ticks: u64,
    /// The value of `undecided_ticks` at which the leader starts a new ballot. It doubles while
    /// nothing is decided.
    retry_ticks: u64,
    /// The leader, if it has reported a quorum of followers in this round of heartbeats.
    live_leader: Option<NodeId>,
    /// Set if this member led before its restart.
    former_term: Option<FormerTerm>,
    /// A restarted leader's probes, to be sent with the library's next messages.
    probes: Vec<Message<BlockEntry>>,
}

/// The ballot with which this member led before its restart, and the members that still report it
/// as the leader's.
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

    /// Returns whether this member is the leader and has completed the prepare phase.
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

    /// Handles a reply to a probe: starts a new ballot once a quorum confirms that no other leader
    /// has been elected since this member's restart.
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
    /// The library polls all members in every round, but a follower needs only the reply of a
    /// leader that has a quorum. After a round without that reply, all members are polled again.
    fn drop_needless_heartbeats(&mut self, messages: &mut Vec<Message<BlockEntry>>) {
        let is_request = |message: &Message<BlockEntry>| matches!(message, Message::BLE(it) if matches!(it.msg, HeartbeatMsg::Request(_)));
        if messages.iter().any(is_request)
            && let Some(leader) = self.live_leader.take()
            && leader == self.node.get_promise().pid
        {
            messages.retain(|it| !is_request(it) || it.get_receiver() == leader);
        }
    }

    /// Replaces all but the latest decided entries with a snapshot.
    fn compact(&mut self) {
        let keep_from = self.returned.saturating_sub(KEPT_ENTRIES);
        if keep_from > self.node.get_compacted_idx() {
            // This fails only for an index above the decided one, which `keep_from` never is.
            let _ = self.node.snapshot(Some(keep_from), true);
        }
    }
}

/// Splits the blocks of a log synchronization into decided and undecided ones, at `decided_idx`.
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

/// Returns whether a message is of a type that members of this engine send.
fn is_well_formed(message: &Message<BlockEntry>) -> bool {
    match message {
        Message::BLE(_) => true,
        Message::SequencePaxos(it) => !matches!(
            it.msg,
            // This engine uses no forwarded proposals, remote compaction or stop signs.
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
        let saved = match saved {
            Some(bytes) => postcard::from_bytes(bytes)
                .ok()
                .filter(Saved::is_well_formed)?,
            None => Saved::default(),
        };
        // Report the last decided entry again, since the node may have stopped before storing its
        // block.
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
            // The library retransmits neither accept nor accepted messages. Recover from their loss
            // with a new ballot, whose prepare phase synchronizes the logs.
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

    fn start_first_election(&mut self) {
        // The library's election prefers the highest id. A second call replaces a lost prepare.
        let (own, promise) = (self.node.get_pid(), self.node.get_promise());
        let is_highest = usize::try_from(own) == Ok(self.members.keys().len());
        let has_no_rival = promise.pid == 0 || promise.pid == own;
        if is_highest && has_no_rival && self.former_term.is_none() && !self.is_leading() {
            self.node.try_become_leader();
        }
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
        // Security: the sender id must belong to the member that signed the message.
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
