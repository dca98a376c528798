//! Coin control: the coins that a payment may or must spend, and who pays its fee.

use std::{cmp::Reverse, collections::BTreeSet, num::NonZeroUsize};

use bdk_wallet::{
    IsDust as _, KeychainKind,
    bitcoin::{
        Amount, FeeRate, OutPoint, Psbt, ScriptBuf, Transaction, TxIn, TxOut, Weight,
        absolute::LockTime, transaction::Version,
    },
};

use super::{
    BuildError, Payment, Wallet,
    assemble::{Fee, Parts},
    references::Required,
    view::Coin,
};

/// Most coins that one payment names, and that are frozen or freed at once.
pub const MAX_NAMED_COINS: usize = 1000;

/// The most confirmed coins that recipients pay for so that no unconfirmed one is spent.
const MAX_PREFERRED_COINS: usize = 5;

/// The depth from which no test reorganizes a coin's block.
const SETTLED_DEPTH: u32 = 100;
/// The most coins that a payment spends to stay independent.
const MAX_INDEPENDENT_COINS: usize = 16;

/// Which coins a payment takes, and who bears its fee.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Funding {
    /// Exactly these coins, frozen and unconfirmed ones too; empty leaves the choice to the wallet.
    pub from: Vec<OutPoint>,
    /// Whether unconfirmed coins from others may be chosen too; their senders could still take them back.
    pub unconfirmed: bool,
    /// Whether the recipients get less by the fee: each the same share, the first also what cannot be shared.
    pub fee_from_amount: bool,
    /// Whether the same coins and recipients always give the same transaction, as networks for tests want it. Else
    /// the order of outputs and the lock time are random, which hides what is change.
    pub is_repeatable: bool,
    /// Whether to avoid the change of recent payments, so that replacing one of them does not invalidate this one.
    pub is_independent: bool,
    /// The recovery path of a miniscript policy to spend through, numbered from the shortest timelock; `None` is the
    /// primary path.
    pub recovery_path: Option<NonZeroUsize>,
}

impl Wallet {
    /// Returns the coins that a payment may choose from, the largest first.
    pub(super) fn spendable_coins(&self, reserved: &[OutPoint]) -> Vec<&Coin> {
        self.usable_coins(reserved, false)
    }

    /// As `spendable_coins`; with unconfirmed ones from others, where that is wanted.
    pub(super) fn usable_coins(&self, reserved: &[OutPoint], unconfirmed: bool) -> Vec<&Coin> {
        let mut coins = self.unsorted_coins(reserved, unconfirmed);
        coins.sort_by_key(|coin| by_value(coin));
        coins
    }

    /// As `usable_coins`, in no particular order.
    pub(super) fn unsorted_coins(&self, reserved: &[OutPoint], unconfirmed: bool) -> Vec<&Coin> {
        let reserved: BTreeSet<&OutPoint> = reserved.iter().collect();
        let coins = self.view().coins.values();
        coins
            .filter(|coin| self.is_usable(coin, unconfirmed) && !reserved.contains(&coin.outpoint))
            .collect()
    }

    /// Builds a payment from block rewards and settled coins, or else from confirmed ones; `None` if neither suffice.
    pub(super) fn build_independent(&self, payment: &Payment, coins: &[&Coin]) -> Option<Psbt> {
        [SETTLED_DEPTH, 0].into_iter().find_map(|depth| {
            let is_deep = |height: u32| self.height().saturating_sub(height) >= depth;
            let mut coins = coins.to_vec();
            coins.retain(|coin| coin.is_coinbase || coin.height.is_some_and(is_deep));
            let (largest, _) =
                split_least(&mut coins, MAX_INDEPENDENT_COINS, |coin| by_value(coin));
            self.build_from(payment, largest).ok()
        })
    }

    /// Returns the fee of spending one more coin of this wallet.
    pub(super) fn input_fee(&self, rate: FeeRate) -> Result<Amount, BuildError> {
        let weight = self.signed_weight(1, &[])? - self.signed_weight(0, &[])?;
        Ok(rate * Weight::from_wu(weight))
    }

    /// Returns the weight that a builder pays for each input.
    pub(super) fn input_weight(&self) -> Result<Weight, BuildError> {
        Ok(TxIn::default().segwit_weight() + self.satisfaction_weight()?)
    }

    /// Adds to a lack of funds what is immature, and when the first of it can be spent.
    pub(super) fn with_immature(&self, error: BuildError) -> BuildError {
        let coins = self.view().coins.values();
        let immature: Vec<(u32, u64)> = coins
            .filter(|coin| !self.is_mature(coin))
            .filter_map(|coin| Some((coin.height?, coin.output.value.to_sat())))
            .collect();
        let is_lack = matches!(
            error,
            BuildError::InsufficientFunds { .. } | BuildError::NothingToSpend
        );
        let Some(&(oldest, _)) = immature.iter().min().filter(|_| is_lack) else {
            return error;
        };
        let blocks_left = self.coinbase_maturity() - self.confirmations(Some(oldest));
        let next = immature.iter().filter(|(height, _)| *height == oldest);
        BuildError::Immature {
            cause: Box::new(error),
            immature_sat: immature.iter().map(|(_, sat)| sat).sum(),
            next_sat: next.map(|(_, sat)| sat).sum(),
            height: self.height().saturating_add(blocks_left),
            blocks_left,
        }
    }

    /// Adds to a lack of funds what is immature, and what others have paid to the wallet and is not confirmed yet.
    pub(super) fn with_incoming(&self, error: BuildError) -> BuildError {
        let coins = self.view().coins.values();
        let incoming = coins.filter(|coin| self.is_usable(coin, true) && !self.is_spendable(coin));
        let incoming_sat = incoming.map(|coin| coin.output.value.to_sat()).sum();
        match error {
            BuildError::InsufficientFunds { .. } | BuildError::NothingToSpend
                if incoming_sat > 0 =>
            {
                BuildError::Unconfirmed {
                    cause: Box::new(self.with_immature(error)),
                    incoming_sat,
                }
            }
            error => self.with_immature(error),
        }
    }

    /// Returns the coins that were named, the largest first.
    pub(super) fn named_coins(&self, named: &[OutPoint]) -> Result<Vec<&Coin>, BuildError> {
        if named.len() > MAX_NAMED_COINS {
            return Err(BuildError::NamedCoins);
        }
        let mut left: BTreeSet<OutPoint> = named.iter().copied().collect();
        let coins = self.view().coins.values();
        let mut coins: Vec<&Coin> = coins.filter(|coin| left.remove(&coin.outpoint)).collect();
        if let Some(unknown) = left.first() {
            return Err(BuildError::UnknownCoin(*unknown));
        }
        for coin in &coins {
            if coin.is_unsent || self.held.contains(&coin.outpoint) {
                return Err(BuildError::HeldCoin(coin.outpoint));
            }
            if !self.is_mature(coin) {
                return Err(BuildError::ImmatureCoin {
                    coin: coin.outpoint,
                    maturity: self.coinbase_maturity(),
                    first_height: coin.height.unwrap_or(0) + self.coinbase_maturity(),
                });
            }
        }
        coins.sort_by_key(|coin| by_value(coin));
        Ok(coins)
    }

    /// Builds a payment whose recipients get less by the fee.
    pub(super) fn build_with_fee_from_amount(
        &self,
        payment: &Payment,
        coins: &[&Coin],
    ) -> Result<Psbt, BuildError> {
        let amounts = payment.recipients.iter().filter_map(|it| it.amount);
        let sum = amounts.clone().try_fold(Amount::ZERO, Amount::checked_add);
        let sum = sum.ok_or(BuildError::Recipients)?;
        let (ancestry, rate) = (self.ancestry(), payment.fee_rate);
        let mut free = coins.to_vec();
        free.retain(|coin| ancestry.is_free(coin.outpoint.txid, rate));
        let mut confirmed = coins.to_vec();
        confirmed.retain(|coin| coin.height.is_some());
        confirmed.truncate(MAX_PREFERRED_COINS);
        let chosen = [&confirmed[..], &free, coins]
            .into_iter()
            .filter(|_| payment.funding.from.is_empty())
            .find_map(|coins| Some(&coins[..coins_needed(coins, sum)?]))
            .unwrap_or(coins);
        let available: Amount = chosen.iter().map(|coin| coin.output.value).sum();
        let change = available
            .checked_sub(sum)
            .ok_or(BuildError::InsufficientFunds {
                needed_sat: sum.to_sat(),
                available_sat: available.to_sat(),
            })?;
        let (_, change_script) = self.change_address()?;
        let recipients = payment.recipients.iter().zip(amounts);
        let mut outputs: Vec<TxOut> = recipients
            .map(|(recipient, value)| TxOut {
                value,
                script_pubkey: recipient.address.script_pubkey(),
            })
            .collect();
        let (references, count) = (Required::of_payment(payment), outputs.len());
        outputs.extend(references.output());
        let has_change = !change.is_dust(&change_script);
        if has_change {
            outputs.push(output(change, change_script));
        }
        let parents = chosen.iter().map(|coin| coin.outpoint.txid);
        let fee = ancestry.total_fee(parents, rate, self.signed_size(chosen.len(), &outputs)?);
        if has_change {
            outputs.pop();
        }
        // Change that is too small to be one goes towards the fee.
        let towards = if has_change { Amount::ZERO } else { change };
        take_shares(
            &mut outputs[..count],
            fee.checked_sub(towards).unwrap_or_default(),
        )?;
        references.check(self.build_with_exact_fee(chosen, outputs, fee, &payment.funding)?)
    }

    /// Builds a transaction whose coins, payments and fee are settled; what is left is change.
    pub(super) fn build_with_exact_fee(
        &self,
        coins: &[&Coin],
        payments: Vec<TxOut>,
        fee: Amount,
        funding: &Funding,
    ) -> Result<Psbt, BuildError> {
        if coins.is_empty() {
            return Err(BuildError::NothingToSpend);
        }
        let parts = Parts {
            required: coins.to_vec(),
            foreign: Vec::new(),
            optional: Vec::new(),
            outputs: payments,
            change: self.change_address()?.1,
            fee: Fee::Exact(fee),
        };
        self.assemble(parts, funding)
    }

    /// Returns the most weight that signing adds to an input.
    pub(super) fn satisfaction_weight(&self) -> Result<Weight, BuildError> {
        self.graph
            .index
            .get_descriptor(KeychainKind::Internal)
            .and_then(|descriptor| descriptor.max_weight_to_satisfy().ok())
            .ok_or_else(|| BuildError::Other("cannot estimate the signature size".to_owned()))
    }

    /// Returns the size of a signed transaction that spends so many coins of this wallet, in virtual bytes.
    pub(super) fn signed_size(&self, coins: usize, outputs: &[TxOut]) -> Result<u64, BuildError> {
        // A transaction with witnesses has a marker and a flag.
        Ok((self.signed_weight(coins, outputs)? + 2).div_ceil(4))
    }

    /// Returns the weight that a builder pays for: all but marker and flag.
    pub(super) fn signed_weight(&self, coins: usize, outputs: &[TxOut]) -> Result<u64, BuildError> {
        let signature = self.satisfaction_weight()?;
        let unsigned = Transaction {
            version: Version::TWO,
            lock_time: LockTime::ZERO,
            input: vec![TxIn::default(); coins],
            output: outputs.to_vec(),
        };
        // A witness has a count for each input.
        let coins = u64::try_from(coins).unwrap_or(u64::MAX);
        let signatures = coins.saturating_mul(signature.to_wu() + 1);
        Ok(unsigned.weight().to_wu().saturating_add(signatures))
    }
}

/// The key that puts the largest coin first.
pub(super) fn by_value(coin: &Coin) -> (Reverse<Amount>, OutPoint) {
    (Reverse(coin.output.value), coin.outpoint)
}

/// Splits off up to `count` items with the least keys, in linear time. Neither part is sorted.
pub(super) fn split_least<T, K: Ord>(
    items: &mut [T],
    count: usize,
    key: impl FnMut(&T) -> K,
) -> (&mut [T], &mut [T]) {
    if count < items.len() {
        items.select_nth_unstable_by_key(count, key);
    }
    items.split_at_mut(count.min(items.len()))
}

/// Returns how many of some coins come to a sum; `None` when all of them do not.
fn coins_needed(coins: &[&Coin], sum: Amount) -> Option<usize> {
    let mut total = Amount::ZERO;
    let reaches = coins.iter().position(|coin| {
        total += coin.output.value;
        total >= sum
    });
    reaches.map(|last| last + 1)
}

/// Returns the fee of a size in virtual bytes, rounded up.
pub(super) fn fee_of(rate: FeeRate, size_vb: u64) -> Amount {
    let sat = u128::from(rate.to_sat_per_kwu()) * u128::from(size_vb) * 4;
    Amount::from_sat(u64::try_from(sat.div_ceil(1000)).unwrap_or(u64::MAX))
}

pub(super) fn output(value: Amount, script_pubkey: ScriptBuf) -> TxOut {
    TxOut {
        value,
        script_pubkey,
    }
}

/// Takes a fee from outputs: each bears the same share, the first also what is left over.
pub(super) fn take_shares(outputs: &mut [TxOut], fee: Amount) -> Result<(), BuildError> {
    let count = u64::try_from(outputs.len()).unwrap_or(u64::MAX).max(1);
    let (share, rest) = (fee.to_sat() / count, fee.to_sat() % count);
    for (place, output) in outputs.iter_mut().enumerate() {
        let share = Amount::from_sat(if place == 0 { share + rest } else { share });
        output.value = output
            .value
            .checked_sub(share)
            .filter(|left| !left.is_dust(&output.script_pubkey))
            .ok_or(BuildError::Dust(place))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_coins_are_found_with_a_few_comparisons_per_coin() {
        const COUNT: u64 = 50_000;
        let mut values = Vec::from_iter((0..COUNT).map(|it| it * 7919 % COUNT));
        let mut keys = 0;
        let (largest, _) = split_least(&mut values, 200, |value| {
            keys += 1;
            Reverse(*value)
        });
        largest.sort_unstable();
        assert_eq!(largest.to_vec(), Vec::from_iter(COUNT - 200..COUNT));
        // A comparison takes two keys, and sorting takes about 16 comparisons per coin.
        assert!(keys < 2 * 5 * COUNT, "{keys}");
    }

    #[test]
    fn a_fee_is_split_equally_and_the_first_output_pays_the_remainder() {
        let script = crate::wallet::tests::foreign_address(9).script_pubkey();
        let mut outputs = vec![output(Amount::from_sat(1000), script); 3];
        take_shares(&mut outputs, Amount::from_sat(200)).expect("enough");
        let left: Vec<u64> = outputs.iter().map(|it| it.value.to_sat()).collect();
        assert_eq!(left, [932, 934, 934]);
        let dust = take_shares(&mut outputs, Amount::from_sat(1_916));
        assert_eq!(dust.map_err(|error| error.code()), Err("dust"));
    }
}
