//! Building with references: a transaction carries all that were requested, or it is not built.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bdk_wallet::bitcoin::{OutPoint, Psbt, ScriptBuf, Transaction, TxOut};

use super::{BuildError, Payment, Wallet};
use crate::references::{self, Reference};

/// The references that a transaction must carry, by script.
pub(super) struct Required(BTreeMap<ScriptBuf, Reference>);

impl Required {
    pub(super) fn of_payment(payment: &Payment) -> Self {
        let recipients = payment.recipients.iter();
        let given = recipients.filter_map(|it| Some((it.reference.clone()?, &it.address)));
        Self(given.map(|(it, to)| (to.script_pubkey(), it)).collect())
    }

    pub(super) fn of_transaction(transaction: &Transaction) -> Self {
        Self(references::by_script(transaction))
    }

    pub(super) fn output(&self) -> Option<TxOut> {
        references::data_output(&self.0)
    }

    /// Refuses a transaction in which a payee would not see a reference. This reads it as the payee does, so it covers an
    /// address that is paid twice, one that also gets the change, and two that have the same hash.
    pub(super) fn check(&self, psbt: Psbt) -> Result<Psbt, BuildError> {
        let shown = references::by_script(&psbt.unsigned_tx);
        let mut required = self.0.iter();
        match required.find(|(script, it)| shown.get(*script) != Some(it)) {
            Some((script, _)) => Err(BuildError::AmbiguousReference(
                references::address(script).unwrap_or_else(|| script.to_hex_string()),
            )),
            None => Ok(psbt),
        }
    }
}

/// Refuses a transaction whose references nodes would not relay.
///
/// # Errors
/// [`BuildError::ReferencesTooLarge`].
pub fn check_data_size(unsigned: &Transaction, max_data_bytes: usize) -> Result<(), BuildError> {
    match references::data_bytes(unsigned) {
        bytes if bytes > max_data_bytes => Err(BuildError::ReferencesTooLarge {
            bytes,
            max_data_bytes,
        }),
        _ => Ok(()),
    }
}

impl Wallet {
    /// Returns the reference of an output of a known transaction.
    pub fn reference(&self, output: OutPoint) -> Option<Reference> {
        let transaction = self.graph.graph().get_tx(output.txid)?;
        references::of_output(&transaction, output.vout)
    }
}
