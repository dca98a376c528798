//! Signing messages with the keys of a service's wallets.

use synod_wallet_core::{
    bitcoin::Script,
    message::{check_or_find_position, sign},
    psbt::KeychainPosition,
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{OpenWallet, WalletsError};

/// Indices of each keychain that are looked through for an address that the wallet has not issued.
const SEARCHED: u32 = 10_000;

impl OpenWallet {
    /// Signs a text as the owner of one of the wallet's addresses.
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys; when the address is not this wallet's, or the text is too long.
    pub fn sign_message(
        &self,
        script: &Script,
        known: Option<KeychainPosition>,
        text: &str,
    ) -> Result<String, WalletsError> {
        let keys = self.keys()?;
        let place = check_or_find_position(self.hot.descriptors(), script, known, SEARCHED)
            .ok_or_else(|| {
                let message = "the address does not belong to this wallet";
                Failure::new(Exit::NotFound, "address-not-found", message)
            })?;
        Ok(sign(text.as_bytes(), place, &keys).map_err(Failure::from)?)
    }
}
