//! Funding and signing raw transactions, as Bitcoin Core's wallet does.

use std::collections::BTreeSet;

use bdk_wallet::{
    IsDust as _, KeychainKind, Utxo,
    bitcoin::{
        Amount, FeeRate, Psbt, ScriptBuf, Sequence, Transaction, TxIn, TxOut, Witness,
        key::Secp256k1, psbt::PsbtSighashType, secp256k1::rand::rngs::OsRng,
    },
    coin_selection::CoinSelectionAlgorithm as _,
    miniscript::psbt::PsbtExt as _,
};

use super::{
    BuildError, Wallet,
    ancestry::parents,
    assemble::weighted,
    funding::{fee_of, output, take_shares},
    view::Coin,
};
use crate::{
    keys::AccountKeys,
    psbt::{KeychainPosition, PsbtError, sign_unreviewed},
};

/// The fee rate at which Bitcoin Core values the spending of change: the default of `-discardfee`, 10 sat/vB.
const DISCARD_RATE: FeeRate = FeeRate::from_sat_per_kwu(2500);

/// How a raw transaction is funded.
#[derive(Debug, Clone)]
pub struct RawFunding {
    /// The fee rate.
    pub fee_rate: FeeRate,
    /// The highest fee.
    pub max_fee: Amount,
    /// The outputs that pay the fee in equal shares; the wallet pays it when there are none.
    pub fee_from_outputs: BTreeSet<usize>,
    /// Whether inputs may be added.
    pub adds_inputs: bool,
    /// The sequence number of added inputs.
    pub sequence: Sequence,
    /// Whether unconfirmed coins from others may be added.
    pub unconfirmed: bool,
    /// The fewest confirmations of added coins.
    pub min_confirmations: u32,
    /// The script of the change output; `None` is a new change address.
    pub change_script: Option<ScriptBuf>,
    /// The index of the change output; `None` is the last.
    pub change_position: Option<usize>,
}

/// A funded, unsigned transaction.
#[derive(Debug, Clone)]
pub struct Funded {
    /// The transaction.
    pub transaction: Transaction,
    /// Its fee.
    pub fee: Amount,
    /// The index of its change output.
    pub change_position: Option<usize>,
}

impl Wallet {
    /// Reveals the first `count` addresses of a keychain.
    pub fn reveal_first(&mut self, keychain: KeychainKind, count: u32) {
        if let Some(last) = count.checked_sub(1)
            && let Some((_, changes)) = self.graph.index.reveal_to_target(keychain, last)
        {
            self.record(changes);
        }
    }

    /// Adds inputs and change to a transaction whose inputs are this wallet's. Existing inputs and outputs keep their order.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn fund_raw(
        &self,
        mut transaction: Transaction,
        funding: &RawFunding,
    ) -> Result<Funded, BuildError> {
        check_outputs(&transaction.output, funding)?;
        let change_script = match &funding.change_script {
            Some(script) => script.clone(),
            None => self.change_address()?.1,
        };
        let mut values = transaction.output.iter().map(|it| it.value);
        let paid = values.try_fold(Amount::ZERO, Amount::checked_add);
        let paid = paid.filter(|sum| *sum <= Amount::MAX_MONEY);
        let paid = paid.ok_or_else(|| invalid("the outputs exceed 21 million bitcoin"))?;
        let spent = self.add_inputs(&mut transaction, paid, &change_script, funding)?;
        let (ancestry, parents) = (self.ancestry(), Vec::from_iter(parents(&transaction)));
        let total_fee =
            |size_vb| ancestry.total_fee(parents.iter().copied(), funding.fee_rate, size_vb);
        let (inputs, outputs) = (transaction.input.len(), &mut transaction.output);
        let position = funding.change_position.unwrap_or(outputs.len());
        let least_fee = total_fee(self.signed_size(inputs, outputs)?);
        let mut change = output(spent - paid, change_script);
        let with_change = [outputs.as_slice(), std::slice::from_ref(&change)].concat();
        let mut fee = total_fee(self.signed_size(inputs, &with_change)?);
        if funding.fee_from_outputs.is_empty() {
            change.value = change.value.checked_sub(fee).unwrap_or_default();
        }
        let has_change =
            change.value > Amount::ZERO && !change.value.is_dust(&change.script_pubkey);
        // Change that is too small goes towards the fee.
        let excess = if has_change {
            Amount::ZERO
        } else {
            spent - paid
        };
        if !has_change {
            let is_shared = !funding.fee_from_outputs.is_empty();
            fee = if is_shared {
                least_fee.max(excess)
            } else {
                excess
            };
        }
        share_fee(outputs, &funding.fee_from_outputs, fee - excess)?;
        if has_change {
            outputs.insert(position, change);
        }
        if fee > funding.max_fee {
            let (fee, most) = (fee.to_sat(), funding.max_fee.to_sat());
            return Err(invalid(format!(
                "the fee of {fee} sat exceeds the maximum of {most} sat"
            )));
        }
        self.check_size(&transaction)?;
        Ok(Funded {
            transaction,
            fee,
            change_position: has_change.then_some(position),
        })
    }

    /// Adds the inputs that pay for the outputs and the fee; returns the value of all inputs.
    fn add_inputs(
        &self,
        transaction: &mut Transaction,
        paid: Amount,
        change: &ScriptBuf,
        funding: &RawFunding,
    ) -> Result<Amount, BuildError> {
        let named: Vec<_> = transaction
            .input
            .iter()
            .map(|it| it.previous_output)
            .collect();
        let required = self.named_coins(&named)?;
        if required.len() != named.len() {
            return Err(invalid("an input appears twice"));
        }
        let mut optional = self.usable_coins(&named, funding.unconfirmed);
        optional.retain(|coin| {
            funding.adds_inputs
                && !self.awaits_maturity(coin.is_coinbase, coin.height)
                && self.confirmations(coin.height) >= funding.min_confirmations
        });
        let rate = if funding.fee_from_outputs.is_empty() {
            funding.fee_rate
        } else {
            FeeRate::ZERO
        };
        let base_fee = fee_of(rate, self.signed_size(0, &transaction.output)?);
        let target = paid.checked_add(base_fee);
        let target = target.ok_or_else(|| invalid("the fee rate is too high"))?;
        let satisfaction = self.satisfaction_weight()?;
        let weighted = |coins: Vec<&Coin>| {
            let coins = coins.into_iter();
            coins.map(|coin| weighted(coin, satisfaction)).collect()
        };
        let (required, optional) = (weighted(required), weighted(optional));
        let selection = self
            .ancestry()
            .selection(self.least_waste().spending_change_at(DISCARD_RATE))
            .coin_select(required, optional, rate, target, change, &mut OsRng)
            .map_err(|lack| BuildError::InsufficientFunds {
                needed_sat: lack.needed.to_sat(),
                available_sat: lack.available.to_sat(),
            })?;
        let added = selection.selected.iter().map(Utxo::outpoint);
        let added = added.filter(|outpoint| !named.contains(outpoint));
        transaction.input.extend(added.map(|previous_output| TxIn {
            previous_output,
            sequence: funding.sequence,
            ..TxIn::default()
        }));
        if transaction.input.is_empty() {
            return Err(BuildError::NothingToSpend);
        }
        Ok(selection.selected_amount())
    }

    /// Describes a transaction of this wallet's coins as a PSBT, for review and signing.
    ///
    /// # Errors
    /// When it is already signed, or an input is not the wallet's.
    pub fn describe_raw(&self, transaction: Transaction) -> Result<Psbt, BuildError> {
        let mut psbt = Psbt::from_unsigned_tx(transaction).map_err(invalid)?;
        self.restore(&mut psbt);
        for input in 0..psbt.inputs.len() {
            let outpoint = psbt.unsigned_tx.input[input].previous_output;
            let found = self.graph.index.txout(outpoint);
            let ((keychain, index), _) = found.ok_or(BuildError::UnknownCoin(outpoint))?;
            let descriptor = self.descriptors.at(keychain, index).map_err(invalid)?;
            psbt.update_input_with_descriptor(input, &descriptor)
                .map_err(invalid)?;
        }
        self.describe_own_outputs(&mut psbt)?;
        Ok(psbt)
    }

    /// Signs the inputs that spend this wallet's scripts, and returns their indexes. `prevouts` has the spent outputs that
    /// the wallet may not know, by input. Taproot inputs are signed only when all spent outputs are known.
    ///
    /// Security: nothing is reviewed. This is for the keys of test wallets only.
    ///
    /// # Errors
    /// When the hash type does not fit an input, or the keys are not this wallet's.
    pub fn sign_raw(
        &self,
        transaction: &mut Transaction,
        keys: &AccountKeys,
        (prevouts, sighash): (&[Option<TxOut>], Option<u8>),
    ) -> Result<Vec<usize>, PsbtError> {
        let mut unsigned = transaction.clone();
        let mut spent = Vec::new();
        for (index, input) in unsigned.input.iter_mut().enumerate() {
            (input.script_sig, input.witness) = (ScriptBuf::new(), Witness::new());
            let known = self.graph.graph().get_txout(input.previous_output);
            spent.push(
                known
                    .or(prevouts.get(index).and_then(Option::as_ref))
                    .cloned(),
            );
        }
        let are_all_known = spent.iter().all(Option::is_some);
        let place = |coin: &Option<TxOut>| {
            let script = &coin.as_ref()?.script_pubkey;
            let &(keychain, index) = self.graph.index.index_of_spk(script.clone())?;
            (are_all_known || !script.is_p2tr()).then_some(KeychainPosition { keychain, index })
        };
        let places: Vec<_> = spent.iter().map(place).collect();
        let malformed = |error: &dyn std::fmt::Display| PsbtError::Malformed(error.to_string());
        let mut psbt = Psbt::from_unsigned_tx(unsigned).map_err(|e| malformed(&e))?;
        for (input, coin) in psbt.inputs.iter_mut().zip(&spent) {
            input.witness_utxo = Some(coin.clone().unwrap_or(TxOut::NULL));
            input.sighash_type = sighash.map(|it| PsbtSighashType::from_u32(it.into()));
        }
        let signed = sign_unreviewed(&mut psbt, &places, keys)?;
        let secp = Secp256k1::verification_only();
        for &index in &signed {
            psbt.finalize_inp_mut(&secp, index)
                .map_err(|e| malformed(&e))?;
            let (input, done) = (&mut transaction.input[index], &mut psbt.inputs[index]);
            input.script_sig = done.final_script_sig.take().unwrap_or_default();
            input.witness = done.final_script_witness.take().unwrap_or_default();
        }
        Ok(signed)
    }
}

pub(super) fn invalid(reason: impl std::fmt::Display) -> BuildError {
    BuildError::Other(reason.to_string())
}

fn check_outputs(outputs: &[TxOut], funding: &RawFunding) -> Result<(), BuildError> {
    if outputs.is_empty() {
        return Err(BuildError::Recipients);
    }
    let last_payer = funding.fee_from_outputs.last();
    if last_payer.is_some_and(|it| *it >= outputs.len())
        || funding.change_position.is_some_and(|it| it > outputs.len())
    {
        return Err(invalid("an output index is out of range"));
    }
    let dust = outputs
        .iter()
        .position(|it| it.value.is_dust(&it.script_pubkey));
    dust.map_or(Ok(()), |index| Err(BuildError::Dust(index)))
}

/// Takes a fee from some of the outputs.
fn share_fee(
    outputs: &mut [TxOut],
    payers: &BTreeSet<usize>,
    fee: Amount,
) -> Result<(), BuildError> {
    let mut shares: Vec<TxOut> = payers.iter().map(|at| outputs[*at].clone()).collect();
    take_shares(&mut shares, fee)?;
    for (at, share) in payers.iter().zip(shares) {
        outputs[*at] = share;
    }
    Ok(())
}
