//! Adds and removes a wallet's webhooks, and queues their messages.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{Arc, atomic::Ordering},
};

use serde_json::json;
use synod_service::ApiError;
use synod_wallet_core::wallet::{Location, Observation};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{Interest, RecentWallet},
    store::{Reported, StoredResponse, Webhook},
};
use synod_webhooks::{Batch, MAX_PENDING, NewMessage, not_found};

use super::{OpenWallet, Wallets, reporter::Reporter};
use crate::{
    error::of_hot,
    problems::WebhookProblem,
    webhooks::{Depth, Transition, add_events, store_error},
};

/// The most webhooks of one wallet.
const MAX_WEBHOOKS: usize = 10;
/// The most transactions of one query.
const LOOKUP: usize = 1000;

impl Wallets {
    /// Returns the open wallets that have webhooks.
    pub(crate) async fn open_with_webhooks(&self) -> Vec<Arc<OpenWallet>> {
        let mut wallets = self.open_ones().await;
        wallets.retain(|wallet| wallet.has_webhooks());
        wallets
    }
}

impl OpenWallet {
    pub(super) fn has_webhooks(&self) -> bool {
        self.has_webhooks.load(Ordering::Relaxed)
    }

    /// Adds a webhook that reports the unconfirmed payments and all later changes.
    pub(crate) async fn add_webhook(
        &self,
        webhook: &Webhook,
        response: Option<&StoredResponse>,
        explorer: &Explorer,
    ) -> Result<(), ApiError> {
        self.refresh(explorer).await?;
        if webhook.has_account_topics() {
            // The events of the history precede the subscription.
            self.accounts(explorer).await?;
        }
        let (mut reporter, store) = (self.reporter.lock().await, self.hot.webhooks());
        if store.list().await.map_err(store_error)?.len() >= MAX_WEBHOOKS {
            let detail = format!("A wallet has at most {MAX_WEBHOOKS} webhooks; remove one first.");
            return Err(WebhookProblem::Invalid.error(detail));
        }
        reporter.watched = None;
        let everything = Interest {
            watched: None,
            settled_after: Some(0),
            has_finality: false,
        };
        let (observation, _) = self.hot.observe_changes(everything).await.map_err(of_hot)?;
        let known: Vec<_> = observation
            .transactions
            .iter()
            .filter(|observed| observed.location != Location::Mempool)
            .map(|observed| (observed.txid, Reported::baseline(observed.location)))
            .collect();
        self.has_webhooks.store(true, Ordering::Relaxed);
        self.webhooks
            .register(&self.hot, std::slice::from_ref(webhook));
        store
            .insert(webhook, &known, response)
            .await
            .map_err(store_error)?;
        drop(reporter);
        self.announce_changes(Some(explorer)).await;
        Ok(())
    }

    /// Removes a webhook with its pending messages.
    pub(crate) async fn remove_webhook(&self, id: i64) -> Result<(), ApiError> {
        let mut reporter = self.reporter.lock().await;
        reporter.reported.remove(&id);
        let is_removed = self.hot.webhooks().delete(id).await.map_err(store_error)?;
        is_removed.then_some(()).ok_or_else(|| not_found(id))
    }

    /// Returns the webhooks whose outbox is not full. A full one is compared with all
    /// payments once it has capacity again.
    pub(super) async fn load_webhooks(
        &self,
        reporter: &mut Reporter,
    ) -> Result<Vec<Webhook>, ApiError> {
        if !self.has_webhooks() {
            return Ok(Vec::new());
        }
        let store = self.hot.webhooks();
        let mut webhooks = store.list().await.map_err(store_error)?;
        self.has_webhooks
            .store(!webhooks.is_empty(), Ordering::Relaxed);
        webhooks.retain(|webhook| webhook.has_topic("payment"));
        let count = webhooks.len();
        webhooks.retain(|webhook| webhook.pending() < MAX_PENDING);
        if webhooks.len() < count {
            self.needs_sync.store(true, Ordering::Relaxed);
            reporter
                .reported
                .retain(|id, _| webhooks.iter().any(|webhook| webhook.id == *id));
        }
        for webhook in &webhooks {
            if let Entry::Vacant(entry) = reporter.reported.entry(webhook.id) {
                reporter.watched = None;
                entry.insert(HashMap::new());
            }
        }
        Ok(webhooks)
    }

    /// Queues the difference between what a loaded webhook was sent and an observation.
    pub(super) async fn queue_messages(
        &self,
        reporter: &mut Reporter,
        webhook: &Webhook,
        observation: &Observation,
        explorer: Option<&Explorer>,
    ) -> Result<(), ApiError> {
        // Correctness: it is loaded again unless this function completes.
        let Some(earlier) = reporter.reported.remove(&webhook.id) else {
            return Ok(());
        };
        let mut unknown = Vec::from_iter(observation.transactions.iter().map(|it| it.txid));
        // Only what is still observed stays in memory.
        let mut reported: HashMap<_, _> = unknown
            .iter()
            .filter_map(|txid| Some((*txid, *earlier.get(txid)?)))
            .collect();
        unknown.retain(|txid| !reported.contains_key(txid));
        for txids in unknown.chunks(LOOKUP) {
            let stored = self.hot.webhooks().reported(webhook.id, txids).await;
            reported.extend(stored.map_err(store_error)?);
        }
        let depth = Depth::new(webhook, observation, reporter.final_height);
        let transitions: Vec<Transition> = observation
            .transactions
            .iter()
            .filter_map(|observed| {
                Transition::new(*observed, reported.get(&observed.txid).copied(), &depth)
            })
            .collect();
        if !transitions.is_empty() {
            let states: Vec<_> = transitions
                .iter()
                .map(|change| (change.observed.txid, change.new))
                .collect();
            let txids: Vec<_> = states.iter().map(|(txid, _)| *txid).collect();
            let payments = self.event_payments(&txids, explorer).await?;
            let mut batch = Batch::new(
                webhook.id,
                webhook.queued,
                self.hot.now().network.cast_signed(),
            );
            add_events(&mut batch, self.hot.name(), &transitions, &payments)
                .map_err(ApiError::internal)?;
            let messages = self.use_sequences(webhook, batch);
            self.hot
                .webhooks()
                .queue(webhook, &states, &messages)
                .await
                .map_err(store_error)?;
            self.webhooks.queued.notify_one();
            reported.extend(states);
        }
        reporter.reported.insert(webhook.id, reported);
        Ok(())
    }

    /// After a revert to a snapshot, queues `network.reverted` and what was pending, after the numbers that were used.
    pub(super) async fn announce_revert(&self) -> Result<(), ApiError> {
        let (store, used) = (self.hot.webhooks(), self.webhooks.sequences.to_map());
        let tip = self
            .hot
            .read_recent(RecentWallet::tip)
            .await
            .map_err(of_hot)?;
        let data = json!({ "wallet": self.hot.name(), "block_height": tip.height, "block_hash": tip.hash.to_string() });
        for mut webhook in store.list().await.map_err(store_error)? {
            let count = u32::try_from(webhook.pending()).map_err(ApiError::internal)?;
            let pending = store
                .messages(webhook.id, i64::MAX, count)
                .await
                .map_err(store_error)?;
            webhook.queued = webhook
                .queued
                .max(used.get(&webhook.id).copied().unwrap_or(0));
            let mut batch = Batch::new(
                webhook.id,
                webhook.queued,
                self.hot.now().network.cast_signed(),
            );
            batch
                .add_event("network.reverted", &data)
                .map_err(ApiError::internal)?;
            for message in pending.into_iter().rev() {
                batch
                    .add_again(message.content)
                    .map_err(ApiError::internal)?;
            }
            let messages = self.use_sequences(&webhook, batch);
            store
                .restart(&webhook, &messages)
                .await
                .map_err(store_error)?;
        }
        Ok(())
    }

    pub(super) fn use_sequences(&self, webhook: &Webhook, batch: Batch) -> Vec<NewMessage> {
        let messages = batch.into_messages();
        let last = webhook
            .queued
            .saturating_add_unsigned(messages.len() as u64);
        self.webhooks.sequences.record(webhook.id, last);
        messages
    }
}
