//! A partition of the network in two.

use std::collections::HashSet;
use std::sync::Arc;

use synod_chainspec::EngineKind;
use synod_primitives::{Block, BlockHash, Transaction, Txid};

use super::run_while;
use crate::base_chain::BaseChain;
use crate::network::Network;
use crate::plan::Step;
use crate::progress::Progress;
use crate::queue::Micros;
use crate::setup::Setup;

/// When the network is partitioned, and for how long.
const BEFORE: Micros = 30_000_000;
const DIVIDED: Micros = 120_000_000;
/// How long it gets to converge again.
const AFTER: Micros = 200_000_000;
/// Payments meanwhile, two a second.
const PAYMENTS: u32 = 300;

/// The outcome of a partition.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Partition {
    /// The duration of the partition.
    pub apart_s: u64,
    /// How many nodes were on each side.
    pub sides: [u32; 2],
    /// Blocks that each side added during the partition.
    pub added: [u32; 2],
    /// Those that were final, or had six confirmations, before it healed.
    pub settled: [u32; 2],
    /// Blocks that each side reverted after it healed.
    pub reverted: [u32; 2],
    /// Payments in those blocks that had been final, or had their confirmations. Unless their coins are spent
    /// again, a later block includes them.
    pub undone: u32,
    /// Whether all had the same chain in the end.
    pub agrees: bool,
}

/// Partitions a network into two sides, with `first` nodes on the first, and heals it.
#[must_use]
pub fn partition(engine: &'static EngineKind, nodes: u8, first: u32, seed: u64) -> Partition {
    // Members decide in milliseconds, all others in seconds.
    let pace = if engine.has_members { 10 } else { 1 };
    let [before, apart_until, until] =
        [BEFORE, BEFORE + DIVIDED, BEFORE + DIVIDED + AFTER].map(|it| it / pace);
    let base = Arc::new(BaseChain::new(engine, nodes, PAYMENTS));
    let mut setup = Setup::new(nodes, seed);
    setup.payments = PAYMENTS;
    let mut network = Network::new(&base, setup);
    let mut progress = Progress::start();
    run_while(&mut network, before, &mut progress, |_| true);
    let all = u32::from(nodes);
    let ends = [0, all - 1];
    let heights = |it: &Network| ends.map(|at| it.height(at));
    let fork = heights(&network);
    let sides = vec![(0..first).collect(), (first..all).collect()];
    network.apply(&Step::Split(sides));
    run_while(&mut network, apart_until, &mut progress, |_| true);
    let apart = heights(&network);
    let settled = ends.map(|at| network.settled_height(at));
    let blocks = ends.map(|at| contents(&network, at));
    let payments = network.payments().filter(|(_, it)| it.final_at.is_some());
    let paid: HashSet<Txid> = payments.map(|(txid, _)| txid).collect();
    network.apply(&Step::Heal);
    run_while(&mut network, until, &mut progress, |_| true);
    let kept: Vec<BlockHash> = contents(&network, 0).into_iter().map(|it| it.0).collect();
    let left = blocks.map(|side| {
        side.into_iter()
            .filter(|(hash, _)| !kept.contains(hash))
            .collect::<Vec<_>>()
    });
    let undone = left.iter().flatten().flat_map(|(_, txids)| txids);
    // The last blocks may still be propagating.
    let common = &kept[..kept.len().saturating_sub(3)];
    Partition {
        apart_s: (apart_until - before) / 1_000_000,
        sides: [first, all - first],
        added: [0, 1].map(|side| apart[side].saturating_sub(fork[side])),
        settled: [0, 1].map(|side| settled[side].saturating_sub(fork[side])),
        reverted: [0, 1].map(|side| left[side].len() as u32),
        undone: undone.filter(|it| paid.contains(it)).count() as u32,
        agrees: (1..all).all(|at| {
            let chain = contents(&network, at).into_iter().map(|it| it.0);
            chain.take(common.len()).eq(common.iter().copied())
        }),
    }
}

/// Returns the blocks of a node's chain with their transactions.
fn contents(network: &Network, at: u32) -> Vec<(BlockHash, Vec<Txid>)> {
    let blocks = network.blocks(at).into_iter();
    let txids = |it: &Block| it.transactions().iter().map(Transaction::txid).collect();
    blocks.map(|it| (it.hash(), txids(it))).collect()
}
