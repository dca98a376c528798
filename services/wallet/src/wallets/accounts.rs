//! Brings a wallet's deposits, withdrawals and account events up to date, and queues those for its webhooks.

use futures_util::future::BoxFuture;
use serde_json::json;
use synod_service::ApiError;
use synod_wallet_hot::{
    explorer::Explorer, finality::Finality, hot::Accounts, reads, store::Webhook,
};
use synod_webhooks::{Batch, MAX_PENDING};

use super::OpenWallet;
use crate::{bodies::PAGE, error::of_hot, webhooks::store_error};

impl OpenWallet {
    /// Syncs the wallet, and records the events of all that has happened.
    pub(crate) fn accounts<'a>(
        &'a self,
        explorer: &'a Explorer,
    ) -> BoxFuture<'a, Result<Accounts<'a>, ApiError>> {
        Box::pin(async move {
            loop {
                if let (accounts, true) = self.advance_accounts(explorer).await? {
                    return Ok(accounts);
                }
            }
        })
    }

    /// As [`Self::accounts`], but records only the next part of a long history. Returns whether that was all.
    pub(crate) fn advance_accounts<'a>(
        &'a self,
        explorer: &'a Explorer,
    ) -> BoxFuture<'a, Result<(Accounts<'a>, bool), ApiError>> {
        Box::pin(async move {
            let finality = explorer.finality().await;
            self.refresh(explorer).await?;
            self.record_accounts(explorer, finality).await
        })
    }

    /// As [`Self::advance_accounts`], without a sync.
    fn record_accounts<'a>(
        &'a self,
        explorer: &'a Explorer,
        finality: Finality,
    ) -> BoxFuture<'a, Result<(Accounts<'a>, bool), ApiError>> {
        Box::pin(async move {
            let mut index = self.account_index.lock().await;
            let accounts = Accounts::new(&self.hot, explorer, finality)
                .await
                .map_err(of_hot)?;
            if reads::is_unlocked() {
                return Ok((accounts, true));
            }
            if index.reduce_backlog(accounts).await.map_err(of_hot)? {
                return Ok((accounts, false));
            }
            index.update(accounts).await.map_err(of_hot)?;
            // Its lock orders all writes to the outboxes.
            let _reporter = self.reporter.lock().await;
            for webhook in self.account_webhooks().await? {
                self.queue_account_events(accounts, webhook).await?;
            }
            Ok((accounts, true))
        })
    }

    /// Syncs the wallet, and queues the messages of all its webhooks.
    pub(crate) async fn refresh_subscribers(&self, explorer: &Explorer) -> Result<(), ApiError> {
        if self.account_webhooks().await?.is_empty() {
            return Ok(self.refresh(explorer).await?);
        }
        self.accounts(explorer).await.map(drop)
    }

    /// Queues the messages of what the service has committed. A wallet that follows the chain needs no sync for that.
    pub(crate) async fn announce_commits(&self, explorer: &Explorer) -> Result<(), ApiError> {
        // A payment is stored before its broadcast. Waiting for that spares most payments the event `unsent`.
        self.hot.wait_for_spends().await;
        if !self.is_refreshed().await {
            return self.refresh_subscribers(explorer).await;
        }
        self.announce_changes(Some(explorer)).await;
        if self.account_webhooks().await?.is_empty() {
            return Ok(());
        }
        let finality = self.account_index.lock().await.finality();
        match finality {
            Some(finality) if self.record_accounts(explorer, finality).await?.1 => Ok(()),
            _ => self.accounts(explorer).await.map(drop),
        }
    }

    async fn account_webhooks(&self) -> Result<Vec<Webhook>, ApiError> {
        if !self.has_webhooks() {
            return Ok(Vec::new());
        }
        let mut webhooks = self.hot.webhooks().list().await.map_err(store_error)?;
        webhooks.retain(Webhook::has_account_topics);
        Ok(webhooks)
    }

    /// Queues the new events of a webhook's topics, as far as its outbox has capacity.
    async fn queue_account_events(
        &self,
        accounts: Accounts<'_>,
        mut webhook: Webhook,
    ) -> Result<(), ApiError> {
        while webhook.pending() < MAX_PENDING {
            let events = accounts
                .events(webhook.account_sequence, &[], PAGE)
                .await
                .map_err(of_hot)?;
            if events.is_empty() {
                break;
            }
            let mut batch = Batch::new(
                webhook.id,
                webhook.queued,
                self.hot.now().network.cast_signed(),
            );
            for (sequence, event) in events {
                webhook.account_sequence = sequence;
                if event
                    .kind
                    .split_once('.')
                    .is_some_and(|(topic, _)| webhook.has_topic(topic))
                {
                    let mut data = json!(event);
                    data["wallet"] = self.hot.name().into();
                    batch
                        .add_event(&event.kind, &data)
                        .map_err(ApiError::internal)?;
                }
            }
            let messages = self.use_sequences(&webhook, batch);
            self.hot
                .webhooks()
                .queue(&webhook, &[], &messages)
                .await
                .map_err(store_error)?;
            webhook.queued = webhook
                .queued
                .saturating_add_unsigned(messages.len() as u64);
            self.webhooks.queued.notify_one();
        }
        Ok(())
    }
}
