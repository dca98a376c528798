//! The tokens of a wallet, stored as hashes in `NAME.tokens.json`.
//!
//! The file is renamed and deleted with the wallet. It is separate from the database so that a wrong token opens no wallet,
//! and so that a backup has no token. The database lists the valid ones, so that an older file revives none. Every access holds the registry's lock, which orders it with
//! renames, deletions and revocations.

pub(super) mod creation;

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use synod_api::wallet::{CreateWalletToken, TokenLimits, TokenName, TokenScope, WalletToken};
use synod_service::{ApiError, Shutdown, Token};
use synod_wallet_core::{
    bitcoin::hashes::{Hash as _, HashEngine as _, Hmac, HmacEngine, sha256},
    keystore::{PrivateFileError, read_private_file, replace_private_file},
};
use synod_wallet_hot::{
    hot::{HotError, HotWallet},
    marker::Marker,
    request::Caller,
    store::Store,
};
use synod_wallet_offline::home::{TOKENS_ENDING, WalletName};

use super::{Wallets, WalletsError, registry::Registry};
use crate::{error::of_hot, idempotency::key_taken, problems::TokenProblem};

/// Distinguishes wallet tokens from the operator's, also for secret scanners.
pub(crate) const PREFIX: &str = "synod_wallet_";
/// The most tokens of one wallet.
const MAX_TOKENS: usize = 100;
/// The most secrets that repeated requests add to a token; then the oldest of those ends.
const MAX_REISSUED: usize = 10;
const MAX_FILE_BYTES: u64 = 4 << 20;
/// How many hex digits of a token's hash are its id.
const ID_DIGITS: usize = 16;

#[derive(Serialize, Deserialize)]
struct TokenFile {
    /// The checksum of the wallet's descriptors. A file left behind by a manual deletion grants nothing on another wallet.
    wallet: String,
    tokens: Vec<StoredToken>,
    /// A hash of the idempotency key and the request that created the wallet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    creation: Option<String>,
    /// Whether the payouts of every removed token are held, or were kept on purpose. Files of 0.9.0 lack it.
    #[serde(default)]
    has_held_revoked: bool,
}

#[derive(Serialize, Deserialize)]
struct StoredToken {
    sha256: String,
    scope: TokenScope,
    label: Option<String>,
    created_at: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    limits: Option<TokenLimits>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    request_id: Option<String>,
    /// The random input of the secret, if the request has an idempotency key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    salt: Option<String>,
    /// The hashes of the secrets that repeats with another operator's token got.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    reissued: Vec<String>,
}

impl Default for TokenFile {
    fn default() -> Self {
        Self {
            wallet: String::new(),
            tokens: Vec::new(),
            creation: None,
            has_held_revoked: true,
        }
    }
}

impl TokenFile {
    /// Adds a token, or its secret to the token that its request has created before.
    fn add(&mut self, new: StoredToken) -> Result<WalletToken, ApiError> {
        let is_repeated = |token: &&mut StoredToken| {
            new.request_id.is_some() && token.request_id == new.request_id
        };
        if let Some(token) = self.tokens.iter_mut().find(is_repeated) {
            if token.scope != new.scope || token.label != new.label || token.limits != new.limits {
                return Err(key_taken());
            }
            if !token.has_hash(&new.sha256) {
                token.reissued.insert(0, new.sha256);
                token.reissued.truncate(MAX_REISSUED);
            }
            return Ok(token.body());
        }
        if self.tokens.len() >= MAX_TOKENS {
            let detail = format!("A wallet has at most {MAX_TOKENS} tokens; revoke one first.");
            return Err(TokenProblem::TooMany.error(detail));
        }
        let body = new.body();
        self.tokens.push(new);
        Ok(body)
    }
}

impl StoredToken {
    fn has_hash(&self, hash: &str) -> bool {
        self.sha256 == hash || self.reissued.iter().any(|it| it == hash)
    }

    fn id(&self) -> String {
        self.sha256.chars().take(ID_DIGITS).collect()
    }

    fn body(&self) -> WalletToken {
        let mut body = WalletToken::new(self.id(), self.scope, self.label.clone(), self.created_at);
        body.limits.clone_from(&self.limits);
        body
    }
}

/// What a valid token permits.
pub(crate) struct Grant {
    pub(crate) caller: Caller,
    pub(crate) scope: TokenScope,
    /// Fires when the token is revoked, or the wallet gives up its name.
    pub(crate) ended: Shutdown,
}

impl Wallets {
    /// Creates a token; the result is the only place that has its secret.
    ///
    /// Security: the secret is derived from the operator's `credentials`, so a repeat gets it again although the file lacks it.
    pub(crate) async fn create_token(
        &self,
        name: &str,
        wanted: CreateWalletToken,
        request_id: Option<String>,
        credentials: &[u8],
    ) -> Result<WalletToken, ApiError> {
        let registry = self.registry.lock().await;
        let mut file = self.current_tokens(&registry, name)?;
        let random = Token::generate().map_err(ApiError::internal)?;
        let earlier = file
            .tokens
            .iter()
            .find(|token| token.request_id == request_id);
        let salt: String = earlier
            .and_then(|token| token.salt.clone())
            .unwrap_or_else(|| random.reveal().to_owned());
        let mut engine = HmacEngine::<sha256::Hash>::new(credentials);
        engine.input(salt.as_bytes());
        let secret = format!("{PREFIX}{}", Hmac::<sha256::Hash>::from_engine(engine));
        let mut body = file.add(StoredToken {
            sha256: hash(secret.as_bytes()),
            scope: wanted.scope,
            label: wanted.label,
            limits: wanted.limits,
            created_at: self.clock.now().network,
            salt: request_id.is_some().then_some(salt),
            request_id,
            reissued: Vec::new(),
        })?;
        body.token = Some(secret);
        self.write_tokens(name, &file)?;
        Ok(body)
    }

    /// Lists a wallet's tokens, oldest first.
    pub(crate) async fn tokens(&self, name: &str) -> Result<Vec<WalletToken>, ApiError> {
        let registry = self.registry.lock().await;
        let file = self.current_tokens(&registry, name)?;
        Ok(file.tokens.iter().map(StoredToken::body).collect())
    }

    /// Revokes a token, ends its running requests and, unless it `keeps_payouts`, holds its queued payouts.
    ///
    /// Correctness: the database comes first, so that a failed or interrupted revocation can be repeated.
    pub(crate) async fn revoke_token(
        &self,
        name: &str,
        id: &str,
        keeps_payouts: bool,
    ) -> Result<(), ApiError> {
        if keeps_payouts {
            let wallet = self.find(name).await?;
            self.hold_earlier_revoked(&wallet.hot).await?;
        }
        let tokens = self.tokens(name).await?;
        let scope = tokens.iter().find(|it| it.id == id).map(|it| it.scope);
        if scope.is_some_and(|it| it != TokenScope::Read) {
            let wallet = self.find(name).await?;
            if !keeps_payouts && scope == Some(TokenScope::Spend) {
                wallet.hot.payouts().hold_token(id).await.map_err(of_hot)?;
            }
            wallet
                .hot
                .permits()
                .revoke_token(id)
                .await
                .map_err(of_hot)?;
        }
        self.remove_token(name, id).await
    }

    /// Lets a wallet from before the list of valid tokens take over those of its file.
    pub(super) async fn adopt_tokens(&self, hot: &HotWallet) -> Result<(), HotError> {
        // A damaged file must not keep the wallet closed. Every request with a token reports it.
        match token_names(self.home.dir(), hot.name(), &hot.descriptors().checksum()) {
            Ok(tokens) => hot.permits().adopt_tokens(&tokens).await,
            Err(_) => Ok(()),
        }
    }

    /// Holds the payouts of the tokens that a release has revoked without holding them. It acts once for each token file.
    pub(crate) async fn hold_earlier_revoked(&self, hot: &HotWallet) -> Result<(), ApiError> {
        // A damaged file must not stop the queue. Every request with a token reports it.
        if self
            .read_tokens(hot.name())
            .ok()
            .is_none_or(|it| it.has_held_revoked)
        {
            return Ok(());
        }
        let registry = self.registry.lock().await;
        let mut file = self.current_tokens(&registry, hot.name())?;
        if file.has_held_revoked {
            return Ok(());
        }
        let valid = Vec::from_iter(file.tokens.iter().map(StoredToken::id));
        let held = hot.payouts().hold_tokens_except(&valid);
        held.await.map_err(of_hot)?;
        file.has_held_revoked = true;
        self.write_tokens(hot.name(), &file)
    }

    async fn remove_token(&self, name: &str, id: &str) -> Result<(), ApiError> {
        let mut registry = self.registry.lock().await;
        let mut file = self.current_tokens(&registry, name)?;
        let Some(index) = file.tokens.iter().position(|token| token.id() == id) else {
            return Err(TokenProblem::NotFound.error("The wallet has no token with this id."));
        };
        file.tokens.remove(index);
        self.write_tokens(name, &file)?;
        if let Some(ended) = registry
            .grants
            .get_mut(name)
            .and_then(|grants| grants.remove(id))
        {
            ended.begin();
        }
        Ok(())
    }

    /// Looks up a bearer token; `None` unless the wallet exists and the token is one of its own.
    pub(crate) async fn authenticate(
        &self,
        name: &str,
        secret: &[u8],
    ) -> Result<Option<Grant>, ApiError> {
        if WalletName::parse(name).is_err() {
            return Ok(None);
        }
        let sent = hash(secret);
        let mut registry = self.registry.lock().await;
        let file = self.read_tokens(name)?;
        // Security: timing could reveal only a hash, and a token has 256 random bits.
        let Some(token) = file.tokens.iter().find(|token| token.has_hash(&sent)) else {
            return Ok(None);
        };
        match self.checksum(&registry, name) {
            Ok(checksum) if checksum == file.wallet => {}
            Ok(_) | Err(WalletsError::NotFound(_)) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        let grants = registry.grants.entry(name.to_owned()).or_default();
        Ok(Some(Grant {
            caller: Caller::Token {
                name: TokenName::new(token.id(), token.label.clone()),
                limits: token.limits.clone(),
            },
            scope: token.scope,
            ended: grants.entry(token.id()).or_default().clone(),
        }))
    }

    fn checksum(&self, registry: &Registry, name: &str) -> Result<String, WalletsError> {
        Ok(match registry.open.get(name) {
            Some(entry) => entry.wallet.checksum.clone(),
            None => self.read_access(registry, name)?.descriptors.checksum(),
        })
    }

    /// Reads the tokens of the wallet that has this name now.
    fn current_tokens(&self, registry: &Registry, name: &str) -> Result<TokenFile, ApiError> {
        let wallet = self.checksum(registry, name)?;
        let file = self.read_tokens(name)?;
        let tokens = if file.wallet == wallet {
            file.tokens
        } else {
            Vec::new()
        };
        Ok(TokenFile {
            wallet,
            tokens,
            creation: file.creation,
            has_held_revoked: file.has_held_revoked,
        })
    }

    fn read_tokens(&self, name: &str) -> Result<TokenFile, ApiError> {
        read_file(&self.tokens_path(name)).map_err(ApiError::internal)
    }

    /// Correctness: this blocks. On another thread the write could outlast a dropped request's lock, and undo a revocation.
    fn write_tokens(&self, name: &str, file: &TokenFile) -> Result<(), ApiError> {
        let bytes = serde_json::to_vec_pretty(file).map_err(ApiError::internal)?;
        replace_private_file(&self.tokens_path(name), &bytes).map_err(ApiError::internal)?;
        // An earlier copy of the directory would bring a revoked token back.
        Marker::of(&Store::path(self.home.dir(), name)).renew();
        Ok(())
    }

    fn tokens_path(&self, name: &str) -> PathBuf {
        self.home.dir().join(format!("{name}{TOKENS_ENDING}"))
    }
}

/// Lists the tokens of the wallet with this name and checksum of its descriptors, without a service.
///
/// # Errors
/// With a message, when their file cannot be read.
pub fn token_names(directory: &Path, name: &str, checksum: &str) -> Result<Vec<TokenName>, String> {
    let file = read_file(&directory.join(format!("{name}{TOKENS_ENDING}")))?;
    let tokens = file.tokens.iter().filter(|_| file.wallet == checksum);
    Ok(tokens
        .map(|it| TokenName::new(it.id(), it.label.clone()))
        .collect())
}

/// Returns the ids of a wallet's valid tokens, unless the payouts of all other tokens have been dealt with. It needs no service.
///
/// A damaged file gives `None`, as it must not stop the queue.
pub fn valid_tokens_if_unheld(directory: &Path, hot: &HotWallet) -> Option<Vec<String>> {
    let file = read_file(&directory.join(format!("{}{TOKENS_ENDING}", hot.name()))).ok()?;
    let is_own = file.wallet == hot.descriptors().checksum();
    let valid = file.tokens.iter().filter(|_| is_own).map(StoredToken::id);
    (!file.has_held_revoked).then(|| valid.collect())
}

fn read_file(path: &Path) -> Result<TokenFile, String> {
    match read_private_file(path, MAX_FILE_BYTES) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| {
            format!(
                "{} is damaged ({error}); delete it and create new tokens",
                path.display()
            )
        }),
        Err(PrivateFileError::NotFound(_)) => Ok(TokenFile::default()),
        Err(error) => Err(error.to_string()),
    }
}

fn hash(secret: &[u8]) -> String {
    sha256::Hash::hash(secret).to_string()
}
