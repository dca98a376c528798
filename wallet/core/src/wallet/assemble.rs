//! Assembles a payment from the result of BDK's coin selection.
//!
//! Speed: BDK's transaction builder needs an index of all revealed scripts, so its cost would grow with the history.

use bdk_wallet::{
    IsDust as _, LocalOutput, Utxo, WeightedUtxo,
    bitcoin::{
        Amount, FeeRate, OutPoint, Psbt, ScriptBuf, Sequence, Transaction, TxIn, TxOut, Weight,
        absolute::LockTime,
        consensus::serialize,
        psbt,
        secp256k1::rand::{rngs::OsRng, seq::SliceRandom as _},
        transaction::Version,
    },
    chain::ChainPosition,
    coin_selection::{
        CoinSelectionAlgorithm as _, CoinSelectionResult, Excess, LargestFirstCoinSelection,
    },
    miniscript::psbt::PsbtExt as _,
};

use super::{
    BuildError, Funding, Wallet, build::tip_lock, funding::output, raw::invalid,
    recovery::Timelock, view::Coin,
};
use crate::{keys::ScriptKind, references};

/// What a transaction is made of.
pub(super) struct Parts<'w> {
    /// Coins that it spends, in this order.
    pub(super) required: Vec<&'w Coin>,
    /// The coins of others that a replacement keeps.
    pub(super) foreign: Vec<WeightedUtxo>,
    /// Coins that it may spend.
    pub(super) optional: Vec<&'w Coin>,
    pub(super) outputs: Vec<TxOut>,
    /// The script that gets the rest.
    pub(super) change: ScriptBuf,
    pub(super) fee: Fee,
}

impl Parts<'_> {
    /// Returns whether the transaction cannot do without its change.
    fn needs_change(&self) -> bool {
        match self.fee {
            // Its builder reports a recipient that the fee has reduced to dust.
            Fee::Replacement(_) => self.outputs.is_empty(),
            Fee::Rate(_) | Fee::Exact(_) => self.outputs.iter().all(references::is_data),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) enum Fee {
    Rate(FeeRate),
    /// A rate that already includes what the ancestors lack.
    Replacement(FeeRate),
    Exact(Amount),
}

impl Wallet {
    /// Selects the coins of a transaction, adds its change, and returns its PSBT.
    pub(super) fn assemble(&self, parts: Parts<'_>, funding: &Funding) -> Result<Psbt, BuildError> {
        let timelock = self.timelock(funding.recovery_path)?;
        let mut transaction = self.unsigned(parts, funding.is_repeatable, timelock)?;
        if !funding.is_repeatable {
            transaction.lock_time = tip_lock(self.height());
            shuffle(&mut transaction);
        }
        self.describe(transaction)
    }

    /// Selects the coins of a transaction and appends its change. The required coins come first.
    pub(super) fn unsigned(
        &self,
        parts: Parts<'_>,
        is_repeatable: bool,
        timelock: Timelock,
    ) -> Result<Transaction, BuildError> {
        let lock_time = LockTime::from_height(self.height()).unwrap_or(LockTime::ZERO);
        let mut transaction = without_inputs(parts.outputs.clone(), lock_time)?;
        let selection = self.select(&parts, transaction.weight(), is_repeatable)?;
        let timelock = timelock.condition().csv;
        transaction
            .input
            .extend(selection.selected.iter().map(|coin| {
                TxIn {
                    previous_output: coin.outpoint(),
                    sequence: coin
                        .sequence()
                        .or(timelock)
                        .unwrap_or(Sequence::ENABLE_RBF_NO_LOCKTIME),
                    ..TxIn::default()
                }
            }));
        match selection.excess {
            Excess::Change { amount, .. } => transaction.output.push(output(amount, parts.change)),
            Excess::NoChange {
                dust_threshold,
                remaining_amount,
                change_fee,
            } if parts.needs_change() => {
                let available = selection.selected_amount();
                let needed = available - remaining_amount + change_fee + dust_threshold;
                return Err(BuildError::InsufficientFunds {
                    needed_sat: needed.to_sat(),
                    available_sat: available.to_sat(),
                });
            }
            Excess::NoChange { .. } => {}
        }
        Ok(transaction)
    }

    /// Selects coins for a transaction that has `weight` without inputs and change.
    fn select(
        &self,
        parts: &Parts<'_>,
        weight: Weight,
        is_repeatable: bool,
    ) -> Result<CoinSelectionResult, BuildError> {
        let (rate, fee) = match parts.fee {
            Fee::Rate(rate) | Fee::Replacement(rate) => (rate, rate * weight),
            Fee::Exact(fee) => (FeeRate::ZERO, fee),
        };
        let target = parts
            .outputs
            .iter()
            .try_fold(fee, |sum, output| sum.checked_add(output.value))
            .ok_or(BuildError::Recipients)?;
        let satisfaction = self.satisfaction_weight()?;
        let candidates =
            |coins: &[&Coin]| Vec::from_iter(coins.iter().map(|coin| weighted(coin, satisfaction)));
        let (required, optional) = (
            [candidates(&parts.required), parts.foreign.clone()].concat(),
            candidates(&in_key_order(&parts.optional)),
        );
        let (ancestry, change) = (self.ancestry(), &parts.change);
        if matches!(parts.fee, Fee::Rate(FeeRate::ZERO)) && !parts.outputs.is_empty() {
            return self.select_without_fee(required, optional, target, change, weight);
        }
        // Selection does not know that a transaction may consist of its change.
        let least_output = match parts.needs_change() {
            true => {
                let least = output(change.minimal_non_dust(), change.clone());
                least.value + rate * least.weight()
            }
            false => Amount::ZERO,
        };
        if matches!(parts.fee, Fee::Replacement(_)) {
            self.least_waste()
                .coin_select(required, optional, rate, target, change, &mut OsRng)
        } else if is_repeatable {
            ancestry
                .selection(LargestFirstCoinSelection)
                .with_base(weight)
                .coin_select(required, optional, rate, target, change, &mut OsRng)
        } else {
            ancestry
                .selection(self.least_waste())
                .with_base(weight)
                .coin_select(required, optional, rate, target, change, &mut OsRng)
        }
        .map_err(|lack| BuildError::InsufficientFunds {
            needed_sat: (lack.needed + least_output).to_sat(),
            available_sat: lack.available.to_sat(),
        })
    }

    /// Returns the PSBT of a transaction, with the fields that BDK's builder would give it.
    pub(super) fn describe(&self, transaction: Transaction) -> Result<Psbt, BuildError> {
        self.describe_with(transaction, |outpoint| self.describe_foreign(outpoint))
    }

    /// As [`Self::describe`]; `foreign` describes the inputs that spend no coin of the wallet.
    pub(super) fn describe_with(
        &self,
        transaction: Transaction,
        foreign: impl Fn(OutPoint) -> Option<psbt::Input>,
    ) -> Result<Psbt, BuildError> {
        let mut psbt = Psbt::from_unsigned_tx(transaction).map_err(invalid)?;
        for input in 0..psbt.inputs.len() {
            let outpoint = psbt.unsigned_tx.input[input].previous_output;
            let Some(((keychain, index), spent)) = self.graph.index.txout(outpoint) else {
                psbt.inputs[input] = foreign(outpoint).ok_or(BuildError::UnknownCoin(outpoint))?;
                continue;
            };
            if self.descriptors.kind() != ScriptKind::Pkh {
                psbt.inputs[input].witness_utxo = Some(spent.clone());
            }
            if self.descriptors.kind() != ScriptKind::Tr {
                psbt.inputs[input].non_witness_utxo = self.transaction(outpoint.txid);
            }
            let descriptor = self.descriptors.at(keychain, index).map_err(invalid)?;
            psbt.update_input_with_descriptor(input, &descriptor)
                .map_err(invalid)?;
        }
        self.describe_own_outputs(&mut psbt)?;
        Ok(psbt)
    }

    /// Describes another party's input of a signed transaction for coin selection, if the wallet has its parent.
    pub(super) fn weighted_foreign(&self, input: &TxIn) -> Option<WeightedUtxo> {
        let weight = serialize(&input.script_sig).len() * 4 + serialize(&input.witness).len();
        Some(WeightedUtxo {
            satisfaction_weight: Weight::from_wu_usize(weight),
            utxo: Utxo::Foreign {
                outpoint: input.previous_output,
                sequence: input.sequence,
                psbt_input: Box::new(self.describe_foreign(input.previous_output)?),
            },
        })
    }

    fn describe_foreign(&self, outpoint: OutPoint) -> Option<psbt::Input> {
        let parent = self.transaction(outpoint.txid)?;
        let spent = parent.output.get(outpoint.vout as usize)?.clone();
        Some(psbt::Input {
            witness_utxo: spent.script_pubkey.is_witness_program().then_some(spent),
            non_witness_utxo: Some(parent),
            ..psbt::Input::default()
        })
    }
}

/// Begins a transaction, unless one of its outputs is dust.
pub(super) fn without_inputs(
    outputs: Vec<TxOut>,
    lock_time: LockTime,
) -> Result<Transaction, BuildError> {
    let is_dust = |output: &TxOut| {
        output.value.is_dust(&output.script_pubkey) && !output.script_pubkey.is_op_return()
    };
    if let Some(index) = outputs.iter().position(is_dust) {
        return Err(BuildError::Dust(index));
    }
    Ok(Transaction {
        version: Version::TWO,
        lock_time,
        input: Vec::new(),
        output: outputs,
    })
}

/// Hides which output is the change, and the order of the selection.
pub(super) fn shuffle(transaction: &mut Transaction) {
    transaction.input.shuffle(&mut OsRng);
    transaction.output.shuffle(&mut OsRng);
}

/// Sorts coins by their keys. This order breaks ties in the transactions of seeded wallets, so it must not change.
pub(super) fn in_key_order<'w>(coins: &[&'w Coin]) -> Vec<&'w Coin> {
    let mut coins = coins.to_vec();
    coins.sort_by_key(|coin| (coin.keychain, coin.index, coin.outpoint));
    coins
}

/// Describes a coin for coin selection, which reads only its outpoint, value and weight.
pub(super) fn weighted(coin: &Coin, satisfaction_weight: Weight) -> WeightedUtxo {
    WeightedUtxo {
        satisfaction_weight,
        utxo: Utxo::Local(LocalOutput {
            outpoint: coin.outpoint,
            txout: coin.output.clone(),
            keychain: coin.keychain,
            is_spent: false,
            derivation_index: coin.index,
            chain_position: ChainPosition::Unconfirmed {
                first_seen: None,
                last_seen: None,
            },
        }),
    }
}

#[cfg(test)]
mod tests {
    use bdk_wallet::TxOrdering;

    use super::*;
    use crate::wallet::{
        Payment, Recipient,
        tests::{foreign_address, funded},
    };

    fn seeded(sat: Option<u64>) -> Payment {
        Payment {
            recipients: vec![Recipient {
                address: foreign_address(9),
                amount: sat.map(Amount::from_sat),
                reference: None,
            }],
            fee_rate: FeeRate::from_sat_per_kwu(777),
            reserved: Vec::new(),
            funding: Funding {
                is_repeatable: true,
                ..Funding::default()
            },
        }
    }

    #[test]
    fn a_seeded_payment_equals_that_of_bdks_builder() {
        for kind in [
            ScriptKind::Wpkh,
            ScriptKind::Tr,
            ScriptKind::ShWpkh,
            ScriptKind::Pkh,
        ] {
            let wallet = funded(kind, &[20_000, 50_000, 50_000, 30_000, 50_000]);
            for sat in [
                Some(1),
                Some(1_000),
                Some(49_500),
                Some(120_000),
                Some(200_000),
                None,
            ] {
                let (payment, script) = (seeded(sat), foreign_address(9).script_pubkey());
                let mut reference = wallet
                    .builder_wallet(&wallet.spendable_coins(&[]))
                    .expect("a wallet");
                let mut builder = reference
                    .build_tx()
                    .coin_selection(LargestFirstCoinSelection);
                builder
                    .fee_rate(payment.fee_rate)
                    .nlocktime(LockTime::from_consensus(wallet.height()))
                    .ordering(TxOrdering::Untouched);
                match sat {
                    Some(sat) => builder.add_recipient(script, Amount::from_sat(sat)),
                    None => builder.drain_wallet().drain_to(script),
                };
                assert_eq!(
                    wallet.build_payment(&payment).ok(),
                    builder.finish().ok(),
                    "{kind:?}, {sat:?}"
                );
            }
        }
    }

    #[test]
    fn a_seeded_wallet_switches_to_a_confirmed_coin_at_the_mempool_chain_limit() {
        let mut wallet = funded(ScriptKind::Wpkh, &[9_000_000, 100_000]);
        for count in 0..=25 {
            let transaction = wallet
                .build_payment(&seeded(Some(1_000)))
                .expect("funds")
                .unsigned_tx;
            assert_eq!(
                wallet.is_in_block(transaction.input[0].previous_output.txid),
                count % 25 == 0,
                "payment {count}"
            );
            wallet.apply_unconfirmed(transaction, 1);
        }
    }
}
