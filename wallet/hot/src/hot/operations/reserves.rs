//! Selects the coins for a proof of reserves.

use std::collections::HashSet;

use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Amount, TxOut},
    keys::ScriptKind,
    message::{
        Reserve,
        private_reserves::{Candidate, TaprootCoin},
    },
    psbt::KeychainPosition,
    wallet::WalletError,
};

use crate::hot::{HotError, HotWallet};

impl HotWallet {
    /// Returns the confirmed coins with what is needed to sign for them.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn reserves(&self) -> Result<Vec<Reserve>, HotError> {
        let locked = self.lock_about(&[]).await?;
        let wallet = locked.wallet();
        let needs_previous = self.descriptors.kind() == ScriptKind::Pkh;
        let mut named = HashSet::new();
        let coins = wallet.coins().into_iter();
        let coins = coins.filter(|coin| coin.confirmations > 0).map(|coin| {
            let keychain = if coin.is_change {
                KeychainKind::Internal
            } else {
                KeychainKind::External
            };
            let place = KeychainPosition {
                keychain,
                index: coin.index,
            };
            let script = self.descriptors.script_at(keychain, coin.index);
            let script = script.map_err(|error| WalletError::State(error.to_string()))?;
            let txid = coin.outpoint.txid;
            let is_first = needs_previous && named.insert(txid);
            Ok(Reserve {
                outpoint: coin.outpoint,
                output: TxOut {
                    value: Amount::from_sat(coin.amount_sat),
                    script_pubkey: script,
                },
                place,
                previous: is_first.then(|| wallet.transaction(txid)).flatten(),
            })
        });
        coins.collect()
    }

    /// Marks the wallet's own among some coins, without contacting the explorer.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn candidates(&self, coins: Vec<TaprootCoin>) -> Result<Vec<Candidate>, HotError> {
        let locked = self.lock_recent().await?;
        let candidate = |coin: TaprootCoin| {
            let own = locked.wallet().key_of(&coin.script());
            let own = own.map(|(position, _)| position);
            Candidate { coin, own }
        };
        Ok(coins.into_iter().map(candidate).collect())
    }
}
