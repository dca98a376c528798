//! Coin selection by effective value and least waste.
//!
//! The effective value of a coin is its amount less the fee of the input that spends it; a coin without any is never
//! selected. The waste of a selection is the fee of its inputs plus either the excess that goes to the miner or the cost
//! of creating a change output and spending it later. The result depends on the coins and the payment only.

mod without_fee;

use std::{cmp::Reverse, collections::HashMap};

use bdk_wallet::{
    WeightedUtxo,
    bitcoin::{Amount, FeeRate, Script, TxIn, Txid, Weight, secp256k1::rand::RngCore},
    coin_selection::{
        CoinSelectionAlgorithm, CoinSelectionResult, InsufficientFunds, LargestFirstCoinSelection,
    },
};

use super::Wallet;

/// Most steps of the search for a selection without change.
const MAX_TRIES: usize = 100_000;
/// The longest chain of unconfirmed transactions that nodes accept (Bitcoin Core 28: `limitancestorcount`).
pub(super) const MAX_CHAIN: usize = 25;
/// Change of at least this amount is preferred: it is worth spending, and can pay for a fee bump.
const PREFERRED_CHANGE_SAT: u64 = 50_000;

/// The extra waste that is accepted to spend only confirmed coins. Unconfirmed ones are lost with their parent, and its
/// recipients can fill its chain. This is half the fee that is never refused as too high.
const CONFIRMED_PREMIUM_SAT: u64 = crate::psbt::FEE_SHARE_FLOOR_SAT / 2;

/// Selects the coins with the least waste.
#[derive(Debug)]
pub(super) struct LeastWaste {
    /// For each unconfirmed transaction, an upper bound on the number of its unconfirmed ancestors, itself included.
    chains: HashMap<Txid, usize>,
    /// The fee rate at which change is expected to be spent.
    spend_rate: FeeRate,
}

/// What the parts of a transaction cost, in satoshis.
#[derive(Debug, Clone, Copy)]
struct Costs {
    /// The fee of one input.
    input: u64,
    /// The waste of a change output.
    change: u64,
    /// The excess from which the builder creates a change output.
    least_change: u64,
    /// Whether these costs are paid. Otherwise they only rank selections, and no excess may go to the miner.
    is_paid: bool,
}

impl Costs {
    fn effective_value(self, sat: u64) -> u64 {
        sat.saturating_sub(if self.is_paid { self.input } else { 0 })
    }

    fn allows_excess(self, sat: u64) -> bool {
        sat == 0 || (self.is_paid && sat < self.least_change)
    }
}

/// The waste of a selection in satoshis, and the positions of its coins.
type Selection = (u64, Vec<usize>);

impl Wallet {
    pub(super) fn least_waste(&self) -> LeastWaste {
        let mut chains = HashMap::new();
        for known in self.view().unconfirmed() {
            let inputs = known.transaction.input.iter();
            let parents = inputs.filter_map(|input| chains.get(&input.previous_output.txid));
            let length = parents.copied().fold(1, usize::saturating_add);
            chains.insert(known.txid, length);
        }
        LeastWaste {
            chains,
            spend_rate: FeeRate::BROADCAST_MIN,
        }
    }
}

impl CoinSelectionAlgorithm for LeastWaste {
    fn coin_select<R: RngCore>(
        &self,
        mut required: Vec<WeightedUtxo>,
        mut optional: Vec<WeightedUtxo>,
        rate: FeeRate,
        target: Amount,
        change: &Script,
        rand: &mut R,
    ) -> Result<CoinSelectionResult, InsufficientFunds> {
        optional.retain(|coin| coin.utxo.txout().value > input_fee(coin, rate));
        optional.sort_by_key(|coin| (Reverse(coin.utxo.txout().value), coin.utxo.outpoint()));
        let fees: Amount = required.iter().map(|coin| input_fee(coin, rate)).sum();
        let given: Amount = required.iter().map(|coin| coin.utxo.txout().value).sum();
        let missing = (target + fees).checked_sub(given).unwrap_or_default();
        if let Some(chosen) = self.choose(&optional, missing.to_sat(), rate, change) {
            required.extend(chosen);
            optional.clear();
        }
        // BDK works out fee and change. Without a choice it tries all coins, and reports what is missing.
        LargestFirstCoinSelection.coin_select(required, optional, rate, target, change, rand)
    }
}

impl LeastWaste {
    /// Sets the fee rate at which change is expected to be spent.
    pub(super) fn spending_change_at(self, spend_rate: FeeRate) -> Self {
        Self { spend_rate, ..self }
    }

    /// Chooses among coins of one descriptor, the largest first. Confirmed coins are preferred, and coins at the end of a chain
    /// that nodes would not extend are left out.
    fn choose(
        &self,
        coins: &[WeightedUtxo],
        target: u64,
        rate: FeeRate,
        change: &Script,
    ) -> Option<Vec<WeightedUtxo>> {
        let any = coins.first().filter(|_| target > 0)?;
        // An output has an amount of eight bytes and the length of its script.
        let change_fee = rate * Weight::from_non_witness_data_size(change.len() as u64 + 9);
        let costs = Costs {
            input: input_fee(any, rate).to_sat(),
            change: (change_fee + input_fee(any, self.spend_rate)).to_sat(),
            least_change: (change_fee + change.minimal_non_dust()).to_sat(),
            is_paid: true,
        };
        self.choose_at(coins, target, costs)
    }

    fn choose_at(
        &self,
        coins: &[WeightedUtxo],
        target: u64,
        costs: Costs,
    ) -> Option<Vec<WeightedUtxo>> {
        let selections = [1, MAX_CHAIN].into_iter().filter_map(|limit| {
            let is_offered = |coin: &&WeightedUtxo| {
                let chain = self.chains.get(&coin.utxo.outpoint().txid);
                chain.is_none_or(|length| *length < limit)
            };
            let offered: Vec<&WeightedUtxo> = coins.iter().filter(is_offered).collect();
            let amounts = offered.iter().map(|coin| coin.utxo.txout().value.to_sat());
            let values: Vec<u64> = amounts.map(|sat| costs.effective_value(sat)).collect();
            let (waste, positions) = select(&values, target, costs)?;
            let chosen = positions.into_iter().map(|at| offered[at].clone());
            let premium = if limit == 1 { 0 } else { CONFIRMED_PREMIUM_SAT };
            Some((waste + premium, chosen.collect::<Vec<_>>()))
        });
        let best = selections.min_by_key(|(waste, _)| *waste);
        best.map(|(_, chosen)| chosen)
    }
}

fn input_fee(coin: &WeightedUtxo, rate: FeeRate) -> Amount {
    rate * (TxIn::default().segwit_weight() + coin.satisfaction_weight)
}

/// Selects among effective values in descending order; `None` when they do not reach the target.
fn select(values: &[u64], target: u64, costs: Costs) -> Option<Selection> {
    let with_change = with_change(values, target, costs);
    let limit = with_change.as_ref().map_or(u64::MAX, |(waste, _)| *waste);
    without_change(values, target, costs, limit).or(with_change)
}

/// Takes as few coins as possible; the last one is the smallest that leaves the preferred change.
fn with_change(values: &[u64], target: u64, costs: Costs) -> Option<Selection> {
    let mut missing = target + costs.least_change;
    for (position, value) in values.iter().enumerate() {
        if *value >= missing {
            let ample = values.partition_point(|it| *it >= missing + PREFERRED_CHANGE_SAT);
            let last = ample.saturating_sub(1).max(position);
            let waste = (position as u64 + 1) * costs.input + costs.change;
            return Some((waste, (0..position).chain([last]).collect()));
        }
        missing -= value;
    }
    None
}

/// Searches by branch and bound for a selection that needs no change and wastes less than `limit`.
fn without_change(values: &[u64], target: u64, costs: Costs, mut limit: u64) -> Option<Selection> {
    let mut remaining = vec![0; values.len() + 1];
    for (position, value) in values.iter().enumerate().rev() {
        remaining[position] = remaining[position + 1] + value;
    }
    let (mut chosen, mut sum, mut next, mut best) = (Vec::new(), 0_u64, 0, None);
    for _ in 0..MAX_TRIES {
        let fees = chosen.len() as u64 * costs.input;
        if let Some(excess) = sum.checked_sub(target) {
            if costs.allows_excess(excess) && fees + excess < limit {
                limit = fees + excess;
                best = Some((limit, chosen.clone()));
            }
        } else if sum + remaining[next] >= target {
            let further_inputs = (target - sum).div_ceil(values[next].max(1));
            if fees.saturating_add(further_inputs.saturating_mul(costs.input)) < limit {
                chosen.push(next);
                sum += values[next];
                next += 1;
                continue;
            }
        }
        let Some(last) = chosen.pop() else { break };
        sum -= values[last];
        // A coin of the same value would lead to the same sums.
        next = values.partition_point(|value| *value >= values[last]);
    }
    best
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const COSTS: Costs = Costs {
        input: 680,
        change: 378,
        least_change: 604,
        is_paid: true,
    };

    fn waste(values: &[u64], target: u64) -> Option<u64> {
        let excess = values.iter().sum::<u64>().checked_sub(target)?;
        let has_change = excess >= COSTS.least_change;
        Some(values.len() as u64 * COSTS.input + if has_change { COSTS.change } else { excess })
    }

    proptest! {
        #[test]
        fn no_subset_wastes_less_than_the_selection(
            mut values in prop::collection::vec(prop_oneof![1..5_000_u64, 1..200_000_u64], 0..9),
            target in prop_oneof![1..15_000_u64, 1..300_000_u64],
        ) {
            values.sort_by_key(|value| Reverse(*value));
            let subsets = (0..1_u32 << values.len()).filter_map(|mask| {
                let subset = (0..values.len()).filter(|at| mask >> at & 1 == 1);
                waste(&subset.map(|at| values[at]).collect::<Vec<_>>(), target)
            });
            let selected = select(&values, target, COSTS).and_then(|(_, positions)| {
                waste(&positions.iter().map(|at| values[*at]).collect::<Vec<_>>(), target)
            });
            prop_assert_eq!(selected, subsets.min());
        }
    }
}
