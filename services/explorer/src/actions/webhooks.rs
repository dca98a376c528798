//! Lists, adds and removes webhooks.

use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};
use synod_api::problem::code;
use synod_explorer_index::snapshot::SnapshotError;
use synod_explorer_index::store::{StoreError, Subscription, Tip, WebhookFormat};
use synod_primitives::BlockHash;
use synod_service::ApiError;
use synod_webhooks::{
    Attempt, Outbox, check_confirmations, check_signing_secret, check_url, generate_secret,
    not_found,
};
use utoipa::ToSchema;

use super::Actions;
use super::outbox::IndexOutbox;
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

const MAX_WEBHOOKS: u32 = 100;

/// Characters of a secret.
const MAX_SECRET: usize = 200;

synod_service::problems! {
    /// Why a webhook is not changed.
    WebhookProblem {
        /// There is no such webhook
        NotFound = 404 => code::NOT_FOUND,
        /// The URL, the address, the secret or the number of confirmations cannot be used, or there are too many webhooks
        BadWebhook = 422 => "bad-webhook",
    }
}

/// A subscription.
#[derive(Serialize, ToSchema)]
#[schema(as = Webhook)]
pub(crate) struct WebhookBody {
    /// Its id.
    pub(crate) id: i64,
    /// Where messages are posted.
    pub(crate) url: String,
    /// The address whose payments are reported; empty for blocks.
    pub(crate) address: String,
    /// The format of its messages.
    format: WebhookFormat,
    /// Confirmations of a payment that are reported.
    confirmations: u32,
    /// Messages that wait for delivery.
    pub(crate) pending: i64,
    /// The signing secret, only in the response that generated it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) secret: Option<String>,
}

/// A new subscription.
#[derive(Default, Deserialize, ToSchema)]
#[schema(as = AddWebhook, examples(json!({"url": "http://localhost:3000/hook", "format": "events"})))]
#[serde(deny_unknown_fields)]
pub(crate) struct AddBody {
    /// Where messages are posted, beginning with `http://` or `https://`.
    pub(crate) url: String,
    /// An address whose payments are reported; without it blocks are.
    #[serde(default)]
    pub(crate) address: String,
    /// The signing secret: `whsec_` and 24 to 64 bytes in base64. Without one, it is generated. With the format
    /// `mempool`, any other text is sent in the header `x-synod-secret`.
    #[serde(default)]
    pub(crate) secret: String,
    /// The format of messages; `mempool` by default.
    #[serde(default)]
    pub(crate) format: WebhookFormat,
    /// With the format `events` and an address, the confirmations of a payment that are reported; 6 by default.
    #[schema(minimum = 1, maximum = 100)]
    pub(crate) confirmations: Option<u32>,
}

impl WebhookBody {
    pub(crate) fn new(id: i64, subscription: Subscription, pending: i64) -> Self {
        Self {
            id,
            url: synod_service::redact_passwords(&subscription.url),
            address: subscription.subject,
            format: subscription.format,
            confirmations: subscription.confirmations,
            pending,
            secret: None,
        }
    }
}

impl AddBody {
    /// Returns whether `secret` is meant to sign. Security: such a secret never goes into a header.
    fn has_signing_secret(&self) -> bool {
        match self.format {
            WebhookFormat::Events => !self.secret.is_empty(),
            WebhookFormat::Mempool => self.secret.starts_with("whsec_"),
        }
    }

    /// `generated` is the signing secret if the request has none.
    fn validate(self, generated: Option<String>) -> Result<Subscription, ApiError> {
        let bad = |field: &str, detail: &str| {
            WebhookProblem::BadWebhook
                .error(detail)
                .with("field", field)
        };
        check_url(&self.url).map_err(|detail| bad("url", detail))?;
        if !self.address.is_empty() && parse::address(&self.address).is_err() {
            return Err(bad("address", "The address is not valid on this chain."));
        }
        if self.secret.len() > MAX_SECRET || !self.secret.bytes().all(|it| it.is_ascii_graphic()) {
            let detail = "A secret must be at most 200 printable ASCII characters, without spaces.";
            return Err(bad("secret", detail));
        }
        let (signing_secret, header_secret) = match generated {
            Some(generated) => (generated, self.secret),
            None => (self.secret, String::new()),
        };
        check_signing_secret(&signing_secret).map_err(|detail| bad("secret", detail))?;
        let has_events = self.format == WebhookFormat::Events;
        let (secret, mempool_signing_secret) = match has_events {
            true => (signing_secret, String::new()),
            false => (header_secret, signing_secret),
        };
        let confirmations = match (self.confirmations, has_events && !self.address.is_empty()) {
            (None, false) => 1,
            (requested, true) => {
                check_confirmations(requested).map_err(|detail| bad("confirmations", detail))?
            }
            (Some(_), false) => {
                let detail = "`confirmations` needs an address and the format `events`.";
                return Err(bad("confirmations", detail));
            }
        };
        Ok(Subscription {
            url: self.url,
            subject: self.address,
            secret,
            mempool_signing_secret,
            format: self.format,
            confirmations,
        })
    }
}

/// A webhook as its lists show it.
pub(crate) struct ListedWebhook {
    pub(crate) body: WebhookBody,
    /// The last attempt to post its oldest pending message, which has failed.
    pub(crate) failure: Option<Attempt>,
}

impl Actions {
    pub(crate) async fn webhooks(&self) -> Result<Vec<ListedWebhook>, StoreError> {
        let (mut reader, mut listed) = (self.explorer.store.begin().await?, Vec::new());
        for webhook in reader.webhooks().await? {
            let (id, pending) = (webhook.id, webhook.pending());
            let oldest = match pending {
                0 => None,
                _ => reader
                    .webhook_messages(id, webhook.finished + 2, 1)
                    .await?
                    .pop(),
            };
            listed.push(ListedWebhook {
                body: WebhookBody::new(id, webhook.subscription, pending),
                failure: oldest.and_then(|message| message.last_attempt),
            });
        }
        Ok(listed)
    }

    pub(crate) async fn add_webhook(&self, asked: AddBody) -> Result<WebhookBody, ApiError> {
        add(&self.explorer, asked).await
    }

    pub(crate) async fn remove_webhook(&self, id: i64) -> Result<(), ApiError> {
        let removed = self.explorer.records.remove_webhook(id).await;
        removed
            .map_err(Refusal::from)?
            .then_some(())
            .ok_or_else(|| not_found(id))
    }

    /// Returns the messages of a webhook.
    pub(crate) fn outbox(&self, id: i64) -> impl Outbox + use<> {
        IndexOutbox {
            explorer: Explorer::clone(&self.explorer),
            id,
        }
    }
}

/// Adds a webhook that reports the mempool and every block after the present tip.
async fn add(explorer: &Explorer, asked: AddBody) -> Result<WebhookBody, ApiError> {
    let bad = |detail: &str| WebhookProblem::BadWebhook.error(detail);
    let generated = (!asked.has_signing_secret()).then(generate_secret);
    let generated = generated.transpose().map_err(ApiError::internal)?;
    let subscription = asked.validate(generated.clone())?;
    let current = explorer
        .snapshot()
        .await
        .map(|snapshot| (snapshot.tip, Some(snapshot.state)));
    let (tip, state) = match current {
        Err(SnapshotError::Empty) => (
            Tip {
                height: 0,
                hash: BlockHash::ZERO,
            },
            None,
        ),
        current => current.map_err(Refusal::from)?,
    };
    explorer.may_gain_webhooks.store(true, Ordering::Relaxed);
    let added = explorer
        .records
        .add_webhook(subscription.clone(), tip, MAX_WEBHOOKS);
    let id = added.await.map_err(Refusal::from)?;
    let id = id.ok_or_else(|| bad("The limit of 100 webhooks is reached; remove one first."))?;
    if let Some(state) = state {
        explorer.webhook_positions.set(id, 0, state);
    }
    Ok(WebhookBody {
        secret: generated,
        ..WebhookBody::new(id, subscription, 0)
    })
}
