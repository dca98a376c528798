//! Tokens for one wallet: `/v1/wallets/{name}/tokens`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::AmountSat;

/// What a wallet token permits. `spend` includes `receive`, and every scope includes `read`.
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
    /// Read, and approve or reject held payouts.
    Approve,
}

impl std::fmt::Display for TokenScope {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

/// What a token may pay without approval. Amounts include its payouts' shares of the fees.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct TokenLimits {
    /// The most that one payout may cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_payment_sat: Option<AmountSat>,
    /// The most that its payouts may cost in any 24 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_day_sat: Option<AmountSat>,
    /// The only addresses that it may pay, at most 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub addresses: Option<Vec<String>>,
    /// The seconds after which a held payout is cancelled; 86400 when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold_s: Option<u32>,
}

/// A wallet token, as a request or a decision records it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct TokenName {
    /// The token's id.
    pub id: String,
    /// Its label.
    pub label: Option<String>,
}

impl TokenName {
    /// Names a token.
    #[must_use]
    pub fn new(id: String, label: Option<String>) -> Self {
        Self { id, label }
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
    /// The limits of a token with the scope `spend`, which then pays only through payouts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<TokenLimits>,
}

impl CreateWalletToken {
    /// Requests a token without a label.
    #[must_use]
    pub fn new(scope: TokenScope) -> Self {
        Self {
            scope,
            label: None,
            limits: None,
        }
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
    /// The limits of a token with the scope `spend`, which then pays only through payouts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<TokenLimits>,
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
            limits: None,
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
