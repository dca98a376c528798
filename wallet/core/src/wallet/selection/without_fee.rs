//! Coin selection on a network without fees, where a payment gives nothing away.
//!
//! The coins add up to exactly the amounts, or leave change of at least the dust limit. For example, with a limit of 294 sat, a
//! coin of 1,000 sat pays 1,000 sat, or up to 706 sat; 900 sat need a second coin.

use std::{cmp::Reverse, collections::HashMap};

use bdk_wallet::{
    WeightedUtxo,
    bitcoin::{
        Amount, FeeRate, Script, Weight,
        secp256k1::rand::{RngCore, rngs::OsRng},
    },
    coin_selection::{
        CoinSelectionAlgorithm, CoinSelectionResult, Excess, InsufficientFunds,
        LargestFirstCoinSelection,
    },
};

use super::{Costs, LeastWaste};
use crate::wallet::{BuildError, Wallet};

/// Inputs and change rank as P2WPKH does at 1 sat/vB. If they cost nothing, any number of coins that avoids change would win.
const INPUT_COST: u64 = 68;
const CHANGE_COST: u64 = 31 + INPUT_COST;

/// Selects few coins that leave no dust. If that fails for the dust, the error has enough coins as `available`.
#[derive(Debug)]
struct WithoutFee(LeastWaste);

impl Wallet {
    /// Selects the coins that pay `target` in a transaction that has `weight` without inputs and change.
    pub(in crate::wallet) fn select_without_fee(
        &self,
        required: Vec<WeightedUtxo>,
        optional: Vec<WeightedUtxo>,
        target: Amount,
        change: &Script,
        weight: Weight,
    ) -> Result<CoinSelectionResult, BuildError> {
        self.ancestry()
            .selection(WithoutFee(self.least_waste()))
            .with_base(weight)
            .coin_select(
                required,
                optional,
                FeeRate::ZERO,
                target,
                change,
                &mut OsRng,
            )
            .map_err(|lack| match lack.available.checked_sub(target) {
                Some(excess) => BuildError::DustChange {
                    change_sat: excess.to_sat(),
                    limit_sat: change.minimal_non_dust().to_sat(),
                },
                None => BuildError::InsufficientFunds {
                    needed_sat: target.to_sat(),
                    available_sat: lack.available.to_sat(),
                },
            })
    }
}

impl CoinSelectionAlgorithm for WithoutFee {
    fn coin_select<R: RngCore>(
        &self,
        mut required: Vec<WeightedUtxo>,
        mut optional: Vec<WeightedUtxo>,
        rate: FeeRate,
        target: Amount,
        change: &Script,
        rand: &mut R,
    ) -> Result<CoinSelectionResult, InsufficientFunds> {
        let value = |coin: &WeightedUtxo| coin.utxo.txout().value;
        let given: Amount = required.iter().map(value).sum();
        if given < target {
            optional.sort_by_key(|coin| (Reverse(value(coin)), coin.utxo.outpoint()));
            let chosen = self.choose(&optional, (target - given).to_sat(), change);
            required.extend(chosen.unwrap_or(optional));
        }
        let result = LargestFirstCoinSelection.coin_select(
            required,
            Vec::new(),
            rate,
            target,
            change,
            rand,
        )?;
        let available = result.selected_amount();
        match result.excess {
            Excess::NoChange { dust_threshold, .. } if available > target => {
                let needed = target + dust_threshold;
                Err(InsufficientFunds { needed, available })
            }
            _ => Ok(result),
        }
    }
}

impl WithoutFee {
    fn choose(
        &self,
        coins: &[WeightedUtxo],
        target: u64,
        change: &Script,
    ) -> Option<Vec<WeightedUtxo>> {
        let costs = Costs {
            input: INPUT_COST,
            change: CHANGE_COST,
            least_change: change.minimal_non_dust().to_sat(),
            is_paid: false,
        };
        // If only the coins of full chains suffice, the payment is built from those, and its caller can wait for a block.
        let ignoring_chains = LeastWaste {
            chains: HashMap::new(),
            ..self.0
        };
        [&self.0, &ignoring_chains]
            .into_iter()
            .find_map(|it| it.choose_at(coins, target, costs))
    }
}

#[cfg(test)]
mod tests;
