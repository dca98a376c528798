//! A mining race between the public chain and an attacker's private branch.

use std::sync::Arc;

use synod_mempool::Options;
use synod_node_core::{Durability, Node, SubmittedTransaction};
use synod_primitives::{Block, PeerId, Transaction};
use synod_testkit::{anyone_can_spend, open_in_memory};

use crate::base_chain::{BaseChain, mine};
use crate::random::Random;

/// Seconds between two blocks. Only their order matters.
const BLOCK_S: u64 = 600;
/// The blocks after which [`Race::limit_memory`] starts again.
const MAX_KEPT_BLOCKS: u64 = 10_000;
/// The payout scripts of the honest miners and of the attacker.
const HONEST: u8 = 1;
pub(crate) const ATTACKER: u8 = 2;

/// Two nodes that are not connected.
pub(crate) struct Race {
    pub(crate) public: Node,
    pub(crate) private: Node,
    /// The blocks since the fork point that the other node has not seen.
    pub(crate) shown: Vec<Block>,
    pub(crate) hidden: Vec<Block>,
    random: Random,
    /// The attacker's share of the power.
    power: f64,
    now: u64,
    found: u64,
}

impl Race {
    pub(crate) fn new(base: &Arc<BaseChain>, power: f64, seed: u64) -> Self {
        let now = base.start_ms / 1000;
        let open = || {
            let mut node = open_in_memory(&base.spec, now);
            let mut blocks = base.blocks.iter().map(|it| it.prepared.clone());
            let taken = node.submit_prepared(&mut blocks, now, Durability::Deferred);
            taken.expect("memory does not fail");
            node
        };
        Self {
            public: open(),
            private: open(),
            shown: Vec::new(),
            hidden: Vec::new(),
            random: Random::new(seed),
            power,
            now,
            found: 0,
        }
    }

    /// Returns `true` with this probability.
    pub(crate) fn draw(&mut self, probability: f64) -> bool {
        self.random.fraction() < probability
    }

    /// Mines the next block, on the private branch with the probability of the attacker's power.
    pub(crate) fn find(&mut self) {
        if self.draw(self.power) {
            self.find_hidden();
        } else {
            self.find_public();
        }
    }

    /// The honest miners find a block on the public chain.
    pub(crate) fn find_public(&mut self) {
        self.advance();
        let block = mine(
            &mut self.public,
            anyone_can_spend(HONEST),
            self.found,
            self.now,
        );
        self.shown.push(block);
    }

    /// The attacker finds a block.
    pub(crate) fn find_hidden(&mut self) {
        self.extend_private(ATTACKER);
    }

    /// An honest miner finds a block on the attacker's branch, all of which is published.
    pub(crate) fn find_on_attackers_branch(&mut self) {
        self.extend_private(HONEST);
        self.show(1);
    }

    fn extend_private(&mut self, miner: u8) {
        self.advance();
        let block = mine(
            &mut self.private,
            anyone_can_spend(miner),
            self.found,
            self.now,
        );
        self.hidden.push(block);
    }

    fn advance(&mut self) {
        self.found += 1;
        self.now += BLOCK_S;
    }

    /// Starts again from the base chain if the nodes hold too many blocks. The random stream continues.
    pub(crate) fn limit_memory(&mut self, base: &Arc<BaseChain>) {
        if self.found > MAX_KEPT_BLOCKS {
            *self = Self {
                random: self.random.clone(),
                ..Self::new(base, self.power, 0)
            };
        }
    }

    /// Publishes the first `count` blocks of the private branch.
    pub(crate) fn show(&mut self, count: usize) {
        let blocks: Vec<Block> = self.hidden.drain(..count).collect();
        submit(&mut self.public, &blocks, self.now);
    }

    /// Delivers the public blocks to the attacker, who switches to them if their chain is longer.
    pub(crate) fn look(&mut self) {
        submit(&mut self.private, &self.shown, self.now);
        self.shown.clear();
    }

    pub(crate) fn offer(node: &mut Node, transaction: &Transaction, now: u64) {
        let offer = SubmittedTransaction {
            transaction: transaction.clone(),
            options: Options::default(),
            from: PeerId(0),
        };
        let offered = node.submit_transactions(&[offer], now);
        offered.expect("memory does not fail");
    }

    /// Returns the probability that the attacker ever makes up a deficit of one block.
    pub(crate) fn odds_to_gain(&self) -> f64 {
        (self.power / (1.0 - self.power)).min(1.0)
    }

    pub(crate) fn now(&self) -> u64 {
        self.now
    }
}

fn submit(node: &mut Node, blocks: &[Block], now: u64) {
    let raws: Vec<_> = blocks.iter().map(|it| it.raw().clone()).collect();
    let verdicts = node.submit_blocks(&raws, now, Durability::Deferred);
    for verdict in verdicts.expect("memory does not fail") {
        verdict.expect("miners find valid blocks");
    }
    node.take_events();
}
