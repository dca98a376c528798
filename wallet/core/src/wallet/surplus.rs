//! The coins that a wallet has beyond what it needs.

use bdk_wallet::bitcoin::{Amount, FeeRate, OutPoint, ScriptBuf, Transaction};

use super::{
    BuildError, Wallet,
    consolidation::MAX_INTERNAL_BYTES,
    funding::{fee_of, output},
};
use crate::psbt::MAX_FEE_SHARE_PERCENT;

/// The smallest surplus that is moved.
const MIN_SURPLUS: Amount = Amount::from_sat(10_000);
/// Change is at least this, which is above every dust limit.
const MIN_CHANGE: Amount = Amount::from_sat(1000);
/// A moved coin is worth this many times its fee, which leaves a margin to [`MAX_FEE_SHARE_PERCENT`].
const MIN_FEE_MULTIPLE: u64 = 100 / MAX_FEE_SHARE_PERCENT + 2;
/// The length of the longest script of an address.
const MAX_SCRIPT_BYTES: usize = 34;

/// # Errors
/// When the size of an input cannot be derived from the descriptor.
impl Wallet {
    /// Returns what the spendable coins can pay after the fees of their inputs.
    pub fn effective_balance(&self, fee_rate: FeeRate) -> Result<Amount, BuildError> {
        let input_fee = self.input_fee(fee_rate)?;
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

    /// Returns the inputs and the amount, with its fee, of one payment that leaves an effective balance of at least `kept`.
    ///
    /// It takes the smallest confirmed coins, so that those that stay can make large payments.
    pub fn surplus(
        &self,
        kept: Amount,
        fee_rate: FeeRate,
    ) -> Result<Option<(Vec<OutPoint>, Amount)>, BuildError> {
        let Some(surplus) = self.effective_balance(fee_rate)?.checked_sub(kept) else {
            return Ok(None);
        };
        let input_fee = self.input_fee(fee_rate)?;
        let mut coins =
            Vec::from_iter(self.view().coins.values().filter(|it| {
                self.is_mergeable(it) && it.output.value / MIN_FEE_MULTIPLE > input_fee
            }));
        coins.sort_by_key(|it| (it.output.value, it.outpoint));
        let outputs = vec![output(Amount::ZERO, ScriptBuf::from(vec![0; MAX_SCRIPT_BYTES])); 2];
        let groups = self.divide(coins, self.fitting_inputs(&outputs)?, MAX_INTERNAL_BYTES);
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
        let fee = fee_of(fee_rate, self.signed_size(inputs.len(), &outputs)?);
        let is_worthwhile = amount >= MIN_SURPLUS && amount / (MIN_FEE_MULTIPLE - 1) >= fee;
        Ok(is_worthwhile.then_some((inputs, amount)))
    }
}
