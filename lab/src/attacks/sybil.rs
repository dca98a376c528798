//! A Sybil attack: one participant divides a quarter of the hash power, stake or seats among many keys.

use std::collections::HashSet;
use std::sync::Arc;

use synod_chainspec::EngineKind;
use synod_seal::find_seal;
use synod_testkit::{Author, member_key};

use super::staked_chain::{self, StakedChain};
use crate::base_chain::BaseChain;
use crate::network::Network;
use crate::progress::Progress;
use crate::rules::Rules;
use crate::setup::Setup;

/// Honest validators, which are as many as the seats under dpos.
const VALIDATORS: usize = 7;
/// The bond of each of them, and a third of their sum for the attacker, in satoshis.
const HONEST_SAT: u64 = 2_100_000_000;
const ATTACKER_SAT: u64 = 4_900_000_000;
/// Members of a permissioned network; the last one is the attacker.
const MEMBERS: u8 = 4;
/// The most blocks there: members propose in turn, so that more would show nothing.
const MAX_MEMBER_BLOCKS: u32 = 100;

/// The blocks of an attacker with one key and with many.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct Sybil {
    /// The number of keys.
    pub keys: u8,
    /// Blocks of each run.
    pub blocks: u32,
    /// The attacker's blocks with one key.
    pub own_with_one_key: u32,
    /// Its blocks with all the keys.
    pub own_with_many_keys: u32,
    /// Under pos, its blocks with all the keys on a chain that ignores coin age.
    pub own_without_coin_age: Option<u32>,
}

/// Counts the attacker's blocks among `blocks`, with one key and with `keys`.
#[must_use]
pub fn sybil(engine: &'static EngineKind, keys: u8, mut blocks: u32, seed: u64) -> Sybil {
    if engine.has_members {
        blocks = blocks.min(MAX_MEMBER_BLOCKS);
    }
    let mut progress = Progress::start();
    let mut run = |keys: u8, settings: &str| {
        let mut on_block =
            |done| progress.update(|| format!("block {done} of {blocks} (keys: {keys})"));
        if engine.has_members {
            run_members(engine, keys, blocks, seed)
        } else if engine.is_sealed() {
            run_validators(engine, settings, (keys, blocks), seed, &mut on_block)
        } else {
            run_miners(engine, keys, blocks, seed, &mut on_block)
        }
    };
    let has_coin_age = engine.has_checkpoint_votes;
    Sybil {
        keys,
        blocks,
        own_with_one_key: run(1, ""),
        own_with_many_keys: run(keys, ""),
        own_without_coin_age: has_coin_age
            .then(|| run(keys, "min_age_epochs = 1\nmax_age_epochs = 1")),
    }
}

/// Node 0 has the honest hash power, and each of the attacker's keys has a node.
fn run_miners(
    engine: &'static EngineKind,
    keys: u8,
    blocks: u32,
    seed: u64,
    on_block: &mut dyn FnMut(u32),
) -> u32 {
    let mut setup = Setup::new(keys + 1, seed);
    setup.power = vec![1; setup.keys.len()];
    setup.power[0] = 3 * u64::from(keys);
    setup.degree = Some(4);
    setup.can_lose_power = false;
    let mut network = Network::new(&Arc::new(BaseChain::new(engine, 0, 0)), setup);
    let mut own = HashSet::new();
    while network.height(0) < blocks {
        on_block(network.height(0));
        let found = network.run_to_next_block(u64::MAX);
        own.extend(found.filter(|(miner, _)| *miner > 0).map(|(_, hash)| hash));
    }
    let chain = network.blocks(0).into_iter().take(blocks as usize);
    chain.filter(|it| own.contains(&it.hash())).count() as u32
}

fn run_validators(
    engine: &EngineKind,
    settings: &str,
    (keys, blocks): (u8, u32),
    seed: u64,
    on_block: &mut dyn FnMut(u32),
) -> u32 {
    let mut bonds = vec![HONEST_SAT; VALIDATORS];
    bonds.resize(
        VALIDATORS + usize::from(keys),
        ATTACKER_SAT / u64::from(keys),
    );
    let seeds: Vec<u8> = (1..=bonds.len() as u8).collect();
    let author = Author::new(
        staked_chain::spec(engine, Rules::Current, settings, &bonds, seed),
        &seeds,
    );
    let own = author.keys().split_off(VALIDATORS);
    let mut chain = StakedChain::new(&author);
    let sealers = (1..=blocks).filter_map(|slot| {
        on_block(slot);
        chain.run_slot(&author, slot.into())
    });
    sealers.filter(|it| own.contains(it)).count() as u32
}

/// The attacker's first key is a member's. Each of its other keys runs on a node that is connected to all members.
fn run_members(engine: &'static EngineKind, keys: u8, blocks: u32, seed: u64) -> u32 {
    let mut setup = Setup::new(MEMBERS - 1 + keys, seed);
    setup.is_busy = true;
    let mut network = Network::new(&Arc::new(BaseChain::new(engine, MEMBERS, 0)), setup);
    let end = network.spec().bootstrap_height().0 + blocks;
    network.run_while(u64::from(blocks) * 10 * super::SECOND, |it| {
        it.height(0) < end
    });
    let own: Vec<_> = (MEMBERS..MEMBERS + keys).map(member_key).collect();
    let chain = network.blocks(0).into_iter().take(blocks as usize);
    let seals = chain.filter_map(|it| find_seal(&it.transactions()[0]).ok());
    seals.filter(|it| own.contains(&it.key)).count() as u32
}
