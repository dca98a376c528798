//! The idempotency key of a wallet's creation or restore. It is stored before the wallet exists, so it is in the token file rather than
//! the database.

use serde_json::json;
use synod_api::wallet::CreateWallet;
use synod_service::ApiError;
use synod_wallet_hot::recovery::search;
use tokio::sync::OwnedMutexGuard;
use zeroize::Zeroizing;

use super::{TokenFile, hash};
use crate::wallets::{CreatedWallet, NewKeys, Wallets, WalletsError};

/// The exclusive right to create the wallet of one name.
pub(crate) struct Creation {
    /// Whether an earlier copy of the request has created it.
    pub(crate) is_repeat: bool,
    _running: OwnedMutexGuard<()>,
}

/// The exclusive right to restore a wallet under one name.
pub(crate) struct Restoration {
    /// The token file that records the key; `None` if an earlier copy of the request has restored the wallet.
    pub(crate) token_file: Option<Vec<u8>>,
    _running: OwnedMutexGuard<()>,
}

impl Wallets {
    /// Looks up the key of a request to restore the backup with this head.
    pub(crate) async fn begin_restoration(
        &self,
        name: &str,
        head: &[u8],
        key: &str,
    ) -> Result<Restoration, ApiError> {
        let running = self.name_locks.lock(&format!("{name}/creation")).await;
        let file = TokenFile {
            creation: Some(hash(json!([key, hash(head)]).to_string().as_bytes())),
            ..TokenFile::default()
        };
        let free = self.free_name(name).await;
        let _registry = self.registry.lock().await;
        let token_file = match free {
            Ok(_) => Some(json!(file).to_string().into_bytes()),
            Err(WalletsError::NameTaken(_))
                if self.read_tokens(name)?.creation == file.creation =>
            {
                None
            }
            Err(error) => return Err(error.into()),
        };
        Ok(Restoration {
            token_file,
            _running: running,
        })
    }

    /// Stores the key of a request for a new wallet; fails if another request has taken the name.
    pub(crate) async fn begin_creation(
        &self,
        request: &CreateWallet,
        key: &str,
    ) -> Result<Creation, ApiError> {
        let name = &request.name;
        let running = self.name_locks.lock(&format!("{name}/creation")).await;
        // Security: a fast hash of a secret would allow guessing it. The keystore verifies the secrets of a repeat.
        let mut public = json!(request);
        for secret in ["passphrase", "seed_words", "bip39_passphrase"] {
            public[secret] = public[secret].is_string().into();
        }
        let creation = Some(hash(json!([key, public]).to_string().as_bytes()));
        let free = self.free_name(name).await;
        let _registry = self.registry.lock().await;
        let is_repeat = match free {
            Ok(_) => {
                self.write_tokens(
                    name,
                    &TokenFile {
                        creation,
                        ..TokenFile::default()
                    },
                )?;
                false
            }
            Err(WalletsError::NameTaken(_)) if self.read_tokens(name)?.creation == creation => true,
            Err(error) => return Err(error.into()),
        };
        Ok(Creation {
            is_repeat,
            _running: running,
        })
    }

    /// Removes the key of a request that has failed, unless it has created its wallet nevertheless.
    pub(crate) async fn abort_creation(&self, name: &str, error: &ApiError) {
        let _registry = self.registry.lock().await;
        if (self.locate(name).is_err() || error.problem().code == "wallet-exists")
            && let Err(error) = std::fs::remove_file(self.tokens_path(name))
        {
            tracing::warn!(wallet = name, %error, "the key of a failed creation was not removed");
        }
    }

    /// Returns the result of [`Self::create_from`] again, and completes its scan; `None` if the wallet has another seed.
    pub(crate) async fn repeat_creation(
        &self,
        name: &str,
        passphrase: Zeroizing<String>,
        new: NewKeys,
    ) -> Result<Option<CreatedWallet>, WalletsError> {
        let words = self
            .open_keystore(name, passphrase.clone())
            .await?
            .payload()
            .seed_words()?;
        if new
            .words
            .as_ref()
            .is_some_and(|given| given.seed() != words.seed())
        {
            return Ok(None);
        }
        let mut created = CreatedWallet {
            wallet: self.unlock(name, passphrase, None).await?,
            new_words: None,
            found: Vec::new(),
        };
        if new.words.is_none() {
            created.new_words = Some(Zeroizing::new(words.as_str().to_owned()));
            return Ok(Some(created));
        }
        if new.kind.is_none() && new.account.is_none() {
            created.found = search(&self.explorer, &words).await?.found;
        }
        created.wallet.scan_recovered(&self.explorer).await?;
        Ok(Some(created))
    }
}
