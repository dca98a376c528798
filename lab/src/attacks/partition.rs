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
    /// Blocks that each side added to the chain that all nodes had when the partition began.
    pub added: [u32; 2],
    /// Those that were final, or had six confirmations, before it healed.
    pub settled: [u32; 2],
    /// Blocks that each side reverted after it healed.
    pub reverted: [u32; 2],
    /// Payments that had been final, or had their confirmations, in a reverted block, and that the other side had not
    /// confirmed. Unless their coins are spent again, a later block includes them.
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
    let shared = shared_blocks(&network);
    let sides = vec![(0..first).collect(), (first..all).collect()];
    network.apply(&Step::Split(sides));
    run_while(&mut network, apart_until, &mut progress, |_| true);
    let branches = ends.map(|at| Branch::of(&network, at, shared));
    network.apply(&Step::Heal);
    run_while(&mut network, until, &mut progress, |_| true);
    let kept: Vec<BlockHash> = contents(&network, 0).into_iter().map(|it| it.0).collect();
    let is_lost = |(hash, _): &&Contents| !kept.contains(hash);
    // The last blocks may still be propagating.
    let common = kept.len().saturating_sub(3);
    Partition {
        apart_s: (apart_until - before) / 1_000_000,
        sides: [first, all - first],
        added: branches.each_ref().map(|it| it.blocks.len() as u32),
        settled: branches.each_ref().map(|it| it.settled as u32),
        reverted: branches
            .each_ref()
            .map(|it| it.blocks.iter().filter(is_lost).count() as u32),
        undone: count_undone(&branches, &kept),
        agrees: shared_blocks(&network) >= common,
    }
}

/// A block, and its transactions without the coinbase.
type Contents = (BlockHash, Vec<Txid>);

/// The blocks of one side above those that all nodes had when the partition began.
struct Branch {
    blocks: Vec<Contents>,
    /// How many of them are final, or have their confirmations.
    settled: usize,
}

impl Branch {
    fn of(network: &Network, at: u32, shared: usize) -> Self {
        let blocks: Vec<Contents> = contents(network, at).into_iter().skip(shared).collect();
        let unsettled = network.height(at) - network.settled_height(at);
        let settled = blocks.len().saturating_sub(unsettled as usize);
        Self { blocks, settled }
    }
}

/// Counts the payments that were in a settled block that is lost, and in no block that is kept.
fn count_undone(branches: &[Branch; 2], kept: &[BlockHash]) -> u32 {
    let settled = branches.iter().flat_map(|it| &it.blocks[..it.settled]);
    let mut undone: HashSet<&Txid> = settled.flat_map(|(_, txids)| txids).collect();
    let blocks = branches.iter().flat_map(|it| &it.blocks);
    let surviving = blocks.filter(|(hash, _)| kept.contains(hash));
    for txid in surviving.flat_map(|(_, txids)| txids) {
        undone.remove(txid);
    }
    undone.len() as u32
}

/// Counts the blocks that all nodes have. A block that is on its way when the partition begins reaches one side only.
fn shared_blocks(network: &Network) -> usize {
    let first = network.blocks(0);
    let shared = (1..network.count()).map(|at| {
        let pairs = first.iter().zip(network.blocks(at));
        pairs.take_while(|(a, b)| a.hash() == b.hash()).count()
    });
    shared.min().unwrap_or(first.len())
}

/// Returns the blocks of a node's chain with their transactions.
fn contents(network: &Network, at: u32) -> Vec<Contents> {
    let blocks = network.blocks(at).into_iter();
    let txids = |it: &Block| {
        it.transactions()[1..]
            .iter()
            .map(Transaction::txid)
            .collect()
    };
    blocks.map(|it| (it.hash(), txids(it))).collect()
}
