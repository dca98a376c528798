//! A long-range attack: keys whose stake has been withdrawn forge another chain from the start.

use synod_chainspec::EngineKind;
use synod_ledger::StakeTag;
use synod_node_core::Node;
use synod_primitives::{Amount, Block, OutPoint, Script, Transaction, TxOut};
use synod_testkit::{Author, Owner, Payer, member_key, open_in_memory, submit};

use super::staked_chain::{self, StakedChain};
use crate::base_chain::FEE_SAT;
use crate::race::Race;
use crate::random::Random;
use crate::rules::Rules;

/// The bond of each first validator, and of each standby that succeeds one, in satoshis.
const FIRST_BOND_SAT: u64 = 5_000_000_000;
const STANDBY_BOND_SAT: u64 = 1_000_000_000;
/// The blocks for which unbonding stake stays slashable: a quarter of the preset's, for a short run.
const UNBONDING_BLOCKS: u64 = 64;
/// The slot in which the first validators unbond.
const UNBOND_SLOT: u64 = 8;
/// The slots of both chains: enough for the withdrawals to become final.
const SLOTS: u64 = 144;
/// Honest validators miss one slot in this many; the attacker misses none.
const MISS_ONE_IN: u64 = 10;

/// The outcome of a long-range attack.
#[derive(Clone, Debug, serde::Serialize)]
pub struct LongRange {
    /// Blocks of the honest chain.
    pub blocks: u32,
    /// How many of them are final.
    pub finals: u32,
    /// Blocks of the chain that the old keys have forged.
    pub forged: u32,
    /// The satoshis that the owners of the old keys have withdrawn on the honest chain.
    pub withdrawn_sat: u64,
    /// The satoshis of the old keys that can still be slashed there.
    pub slashable_sat: u64,
    /// Whether a node on the honest chain has left it.
    pub fooled_old_node: bool,
    /// Whether a new node refuses the forged chain until its operator trusts a block.
    pub new_node_needs_trust: bool,
    /// Whether a new node follows the forged chain when its operator overrides that.
    pub fooled_new_node: bool,
    /// Whether a new node with a trusted checkpoint refuses the forged chain, and then follows the honest one.
    pub checkpoint_protects: bool,
}

/// Lets all `validators` withdraw their stake while standbys take over. Their keys then forge a chain in which they
/// never left, and send it to a synced node and to new ones.
#[must_use]
pub fn long_range(engine: &'static EngineKind, validators: u8, seed: u64) -> LongRange {
    let seats = if engine.has_elections {
        "seats"
    } else {
        "max_validators"
    };
    let settings = format!("{seats} = {validators}\nunbonding_blocks = {UNBONDING_BLOCKS}");
    let bonds = [FIRST_BOND_SAT, STANDBY_BOND_SAT].map(|it| vec![it; validators.into()]);
    let spec = staked_chain::spec(engine, Rules::Current, &settings, &bonds.concat(), seed);
    let keys: Vec<u8> = (1..=2 * validators).collect();
    let old_keys = &keys[..validators.into()];
    let author = Author::new(spec.clone(), &keys);
    let mut honest = StakedChain::new(&author);
    let exits: Vec<Exit> = old_keys
        .iter()
        .map(|key| Exit::new(&honest.node, *key))
        .collect();
    run_honestly(&mut honest, &author, &exits, seed);

    let mut forged = StakedChain::new(&author);
    let forger = Author::new(spec.clone(), old_keys).paying(2);
    for slot in 1..=SLOTS {
        forged.run_slot(&forger, slot);
    }

    let now = author.slot_time(SLOTS);
    let bootstrap = spec.bootstrap_height().0;
    let finalized = honest
        .node
        .view()
        .finalized
        .expect("the bootstrap is final");
    let mut new = open_in_memory(&spec, now);
    let is_waiting = !follows(&mut new, &forged.blocks, now) && new.view().needs_trust.is_some();
    new.chain_mut().trust_stored_chain();
    let mut trusting = spec;
    trusting.trust.checkpoints = [(finalized.height, finalized.hash)].into();
    let mut checkpointed = open_in_memory(&trusting, now);
    let stake = exits.iter().flat_map(|it| [&it.unbond, &it.withdraw]);
    LongRange {
        blocks: honest.blocks.len() as u32 - bootstrap,
        finals: finalized.height.0 - bootstrap,
        forged: forged.blocks.len() as u32 - bootstrap,
        withdrawn_sat: unspent_sat(
            &mut honest.node,
            exits.iter().map(|it| it.withdraw.outpoint(0)),
        ),
        slashable_sat: unspent_sat(&mut honest.node, stake.map(|it| it.inputs()[0].prevout)),
        fooled_old_node: follows(&mut honest.node, &forged.blocks, now),
        new_node_needs_trust: is_waiting,
        fooled_new_node: follows(&mut new, &forged.blocks, now),
        checkpoint_protects: !follows(&mut checkpointed, &forged.blocks, now)
            && follows(&mut checkpointed, &honest.blocks, now),
    }
}

/// The transactions that unbond and withdraw a validator's stake.
struct Exit {
    unbond: Transaction,
    withdraw: Transaction,
}

impl Exit {
    fn new(node: &Node, key: u8) -> Self {
        let mut bonds = node
            .chain()
            .engine()
            .bonds_of(&member_key(key).delegate_hash());
        let (outpoint, bond) = bonds.pop().expect("the bootstrap has made its bond");
        let output = |script_pubkey: Script, fees: i64| TxOut {
            value: Amount::from_sat(bond.amount.sat() - fees * FEE_SAT),
            script_pubkey,
        };
        let owner = Owner::new(key);
        let bonded = (outpoint, output(bond.program.script(), 0));
        let unbonding = output(bond.program.unbonding().script(), 1);
        let unbond = owner.spend(
            &[bonded],
            std::slice::from_ref(&unbonding),
            StakeTag::Unbond,
        );
        let free = output(Payer::new().script(), 2);
        let withdraw = owner.spend(
            &[(unbond.outpoint(0), unbonding)],
            &[free],
            StakeTag::Withdraw,
        );
        Self { unbond, withdraw }
    }
}

fn run_honestly(chain: &mut StakedChain, author: &Author, exits: &[Exit], seed: u64) {
    let mut random = Random::new(seed);
    for slot in 1..=SLOTS {
        let now = author.slot_time(slot);
        for exit in exits {
            if slot == UNBOND_SLOT {
                Race::offer(&mut chain.node, &exit.unbond, now);
            } else if slot >= UNBOND_SLOT + UNBONDING_BLOCKS {
                // The node rejects it until the unbonding period is over.
                Race::offer(&mut chain.node, &exit.withdraw, now);
            }
        }
        if random.below(MISS_ONE_IN) > 0 {
            chain.run_slot(author, slot);
        }
    }
}

/// Submits a whole chain to a node; returns whether its last block is the node's tip afterwards.
fn follows(node: &mut Node, blocks: &[Block], now: u64) -> bool {
    for block in blocks {
        // Only the tip matters, not which block was refused.
        let _ = submit(node, block, now);
    }
    blocks.last().map(Block::hash) == Some(node.view().hash)
}

fn unspent_sat(node: &mut Node, outpoints: impl Iterator<Item = OutPoint>) -> u64 {
    let coins = outpoints.filter_map(|it| node.coin(it).expect("memory does not fail"));
    coins.map(|it| it.value.to_sat_unsigned()).sum()
}
