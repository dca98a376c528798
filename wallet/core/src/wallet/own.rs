//! Determines whether the subject of a label belongs to the wallet.

use bdk_wallet::bitcoin::{
    Address, OutPoint, Psbt, PublicKey, ScriptBuf, TxOut, Txid, XOnlyPublicKey,
    address::NetworkUnchecked, key::Secp256k1,
};
use bdk_wallet::miniscript::psbt::PsbtExt as _;

use super::{BuildError, Wallet};
use crate::{NETWORK, labels::LabelKind};

impl Wallet {
    /// Returns whether a reference of BIP329 names something of this wallet, as far as its addresses are derived.
    pub fn has_reference(&self, kind: LabelKind, reference: &str) -> bool {
        match kind {
            LabelKind::Tx => reference
                .parse()
                .is_ok_and(|txid| self.has_transaction(txid)),
            LabelKind::Addr => address_of(reference).is_some_and(|address| self.is_own(&address)),
            LabelKind::Pubkey => scripts_of(reference)
                .into_iter()
                .any(|script| self.has_script(script)),
            LabelKind::Output => reference
                .parse()
                .is_ok_and(|coin| self.has_output(coin) || self.has_paid(coin)),
            LabelKind::Input => reference.parse().is_ok_and(|input| self.spends_own(input)),
            LabelKind::Xpub => {
                !reference.is_empty() && self.descriptors.external().contains(reference)
            }
        }
    }

    /// Adds the key paths of the outputs that pay to this wallet to a PSBT, so that reviews recognize them.
    ///
    /// # Errors
    /// When the PSBT describes such an output differently.
    pub fn describe_own_outputs(&self, psbt: &mut Psbt) -> Result<(), BuildError> {
        for output in 0..psbt.unsigned_tx.output.len() {
            let script = psbt.unsigned_tx.output[output].script_pubkey.clone();
            let Some(&(keychain, index)) = self.graph.index.index_of_spk(script) else {
                continue;
            };
            let descriptor = self.descriptors.at(keychain, index);
            let descriptor = descriptor.map_err(|error| BuildError::Other(error.to_string()))?;
            let described = psbt.update_output_with_descriptor(output, &descriptor);
            described.map_err(|error| BuildError::Other(error.to_string()))?;
        }
        Ok(())
    }

    fn has_transaction(&self, txid: Txid) -> bool {
        self.graph.graph().get_tx_node(txid).is_some()
    }

    fn has_script(&self, script: ScriptBuf) -> bool {
        self.graph.index.index_of_spk(script).is_some()
    }

    /// Returns whether an output is in one of the wallet's payments.
    fn has_paid(&self, output: OutPoint) -> bool {
        let transaction = self.graph.graph().get_tx(output.txid);
        transaction.is_some_and(|it| {
            (output.vout as usize) < it.output.len() && self.spends_own_coins(&it)
        })
    }

    /// Returns whether an output, spent or not, pays one of the wallet's addresses.
    pub fn has_output(&self, coin: OutPoint) -> bool {
        self.own_output(coin).is_some()
    }

    /// Returns an output, spent or not, if it pays one of the wallet's addresses.
    pub fn own_output(&self, coin: OutPoint) -> Option<&TxOut> {
        Some(self.graph.index.txout(coin)?.1)
    }

    /// Returns whether an input, by its transaction and number, spends a coin of this wallet.
    fn spends_own(&self, input: OutPoint) -> bool {
        let number = usize::try_from(input.vout).unwrap_or(usize::MAX);
        let spending = self.graph.graph().get_tx(input.txid);
        let spent = spending.and_then(|it| Some(it.input.get(number)?.previous_output));
        spent.is_some_and(|coin| self.has_output(coin))
    }
}

fn address_of(text: &str) -> Option<Address> {
    let address = text.parse::<Address<NetworkUnchecked>>().ok()?;
    address.require_network(NETWORK).ok()
}

/// Returns the output scripts that a public key alone can have.
fn scripts_of(key: &str) -> Vec<ScriptBuf> {
    let secp = Secp256k1::verification_only();
    if let Ok(key) = key.parse::<XOnlyPublicKey>() {
        return vec![ScriptBuf::new_p2tr(&secp, key, None)];
    }
    let Ok(key) = key.parse::<PublicKey>() else {
        return Vec::new();
    };
    let mut scripts = vec![ScriptBuf::new_p2pkh(&key.pubkey_hash())];
    if let Ok(hash) = key.wpubkey_hash() {
        let witness = ScriptBuf::new_p2wpkh(&hash);
        scripts.push(ScriptBuf::new_p2sh(&witness.script_hash()));
        scripts.push(witness);
    }
    scripts.push(ScriptBuf::new_p2tr(&secp, key.inner.into(), None));
    scripts
}
