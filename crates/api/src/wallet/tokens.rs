//! Tokens for one wallet: `/v1/wallets/{name}/tokens`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a wallet token permits. Each scope includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum TokenScope {
    /// Read the wallet and its events.
    Read,
    /// Also generate receiving addresses.
    Receive,
    /// Also make payments and payouts.
    Spend,
}

impl std::fmt::Display for TokenScope {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

/// The request of `POST /v1/wallets/{name}/tokens`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CreateWalletToken {
    /// What the token permits.
    pub scope: TokenScope,
    /// A note on who holds it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
}

impl CreateWalletToken {
    /// Requests a token without a label.
    #[must_use]
    pub fn new(scope: TokenScope) -> Self {
        Self { scope, label: None }
    }
}

/// A token for one wallet.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WalletToken {
    /// Identifies the token when it is revoked; not a secret.
    pub id: String,
    /// What the token permits.
    pub scope: TokenScope,
    /// A note on who holds it.
    pub label: Option<String>,
    /// When it was created, in Unix seconds.
    pub created_at: u64,
    /// The bearer token. Only the response that creates it has this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

impl WalletToken {
    /// Describes a token without its secret.
    #[must_use]
    pub fn new(id: String, scope: TokenScope, label: Option<String>, created_at: u64) -> Self {
        Self {
            id,
            scope,
            label,
            created_at,
            token: None,
        }
    }
}

impl std::fmt::Debug for WalletToken {
    /// Security: the secret never reaches a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WalletToken")
            .field("id", &self.id)
            .field("scope", &self.scope)
            .finish_non_exhaustive()
    }
}

/// The response of `GET /v1/wallets/{name}/tokens`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WalletTokenList {
    /// The tokens, oldest first.
    pub items: Vec<WalletToken>,
}

impl From<Vec<WalletToken>> for WalletTokenList {
    fn from(items: Vec<WalletToken>) -> Self {
        Self { items }
    }
}
