//! Backing up and restoring the wallets of a service.

use std::sync::Arc;

use synod_wallet_hot::recovery::scan_restored;
use synod_wallet_offline::{
    backup::Backup,
    commands::{
        backup::{Restored, left_out, restore_as},
        read_public_wallet,
    },
    home::WalletKind,
};
use zeroize::Zeroizing;

use super::{OpenWallet, Wallets, WalletsError, blocking, tokens::creation::Restoration};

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
        let (known, wallet_kind) = self.require_files(name).await?;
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
    pub(crate) async fn restore(
        &self,
        name: &str,
        file: Vec<u8>,
        passphrase: Zeroizing<String>,
        keyed: Option<&Restoration>,
    ) -> Result<(Arc<OpenWallet>, Vec<String>), WalletsError> {
        let (home, token_file) = (
            self.home.clone(),
            keyed.and_then(|it| it.token_file.clone()),
        );
        let (new, existing) = if keyed.is_some() && token_file.is_none() {
            let (known, wallet_kind) = self.locate(name)?;
            (known, Some(wallet_kind))
        } else {
            (self.free_name(name).await?, None)
        };
        // The file specifies how much memory its key derivation takes, up to 1 GiB: one at a time.
        let turn = self.attempts.lock().await;
        let restored = blocking(move || {
            let mut backup = Backup::decrypt(&file, || Ok(passphrase))?;
            if let Some(wallet_kind) = existing {
                return Ok(Restored {
                    public: read_public_wallet(&home, new, wallet_kind)?,
                    created_at: backup.created_at,
                });
            }
            if let Some(bytes) = token_file {
                backup.add_token_file(bytes);
            }
            Ok(restore_as(&home, &backup, &new)?)
        });
        let mut warnings = vec![restored.await?.age_note()];
        drop(turn);
        let wallet = self.find(name).await?;
        warnings.extend(wallet.hot().unsent().await?.iter().map(|txid| {
            format!("payment {txid} was not sent when the backup was made, and is sent now")
        }));
        wallet.hot().mark_used_elsewhere().await?;
        let scanning = wallet.begin_scan().await;
        warnings.extend(scan_restored(Some(self.explorer()), wallet.hot()).await);
        drop(scanning);
        Ok((wallet, warnings))
    }
}
