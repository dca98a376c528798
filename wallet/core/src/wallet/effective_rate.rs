//! Coin selection and replacements at an effective fee rate (see `ancestry`).

use std::collections::{HashMap, HashSet};

use bdk_wallet::{
    Utxo, WeightedUtxo,
    bitcoin::{
        Amount, FeeRate, OutPoint, Psbt, Script, Transaction, Txid, secp256k1::rand::RngCore,
    },
    coin_selection::{
        CoinSelectionAlgorithm, CoinSelectionResult, Excess, InsufficientFunds,
        LargestFirstCoinSelection,
    },
};

use super::{
    BuildError, Replacement, Wallet,
    ancestry::{Ancestry, lowest_rate},
    selection::MAX_CHAIN,
    view::Coin,
};

/// A coin selection algorithm whose result also pays the ancestor fee.
#[derive(Debug)]
pub(super) struct WithAncestors<A> {
    ancestry: Ancestry,
    algorithm: A,
}

impl Ancestry {
    /// Makes a coin selection algorithm pay for these ancestors.
    pub(super) fn selection<A>(self, algorithm: A) -> WithAncestors<A> {
        WithAncestors {
            ancestry: self,
            algorithm,
        }
    }

    /// Returns whether a transaction's outputs can be spent now without an ancestor fee.
    pub(super) fn is_free(&self, txid: Txid, rate: FeeRate) -> bool {
        self.fee([txid], rate) == Amount::ZERO && self.count(txid) < MAX_CHAIN
    }
}

impl<A: CoinSelectionAlgorithm> CoinSelectionAlgorithm for WithAncestors<A> {
    fn coin_select<R: RngCore>(
        &self,
        required: Vec<WeightedUtxo>,
        mut optional: Vec<WeightedUtxo>,
        rate: FeeRate,
        target: Amount,
        change: &Script,
        rand: &mut R,
    ) -> Result<CoinSelectionResult, InsufficientFunds> {
        let ancestor_fee = |result: &CoinSelectionResult| {
            self.ancestry.fee(
                result.selected.iter().map(|coin| coin.outpoint().txid),
                rate,
            )
        };
        let mut select = |optional: &[WeightedUtxo]| {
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
                let fee = ancestor_fee(&result);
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
        };
        let fits_mempool = |result: &CoinSelectionResult| {
            result
                .selected
                .iter()
                .all(|coin| self.ancestry.count(coin.outpoint().txid) < MAX_CHAIN)
        };
        let from_all = select(&optional);
        if from_all
            .as_ref()
            .is_ok_and(|result| fits_mempool(result) && ancestor_fee(result) == Amount::ZERO)
        {
            return from_all;
        }
        optional.retain(|coin| self.ancestry.is_free(coin.utxo.outpoint().txid, rate));
        match (from_all, select(&optional)) {
            (Ok(all), Ok(free)) if fits_mempool(&all) && outflow(&all) < outflow(&free) => Ok(all),
            (_, Ok(free)) => Ok(free),
            (from_all, Err(_)) => from_all,
        }
    }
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
