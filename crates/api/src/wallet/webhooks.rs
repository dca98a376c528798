//! The webhooks of a wallet.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A subscription to the events of a wallet.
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
    /// The confirmations that the topic `payment` reports; 6 by default.
    #[schema(minimum = 1, maximum = 100)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmations: Option<u32>,
    /// The events that are posted. An application that keeps accounts takes `deposit`, `withdrawal` and `payout`; `payment` reports
    /// single transactions.
    // Without it, the request is refused with that advice.
    #[serde(default)]
    #[schema(required, min_items = 1, max_items = 4)]
    pub topics: Vec<String>,
}

impl AddWalletWebhook {
    /// Subscribes a URL to some topics.
    #[must_use]
    pub fn new(url: &str, topics: &[&str]) -> Self {
        Self {
            url: url.to_owned(),
            topics: topics.iter().map(|&it| it.to_owned()).collect(),
            ..Self::default()
        }
    }
}
