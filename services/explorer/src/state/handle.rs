//! The explorer as `synod up` controls it, across the restarts for snapshots.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use synod_api::{AmountSat, HashHex};
use synod_explorer_index::follow::{BlockBurst, Live};
use synod_explorer_index::store::Webhook;
use synod_service::{ApiError, IdempotencyKeys, Shutdown};
use synod_webhooks::UsedSequences;
use tokio::sync::watch;

use super::Explorer;
use super::faucet::checked_faucet;
use super::monitor::Monitor;
use super::sessions::Sessions;

/// The state of an explorer that outlives one run. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct ExplorerHandle {
    pub(crate) live: Live,
    pub(crate) monitor: Monitor,
    pub(crate) sessions: Sessions,
    pub(crate) idempotency_keys: IdempotencyKeys,
    pub(crate) webhooks: Arc<WebhookControl>,
    /// Stops the main listener, which holds a receiver while it serves.
    pub(crate) main_listener: watch::Sender<Shutdown>,
    running: watch::Sender<Weak<Explorer>>,
}

/// What the handle shares with the webhook scanner.
#[derive(Debug, Default)]
pub(crate) struct WebhookControl {
    /// The number of the last scan that was requested.
    pub(crate) requested: watch::Sender<u64>,
    /// The number of the last requested scan that has ended.
    pub(crate) completed: watch::Sender<u64>,
    /// Whether the next requested scan reports missing payments as dropped without the usual delay.
    pub(crate) has_evicted: AtomicBool,
    /// Whether the next run starts on an earlier copy of the database.
    pub(crate) is_reverted: AtomicBool,
    pub(crate) sequences: UsedSequences,
}

impl WebhookControl {
    /// Remembers how far a webhook's sequence numbers are used once some more messages are queued.
    pub(crate) fn note_sequence(&self, webhook: &Webhook, more: usize) {
        self.sequences.record(
            webhook.id,
            webhook.queued.saturating_add_unsigned(more as u64),
        );
    }
}

impl ExplorerHandle {
    /// Gives the handle access to a run, until the result is dropped.
    pub(crate) fn attach(&self, explorer: &Explorer) -> Arc<Explorer> {
        let explorer = Arc::new(explorer.clone());
        self.running.send_replace(Arc::downgrade(&explorer));
        explorer
    }

    /// Returns the explorer if it runs and reaches its node.
    fn connected(&self) -> Option<Arc<Explorer>> {
        let running = self.running.borrow().upgrade();
        running.filter(|it| it.follower.is_connected() && !it.shutdown.is_stopping())
    }

    /// Pays as `POST /faucet` does, for a caller that knows that the explorer's node runs. Returns `None`, with nothing paid,
    /// unless the explorer is connected to it.
    ///
    /// # Errors
    /// The faucet or its wallet refuses.
    pub async fn pay_from_faucet(
        &self,
        address: &str,
        amount: AmountSat,
        key: Option<&str>,
    ) -> Result<Option<HashHex>, ApiError> {
        let Some(explorer) = self.connected() else {
            return Ok(None);
        };
        // Like a request, the payment ends before the wallet service stops.
        let _serving = self.main_listener.subscribe();
        let faucet = checked_faucet(&explorer, address, amount)?;
        Ok(Some(faucet.pay(address, amount, key).await?))
    }

    /// Waits until readers see a block as the tip, which may never happen; `false` unless the explorer is connected.
    pub async fn wait_for_tip(&self, hash: HashHex) -> bool {
        let Some(explorer) = self.connected() else {
            return false;
        };
        let mut changes = explorer.snapshots.changes();
        while explorer.snapshots.pool().tip.map(|tip| tip.hash.to_bytes())
            != Some(hash.to_internal())
        {
            if changes.changed().await.is_err() {
                return false;
            }
        }
        true
    }

    /// Returns the tip at which the explorer stays because its node lacks final blocks.
    #[must_use]
    pub fn held_tip(&self) -> Option<HashHex> {
        let tip = self.connected()?.follower.progress().borrow().held_at?;
        Some(HashHex::from_internal(tip.hash.to_bytes()))
    }

    /// Lets the index take blocks in batches until the result is dropped; `None` unless the explorer is connected.
    #[must_use]
    pub fn expect_blocks(&self) -> Option<BlockBurst> {
        Some(self.connected()?.follower.expect_blocks())
    }

    /// Waits until the explorer has reached its node, which must be running, and has applied what that node has.
    pub async fn follow_node(&self) {
        let Some(explorer) = self.running.borrow().upgrade() else {
            return;
        };
        // The first pass ends early if it finds that it is far behind.
        for _ in 0..2 {
            let mut progress = explorer.follower.progress();
            let is_near = progress.wait_for(|it| it.is_connected && !it.is_far_behind());
            if is_near.await.is_err() {
                return;
            }
            explorer.follower.catch_up().await;
        }
    }

    /// Names the member key of a node that is added while the explorer runs.
    pub fn name_node_key(&self, public_key: &str, name: &str) {
        let running = self.running.borrow().upgrade();
        if let Some(explorer) = running {
            explorer.names.add_node_key(public_key, name);
        }
    }

    /// Stops the main listener and waits for its open requests, while the index and the other listeners go on.
    pub async fn stop_main_listener(&self) {
        self.main_listener.borrow().begin();
        self.main_listener.closed().await;
    }

    /// Waits until the webhook messages for the node's current state are queued. It waits as long as no explorer runs.
    pub async fn queue_webhooks(&self) {
        let mut wanted = 0;
        self.webhooks.requested.send_modify(|number| {
            *number += 1;
            wanted = *number;
        });
        let mut completed = self.webhooks.completed.subscribe();
        // It fails only when the sender is gone, which this value holds.
        let _ = completed.wait_for(|number| *number >= wanted).await;
    }

    /// Notes that payments were evicted on purpose, so the next [`Self::queue_webhooks`] need not expect replacements.
    pub fn note_eviction(&self) {
        self.webhooks.has_evicted.store(true, Ordering::Relaxed);
    }

    /// Notifies subscribers and webhooks that the stopped explorer's database was replaced by an earlier copy.
    pub fn announce_revert(&self) {
        self.idempotency_keys.forget();
        self.monitor.revert();
        self.live.log().announce_revert();
        self.webhooks.is_reverted.store(true, Ordering::Relaxed);
    }
}
