//! Builds the stake transactions of a plan, and checks the invariants of stake.

mod model;
mod moves;
mod report;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use synod_ledger::{Rules, StakeRules, StakeTag};
use synod_primitives::{Amount, Height, OutPoint, Script, Transaction, TxOut};
use synod_seal::{Anchor, Candidacy, StakeKind, StakeProgram};
use synod_testkit::{Author, Owner, Signer};

use super::Network;
use crate::base_chain::{FEE_SAT, SMALL_BOND_SAT, unlocked};
use crate::machine::Duties;
use crate::packet::Packet;
use crate::plan::stake::StakeStep;
use crate::signing::SimulatedKey;
use crate::violation::Violation;

/// The seeds of the keys that are bonded during a run.
const NEW_KEYS: std::ops::Range<u8> = 101..160;

/// What the stake steps of a run have done.
#[derive(Default)]
pub(super) struct StakeLog {
    /// The outputs that steps have added, on whichever branch.
    outputs: BTreeMap<OutPoint, TxOut>,
    /// The renewal of each registration, so that a retry spends the same coin.
    renewals: BTreeMap<OutPoint, Transaction>,
    coins_used: u32,
    keys_used: usize,
    /// The nodes that were jailed while running.
    pub(super) jailed: BTreeSet<u32>,
}

impl Network {
    pub(super) fn change_stake(&mut self, nodes: &[u32], step: StakeStep) {
        let Some(rules) = StakeRules::of_spec(self.spec()) else {
            return;
        };
        for &at in nodes {
            // Like a payment, a step is skipped if the node is down or rejects it.
            let _ = match step {
                StakeStep::Bond(percent) => self
                    .add_key(at)
                    .and_then(|key| self.lock_stake(at, Some(key), percent, &rules)),
                StakeStep::Delegate(percent) => self.lock_stake(at, None, percent, &rules),
                StakeStep::Unbond | StakeStep::Retire => self.unbond(at, step, &rules),
                StakeStep::Rebond => self.lock_stake(
                    at,
                    self.machines[at as usize].keys.first().copied(),
                    10,
                    &rules,
                ),
                StakeStep::Renew => self
                    .funded_renewal(at)
                    .and_then(|renewal| self.send_transaction(at, &renewal).then_some(())),
                StakeStep::Redelegate | StakeStep::UnbondHalf => self.move_delegation(at, step),
                StakeStep::Report => self.report_offenses(at, &rules),
            };
        }
    }

    /// Gives a node's validator one more key; returns its seed.
    fn add_key(&mut self, at: u32) -> Option<u8> {
        let seed = NEW_KEYS.clone().nth(self.stake.keys_used)?;
        self.stake.keys_used += 1;
        let machine = &mut self.machines[at as usize];
        machine.keys.push(seed);
        machine.signers.push(SimulatedKey::new(seed));
        let author = Author::new(self.base.spec.clone(), &machine.keys);
        machine.duties = Duties::Validator(Box::new(author.paying(machine.keys[0])));
        self.introduce(at);
        Some(seed)
    }

    /// Registers a key, or without one delegates to the node's first key.
    fn lock_stake(
        &mut self,
        at: u32,
        new_key: Option<u8>,
        percent: u16,
        rules: &StakeRules,
    ) -> Option<()> {
        let first = *self.machines[at as usize].keys.first()?;
        let signer = Signer::new(new_key.unwrap_or(first));
        let delegate = signer.public().delegate_hash();
        let program = StakeProgram {
            kind: StakeKind::Bonded,
            owner: owner(first, new_key.is_some()).hash(),
            delegate,
        };
        let mut outputs = Vec::new();
        if new_key.is_some() {
            let anchor = Anchor {
                delegate,
                anchor: signer.reveals.anchor(),
            };
            let candidacy = Candidacy::new(anchor, "newcomer").filter(|_| rules.has_liquid_votes);
            outputs.push(output(
                candidacy.map_or_else(|| anchor.script(), |named| named.script()),
                0,
            ));
        }
        let sat = SMALL_BOND_SAT.cast_signed() * i64::from(percent) / 100;
        let (funding, vout) = (self.spare_payment()?, outputs.len() as u32);
        let change = Amount::from_sat(funding.outputs()[0].value.sat() - sat);
        outputs.extend([output(program.script(), sat), unlocked(change)]);
        let transaction = Transaction::new(2, funding.inputs().to_vec(), outputs, 0);
        self.send_stake(at, &transaction, vout)
    }

    /// Returns an unused payment, whose coin funds a stake transaction. Ordinary payments count from the other end.
    fn spare_payment(&mut self) -> Option<Transaction> {
        self.stake.coins_used += 1;
        self.base
            .payment(self.base.payments().checked_sub(self.stake.coins_used)?)
    }

    fn send_stake(&mut self, at: u32, transaction: &Transaction, vout: u32) -> Option<()> {
        let created = transaction.outputs()[vout as usize].clone();
        self.stake
            .outputs
            .insert(transaction.outpoint(vout), created);
        self.send_transaction(at, transaction).then_some(())
    }

    fn unbond(&mut self, at: u32, step: StakeStep, rules: &StakeRules) -> Option<()> {
        let machine = &self.machines[at as usize];
        let engine = self.node(at)?.chain().engine();
        let bonds: Vec<_> = machine
            .signers
            .iter()
            .flat_map(|key| engine.bonds_of(&key.public.delegate_hash()))
            .filter(|(outpoint, _)| {
                self.stake.outputs.contains_key(outpoint) == (step == StakeStep::Unbond)
            })
            .collect();
        for (outpoint, coin) in bonds {
            let owner = self.owner_of(&coin)?;
            let spent = [(outpoint, output(coin.program.script(), coin.amount.sat()))];
            let rest = output(
                coin.program.unbonding().script(),
                coin.amount.sat() - FEE_SAT / 5,
            );
            let withdrawn = [unlocked(rest.value)];
            let is_vote = !rules.is_slashable(&outpoint);
            let unbond = owner.spend(&spent, &[rest], StakeTag::Unbond);
            if self.send_stake(at, &unbond, 0).is_none() && is_vote {
                self.send_transaction(at, &owner.spend(&spent, &withdrawn, StakeTag::Withdraw));
            }
        }
        Some(())
    }

    /// Broadcasts unconfirmed payments again. A node that has lost its seat cannot itself confirm those that a
    /// reorganization returned to its mempool.
    pub(super) fn rebroadcast_payments(&mut self) {
        if self.stake.outputs.is_empty() {
            return;
        }
        for at in 0..self.count() {
            for transaction in self.waiting(at) {
                self.broadcast(at, None, &Packet::Transaction(transaction));
            }
        }
    }

    /// After stake changes, checks that each final block adds exactly its subsidy to the unspent and burned outputs and the
    /// reward pool, and that each node owes exactly the pool.
    pub(super) fn check_supply(&mut self) {
        if self.stake.outputs.is_empty() {
            return;
        }
        let rules = Rules::from(self.spec());
        let finals = self
            .finals
            .values()
            .filter_map(|(_, hash)| self.blocks.get(hash));
        let blocks = self
            .base
            .blocks
            .iter()
            .chain(finals)
            .filter_map(|sent| sent.prepared.block());
        let (mut coins, mut pool_sat) = (HashMap::new(), 0);
        let wrong = (1..).map(Height).zip(blocks).find(|(height, block)| {
            let record = rules
                .stake
                .as_ref()
                .and_then(|stake| stake.pool_record(block, *height));
            let after_sat = record.map_or(0, |record| record.after_sat().cast_signed());
            let mut added = after_sat - std::mem::replace(&mut pool_sat, after_sat);
            for transaction in block.transactions() {
                for input in transaction.inputs() {
                    added -= coins.remove(&input.prevout).unwrap_or(0);
                }
                for (vout, output) in (0..).zip(transaction.outputs()) {
                    coins.insert(transaction.outpoint(vout), output.value.sat());
                    added += output.value.sat();
                }
            }
            added != rules.subsidy(*height).sat()
        });
        let unbalanced = (0..self.count())
            .filter_map(|at| self.node(at))
            .find_map(|node| {
                let pool = node.chain().engine().stake_table()?.pool();
                let owed_sat: u64 = pool.accounts().map(|(_, account)| account.sat).sum();
                (owed_sat != pool.balance_sat()).then(|| node.view().height)
            });
        if let Some(height) = wrong.map(|(height, _)| height).or(unbalanced) {
            self.record_violation(Violation::SupplyChanged { height });
        }
    }
}

/// Returns the owner of a node's bonds or of its delegations. They differ, so that blocks have to share their rewards.
fn owner(first_key: u8, is_bond: bool) -> Owner {
    Owner::new(if is_bond { first_key } else { first_key | 0x80 })
}

fn output(script_pubkey: Script, sat: i64) -> TxOut {
    TxOut {
        value: Amount::from_sat(sat),
        script_pubkey,
    }
}
