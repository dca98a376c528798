//! The coins that a wallet has beyond what it needs.

use std::cmp::Reverse;

use bdk_wallet::bitcoin::{Amount, FeeRate, OutPoint, ScriptBuf, Transaction};

use super::{
    BuildError, ChainSize, Wallet,
    consolidation::MAX_INTERNAL_BYTES,
    funding::{fee_of, output},
};
use crate::psbt::{MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT};

/// The smallest surplus that is moved.
const MIN_SURPLUS: Amount = Amount::from_sat(10_000);
/// Change is at least this, which is above every dust limit.
const MIN_CHANGE: Amount = Amount::from_sat(1000);
/// A moved coin is worth this many times its fee, which leaves a margin to [`MAX_FEE_SHARE_PERCENT`].
const MIN_FEE_MULTIPLE: u64 = 100 / MAX_FEE_SHARE_PERCENT + 2;
/// The length of the longest script of an address.
const MAX_SCRIPT_BYTES: usize = 34;

/// What a sweep leaves in the wallet, and its fee rates.
#[derive(Debug, Clone, Copy)]
pub struct SurplusTerms {
    /// The effective balance that stays in any case.
    pub above: Amount,
    /// The payouts that are owed, with their fees at the cap, except those of their inputs.
    pub owed: Amount,
    /// The fee rate of the sweep.
    pub fee_rate: FeeRate,
    /// The rate that the sweep or a batch may be raised to; at least `fee_rate`.
    pub cap: FeeRate,
}

/// # Errors
/// When the size of an input cannot be derived from the descriptor.
impl Wallet {
    /// Returns what the spendable coins can pay after the fees of their inputs.
    pub fn effective_balance(&self, fee_rate: FeeRate) -> Result<Amount, BuildError> {
        let input_fee = fee_rate * self.input_weight()?;
        let coins = self
            .view()
            .coins
            .values()
            .filter(|it| self.is_spendable(it));
        Ok(coins
            .filter_map(|it| it.output.value.checked_sub(input_fee))
            .sum())
    }

    /// Returns the size of a payment and a fee-raising child, both signed, in virtual bytes.
    pub fn size_with_child(&self, payment: &Transaction) -> Result<u64, BuildError> {
        let change = output(Amount::ZERO, ScriptBuf::from(vec![0; MAX_SCRIPT_BYTES]));
        Ok(self.signed_size(payment.input.len(), &payment.output)?
            + self.signed_size(1, &[change])?)
    }

    /// Returns the inputs and the amount, with its fee, of one payment that leaves what the terms keep. The amount can pay
    /// the fee at the cap.
    ///
    /// It takes the smallest confirmed coins, so that those that stay can make large payments.
    pub fn surplus(
        &self,
        terms: SurplusTerms,
    ) -> Result<Option<(Vec<OutPoint>, Amount)>, BuildError> {
        let kept = terms.above + terms.owed + self.input_reserve(terms)?;
        let Some(surplus) = self.effective_balance(terms.fee_rate)?.checked_sub(kept) else {
            return Ok(None);
        };
        let input_weight = self.input_weight()?;
        let (input_fee, capped_fee) = (terms.fee_rate * input_weight, terms.cap * input_weight);
        // The margins of a tenth pay for the rest of the transaction.
        let least = (input_fee * MIN_FEE_MULTIPLE).max(capped_fee + capped_fee / 10);
        let affordable = MAX_FEE_SAT / 10 * 9 / input_fee.to_sat().max(1);
        let all = self.view().coins.values();
        let mut coins =
            Vec::from_iter(all.filter(|it| self.is_mergeable(it) && it.output.value > least));
        coins.sort_by_key(|it| (it.output.value, it.outpoint));
        coins.truncate(usize::try_from(affordable).unwrap_or(usize::MAX).max(1));
        let outputs = vec![output(Amount::ZERO, ScriptBuf::from(vec![0; MAX_SCRIPT_BYTES])); 2];
        let max_vb = ChainSize::default().spare_vb(ChainSize::WITH_HEADROOM);
        let max_inputs =
            self.fitting_inputs(&outputs, max_vb.expect("the headroom fits into a chain"))?;
        let groups = self.divide(coins, max_inputs, MAX_INTERNAL_BYTES);
        let (mut inputs, mut amount, mut effective) = (Vec::new(), Amount::ZERO, Amount::ZERO);
        for coin in groups.iter().take(1).flatten() {
            inputs.push(coin.outpoint);
            amount += coin.output.value;
            effective += coin.output.value - input_fee;
            if effective > surplus {
                let change = (effective - surplus + input_fee).max(MIN_CHANGE);
                amount = amount.checked_sub(change).unwrap_or_default();
                break;
            }
        }
        let size_vb = self.signed_size(inputs.len(), &outputs)?;
        let is_worthwhile = amount >= MIN_SURPLUS
            && amount / (MIN_FEE_MULTIPLE - 1) >= fee_of(terms.fee_rate, size_vb)
            && amount - MIN_CHANGE >= fee_of(terms.cap, size_vb);
        Ok(is_worthwhile.then_some((inputs, amount)))
    }

    /// Returns what must stay beyond the terms, so that the inputs of the owed payouts can be raised to the cap: the largest
    /// coins that cover them, the sweep's change, and the input of a child.
    fn input_reserve(&self, terms: SurplusTerms) -> Result<Amount, BuildError> {
        // Without a fee, what the payouts leave must be enough for a change output.
        if terms.owed > Amount::ZERO && terms.fee_rate == FeeRate::ZERO {
            return Ok(MIN_CHANGE.checked_sub(terms.above).unwrap_or_default());
        }
        if terms.owed == Amount::ZERO || terms.cap == terms.fee_rate {
            return Ok(Amount::ZERO);
        }
        let capped_fee = terms.cap * self.input_weight()?;
        let coins = self.unsorted_coins(&[], false).into_iter();
        let (mut values, small): (Vec<Amount>, Vec<Amount>) = coins
            .map(|it| it.output.value)
            .partition(|value| *value > capped_fee + capped_fee / 10);
        values.sort_unstable_by_key(|value| Reverse(*value));
        let missing = values.iter().scan(terms.owed, |missing, value| {
            *missing = missing.checked_sub(*value - capped_fee)?;
            Some(())
        });
        // Coins that are worth nothing at the cap count toward the threshold, but not toward what is owed.
        let idle = small.into_iter().sum::<Amount>().checked_sub(terms.above);
        Ok(capped_fee * (missing.count() as u64 + 3) + idle.unwrap_or_default())
    }
}
