//! The checks of stake transactions whose result can change with any block.

use synod_ledger::{
    Coin, StakeError, StakeRules, check_key_owner, check_liability, check_stake_amounts,
    check_stake_history, is_stake_script, needs_stake_history, stake_lock,
};
use synod_primitives::{OutPoint, Transaction};

use super::{AdmissionContext, Context, Mode};
use crate::event::Removal;
use crate::graph::{Slot, Slots};
use crate::pool::Mempool;

/// Checks liability and ownership; returns whether the transaction has to be checked again on another tip.
pub(super) fn check(
    transaction: &Transaction,
    coins: &[Coin],
    context: &Context<'_>,
    rules: &StakeRules,
) -> Result<bool, StakeError> {
    let height = context.next_height;
    if !rules.has_history(height) {
        check_liability(transaction, coins, height, context.times, rules)?;
    }
    if let Some(view) = context.stake {
        check_key_owner(transaction, coins, height, view, rules)?;
        for (input, coin) in transaction.inputs().iter().zip(coins) {
            if needs_stake_history(input) {
                check_stake_history(input, coin, height, view, rules)?;
            }
        }
    }
    let spends = coins
        .iter()
        .any(|coin| is_stake_script(coin.script_pubkey.as_bytes()));
    let creates = transaction
        .outputs()
        .iter()
        .any(|output| is_stake_script(output.script_pubkey.as_bytes()));
    // A withdrawal depends only on its lock.
    Ok(creates || (spends && stake_lock(transaction, coins, rules).is_none()))
}

impl Mempool {
    /// Returns the outpoints whose coins [`Mempool::recheck_stake`] will look up.
    #[must_use]
    pub fn stake_coins(&self) -> Vec<OutPoint> {
        self.stake_entries()
            .flat_map(|slot| self.graph.entry(slot).transaction().inputs())
            .map(|input| input.prevout)
            .filter(|outpoint| self.graph.find(&outpoint.txid).is_none())
            .collect()
    }

    /// Drops the stake transactions that a new tip rules out: a liability has expired, a key has been claimed, or the
    /// chain has crossed the height of the amendment.
    pub fn recheck_stake(&mut self, context: &Context<'_>) {
        let Some(rules) = &context.rules.stake else {
            return;
        };
        let admission = AdmissionContext {
            mempool: self,
            context,
            mode: Mode::DISCONNECTED,
            package: &[],
        };
        let is_valid = |transaction: &Transaction| {
            admission.find_coins(transaction).is_ok_and(|spent| {
                check_stake_amounts(transaction, spent.coins(), context.next_height, rules).is_ok()
            })
        };
        let invalid: Slots = self
            .stake_entries()
            .filter(|slot| !is_valid(self.graph.entry(*slot).transaction()))
            .collect();
        if !invalid.is_empty() {
            self.remove_with_descendants(invalid, Removal::Expired);
            self.touch();
        }
    }

    fn stake_entries(&self) -> impl Iterator<Item = Slot> {
        self.graph
            .orders()
            .by_arrival(None)
            .filter(|slot| self.graph.entry(*slot).content.facts.has_stake)
    }
}
