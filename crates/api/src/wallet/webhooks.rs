//! The webhooks of a wallet, as clients read them.

use serde::Deserialize;

/// A subscription to all payments of a wallet.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct WalletWebhook {
    /// Its id.
    pub id: i64,
    /// Where messages are posted.
    pub url: String,
    /// The confirmations of a payment that are reported.
    pub confirmations: u32,
    /// The messages that wait for delivery.
    pub pending: u64,
    /// The signing secret, only in the response that generated it.
    pub secret: Option<String>,
}

/// A wallet's webhooks: `GET /v1/wallets/{name}/webhooks`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct WalletWebhookPage {
    /// The webhooks.
    pub items: Vec<WalletWebhook>,
}
