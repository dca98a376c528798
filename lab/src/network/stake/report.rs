//! Tries evidence on all stake, and compares what a node would slash with the model.

use std::collections::BTreeMap;

use synod_ledger::{Coin, LiableStake, StakeRules, check_stake_history, report_transaction};
use synod_primitives::{Amount, Block, Script, Transaction};
use synod_seal::{DelegateHash, Evidence, StakeProgram};

use super::Network;
use super::model::StakeModel;
use crate::base_chain::FEE_SAT;
use crate::violation::Violation;

impl Network {
    /// Slashes whatever a node accepts, with the first evidence against each key.
    pub(super) fn report_offenses(&mut self, at: u32, rules: &StakeRules) -> Option<()> {
        let offenses: BTreeMap<DelegateHash, Evidence> = self
            .evidence
            .iter()
            .rev()
            .filter_map(|(_, evidence)| {
                Some((
                    evidence.check(&rules.chain_id).ok()?.delegate_hash(),
                    evidence.clone(),
                ))
            })
            .collect();
        // The rewards are too small for the fees. Each report's change funds the next one.
        let funding = self.spare_payment()?;
        let (mut input, mut change) = (funding.inputs()[0].clone(), funding.outputs()[0].clone());
        let model = StakeModel::new(&self.active_blocks(at)?, rules);
        let height = self.node(at)?.view().height.next();
        // Outputs that are not in the node's chain may be in its mempool.
        let mut targets: BTreeMap<_, _> = self
            .stake
            .outputs
            .iter()
            .map(|(outpoint, output)| (*outpoint, Coin::new(output, height, false)))
            .collect();
        for (outpoint, holding) in &model.holdings {
            if holding.is_spent {
                targets.remove(outpoint);
            } else {
                targets.insert(*outpoint, Coin::new(&holding.output, holding.height, false));
            }
        }
        for (offender, evidence) in offenses {
            for (outpoint, coin) in &targets {
                let program = StakeProgram::of_script(coin.script_pubkey.as_bytes())?;
                let free = report_transaction(
                    &[LiableStake {
                        outpoint: *outpoint,
                        program,
                        amount: coin.value,
                        created: coin.height,
                    }],
                    &evidence,
                    Script::default(),
                    height,
                    rules,
                )?;
                let is_liable = model.is_liable(*outpoint, offender, &evidence);
                // A mempool has other reasons to refuse a report, so the consensus rule is queried directly.
                let checked = check_stake_history(
                    &free.inputs()[0],
                    coin,
                    height,
                    self.node(at)?.chain(),
                    rules,
                );
                if is_liable && rules.has_history(height) && checked.is_err() {
                    self.record_violation(Violation::LiableSpared { by: at });
                }
                let (_reward, kept) = free.outputs().split_last()?;
                let mut rest = change.clone();
                rest.value = Amount::from_sat(change.value.sat() - 3 * FEE_SAT);
                let inputs = vec![free.inputs()[0].clone(), input.clone()];
                let report =
                    Transaction::new(2, inputs, [kept, std::slice::from_ref(&rest)].concat(), 0);
                if self.send_transaction(at, &report) {
                    (input.prevout, change) =
                        (report.outpoint(u32::try_from(kept.len()).ok()?), rest);
                    if !is_liable {
                        self.record_violation(Violation::InnocentSlashed { by: at });
                    }
                }
            }
        }
        Some(())
    }

    /// Returns a node's chain from block 1 on.
    fn active_blocks(&self, at: u32) -> Option<Vec<&Block>> {
        let view = self.node(at)?.view();
        let (mut hash, mut blocks) = (view.hash, Vec::new());
        for _ in 0..view.height.0 {
            let block = self.blocks.get(&hash)?.prepared.block()?;
            hash = block.header().previous_block_hash;
            blocks.push(block);
        }
        blocks.reverse();
        Some(blocks)
    }
}
