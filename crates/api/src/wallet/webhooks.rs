//! The webhooks of a wallet.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A subscription to all payments of a wallet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WalletWebhook {
    /// Its id.
    pub id: i64,
    /// Where messages are posted.
    pub url: String,
    /// The confirmations of a payment that are reported.
    pub confirmations: u32,
    /// The kinds of objects whose events are posted.
    #[serde(default)]
    #[schema(required)]
    pub topics: Vec<String>,
    /// The messages that wait for delivery.
    pub pending: u64,
    /// The signing secret, only in the response that generated it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

/// A wallet's webhooks: `GET /v1/wallets/{name}/webhooks`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct WalletWebhookPage {
    /// The webhooks.
    pub items: Vec<WalletWebhook>,
}

impl WalletWebhookPage {
    /// Lists webhooks.
    #[must_use]
    pub fn new(items: Vec<WalletWebhook>) -> Self {
        Self { items }
    }
}

/// A new subscription.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct AddWalletWebhook {
    /// Where messages are posted, beginning with `http://` or `https://`.
    pub url: String,
    /// The signing secret: `whsec_` and 24 to 64 bytes in base64; it is generated if left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// The confirmations of a payment that are reported; 6 by default.
    #[schema(minimum = 1, maximum = 100)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmations: Option<u32>,
    /// The events that are posted: any of `payment`, `deposit`, `withdrawal` and `payout`; only `payment` by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
}

impl AddWalletWebhook {
    /// Subscribes a URL to the wallet's payments.
    #[must_use]
    pub fn new(url: &str) -> Self {
        Self {
            url: url.to_owned(),
            ..Self::default()
        }
    }
}
