//! Transactions that publish data and pay nobody.

use bdk_wallet::bitcoin::{Amount, FeeRate, Psbt, ScriptBuf, script::PushBytes};

use super::{BuildError, Funding, Wallet, funding::output, view::Coin};

/// The most data in an `OP_RETURN` output that Bitcoin Core 28 relays, in bytes; the script then has 83.
const MAX_DATA_BYTES: usize = 80;
/// The most inputs. Even with signatures in the input scripts, the transaction stays within the 4,096 bytes that a timestamp
/// receipt can contain.
const MAX_INPUTS: usize = 20;

impl Wallet {
    /// Builds a transaction with one `OP_RETURN` output and change.
    ///
    /// There is always change: it keeps the transaction above the minimum size that nodes relay (65 bytes), lets the wallet
    /// bump the fee, and is not given to the miner.
    ///
    /// # Errors
    /// When the data exceeds 80 bytes, or 20 coins do not cover the fee and change above the dust limit.
    pub fn build_data(&self, data: &[u8], fee_rate: FeeRate) -> Result<Psbt, BuildError> {
        let pushed = <&PushBytes>::try_from(data).ok();
        let pushed = pushed.filter(|_| data.len() <= MAX_DATA_BYTES);
        let pushed = pushed
            .ok_or_else(|| BuildError::Other(format!("the data exceeds {MAX_DATA_BYTES} bytes")))?;
        let data = output(Amount::ZERO, ScriptBuf::new_op_return(pushed));
        let (_, change) = self.change_address()?;
        let change = output(change.minimal_non_dust(), change);
        let outputs = [data.clone(), change.clone()];
        let ancestry = self.ancestry();
        let fee = |coins: &[&Coin]| {
            let size_vb = self.signed_size(coins.len().max(1), &outputs)?;
            let parents = coins.iter().map(|coin| coin.outpoint.txid);
            Ok::<_, BuildError>(ancestry.total_fee(parents, fee_rate, size_vb))
        };
        let needed = |coins: &[&Coin]| {
            let sum = fee(coins)?.checked_add(change.value);
            Ok::<_, BuildError>(sum.unwrap_or(Amount::MAX))
        };
        let build = |coins: &[&Coin]| {
            self.build_with_exact_fee(coins, vec![data.clone()], fee(coins)?, &Funding::default())
        };

        let coins = self.spendable_coins(&[]);
        // A confirmed coin comes first: nodes limit chains of unconfirmed transactions, and a parent can be replaced.
        let confirmed = coins.iter().find(|coin| coin.height.is_some());
        if let Some(coin) = confirmed
            && coin.output.value >= needed(&[coin])?
        {
            return build(&[coin]);
        }
        let mut available = Amount::ZERO;
        for (count, coin) in (1..).zip(&coins) {
            available += coin.output.value;
            if available < needed(&coins[..count])? {
                continue;
            }
            if count > MAX_INPUTS {
                return Err(BuildError::Other(format!(
                    "the fee needs more than {MAX_INPUTS} coins; consolidate them first, or lower the fee rate"
                )));
            }
            return build(&coins[..count]);
        }
        Err(self.with_incoming(BuildError::InsufficientFunds {
            needed_sat: needed(&coins)?.to_sat(),
            available_sat: available.to_sat(),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{keys::ScriptKind, wallet::tests::funded};

    const RATE: FeeRate = FeeRate::BROADCAST_MIN;

    fn build(amounts: &[u64], data: &[u8], rate: FeeRate) -> Result<Psbt, &'static str> {
        let built = funded(ScriptKind::Wpkh, amounts).build_data(data, rate);
        built.map_err(|error| error.code())
    }

    #[test]
    fn a_coin_must_cover_the_fee_and_change_at_the_dust_limit() {
        // 10.5 vB of frame, 68 of input, 43 of data and 31 of change; the dust limit of P2WPKH is 294 sat.
        let least = 153 + 294;
        let psbt = build(&[least], &[7; 32], RATE).expect("enough");
        let outputs = psbt.unsigned_tx.output.iter();
        let mut outputs: Vec<_> = outputs
            .map(|it| (it.value.to_sat(), it.script_pubkey.is_op_return()))
            .collect();
        outputs.sort_unstable();
        assert_eq!(outputs, [(0, true), (294, false)]);
        assert_eq!(
            build(&[least - 1], &[7; 32], RATE),
            Err("insufficient-funds")
        );
        assert_eq!(
            build(&[least], &[], FeeRate::MAX),
            Err("insufficient-funds")
        );
        let two = build(&[least - 1, 300], &[7; 32], RATE).expect("enough");
        assert_eq!((two.inputs.len(), two.outputs.len()), (2, 2));
    }

    #[test]
    fn data_and_inputs_are_limited() {
        let largest = build(&[10_000], &[7; 80], RATE).expect("fits").unsigned_tx;
        assert!(largest.output.iter().any(|it| it.script_pubkey.len() == 83));
        assert_eq!(build(&[10_000], &[7; 81], RATE), Err("payment-invalid"));
        let smallest = build(&[10_000], &[], RATE).expect("fits").unsigned_tx;
        assert!(smallest.base_size() >= 65);
        // Each coin adds 18 or 19 sat more than its input costs, and 379 sat are needed.
        let inputs = |sat| build(&[sat; 30], &[7; 32], RATE).map(|it| it.inputs.len());
        assert_eq!((inputs(87), inputs(86)), (Ok(20), Err("payment-invalid")));
    }
}
