//! Signs a transaction that conflicts with one of the wallet's own, for tests of double spends.

use synod_wallet_core::{
    bitcoin::{Amount, ScriptBuf, Transaction},
    psbt::{self, Context, Overrides, Signer},
};

use crate::hot::{HotError, HotWallet};

impl HotWallet {
    /// Returns whether a transaction spends a coin of this wallet.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn funds(&self, transaction: &Transaction) -> Result<bool, HotError> {
        Ok(self.lock().await?.wallet().funds(transaction))
    }

    /// Signs a transaction that spends the same coins to a script, by default to a new address of the wallet. It is
    /// neither stored nor sent: the wallet learns of it from the network.
    pub async fn sign_double_spend(
        &self,
        keys: &impl Signer,
        original: &Transaction,
        to: Option<ScriptBuf>,
        fee: Amount,
    ) -> Result<Transaction, HotError> {
        let to = match to {
            Some(to) => to,
            None => self.new_address().await?.address.script_pubkey(),
        };
        let locked = self.lock().await?;
        let wallet = locked.wallet();
        let context = Context {
            descriptors: Some(&self.descriptors),
            signed: &[],
            revealed: wallet.revealed(),
        };
        let review = psbt::review(wallet.build_double_spend(original, to, fee)?, context);
        self.expect_signature(&review.psbt().unsigned_tx).await?;
        let permitted = review.permit(Overrides {
            high_fee: true,
            ..Overrides::default()
        })?;
        Ok(psbt::finalize(keys.sign(permitted)?.psbt)?.1)
    }
}
