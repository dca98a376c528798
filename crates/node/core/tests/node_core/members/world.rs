//! Members on a simulated network.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::{Input, MemberOverview, Millis};
use synod_lab::{Backup, BaseChain, Network, Profile, Setup, Step, Violation};
use synod_node_core::Node;
use synod_primitives::BlockHash;
use synod_testkit::{member_key, member_spec};

/// Messages that a stranger on the wires keeps.
const MAX_TAPPED: usize = 500;

/// How messages travel.
#[derive(Clone, Copy)]
pub(crate) struct Links {
    profile: Profile,
    /// Of a thousand messages so many are lost, and as many come twice.
    lost: u64,
}

impl Links {
    pub(crate) const GOOD: Self = Self {
        profile: Profile::Between(1_000, 5_000),
        lost: 0,
    };
    pub(crate) const BAD: Self = Self {
        profile: Profile::Between(1_000, 80_000),
        lost: 50,
    };
}

/// The network; times are milliseconds.
pub(crate) struct World(Network);

impl World {
    /// Starts a node for each seed; 0 follows without a key. There is always something to decide on.
    pub(crate) fn new(spec: ChainSpec, seeds: &[u8], random: u64) -> Self {
        let mut setup = Setup::new(0, random);
        let keys = seeds.iter().map(|seed| Some(*seed).filter(|it| *it > 0));
        setup.keys = keys.map(Vec::from_iter).collect();
        setup.profile = Links::GOOD.profile;
        setup.is_busy = true;
        setup.tapped = MAX_TAPPED;
        Self(Network::new(&Arc::new(BaseChain::of_spec(spec, 0)), setup))
    }

    /// Starts members that decide on a block only when [`World::request_block`] asks for one.
    pub(crate) fn idle(engine: &str, members: u8) -> Self {
        let seeds: Vec<u8> = (1..=members).collect();
        let base = BaseChain::of_spec(member_spec(engine, &seeds, 3_600), 0);
        let mut world = Self(Network::new(&Arc::new(base), Setup::new(members, 1)));
        world.run(3_000);
        world
    }

    /// Notifies all running members of waiting transactions, and lets some time pass.
    pub(crate) fn request_block(&mut self, milliseconds: u64) {
        for at in 0..self.0.count() {
            self.input(at, Input::Transactions(true));
        }
        self.run(milliseconds);
    }

    pub(crate) fn overview(&self, at: u32) -> MemberOverview {
        let engine = self.node(at).chain().engine();
        engine.members(Millis(self.now())).expect("members")
    }

    /// Returns the node that proposes the next block, as node 0 sees it.
    pub(crate) fn leader(&self) -> u32 {
        let leader = self.overview(0).leader.expect("a leader");
        let at = (0..u8::MAX).find(|at| member_key(at + 1) == leader);
        at.expect("a member").into()
    }

    pub(crate) fn backup(&self, at: u32) -> Backup {
        self.0.backup(at)
    }

    /// Stops a node and replaces its disk with a backup.
    pub(crate) fn restore(&mut self, at: u32, backup: Backup) {
        self.0.restore(at, backup);
    }

    /// Drops all messages between two nodes.
    pub(crate) fn cut(&mut self, one: u32, other: u32) {
        self.0.apply(&Step::Cut(vec![one], vec![other]));
        self.0.apply(&Step::Cut(vec![other], vec![one]));
    }

    /// Returns the consensus messages, heartbeats and block announcements that were sent so far.
    pub(crate) fn all_messages(&self) -> u64 {
        let traffic = self.0.report().traffic;
        traffic.votes + traffic.blocks
    }

    pub(crate) fn now(&self) -> u64 {
        self.0.time().0
    }

    pub(crate) fn set_links(&mut self, links: Links) {
        self.0.set_profile(links.profile);
        self.0.apply(&Step::Lose(links.lost));
    }

    pub(crate) fn set_clock_ahead(&mut self, at: u32, milliseconds: u64) {
        self.0.apply(&Step::Clock(vec![at], milliseconds * 1_000));
    }

    /// Lets these nodes hear only each other.
    pub(crate) fn split(&mut self, apart: Vec<u32>) {
        self.0.apply(&Step::Split(vec![Vec::new(), apart]));
    }

    pub(crate) fn cut_off(&mut self, at: u32) {
        self.split(vec![at]);
    }

    pub(crate) fn heal(&mut self) {
        self.0.apply(&Step::Heal);
    }

    /// Ends a node in good order, so that it starts from the state that it has saved.
    pub(crate) fn close(&mut self, at: u32) {
        self.0.close(at);
    }

    /// Takes a node's disk away; it keeps its key.
    pub(crate) fn wipe(&mut self, at: u32) {
        self.0.wipe(at);
    }

    pub(crate) fn stop(&mut self, at: u32) {
        self.0.apply(&Step::Kill(vec![at]));
    }

    pub(crate) fn start(&mut self, at: u32) {
        self.0.apply(&Step::Start(vec![at]));
    }

    pub(crate) fn height(&self, at: u32) -> u32 {
        self.0.height(at)
    }

    pub(crate) fn node(&self, at: u32) -> &Node {
        self.0.node(at).expect("it is up")
    }

    /// Returns the decided block of each height, as the first node had it.
    pub(crate) fn decided(&self) -> BTreeMap<u32, BlockHash> {
        let decided = self.0.finals().iter();
        decided
            .map(|(height, (_, hash))| (height.0, *hash))
            .collect()
    }

    pub(crate) fn best(&self) -> u32 {
        self.0.finals().keys().last().map_or(0, |it| it.0)
    }

    /// Says whether no two nodes hold different blocks for final, and none has left one.
    pub(crate) fn agrees(&self) -> bool {
        let mut broken = self.0.broken().iter();
        let is_about_finality = |it: &Violation| {
            let name = it.name();
            name == "two-final-blocks" || name == "final-block-left"
        };
        !broken.any(|(_, it)| is_about_finality(it))
    }

    /// Returns the messages that members have sent so far.
    pub(crate) fn messages(&self) -> u64 {
        self.0.report().traffic.votes
    }

    /// Returns the first of them.
    pub(crate) fn tapped(&self) -> Vec<Bytes> {
        self.0.tapped().to_vec()
    }

    pub(crate) fn punished(&self) -> u64 {
        self.0.punished()
    }

    pub(crate) fn input(&mut self, at: u32, input: Input) {
        self.0.input(at, input);
    }

    pub(crate) fn run(&mut self, milliseconds: u64) {
        self.0.run_until(self.0.now() + milliseconds * 1_000);
    }

    pub(crate) fn run_micros(&mut self, microseconds: u64) {
        self.0.run_until(self.0.now() + microseconds);
    }

    /// Stops all nodes; commits that were not synced may be lost.
    pub(crate) fn cut_power(&mut self) {
        self.0.apply(&Step::CutPower((0..self.0.count()).collect()));
    }

    /// Lets time pass as long as something holds; says whether it has ended before the limit.
    pub(crate) fn run_while(&mut self, limit_ms: u64, holds: impl Fn(&Self) -> bool) -> bool {
        let end = self.now() + limit_ms;
        while holds(self) {
            if self.now() > end || !self.0.step() {
                return false;
            }
        }
        true
    }
}
