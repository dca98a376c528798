//! Builds a transaction that conflicts with one of the wallet's own, for tests of double spends.

use bdk_wallet::bitcoin::{
    Amount, Psbt, ScriptBuf, Sequence, Transaction, TxIn, TxOut, absolute, transaction,
};
use bdk_wallet::miniscript::psbt::PsbtExt as _;

use super::{BuildError, Wallet};

impl Wallet {
    /// Returns whether a transaction spends a coin of this wallet, which need not be unspent.
    pub fn funds(&self, transaction: &Transaction) -> bool {
        let mut inputs = transaction.input.iter();
        inputs.any(|it| self.graph.index.txout(it.previous_output).is_some())
    }

    /// Spends the wallet's coins among a transaction's inputs to one script, even if that transaction is confirmed.
    ///
    /// # Errors
    /// The coins do not cover the fee.
    pub fn build_double_spend(
        &self,
        original: &Transaction,
        to: ScriptBuf,
        fee: Amount,
    ) -> Result<Psbt, BuildError> {
        let other = |error: &dyn std::fmt::Display| BuildError::Other(error.to_string());
        let outpoints = original.input.iter().map(|it| it.previous_output);
        let own = outpoints.filter_map(|it| Some((it, self.graph.index.txout(it)?)));
        let own: Vec<_> = own.collect();
        let total: Amount = own.iter().map(|(_, (_, coin))| coin.value).sum();
        let value = total
            .checked_sub(fee)
            .filter(|it| *it >= to.minimal_non_dust());
        let value =
            value.ok_or_else(|| other(&format!("its coins do not cover a fee of {fee}")))?;
        let inputs = own.iter().map(|(outpoint, _)| TxIn {
            previous_output: *outpoint,
            sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
            ..TxIn::default()
        });
        let unsigned = Transaction {
            version: transaction::Version::TWO,
            lock_time: absolute::LockTime::ZERO,
            input: inputs.collect(),
            output: vec![TxOut {
                value,
                script_pubkey: to,
            }],
        };
        let mut psbt = Psbt::from_unsigned_tx(unsigned).map_err(|error| other(&error))?;
        for (index, (outpoint, ((keychain, number), coin))) in own.into_iter().enumerate() {
            let input = &mut psbt.inputs[index];
            input.non_witness_utxo = self.transaction(outpoint.txid);
            let descriptor = self.descriptors.at(keychain, number);
            let descriptor = descriptor.map_err(|error| other(&error))?;
            let is_segwit = descriptor.desc_type().segwit_version().is_some();
            input.witness_utxo = is_segwit.then(|| coin.clone());
            let described = psbt.update_input_with_descriptor(index, &descriptor);
            described.map_err(|error| other(&error))?;
        }
        self.describe_own_outputs(&mut psbt)?;
        Ok(psbt)
    }
}
