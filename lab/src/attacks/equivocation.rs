//! Equivocation across a partition, the evidence that it leaves, and the slashing that follows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use synod_chainspec::EngineKind;
use synod_ledger::{LiableStake, StakeRules, report_transaction};
use synod_primitives::{Amount, Block, Transaction};
use synod_seal::{Evidence, SealKey, SealedHeader, StakeProgram, Statement, find_seal};
use synod_testkit::{Payer, member_key};

use super::{SECOND, contradiction, run_while};
use crate::base_chain::BaseChain;
use crate::network::Network;
use crate::plan::Step;
use crate::progress::Progress;
use crate::queue::Micros;

/// Coins for the payments before and after healing.
const COINS: u32 = 400;
/// How long healed nodes exchange blocks and votes before the evidence is reported.
const EXCHANGE: Micros = 20 * SECOND;
/// The fee of a slashing transaction, in satoshis.
const REPORT_FEE_SAT: i64 = 10_000;

/// The outcome of equivocation across a partition.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Equivocation {
    /// The number of nodes.
    pub nodes: u32,
    /// How many of them are Byzantine.
    pub liars: u32,
    /// The first height at which two nodes finalized different blocks.
    pub contradiction: Option<u32>,
    /// When that was, in milliseconds after the start.
    pub after_ms: Option<u64>,
    /// Final blocks when the network was healed.
    pub finals: u32,
    /// Honest nodes that hold evidence afterwards: conflicting signatures of one key, or conflicting final blocks.
    pub accusers: u32,
    /// Keys whose conflicting signatures were found.
    pub accused: u32,
    /// The satoshis that the Byzantine keys had bonded.
    pub bonded_sat: u64,
    /// The satoshis that they have lost on the chain of the first honest node.
    pub slashed_sat: u64,
}

/// Partitions the honest nodes in two, lets the Byzantine keys sign on both sides, and heals the network. Under an
/// engine with stake, the evidence is then submitted in slashing transactions.
#[must_use]
pub fn equivocate(engine: &'static EngineKind, nodes: u8, liars: u32, seed: u64) -> Equivocation {
    let base = Arc::new(BaseChain::new(engine, nodes, COINS));
    let mut network = Network::new(&base, crate::divided(nodes, liars, seed));
    let mut progress = Progress::start();
    // Several turns of each proposer, and under pos the three epochs that finality takes.
    let turns = u64::from(nodes).max(10);
    let phase = turns * if engine.has_members { 3 } else { 12 } * SECOND;
    run_while(&mut network, phase, &mut progress, |it| {
        contradiction(it).is_none()
    });
    let found = contradiction(&network);
    let mut result = Equivocation {
        nodes: nodes.into(),
        liars,
        contradiction: found.map(|(_, height)| height.0),
        after_ms: found.map(|(at, _)| at / 1_000),
        finals: network.finals().len() as u32,
        accusers: 0,
        accused: 0,
        bonded_sat: 0,
        slashed_sat: 0,
    };
    let end = network.now() + phase;
    match StakeRules::of_spec(network.spec()) {
        Some(rules) => heal_and_slash(&mut network, &rules, end, &mut progress, &mut result),
        None => heal_members(&mut network, end, &mut progress, &mut result),
    }
    result
}

/// Heals a permissioned network, and lets it decide on more blocks until all honest members hold evidence.
fn heal_members(
    network: &mut Network,
    end: Micros,
    progress: &mut Progress,
    result: &mut Equivocation,
) {
    let honest = result.nodes - result.liars;
    network.apply(&Step::Heal);
    // With one clock and one mempool, both nodes of a key would propose the same block.
    let second_nodes = (result.nodes..network.count()).collect();
    network.apply(&Step::Clock(second_nodes, SECOND));
    run_while(network, end, progress, |network| {
        let evidence: Vec<_> = (0..honest)
            .filter_map(|at| accused_by(network, at))
            .collect();
        result.accusers = evidence.len() as u32;
        result.accused = evidence.iter().flatten().collect::<BTreeSet<_>>().len() as u32;
        network.apply(&Step::Pay(vec![0]));
        // A member is seen to vote twice when it is its turn to propose. A fork names all of them at once.
        result.accusers < honest
            || (result.accused < result.liars && result.contradiction.is_none())
    });
}

/// Returns the keys that a member has seen sign twice; `None` if it holds no evidence at all.
fn accused_by(network: &Network, at: u32) -> Option<BTreeSet<SealKey>> {
    let engine = network.node(at)?.chain().engine();
    let overview = engine.members(network.clock(at))?;
    let voted_twice = overview.members.iter().filter(|it| it.contradictions > 0);
    let mut accused: BTreeSet<SealKey> = voted_twice.map(|it| it.key).collect();
    if let Some(conflict) = &overview.conflict
        && let Some(own) = engine.certificate(&conflict.own)
    {
        let signers = own.signatures.iter().map(|(key, _)| *key);
        accused.extend(signers.filter(|it| conflict.signers.contains(it)));
    }
    (overview.conflict.is_some() || !accused.is_empty()).then_some(accused)
}

/// Heals a network with stake, reports the evidence, and waits until the reports are in a block.
fn heal_and_slash(
    network: &mut Network,
    rules: &StakeRules,
    end: Micros,
    progress: &mut Progress,
    result: &mut Equivocation,
) {
    let honest = result.nodes - result.liars;
    let byzantine = (honest..result.nodes).map(|at| member_key(at as u8 + 1));
    result.bonded_sat = byzantine.map(|key| bonded_sat(network, &key)).sum();
    // A node ignores a branch that lacks its final block, so after a fork only an observer of both finds evidence.
    let mut evidence = compare_chains(network, [result.nodes - 1, network.count() - 1]);
    network.apply(&Step::Heal);
    run_while(network, network.now() + EXCHANGE, progress, |_| true);
    let mut accusers = BTreeSet::new();
    for (at, found) in network.evidence().iter().filter(|(at, _)| *at < honest) {
        accusers.insert(*at);
        evidence.extend(found.check(&rules.chain_id).map(|key| (key, found.clone())));
    }
    (result.accusers, result.accused) = (accusers.len() as u32, evidence.len() as u32);
    let mut reports = Vec::new();
    for (key, evidence) in &evidence {
        if let Some(report) = report(network, key, evidence, rules) {
            network.send_transaction(0, &report);
            reports.push((report.txid(), bonded_sat(network, key)));
        }
    }
    run_while(network, end, progress, |it| {
        evidence.keys().any(|key| bonded_sat(it, key) > 0)
    });
    for transaction in network.blocks(0).into_iter().flat_map(Block::transactions) {
        if let Some((_, bond)) = reports.iter().find(|(txid, _)| *txid == transaction.txid()) {
            result.slashed_sat += bond - returned_sat(transaction);
        }
    }
}

/// Finds a pair of conflicting blocks or votes for each key that has signed one in the chains of two nodes.
fn compare_chains(network: &Network, nodes: [u32; 2]) -> BTreeMap<SealKey, Evidence> {
    let chain_id = network.spec().chain_id().0;
    let [ones, others] = nodes.map(|at| statements(network, at));
    let conflicts = ones.iter().filter_map(|(key, ones)| {
        let others = others.get(key)?;
        let mut pairs = ones.iter().flat_map(|first| {
            others.iter().map(|second| Evidence {
                first: first.clone(),
                second: second.clone(),
            })
        });
        Some((*key, pairs.find(|it| it.check(&chain_id).is_ok())?))
    });
    conflicts.collect()
}

/// Returns the blocks and votes in a node's chain, by the key that has signed them.
fn statements(network: &Network, at: u32) -> BTreeMap<SealKey, Vec<Statement>> {
    let mut signed: BTreeMap<SealKey, Vec<Statement>> = BTreeMap::new();
    for block in network.blocks(at) {
        let seal = find_seal(&block.transactions()[0]).expect("a connected block is sealed");
        let header = SealedHeader::of_block(block).map(|it| Statement::Block(Box::new(it)));
        signed.entry(seal.key).or_default().extend(header);
        for vote in seal.sections.votes() {
            let statement = Statement::Vote(Box::new(vote));
            signed.entry(vote.key).or_default().push(statement);
        }
    }
    signed
}

/// Builds the transaction that slashes a key's bonds. Its fee comes out of the reporter's reward.
fn report(
    network: &Network,
    key: &SealKey,
    evidence: &Evidence,
    rules: &StakeRules,
) -> Option<Transaction> {
    let height = network.node(0)?.view().height.next();
    let free = report_transaction(
        &bonds(network, key),
        evidence,
        Payer::new().script(),
        height,
        rules,
    )?;
    let mut outputs = free.outputs().to_vec();
    let reward = &mut outputs.last_mut()?.value;
    *reward = Amount::from_sat(reward.sat() - REPORT_FEE_SAT);
    Some(Transaction::new(
        free.version(),
        free.inputs().to_vec(),
        outputs,
        0,
    ))
}

/// Returns a key's bonds on the chain of the first honest node.
fn bonds(network: &Network, key: &SealKey) -> Vec<LiableStake> {
    let engine = network.node(0).expect("no node is killed").chain().engine();
    let bonds = engine.bonds_of(&key.delegate_hash()).into_iter();
    bonds
        .map(|(outpoint, it)| LiableStake {
            outpoint,
            program: it.program,
            amount: it.amount,
            created: it.height,
        })
        .collect()
}

fn bonded_sat(network: &Network, key: &SealKey) -> u64 {
    let bonds = bonds(network, key).into_iter();
    bonds.map(|it| it.amount.to_sat_unsigned()).sum()
}

/// Returns the stake that a slashing transaction leaves to its owner.
fn returned_sat(transaction: &Transaction) -> u64 {
    let outputs = transaction.outputs().iter();
    let stake = outputs.filter(|it| StakeProgram::of_script(it.script_pubkey.as_bytes()).is_some());
    stake.map(|it| it.value.to_sat_unsigned()).sum()
}
