//! Fast derivation of an account's first addresses, without its descriptor.

use bdk_wallet::bitcoin::{
    CompressedPublicKey, ScriptBuf,
    bip32::{ChildNumber, Xpub},
};

use super::{AccountKeys, ScriptKind};

impl AccountKeys {
    /// Returns the output scripts of the first receiving addresses.
    pub fn first_scripts(&self, count: u32) -> Vec<ScriptBuf> {
        let receiving = [ChildNumber::Normal { index: 0 }];
        let Ok(chain) = self.account.derive_priv(&self.secp, &receiving) else {
            return Vec::new();
        };
        let chain = Xpub::from_priv(&self.secp, &chain);
        let indices = (0..count).map(|index| [ChildNumber::Normal { index }]);
        // A number without a key, one of 2^127, has no address in any wallet.
        let keys = indices.filter_map(|index| chain.derive_pub(&self.secp, &index).ok());
        keys.map(|key| self.script_of(&key)).collect()
    }

    fn script_of(&self, key: &Xpub) -> ScriptBuf {
        let key = CompressedPublicKey(key.public_key);
        match self.kind {
            ScriptKind::Wpkh => ScriptBuf::new_p2wpkh(&key.wpubkey_hash()),
            ScriptKind::Tr => ScriptBuf::new_p2tr(&self.secp, key.0.into(), None),
            ScriptKind::ShWpkh => {
                ScriptBuf::new_p2sh(&ScriptBuf::new_p2wpkh(&key.wpubkey_hash()).script_hash())
            }
            ScriptKind::Pkh => ScriptBuf::new_p2pkh(&key.pubkey_hash()),
            // No account of one key is of this kind.
            ScriptKind::Wsh | ScriptKind::ShWsh => ScriptBuf::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use bdk_wallet::KeychainKind;

    use super::*;

    #[test]
    fn the_first_scripts_are_those_of_the_descriptor() {
        for kind in ScriptKind::ALL {
            let keys = AccountKeys::from_seed(&[3; 32], kind, 4).expect("keys");
            let descriptors = keys.descriptors();
            let at = |index| descriptors.script_at(KeychainKind::External, index);
            let expected: Result<Vec<_>, _> = (0..3).map(at).collect();
            assert_eq!(Ok(keys.first_scripts(3)), expected, "{kind}");
        }
    }
}
