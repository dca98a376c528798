//! A webhook's queue of messages in the index.

use synod_explorer_index::clock::system_time;
use synod_explorer_index::store::{Role, StoreError, WebhookFormat};
use synod_service::ApiError;
use synod_webhooks::{Attempt, Outbox, OutboxState, Outcome, Sender, WebhookMessage};

use crate::state::Explorer;
use crate::state::refusal::Refusal;

pub(crate) fn new_sender() -> Result<Sender, ApiError> {
    Sender::new(concat!("synod-explorer/", env!("CARGO_PKG_VERSION")))
}

/// The messages of one webhook.
pub(crate) struct IndexOutbox {
    pub(crate) explorer: Explorer,
    pub(crate) id: i64,
}

impl Outbox for IndexOutbox {
    fn id(&self) -> i64 {
        self.id
    }

    fn now(&self) -> i64 {
        system_time()
    }

    async fn may_deliver(&self) -> Result<bool, ApiError> {
        self.explorer
            .records
            .set_role(Role::WebhookDelivery, true)
            .await
            .map_err(store_error)
    }

    async fn state(&self) -> Result<Option<OutboxState>, ApiError> {
        let mut reader = self.explorer.store.begin().await.map_err(store_error)?;
        let Some(webhook) = reader.webhook(self.id).await.map_err(store_error)? else {
            return Ok(None);
        };
        let subscription = webhook.subscription;
        let (signing_secret, header_secret) = match subscription.format {
            WebhookFormat::Mempool => (subscription.mempool_signing_secret, subscription.secret),
            WebhookFormat::Events => (subscription.secret, String::new()),
        };
        Ok(Some(OutboxState {
            url: subscription.url,
            signing_secret,
            header_secret,
            finished: webhook.finished,
        }))
    }

    async fn messages(&self, before: i64, limit: u32) -> Result<Vec<WebhookMessage>, ApiError> {
        let mut reader = self.explorer.store.begin().await.map_err(store_error)?;
        reader
            .webhook_messages(self.id, before, limit)
            .await
            .map_err(store_error)
    }

    async fn record(
        &self,
        message: &WebhookMessage,
        attempt: Attempt,
        outcome: Outcome,
    ) -> Result<(), ApiError> {
        self.explorer
            .records
            .record_attempt(self.id, message, attempt, outcome)
            .await
            .map_err(store_error)
    }
}

fn store_error(error: StoreError) -> ApiError {
    Refusal::from(error).into()
}
