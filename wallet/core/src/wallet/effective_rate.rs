//! Coin selection and replacements at an effective fee rate (see `ancestry`).

use std::{
    cell::LazyCell,
    collections::{HashMap, HashSet},
};

use bdk_wallet::{
    Utxo, WeightedUtxo,
    bitcoin::{
        Amount, FeeRate, OutPoint, Psbt, Script, Transaction, TxIn, Txid, Weight,
        secp256k1::rand::RngCore,
    },
    coin_selection::{
        CoinSelectionAlgorithm, CoinSelectionResult, Excess, InsufficientFunds,
        LargestFirstCoinSelection,
    },
};

use super::{
    BuildError, Replacement, Wallet,
    ancestry::{Ancestry, lowest_rate},
    chain_limits::{ChainLimits, ChainSize},
    selection::MAX_CHAIN,
    view::Coin,
};

type Selected = Result<CoinSelectionResult, InsufficientFunds>;

/// A coin selection algorithm whose result also pays the ancestor fee.
#[derive(Debug)]
pub(super) struct WithAncestors<A> {
    ancestry: Ancestry,
    algorithm: A,
    /// The size of the transaction without inputs and change.
    base_vb: u64,
}

impl Ancestry {
    /// Makes a coin selection algorithm pay for these ancestors.
    pub(super) fn selection<A>(self, algorithm: A) -> WithAncestors<A> {
        WithAncestors {
            ancestry: self,
            algorithm,
            base_vb: 0,
        }
    }

    /// Returns whether a transaction's outputs can be spent now without an ancestor fee.
    pub(super) fn is_free(&self, txid: Txid, rate: FeeRate) -> bool {
        self.fee([txid], rate) == Amount::ZERO && self.count(txid) < MAX_CHAIN
    }
}

impl<A> WithAncestors<A> {
    /// Sets the weight of the transaction without inputs and change, which counts towards the limits on chains.
    pub(super) fn with_base(self, weight: Weight) -> Self {
        Self {
            base_vb: weight.to_vbytes_ceil(),
            ..self
        }
    }

    /// Selects among all coins, and then among fewer if the result costs an ancestor fee or exceeds a limit on chains.
    fn choose(
        &self,
        mut optional: Vec<WeightedUtxo>,
        rate: FeeRate,
        mut select: impl FnMut(&[WeightedUtxo]) -> Selected,
    ) -> Selected {
        let signature = optional
            .first()
            .map_or(Weight::ZERO, |coin| coin.satisfaction_weight);
        let input_vb = (TxIn::default().segwit_weight() + signature).to_vbytes_ceil();
        // The change output is counted as one more input.
        let size = |inputs: usize| ChainSize {
            count: 1,
            size_vb: self.base_vb + input_vb * (inputs as u64 + 1),
        };
        let is_confirmed = |txid: Txid| !self.ancestry.0.contains_key(&txid);
        let limits = LazyCell::new(|| ChainLimits::new(&self.ancestry));
        let fits = |result: &CoinSelectionResult| {
            parents(result).all(is_confirmed)
                || limits.admit(parents(result), size(result.selected.len()))
        };
        let from_all = select(&optional);
        if from_all
            .as_ref()
            .is_ok_and(|all| fits(all) && self.ancestry.fee(parents(all), rate) == Amount::ZERO)
        {
            return from_all;
        }
        let has_capacity = |txid| limits.admit([txid], size(1));
        let is_free = |txid| self.ancestry.is_free(txid, rate);
        let mut candidates = Vec::new();
        for is_offered in [
            &has_capacity as &dyn Fn(Txid) -> bool,
            &is_free,
            &is_confirmed,
        ] {
            optional.retain(|coin| is_offered(coin.utxo.outpoint().txid));
            candidates.extend(select(&optional).ok().filter(fits));
        }
        // The narrowest set of coins wins a tie.
        candidates
            .into_iter()
            .rev()
            .min_by_key(outflow)
            .map_or(from_all, Ok)
    }
}

impl<A: CoinSelectionAlgorithm> CoinSelectionAlgorithm for WithAncestors<A> {
    fn coin_select<R: RngCore>(
        &self,
        required: Vec<WeightedUtxo>,
        optional: Vec<WeightedUtxo>,
        rate: FeeRate,
        target: Amount,
        change: &Script,
        rand: &mut R,
    ) -> Selected {
        self.choose(optional, rate, |optional| {
            let mut budget = Amount::ZERO;
            // The budget rises with each round, and cannot exceed the value of the coins.
            loop {
                let result = self.algorithm.coin_select(
                    required.clone(),
                    optional.to_vec(),
                    rate,
                    target + budget,
                    change,
                    rand,
                )?;
                let fee = self.ancestry.fee(parents(&result), rate);
                if fee == budget {
                    return Ok(result);
                }
                let selected: HashSet<OutPoint> =
                    result.selected.iter().map(Utxo::outpoint).collect();
                let coins = required
                    .iter()
                    .chain(optional)
                    .filter(|coin| selected.contains(&coin.utxo.outpoint()));
                match LargestFirstCoinSelection.coin_select(
                    coins.cloned().collect(),
                    Vec::new(),
                    rate,
                    target + fee,
                    change,
                    rand,
                ) {
                    Err(_) if fee > budget => budget = fee,
                    result => return result,
                }
            }
        })
    }
}

fn parents(result: &CoinSelectionResult) -> impl Iterator<Item = Txid> {
    result.selected.iter().map(|coin| coin.outpoint().txid)
}

/// Returns what leaves the wallet: payments and fee.
fn outflow(result: &CoinSelectionResult) -> Amount {
    match result.excess {
        Excess::Change { amount, .. } => result.selected_amount() - amount,
        Excess::NoChange { .. } => result.selected_amount(),
    }
}

impl Wallet {
    /// Removes the coins that cost more to spend than they are worth. Coins of one transaction share its ancestor fee.
    pub(super) fn retain_economical(
        &self,
        coins: &mut Vec<&Coin>,
        rate: FeeRate,
    ) -> Result<(), BuildError> {
        let input_fee = self.input_fee(rate)?;
        coins.retain(|coin| coin.output.value > input_fee);
        let mut values: HashMap<Txid, Amount> = HashMap::new();
        for coin in coins.iter().filter(|coin| coin.height.is_none()) {
            *values.entry(coin.outpoint.txid).or_default() += coin.output.value - input_fee;
        }
        let ancestry = self.ancestry();
        values.retain(|txid, value| *value > ancestry.fee([*txid], rate));
        coins.retain(|coin| coin.height.is_some() || values.contains_key(&coin.outpoint.txid));
        Ok(())
    }

    /// Builds a replacement whose effective fee rate is the wanted one. `build` gets the rate that the replacement itself
    /// must pay for that, to which the rules of BIP125 apply.
    ///
    /// # Errors
    /// Those of `build`; [`BuildError::FeeTooLow`] has an effective rate.
    pub fn replace_at_effective_rate(
        &self,
        wanted: &Replacement,
        build: impl Fn(&Replacement) -> Result<Psbt, BuildError>,
    ) -> Result<Psbt, BuildError> {
        let ancestry = self.ancestry();
        let Some(replaced) = ancestry.0.get(&wanted.txid) else {
            return build(wanted);
        };
        // A replacement adds no unconfirmed inputs, so it has the same ancestors.
        let own_rate = |rate: FeeRate, size_vb: u64| {
            let fee = ancestry.fee(replaced.parents.iter().copied(), rate);
            let surcharge = (fee.to_sat() * 250).div_ceil(size_vb.max(1));
            FeeRate::from_sat_per_kwu(rate.to_sat_per_kwu().saturating_add(surcharge))
        };
        let build_for = |size_vb| {
            let fee_rate = own_rate(wanted.fee_rate, size_vb);
            build(&Replacement {
                fee_rate,
                ..*wanted
            })
            .map_err(|error| match error {
                BuildError::FeeTooLow(sat_per_kvb) => {
                    let needed = FeeRate::from_sat_per_kwu(sat_per_kvb.div_ceil(4));
                    let effective = lowest_rate(needed, |rate| own_rate(rate, size_vb) >= needed);
                    BuildError::FeeTooLow(effective.to_sat_per_kwu() * 4)
                }
                error => error,
            })
        };
        let first = build_for(replaced.size_vb)?;
        let size_vb = self
            .replacement_size(&first.unsigned_tx)
            .unwrap_or(replaced.size_vb);
        if own_rate(wanted.fee_rate, size_vb) == own_rate(wanted.fee_rate, replaced.size_vb) {
            return Ok(first);
        }
        // The size has changed. A larger transaction has overpaid, so it remains an option.
        match build_for(size_vb) {
            Ok(second) if self.replacement_size(&second.unsigned_tx) >= Some(size_vb) => Ok(second),
            _ if size_vb > replaced.size_vb => Ok(first),
            second => second,
        }
    }

    /// Returns the virtual bytes that a builder has paid for, if all inputs are coins of the wallet.
    fn replacement_size(&self, unsigned: &Transaction) -> Option<u64> {
        let weight = self
            .signed_weight(unsigned.input.len(), &unsigned.output)
            .ok()?;
        let mut inputs = unsigned.input.iter();
        inputs
            .all(|input| self.graph.index.txout(input.previous_output).is_some())
            .then_some(weight / 4)
    }
}
