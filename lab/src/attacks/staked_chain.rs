//! A chain with stake on a single node, for attacks that depend on who may sign and not on the network.

use synod_chainspec::{ChainSpec, EngineKind};
use synod_node_core::Node;
use synod_primitives::Block;
use synod_seal::{SealKey, find_seal};
use synod_testkit::{Author, Bond, SealedSpec, open_in_memory};

use crate::rules::Rules;

/// The earliest time of a bootstrap, in seconds since 1970.
const START: u32 = 1_800_000_000;
/// The smallest bond, and under dpos the smallest vote, in satoshis.
const MIN_STAKE_SAT: u64 = 10_000_000;

/// Returns the engine's preset with these `rules` and `settings`, and a bond of each amount for the keys 1, 2 and so on.
pub(super) fn spec(
    engine: &EngineKind,
    rules: Rules,
    settings: &str,
    bonds_sat: &[u64],
    seed: u64,
) -> ChainSpec {
    let mut settings = format!("{settings}\nmin_bond_sat = {MIN_STAKE_SAT}");
    if engine.has_elections {
        settings += &format!("\njail_needs_quorum = true\nmin_vote_sat = {MIN_STAKE_SAT}");
    }
    let bonds = bonds_sat.iter().zip(1..);
    let spec = SealedSpec {
        engine: engine.name,
        rules: "coinbase_maturity = 1".to_owned(),
        settings,
        // The time is part of the chain id, which seeds the draw of proposers.
        time: START + (seed % 100_000_000) as u32,
        blocks: bonds_sat.len() as u32,
        bonds: bonds
            .map(|(&amount_sat, seed)| Bond { seed, amount_sat })
            .collect(),
    };
    rules.spec(spec)
}

/// A node, and all blocks of its chain.
pub(super) struct StakedChain {
    pub(super) node: Node,
    pub(super) blocks: Vec<Block>,
}

impl StakedChain {
    /// Starts a chain with the bootstrap blocks of `author.spec`.
    pub(super) fn new(author: &Author) -> Self {
        let mut node = open_in_memory(&author.spec, START.into());
        let blocks = author.bootstrap(&mut node);
        Self { node, blocks }
    }

    /// Runs a slot with the author's keys; returns the key that has sealed its block, if there is one.
    pub(super) fn run_slot(&mut self, author: &Author, slot: u64) -> Option<SealKey> {
        let block = author.run_slot(&mut self.node, slot).pop();
        self.node.take_events();
        let seal = find_seal(&block.as_ref()?.transactions()[0]).ok();
        self.blocks.extend(block);
        seal.map(|it| it.key)
    }
}
