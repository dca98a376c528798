//! Double spends for the tests of a network that runs the service in its own process. No route offers them.

use synod_wallet_core::bitcoin::{Amount, ScriptBuf, Transaction};

use super::{OpenWallet, WalletsError};

impl OpenWallet {
    /// Signs a transaction that spends the coins of `original` to a script, by default back to the wallet.
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys; when the coins do not cover the fee.
    pub async fn sign_double_spend(
        &self,
        original: &Transaction,
        to: Option<ScriptBuf>,
        fee: Amount,
    ) -> Result<Transaction, WalletsError> {
        let keys = self.keys()?;
        let signed = self.hot.sign_double_spend(keys.as_ref(), original, to, fee);
        Ok(signed.await?)
    }
}
