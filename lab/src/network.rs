//! The simulated network and its event loop.

mod adversary;
mod block_limit;
mod byzantine;
mod disks;
mod faults;
mod inspect;
mod invariants;
mod leader;
mod operator;
mod outputs;
mod promises;
mod relay;
mod stake;
mod status;
mod sync;
mod tracing;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use synod_engine::contract::Recording;
use synod_engine::{Input, Millis};
use synod_node_core::Durability;
use synod_primitives::{Block, BlockHash, Height};
use synod_seal::Evidence;
use synod_sigcheck::SharedVerdicts;
use synod_testkit::anyone_can_spend;

use crate::base_chain::{BaseChain, mine};
use crate::digest::Digest;
use crate::disk::{Disk, unless_full};
use crate::links::{Links, Profile};
use crate::machine::Machine;
use crate::packet::SentBlock;
use crate::queue::{Event, Micros, Queue};
use crate::random::Random;
use crate::report::{Arrival, Payments, Report, Traffic};
use crate::setup::Setup;
use crate::violation::{Broken, Violation};

use tracing::Tracer;

pub(crate) use byzantine::ByzantineProposer;
pub use faults::Backup;
pub use inspect::History;

/// How far a block's time may be ahead of a node's clock (Core: `MAX_FUTURE_BLOCK_TIME`).
const MAX_SECONDS_IN_FUTURE: u64 = 7_200;
/// The time between two handshakes of peers.
const HANDSHAKE_INTERVAL: Micros = 10_000_000;

/// A running simulated network.
pub struct Network {
    base: Arc<BaseChain>,
    setup: Setup,
    machines: Vec<Machine>,
    links: Links,
    queue: Queue,
    now: Micros,
    random: Random,
    payments: Payments,
    /// Every block that any node has.
    blocks: HashMap<BlockHash, Arc<SentBlock>>,
    /// The final block at each height, and the first node that finalized it.
    finals: BTreeMap<Height, (u32, BlockHash)>,
    broken: Vec<Broken>,
    /// The steps of the plan so far, as the timeline shows them; `None` for one that found no leader.
    applied_steps: Vec<Option<String>>,
    traffic: Traffic,
    timers_set: u64,
    reverted: u64,
    /// How many coins, from the last one down, have filled blocks.
    filler_coins: u32,
    followed: Option<Height>,
    timeline: Vec<Arrival>,
    tapped: Vec<Bytes>,
    punished: u64,
    stake: stake::StakeLog,
    evidence: Vec<(u32, Evidence)>,
    signatures: Arc<AtomicU64>,
    /// The block that was mined last, and its miner.
    last_found: Option<(u32, BlockHash)>,
    digest: Digest,
    tracer: Option<Box<Tracer>>,
    /// Shares signature verification results, since all nodes verify the same messages.
    _verdicts: SharedVerdicts,
}

impl Network {
    /// Starts all nodes.
    #[must_use]
    pub fn new(base: &Arc<BaseChain>, setup: Setup) -> Self {
        let count = setup.keys.len();
        let mut random = Random::new(setup.seed);
        let neighbours = neighbours(count, setup.degree, &mut random);
        let nodes = setup.keys.iter().zip(neighbours);
        let signatures = Arc::new(AtomicU64::new(0));
        let machines = nodes.map(|(keys, peers)| {
            let disk = Disk::new(setup.can_lose_power);
            let machine = Machine::new(base, keys, peers, disk, &signatures);
            let recording = setup.is_recorded.then(Recording::default);
            Machine {
                recording,
                ..machine
            }
        });
        let known = base.blocks.iter().map(|it| (it.hash, Arc::clone(it)));
        let followed = setup.timeline_of.map(|it| it + base.blocks.len() as u32);
        let traced = setup.traced.as_ref();
        let mut network = Self {
            machines: machines.collect(),
            links: Links::new(setup.profile, setup.is_reordered, count),
            queue: Queue::default(),
            now: 0,
            random,
            payments: Payments::default(),
            blocks: known.collect(),
            finals: BTreeMap::new(),
            broken: Vec::new(),
            applied_steps: Vec::new(),
            traffic: Traffic::default(),
            timers_set: 0,
            reverted: 0,
            filler_coins: 0,
            followed: followed.map(Height),
            timeline: Vec::new(),
            tapped: Vec::new(),
            punished: 0,
            stake: stake::StakeLog::default(),
            evidence: Vec::new(),
            signatures,
            last_found: None,
            digest: Digest::default(),
            tracer: traced.map(|period| Tracer::new(base, count, period)),
            _verdicts: SharedVerdicts::begin(),
            base: Arc::clone(base),
            setup,
        };
        network.begin();
        network
    }

    fn begin(&mut self) {
        for at in 0..self.count() {
            let now = self.clock(at);
            self.machines[at as usize].open(&self.base, now);
            self.add_bootstrap(at);
        }
        for at in 0..self.count() {
            self.introduce(at);
        }
        if !self.base.spec.consensus.engine.kind().is_sealed() {
            let first = self.random.exponential(self.setup.block_time);
            self.queue.add(first, Event::BlockFound);
        }
        if self.setup.payments > 0 {
            self.queue.add(self.setup.first_payment, Event::Payment);
        }
        if self.setup.has_handshakes {
            self.queue.add(HANDSHAKE_INTERVAL, Event::Handshakes);
        }
        for (at, step) in self.setup.plan.0.clone() {
            self.queue.add(at, Event::Planned(step));
        }
    }

    fn add_bootstrap(&mut self, at: u32) {
        let now = self.clock(at).seconds();
        let blocks = &self.base.blocks;
        let mut blocks = blocks.iter().map(|it| it.prepared.clone());
        let node = self.machines[at as usize].node.as_mut().expect("it is up");
        let verdicts = node.submit_prepared(&mut blocks, now, Durability::Synced);
        for verdict in verdicts.expect("memory does not fail") {
            verdict.expect("the bootstrap is valid");
        }
        node.take_events();
    }

    fn introduce(&mut self, at: u32) {
        let now = self.clock(at);
        self.machines[at as usize].introduce(now);
        self.settle(at, None);
        if self.setup.is_busy {
            self.input(at, Input::Transactions(true));
        }
    }

    /// Returns the number of nodes.
    #[must_use]
    pub fn count(&self) -> u32 {
        self.machines.len() as u32
    }

    /// Returns the time since the run began.
    #[must_use]
    pub fn now(&self) -> Micros {
        self.now
    }

    /// Returns the simulated time, without any node's clock offset.
    #[must_use]
    pub fn time(&self) -> Millis {
        Millis(self.base.start_ms + self.now / 1000)
    }

    /// Returns a node's clock.
    #[must_use]
    pub fn clock(&self, at: u32) -> Millis {
        let ahead = self.machines[at as usize].clock_ahead;
        let time = self.base.start_ms * 1000 + self.now;
        Millis(time.saturating_add_signed(ahead) / 1000)
    }

    /// Changes the latency and bandwidth of all links.
    pub fn set_profile(&mut self, profile: Profile) {
        self.links.profile = profile;
    }

    /// Returns the invariant violations so far.
    #[must_use]
    pub fn broken(&self) -> &[Broken] {
        &self.broken
    }

    fn record_violation(&mut self, violation: Violation) {
        self.broken.push((self.now, violation));
    }

    /// Injects an input into a node's engine.
    pub fn input(&mut self, at: u32, input: Input) {
        let now = self.clock(at);
        let Some(node) = self.machines[at as usize].writable_node() else {
            return;
        };
        unless_full(node.notify_engine(now, input));
        self.settle(at, None);
    }

    /// Processes the next event; returns `false` if the queue is empty.
    pub fn step(&mut self) -> bool {
        let Some((at, event)) = self.queue.pop() else {
            return false;
        };
        self.now = at;
        self.trace_time();
        self.digest.add(at);
        match event {
            Event::Arrival { to: node, .. } | Event::Timer { node, .. }
                if self.is_blocked(node) =>
            {
                self.queue
                    .add(self.machines[node as usize].blocked_until, event);
            }
            Event::Synced(node) => self.settle(node, None),
            Event::Arrival { to, from, packet } => {
                self.digest.add(packet.mark() ^ (u64::from(to) << 32));
                self.receive(to, from, packet);
            }
            Event::Timer { node, id, set } => self.fire(node, id, set),
            Event::BlockFound => self.find_block(),
            Event::Payment => self.pay(),
            Event::Handshakes => {
                self.queue.add(at + HANDSHAKE_INTERVAL, Event::Handshakes);
                self.compare_tips();
                if self.setup.has_operators {
                    self.run_operators();
                }
            }
            Event::Planned(step) => self.apply_planned(&step),
        }
        true
    }

    /// Processes all events up to `end`.
    pub fn run_until(&mut self, end: Micros) {
        self.run_while(end, |_| true);
    }

    /// Runs until `end` or until the condition fails; returns whether it still holds.
    pub fn run_while(&mut self, end: Micros, mut holds: impl FnMut(&Self) -> bool) -> bool {
        while holds(self) {
            if self.queue.next_at().is_none_or(|it| it > end) {
                self.now = self.now.max(end);
                return true;
            }
            self.step();
        }
        false
    }

    /// Runs until the end of a slot. A run begins with slot 0, which has no proposer.
    ///
    /// # Panics
    /// The engine has no slots.
    pub fn run_to_slot(&mut self, slot: u64) {
        self.run_until((slot + 1) * self.slot_length() - 1);
    }

    /// Returns the current slot.
    ///
    /// # Panics
    /// The engine has no slots.
    #[must_use]
    pub fn slot(&self) -> u64 {
        self.now / self.slot_length()
    }

    fn slot_length(&self) -> Micros {
        let slot_s = self.base.spec.consensus.engine.slot_s();
        u64::from(slot_s.expect("the engine has slots")) * 1_000_000
    }

    /// Runs until all payments are made, those of the running nodes are final and the plan is over, or an
    /// invariant is violated.
    pub fn finish(&mut self) -> Report {
        self.finish_with(|_| {}, |_, _| true)
    }

    /// As [`Network::finish`], and calls `on_event` between any two events. Payments that never become final are a
    /// violation only for the nodes that `is_owed_progress` accepts.
    pub(crate) fn finish_with(
        &mut self,
        mut on_event: impl FnMut(&Self),
        is_owed_progress: impl Fn(&Self, u32) -> bool,
    ) -> Report {
        let mut is_sound = |it: &Self| {
            on_event(it);
            it.broken.is_empty()
        };
        let payments = u64::from(self.setup.payments);
        let last_payment = self.setup.first_payment + payments * self.setup.payment_every;
        let last_step = self.setup.plan.0.last().map_or(0, |(at, _)| *at);
        let quiet_from = last_payment.max(last_step);
        if !self.run_while(quiet_from, &mut is_sound) {
            return self.report();
        }
        let has_open = |it: &Machine| it.node.is_some() && !it.open_payments.is_empty();
        let is_open = |it: &Self| is_sound(it) && it.machines.iter().any(has_open);
        let timeout = self.setup.timeout;
        if self.run_while(quiet_from + timeout, is_open) {
            let nodes = (0..).zip(&self.machines);
            let waiting = nodes.filter(|(at, it)| has_open(it) && is_owed_progress(self, *at));
            let open = waiting.map(|(_, it)| it.open_payments.len()).sum();
            let waited_s = timeout / 1_000_000;
            if open > 0 {
                self.record_violation(Violation::Stuck { open, waited_s });
            }
        }
        self.check_supply();
        self.report()
    }

    /// Returns the results so far.
    #[must_use]
    pub fn report(&self) -> Report {
        let bootstrap = self.base.blocks.len() as u64;
        let tip = self.machines.iter().map(Machine::last_height).max();
        Report {
            payments: self.payments.all.clone(),
            traffic: self.traffic,
            made: self.blocks.len() as u64 - bootstrap,
            active: u64::from(tip.unwrap_or(0)).saturating_sub(bootstrap),
            reverted: self.reverted,
            signatures: self.signatures.load(Ordering::Relaxed),
            lasted: self.now,
            timeline: self.timeline.clone(),
            broken: self.broken.clone(),
            digest: self.digest,
        }
    }

    /// Mines a block on a node that is drawn in proportion to its hash power.
    fn find_block(&mut self) {
        let wait = self.random.exponential(self.setup.block_time);
        self.queue.add(self.now + wait, Event::BlockFound);
        let at = self.finder();
        self.limit_block(at);
        let now = self.clock(at).seconds();
        let Some(node) = &mut self.machines[at as usize].node else {
            return;
        };
        // With a clock this far behind its chain, a node refuses every block that it could find.
        if u64::from(node.view().median_time) >= now + MAX_SECONDS_IN_FUTURE {
            return;
        }
        let payout = anyone_can_spend(at as u8);
        let block = mine(node, payout, u64::from(at), now);
        self.last_found = Some((at, self.remember(&block).hash));
        self.settle(at, None);
    }

    fn finder(&mut self) -> u32 {
        let power = &self.setup.power;
        if power.is_empty() {
            return self.random.below(u64::from(self.count())) as u32;
        }
        let mut drawn = self.random.below(power.iter().sum());
        let finder = power.iter().position(|share| {
            let is_here = drawn < *share;
            drawn = drawn.wrapping_sub(*share);
            is_here
        });
        finder.unwrap_or(0) as u32
    }

    /// Decodes and checks a new block, and caches the result for all nodes.
    fn remember(&mut self, block: &Block) -> Arc<SentBlock> {
        let entry = self.blocks.entry(block.hash());
        Arc::clone(entry.or_insert_with(|| Arc::new(SentBlock::new(block))))
    }
}

/// Builds the topology: a full mesh, or a ring with additional links.
fn neighbours(count: usize, degree: Option<usize>, random: &mut Random) -> Vec<Vec<u32>> {
    let Some(degree) = degree.filter(|it| it + 1 < count) else {
        let others = |at| (0..count as u32).filter(|it| *it as usize != at).collect();
        return (0..count).map(others).collect();
    };
    let mut peers = vec![Vec::new(); count];
    let mut connect = |a: usize, b: usize| {
        let is_new = a != b && !peers[a].contains(&(b as u32));
        if is_new && peers[a].len() < degree && peers[b].len() < degree {
            peers[a].push(b as u32);
            peers[b].push(a as u32);
        }
    };
    (0..count).for_each(|at| connect(at, (at + 1) % count));
    for at in 0..count {
        for _ in 0..degree {
            connect(at, random.index(count));
        }
    }
    peers
}
