//! Backing up and restoring the wallets of a service.

use std::sync::Arc;

use synod_wallet_hot::recovery::scan_restored;
use synod_wallet_offline::{
    backup::Backup,
    commands::{
        backup::{left_out, restore_as},
        read_public_wallet,
    },
    home::WalletKind,
};
use zeroize::Zeroizing;

use super::{OpenWallet, Wallets, WalletsError, blocking};

impl Wallets {
    /// Returns a wallet's encrypted backup, and warnings about what is not in it.
    ///
    /// # Errors
    /// When there is no such wallet, or the passphrase is not that of its keystore.
    pub async fn backup(
        &self,
        name: &str,
        passphrase: Zeroizing<String>,
    ) -> Result<(Vec<u8>, Vec<String>), WalletsError> {
        let (known, wallet_kind) = self.locate(name)?;
        if wallet_kind == WalletKind::Keys {
            self.open_keystore(name, passphrase.clone()).await?;
        }
        let database = self.find(name).await?.hot().copy_database().await?;
        let home = self.home.clone();
        // Each key derivation takes 64 MiB: one at a time.
        let _turn = self.attempts.lock().await;
        blocking(move || {
            let file = Backup::collect(&home, &known, Some(database))?.encrypt(&passphrase)?;
            Ok((
                file,
                left_out(&home, &read_public_wallet(&home, known, wallet_kind)?),
            ))
        })
        .await
    }

    /// Restores a backup under a name; returns the wallet, locked, and warnings about its state.
    ///
    /// # Errors
    /// When the name is bad or taken, the file is no backup, or the passphrase is wrong.
    pub async fn restore(
        &self,
        name: &str,
        file: Vec<u8>,
        passphrase: Zeroizing<String>,
    ) -> Result<(Arc<OpenWallet>, Vec<String>), WalletsError> {
        let (home, new) = (self.home.clone(), self.free_name(name).await?);
        // The file specifies how much memory its key derivation takes, up to 1 GiB: one at a time.
        let turn = self.attempts.lock().await;
        let restored = blocking(move || {
            let backup = Backup::decrypt(&file, || Ok(passphrase))?;
            Ok(restore_as(&home, &backup, &new)?)
        });
        let mut warnings = vec![restored.await?.age_note()];
        drop(turn);
        let wallet = self.find(name).await?;
        warnings.extend(wallet.hot().unsent().await?.iter().map(|txid| {
            format!("payment {txid} was not sent when the backup was made, and is sent now")
        }));
        warnings.extend(scan_restored(Some(self.explorer()), wallet.hot()).await);
        Ok((wallet, warnings))
    }
}
