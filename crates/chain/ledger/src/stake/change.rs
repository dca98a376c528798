//! How a block changes the stake.

use std::collections::BTreeSet;

use synod_primitives::{Block, Height, OutPoint, Transaction};
use synod_seal::{
    Candidacy, DelegateHash, Evidence, HistoryChange, StakeChange, StakeCoin, StakeKind,
    StakeProgram,
};

use super::create::{find_anchor, find_commission};
use super::moves::Moves;
use super::ownership::proven;
use super::rules::{REGISTRATION_INDEX, StakeRules};
use super::slash::Slashing;
use super::spend::{StakeTag, program_of, read_witness, stake_inputs};
use crate::coin::Coin;
use crate::undo::BlockUndo;

/// Computes how a connected block changes the stake.
///
/// `None` when the undo data is of another block.
#[must_use]
pub fn stake_change(
    block: &Block,
    undo: &BlockUndo,
    height: Height,
    rules: &StakeRules,
) -> Option<StakeChange> {
    let mut change = StakeChange::default();
    let mut spent_here = BTreeSet::new();
    for (transaction, coins) in undo.spent_by(block)? {
        for (input, coin) in transaction.inputs().iter().zip(coins) {
            let Some(program) = program_of(coin) else {
                continue;
            };
            if let Ok(([first, second], StakeTag::Slash)) = read_witness(&input.witness) {
                let accused = Evidence::decode(first, second).ok()?.accused()?;
                change.guilty.push(accused.delegate_hash());
            }
            if counts(&input.prevout, coin, program, rules) {
                spent_here.insert(input.prevout);
                change.spent.push(input.prevout);
            }
        }
    }
    let mut made = BTreeSet::new();
    for transaction in block.transactions() {
        for (outpoint, coin) in counting_outputs(transaction, height, rules) {
            made.insert(outpoint);
            if !spent_here.contains(&outpoint) {
                change.created.push((outpoint, coin));
            }
        }
    }
    // What was made and spent within the block was never there.
    change.spent.retain(|outpoint| !made.contains(outpoint));
    if rules.has_history(height) {
        change.history = Some(history_change(block, undo, height, rules)?);
    }
    change.pool = rules.pool_record(block, height);
    Some(change)
}

fn history_change(
    block: &Block,
    undo: &BlockUndo,
    height: Height,
    rules: &StakeRules,
) -> Option<HistoryChange> {
    let mut change = HistoryChange {
        height,
        bootstrap_height: rules.bootstrap_height,
        unbonding_blocks: rules.unbonding_blocks,
        moves: Vec::new(),
        spent: Vec::new(),
        proven: Vec::new(),
    };
    for (transaction, coins) in undo.spent_by(block)? {
        let inputs = stake_inputs(transaction, coins).ok()?;
        let delegated = inputs
            .iter()
            .filter(|input| input.program.delegate != DelegateHash::ZERO);
        change.spent.extend(delegated.map(|input| input.outpoint));
        if let Some(moves) = Moves::new(transaction, &inputs, rules) {
            change.moves.extend(moves.successors());
        }
        if rules.slashes_in_place(height) && inputs.iter().any(|it| it.tag == StakeTag::Slash) {
            let slashing = Slashing::check(transaction, &inputs, height, rules).ok()?;
            change.moves.extend(slashing.successors);
        }
        if let Some(bond) = proven(transaction, rules) {
            change
                .proven
                .push((transaction.outpoint(REGISTRATION_INDEX), bond));
        }
    }
    Some(change)
}

fn counts(outpoint: &OutPoint, coin: &Coin, program: StakeProgram, rules: &StakeRules) -> bool {
    program.kind == StakeKind::Bonded && rules.counts(outpoint, coin.value)
}

fn counting_outputs<'t>(
    transaction: &'t Transaction,
    height: Height,
    rules: &'t StakeRules,
) -> impl Iterator<Item = (OutPoint, StakeCoin)> + 't {
    let outputs = (0..).zip(transaction.outputs());
    outputs.filter_map(move |(vout, output)| {
        let program = StakeProgram::of_script(output.script_pubkey.as_bytes())?;
        let outpoint = transaction.outpoint(vout);
        let is_bonded = program.kind == StakeKind::Bonded;
        let counts = is_bonded && rules.counts(&outpoint, output.value);
        counts.then(|| {
            let registers = vout == REGISTRATION_INDEX;
            let anchor = find_anchor(transaction).filter(|_| registers);
            let coin = StakeCoin {
                program,
                amount: output.value,
                height,
                anchor: anchor.map(|it| it.anchor),
                candidate: candidate(transaction, program.delegate).filter(|_| registers),
                commission_percent: anchor.map_or(0, |_| find_commission(transaction)),
            };
            (outpoint, coin)
        })
    })
}

fn candidate(transaction: &Transaction, delegate: DelegateHash) -> Option<String> {
    let script = &transaction.outputs().first()?.script_pubkey;
    let candidacy = Candidacy::of_script(script.as_bytes())?;
    (candidacy.anchor.delegate == delegate).then_some(candidacy.name)
}
