//! Backing up and restoring the wallets of a service.

use std::{
    io::{Read, Write as _},
    sync::Arc,
};

use synod_service::ApiError;
use synod_wallet_core::keystore::new_password;
use synod_wallet_hot::recovery::scan_restored;
use synod_wallet_offline::{
    backup::{Backup, BackupFile, Progress, SealedBackup},
    commands::{
        backup::{age_note, left_out},
        read_public_wallet,
    },
    home::{TOKENS_ENDING, WalletKind},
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
    ) -> Result<(BackupFile, Vec<String>), WalletsError> {
        let _copying = self.backups.lock(name).await;
        let (known, wallet_kind) = self.require_files(name).await?;
        if wallet_kind == WalletKind::Keys {
            self.open_keystore(name, passphrase.clone()).await?;
        } else {
            new_password(&passphrase)?;
        }
        let wallet = self.find(name).await?;
        let databases = wallet.hot().copy_databases(&mut logged(name)).await?;
        let home = self.home.clone();
        // Each key derivation takes 64 MiB: one at a time.
        let _turn = self.attempts.lock().await;
        blocking(move || {
            let file = Backup::collect(&home, &known, Some(databases))?.encrypt(&passphrase)?;
            Ok((
                file,
                left_out(&home, &read_public_wallet(&home, known, wallet_kind)?),
            ))
        })
        .await
    }

    /// Restores a backup under a name; returns the wallet, locked, and warnings about its state. `file` may block.
    ///
    /// # Errors
    /// When the name is bad or taken, the file is no backup, or the passphrase is wrong.
    pub(crate) async fn restore(
        &self,
        name: &str,
        file: Box<dyn Read + Send>,
        passphrase: Zeroizing<String>,
        idempotency_key: Option<&str>,
    ) -> Result<(Arc<OpenWallet>, Vec<String>), ApiError> {
        let sealed = blocking(move || Ok(SealedBackup::read(file)?)).await;
        // A name that cannot be used is reported before a file that is no backup.
        if idempotency_key.is_none() || sealed.is_err() {
            self.free_name(name).await?;
        }
        let sealed = sealed?;
        let keyed = match idempotency_key {
            Some(key) => Some(self.begin_restoration(name, sealed.head(), key).await?),
            None => None,
        };
        let backup = self.open_backup(sealed, passphrase).await?;
        let mut warnings = vec![age_note(backup.created_at)];
        let token_file = keyed.as_ref().and_then(|it| it.token_file.clone());
        let is_repeat = keyed.is_some() && token_file.is_none();
        if is_repeat {
            // The key is bound only to the head, which a damaged copy has too.
            blocking(move || Ok(backup.verify()?)).await?;
        } else {
            self.insert_backup(name, backup, token_file).await?;
        }
        let wallet = self.find(name).await?;
        if !is_repeat {
            wallet
                .hot()
                .begin_restore()
                .await
                .map_err(WalletsError::from)?;
        }
        warnings.extend(self.catch_up(&wallet).await?);
        warnings.push(format!(
            "its restore is open; GET /v1/wallets/{name}/reconciliation lists what it waits for"
        ));
        Ok((wallet, warnings))
    }

    async fn open_backup(
        &self,
        sealed: SealedBackup,
        passphrase: Zeroizing<String>,
    ) -> Result<Backup, WalletsError> {
        // The file specifies how much memory its key derivation takes, up to 1 GiB: one at a time.
        let turn = self.attempts.lock().await;
        let (secret, sealed) = blocking(move || Ok((sealed.unlock(&passphrase)?, sealed))).await?;
        // Unlocking other wallets must not wait for an upload.
        drop(turn);
        blocking(move || Ok(sealed.open(secret)?)).await
    }

    /// Writes the files of a backup, and in the same step the token file with the request's key.
    async fn insert_backup(
        &self,
        name: &str,
        backup: Backup,
        token_file: Option<Vec<u8>>,
    ) -> Result<(), WalletsError> {
        let (home, mut progress) = (self.home.clone(), logged(name));
        let files = blocking(move || {
            let mut files = backup.unpack(&home, &mut progress)?;
            if let Some(bytes) = token_file {
                let file = files.add(TOKENS_ENDING);
                let written = file.and_then(|mut it| it.write_all(&bytes).and(it.sync_all()));
                written.map_err(|error| home.broken(&error))?;
            }
            Ok(files)
        });
        let files = files.await?;
        // The name may have been taken during the upload.
        let (home, name) = (self.home.clone(), self.free_name(name).await?);
        blocking(move || Ok(home.insert(&name, files)?)).await
    }

    /// Scans for what happened after the backup, and returns warnings.
    async fn catch_up(&self, wallet: &OpenWallet) -> Result<Vec<String>, WalletsError> {
        let unsent = wallet.hot().unsent().await?;
        let mut warnings = Vec::from_iter(unsent.iter().map(|txid| {
            format!("payment {txid} was not sent when the backup was made, and is not sent until its request is repeated, or you approve it")
        }));
        wallet.hot().mark_used_elsewhere().await?;
        let _scanning = wallet.begin_scan().await;
        warnings.extend(scan_restored(Some(self.explorer()), wallet.hot()).await);
        Ok(warnings)
    }
}

fn logged(name: &str) -> Progress {
    let wallet = name.to_owned();
    Progress::new(move |progress| tracing::info!(wallet, progress, "backup or restore"))
}
