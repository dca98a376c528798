//! Webhooks after a revert to a snapshot: sequence numbers continue, and receivers are notified.

use std::sync::atomic::Ordering;

use anyhow::Result;
use synod_explorer_index::store::{ScanResult, WebhookFormat};

use super::messages::Messages;
use crate::state::Explorer;
use crate::state::handle::WebhookControl;

/// If the database was reverted, queues `network.reverted` and what was pending, after the numbers that were used.
pub(super) async fn resume(explorer: &Explorer, control: &WebhookControl) -> Result<()> {
    if !control.is_reverted.swap(false, Ordering::Relaxed) {
        return Ok(());
    }
    explorer.records.mark_revert().await?;
    // Receivers tell messages apart by webhook id and sequence number.
    let sequences = control.sequences.to_map();
    let last_id = sequences.keys().next_back().copied();
    if let Some(id) = last_id {
        explorer.records.skip_webhook_ids(id).await?;
    }
    let mut reader = explorer.store.begin().await?;
    let last_revert = reader.last_revert().await?;
    for mut webhook in reader.webhooks().await? {
        let count = u32::try_from(webhook.pending())?;
        let pending = reader.webhook_messages(webhook.id, i64::MAX, count).await?;
        let used = sequences.get(&webhook.id).copied();
        webhook.queued = webhook.queued.max(used.unwrap_or(0));
        let mut messages = Messages::new(&webhook, &last_revert, explorer.clock.now());
        if webhook.subscription.format == WebhookFormat::Events {
            messages.add_block("network.reverted", webhook.cursor.tip)?;
        }
        for message in pending.into_iter().rev() {
            messages.batch.add_again(message.content)?;
        }
        let scan = ScanResult {
            cursor: webhook.cursor,
            payments: Vec::new(),
            messages: messages.batch.into_messages(),
        };
        control.note_sequence(&webhook, scan.messages.len());
        explorer.records.restart_outbox(webhook, scan).await?;
    }
    Ok(())
}
