//! The host of the consensus engine: runs its timers, gives validators their duties, signs as a member, sends messages to peers, and collects evidence of misbehaviour.
//!
//! The chain thread alone drives the engine ([`EngineDriver`]). HTTP handlers and peer sessions
//! share the [`PendingDuties`] and the [`EvidencePool`] with it.

mod bootstrap;
mod engine_driver;
mod evidence_pool;
mod handlers;
mod member;
mod messages;
mod notices;
mod parts;
mod pending_duties;
mod unbonding;

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::Timer;
use synod_ledger::StakeRules;
use synod_node_core::MemberDuties;
use tokio::sync::{mpsc, watch};

use crate::config::DevControl;

pub(crate) use bootstrap::seal_bootstrap_paying;
pub use bootstrap::{BootstrapError, seal_bootstrap};
pub use engine_driver::EngineDriver;
pub use evidence_pool::{EVIDENCE_RECORD, EvidencePool, KnownEvidence};
pub(crate) use handlers::{EvidenceOutcome, handle_evidence, handle_messages, handle_vote};
pub(crate) use member::{member_duties, payout_warning};
pub(crate) use messages::Outgoing;
pub use messages::{Incoming, decode_message};
pub use notices::rules_notices;
pub use pending_duties::{MAX_SUBSCRIBED_KEYS, PendingDuties, TooManyKeys};

/// The most messages for peers in the queue; further ones are dropped, which the protocol allows.
const MAX_OUTGOING: usize = 1024;

/// What the chain thread, HTTP handlers and peer sessions share; clones refer to the same.
#[derive(Clone)]
pub struct StakeState {
    /// How far tests control the clock and the blocks.
    pub(crate) dev_control: DevControl,
    /// The last slot for which a test has requested a block.
    pub(crate) requested_slot: Arc<AtomicU64>,
    /// What validators should sign.
    pub duties: Arc<PendingDuties>,
    /// Evidence against validators.
    pub evidence: Arc<EvidencePool>,
    /// The slots of the engine; `None` where blocks come at any time.
    pub slots: Option<SlotSchedule>,
    /// Whether peers exchange messages about agreement; not under proof of work.
    pub(crate) has_messages: bool,
    /// What every new peer is sent first, and messages that are not complete yet.
    pub(crate) peer_messages: Arc<PeerMessages>,
    pub(crate) outgoing: mpsc::Sender<Outgoing>,
}

/// Messages of the engine, as peers come and go.
#[derive(Debug, Default)]
pub(crate) struct PeerMessages {
    greeting: Mutex<Vec<Bytes>>,
    incomplete: parts::Reassembly,
}

impl PeerMessages {
    fn set_greeting(&self, messages: Vec<Bytes>) {
        *self.greeting.lock().unwrap_or_else(PoisonError::into_inner) = messages;
    }
}

impl StakeState {
    /// Returns what a new peer is sent: the engine's greeting, and evidence that is in no block yet.
    pub(crate) fn messages_for_new_peers(&self) -> Vec<Bytes> {
        let greeting = self.peer_messages.greeting.lock();
        let mut all = greeting.unwrap_or_else(PoisonError::into_inner).clone();
        let oldest_first = self.evidence.newest_first().into_iter().rev();
        let open = oldest_first.filter(|it| it.included.is_none());
        all.extend(open.map(|it| messages::encode_evidence(&it.evidence)));
        all
    }
}

/// When the slots and epochs of an engine begin.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SlotSchedule {
    /// The beginning of slot 0, in milliseconds since 1970.
    pub start_ms: u64,
    /// The length of a slot in milliseconds.
    pub slot_ms: u64,
    /// The slots of an epoch or round.
    pub epoch_slots: u64,
    /// The same, or the most `dpos` seats of any amendment: a key may wait that long for its turn.
    pub cycle_slots: u64,
    /// Whether validators cast votes besides their blocks.
    pub has_votes: bool,
}

impl SlotSchedule {
    fn of_spec(spec: &ChainSpec) -> Option<Self> {
        let rules = StakeRules::of_spec(spec)?;
        let engine = &spec.consensus.engine;
        Some(Self {
            start_ms: u64::from(rules.start_time).saturating_mul(1000),
            slot_ms: u64::from(rules.slot_s).saturating_mul(1000),
            epoch_slots: engine.settings().slots()?.per_epoch.into(),
            cycle_slots: rules.terms.latest().cycle_slots.into(),
            has_votes: engine.kind().has_checkpoint_votes,
        })
    }

    /// Returns when a slot begins, in milliseconds since 1970.
    #[must_use]
    pub fn slot_start_ms(&self, slot: u64) -> u64 {
        let since = slot.saturating_mul(self.slot_ms);
        self.start_ms.saturating_add(since)
    }

    /// Returns when the last slot of an epoch ends, in milliseconds since 1970.
    #[must_use]
    pub fn epoch_end_ms(&self, epoch: u64) -> u64 {
        let slots = epoch.saturating_add(1).saturating_mul(self.epoch_slots);
        self.slot_start_ms(slots.saturating_add(1))
    }
}

/// What the rest of the node needs of a connected [`EngineDriver`].
pub struct StakeChannels {
    /// The shared state.
    pub state: StakeState,
    /// When the next timer of the engine is due.
    pub(crate) next_timer: watch::Receiver<Option<Timer>>,
    /// Messages for peers.
    pub(crate) peer_messages: mpsc::Receiver<Outgoing>,
}

/// Makes the driver of a chain's engine and its channels to the rest of the node. `saved` is the
/// evidence that the last run saved, `member` what the node does where known members decide.
#[must_use]
pub fn connect(
    spec: &ChainSpec,
    saved: Option<&Bytes>,
    member: Option<MemberDuties>,
    dev_control: DevControl,
    now_ms: u64,
) -> (EngineDriver, StakeChannels) {
    let (outgoing, peer_messages) = mpsc::channel(MAX_OUTGOING);
    let (timer_sender, next_timer) = watch::channel(None);
    let state = StakeState {
        duties: Arc::new(PendingDuties::new(now_ms)),
        evidence: Arc::new(EvidencePool::restore(spec.chain_id().0, saved)),
        slots: SlotSchedule::of_spec(spec),
        has_messages: spec.consensus.engine.kind().is_sealed(),
        dev_control,
        requested_slot: Arc::default(),
        peer_messages: Arc::default(),
        outgoing,
    };
    let driver = EngineDriver::new(
        state.clone(),
        StakeRules::of_spec(spec),
        member,
        timer_sender,
    );
    let channels = StakeChannels {
        state,
        next_timer,
        peer_messages,
    };
    (driver, channels)
}
