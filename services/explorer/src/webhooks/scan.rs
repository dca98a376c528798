//! Queues the messages for what has changed since each webhook was last scanned.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, anyhow};
use synod_explorer_index::clock::system_time;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::feed::FeedEntry;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{Cursor, Role, ScanResult, Tip, Webhook, WebhookFormat};
use synod_webhooks::MAX_PENDING;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::messages::Messages;
use super::payments::{PaymentScan, TRACKED_BLOCKS};
use super::{FailureLog, POLL};
use crate::esplora::mempool_space::block_messages;
use crate::state::Explorer;
use crate::state::handle::WebhookControl;
use crate::views::parse;

/// The shortest time between two scans.
const GAP: Duration = Duration::from_millis(250);
/// New blocks that one scan reports as events.
const MAX_BLOCKS: u32 = 1_000;

/// Where the chain that a webhook knows leaves the active one.
pub(super) struct Fork {
    /// The height above which blocks have to be scanned.
    pub(super) height: u32,
    /// The blocks above it that left the active chain, the highest first.
    disconnected: Vec<Tip>,
    /// False if the index was rebuilt without the webhook's last block.
    pub(super) is_exact: bool,
}

/// Scans whenever the chain or the mempool changes, and at once on request.
pub(super) async fn run(explorer: &Explorer, queued: &Notify, control: &WebhookControl) {
    let mut changes = explorer.snapshots.changes();
    let mut scanner = Scanner {
        explorer,
        queued,
        control,
        has_evicted: false,
        finalized: None,
        found_none: false,
    };
    let mut log = FailureLog::default();
    let mut requests = control.requested.subscribe();
    loop {
        let request = *requests.borrow_and_update();
        let is_requested = request > *control.completed.borrow();
        scanner.has_evicted = is_requested && control.has_evicted.swap(false, Ordering::Relaxed);
        log.note(
            "scanning for webhooks",
            &scanner.scan_all(is_requested).await,
        );
        control.completed.send_replace(request);
        let changed = async {
            sleep(GAP).await;
            let _ = timeout(POLL, changes.changed()).await;
        };
        tokio::select! {
            () = changed => {}
            _ = requests.changed() => {}
        }
    }
}

struct Scanner<'a> {
    explorer: &'a Explorer,
    queued: &'a Notify,
    control: &'a WebhookControl,
    /// Whether payments that have left the mempool are known to have no replacement.
    has_evicted: bool,
    /// The last block of the index that was verified to be final.
    finalized: Option<Tip>,
    /// Whether the database had no webhook when it was last read.
    found_none: bool,
}

impl Scanner<'_> {
    async fn scan_all(&mut self, is_requested: bool) -> anyhow::Result<()> {
        let explorer = self.explorer;
        if !self.found_none || explorer.may_gain_webhooks.load(Ordering::Relaxed) {
            self.found_none = explorer.store.begin().await?.webhooks().await?.is_empty();
        }
        if self.found_none {
            return Ok(());
        }
        if is_requested {
            explorer.follower.catch_up().await;
        }
        // Correctness: explorers have mempools of their own, so one of them scans, and only while it follows its node.
        let is_current = explorer.follower.progress().borrow().is_following();
        if !explorer
            .records
            .set_role(Role::WebhookScan, is_current)
            .await?
        {
            return Ok(());
        }
        let mut snapshot = explorer.snapshots.for_tasks().take().await?;
        let final_height = self.final_height(&mut snapshot).await?;
        let mut result = Ok(());
        let webhooks = snapshot.reader.webhooks().await?;
        let last_revert = snapshot.reader.last_revert().await?;
        drop(snapshot);
        explorer.webhook_positions.retain(&webhooks);
        for webhook in webhooks {
            // A later scan starts at the cursor of a webhook that is left out.
            if webhook.pending() < MAX_PENDING {
                let id = webhook.id;
                let scanned = self.scan(webhook, final_height, &last_revert).await;
                result = result.and(scanned.map_err(|error| anyhow!("webhook {id}: {error}")));
            }
        }
        result
    }

    /// Returns the height up to which the snapshot's blocks are final; `None` under an engine without finality.
    ///
    /// Correctness: the node's final height is known before the index has followed it to another branch.
    async fn final_height(&mut self, snapshot: &mut Snapshot) -> anyhow::Result<Option<u32>> {
        let Some(height) = self.explorer.follower.highest_final_height() else {
            return Ok(None);
        };
        let indexed = snapshot.pool.final_height.unwrap_or(0);
        if indexed >= height {
            return Ok(Some(indexed));
        }
        let block = block_at(snapshot, height.min(snapshot.tip.height)).await?;
        if self.finalized != Some(block) && !self.explorer.node.has_block_or_timeout(block).await {
            return Ok(Some(indexed));
        }
        self.finalized = Some(block);
        Ok(Some(block.height))
    }

    async fn scan(
        &self,
        webhook: Webhook,
        final_height: Option<u32>,
        last_revert: &str,
    ) -> anyhow::Result<()> {
        let mut read = self.explorer.snapshots.for_tasks().take().await?;
        let snapshot = &mut read;
        let fork = Fork::find(snapshot, webhook.cursor).await?;
        if !fork.is_exact && self.is_being_rebuilt(snapshot, webhook.cursor).await {
            return Ok(());
        }
        let (subscription, now) = (&webhook.subscription, self.explorer.clock.now());
        let mut messages = Messages::new(&webhook, last_revert, now);
        let (scanned, steps) = if subscription.subject.is_empty() {
            let scanned = self.scan_blocks(snapshot, &webhook, &fork, &mut messages);
            (scanned.await?, Vec::new())
        } else {
            let script_pubkey =
                parse::address(&subscription.subject).map_err(|refusal| anyhow!(refusal.text))?;
            let script = script_key(&script_pubkey);
            let scan = PaymentScan {
                webhook: &webhook,
                script,
                script_pubkey: &script_pubkey,
                fork: &fork,
                final_height: final_height.filter(|_| subscription.format == WebhookFormat::Events),
                now: system_time(),
                has_evicted: self.has_evicted,
            };
            let entries = self
                .entries(&webhook, snapshot.pool.sequence)
                .unwrap_or_default();
            let (scanned, steps) = scan.run(snapshot, &entries).await?;
            for changes in &steps {
                messages.add_payments(&script, changes)?;
            }
            (scanned, steps)
        };
        let floor_height = webhook.cursor.floor_height.min(fork.height);
        let scan = ScanResult {
            cursor: Cursor {
                tip: block_at(snapshot, scanned).await?,
                floor_height: floor_height.max(scanned.saturating_sub(TRACKED_BLOCKS)),
            },
            payments: steps
                .into_iter()
                .flatten()
                .map(|change| change.payment)
                .collect(),
            messages: messages.batch.into_messages(),
        };
        let state = (scanned == snapshot.tip.height).then(|| snapshot.state.clone());
        // Correctness: the writer may wait for open reads.
        drop(read);
        self.store(webhook, scan, state).await
    }

    /// Returns the feed's entries from a webhook's last scan up to a view; `None` if there is a gap.
    fn entries(&self, webhook: &Webhook, sequence: u64) -> Option<Vec<Arc<FeedEntry>>> {
        let position = self.explorer.webhook_positions.get(webhook)?;
        let mut entries = self.explorer.snapshots.feed_after(&position)?;
        entries.retain(|entry| entry.sequence <= sequence);
        (entries.first()?.previous_tip == webhook.cursor.tip).then_some(entries)
    }

    /// Stores a scan; `state` is the one that it has reached, unless it ended early.
    async fn store(
        &self,
        webhook: Webhook,
        scan: ScanResult,
        state: Option<String>,
    ) -> anyhow::Result<()> {
        let (id, mut revision) = (webhook.id, webhook.revision);
        self.control.note_sequence(&webhook, scan.messages.len());
        if scan.cursor != webhook.cursor || !scan.payments.is_empty() {
            self.explorer.records.store_scan(webhook, scan).await?;
            self.queued.notify_one();
            revision += 1;
        }
        if let Some(state) = state {
            self.explorer.webhook_positions.set(id, revision, state);
        }
        Ok(())
    }

    /// Returns whether the index is below both the cursor and the node, as while another explorer rebuilds it.
    async fn is_being_rebuilt(&self, snapshot: &mut Snapshot, cursor: Cursor) -> bool {
        let height = snapshot.tip.height;
        height < cursor.tip.height
            && self
                .explorer
                .node
                .chain_or_timeout()
                .await
                .is_none_or(|node| height < node.tip.height)
    }

    /// Adds the messages about blocks; returns the height that they reach.
    async fn scan_blocks(
        &self,
        snapshot: &mut Snapshot,
        webhook: &Webhook,
        fork: &Fork,
        messages: &mut Messages<'_>,
    ) -> anyhow::Result<u32> {
        if snapshot.tip == webhook.cursor.tip {
            return Ok(snapshot.tip.height);
        }
        if webhook.subscription.format == WebhookFormat::Mempool {
            let has_reorganized = fork.height < webhook.cursor.tip.height;
            let bodies = block_messages(self.explorer, snapshot, fork.height, has_reorganized);
            for body in bodies.await.map_err(|refusal| anyhow!(refusal.text))? {
                messages.batch.add_plain(&body)?;
            }
            return Ok(snapshot.tip.height);
        }
        for block in &fork.disconnected {
            messages.add_block("block.disconnected", *block)?;
        }
        let last = snapshot.tip.height.min(fork.height + MAX_BLOCKS);
        for height in fork.height + 1..=last {
            messages.add_block("block.connected", block_at(snapshot, height).await?)?;
        }
        Ok(last)
    }
}

impl Fork {
    async fn find(snapshot: &mut Snapshot, cursor: Cursor) -> Result<Self, ExploreError> {
        let (mut known, mut disconnected) = (cursor.tip, Vec::new());
        let is_exact = loop {
            if known == snapshot.tip {
                break true;
            }
            match snapshot.block(known.hash).await? {
                Some(block) if block.stale.is_some() && known.height > 0 => {
                    disconnected.push(known);
                    known = Tip {
                        height: known.height - 1,
                        hash: block.header.previous_block_hash,
                    };
                }
                found => break found.is_some(),
            }
        };
        let height = match is_exact {
            true => known.height,
            false => cursor.floor_height.min(snapshot.tip.height),
        };
        Ok(Self {
            height,
            disconnected,
            is_exact,
        })
    }
}

async fn block_at(snapshot: &mut Snapshot, height: u32) -> anyhow::Result<Tip> {
    if height == snapshot.tip.height {
        return Ok(snapshot.tip);
    }
    let block = snapshot.reader.block_at(height).await?;
    let block = block.with_context(|| format!("the index has no block at height {height}"))?;
    Ok(Tip {
        height,
        hash: block.hash,
    })
}
