//! Core's log line for each new tip, which test frameworks wait for, and `-blocknotify`.

use std::time::Duration;

use synod_api::node::{EventKind, Topic};
use synod_api::{ClientError, NodeClient};
use synod_rpc::Notifier;

/// The pause after the node has failed to respond.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Logs the tips after an event until it is dropped.
pub(super) async fn run(node: NodeClient, last_event_id: u64, notifier: Option<Notifier>) {
    let mut events = node.events(&[Topic::Blocks], Some(last_event_id));
    loop {
        let logged = match events.next().await {
            Ok(event) => log_tip(&node, event.kind, notifier.as_ref()).await,
            Err(error) => Err(error),
        };
        if let Err(error) = logged {
            tracing::debug!(%error, "cannot read the node's tip");
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

async fn log_tip(
    node: &NodeClient,
    event: EventKind,
    notifier: Option<&Notifier>,
) -> Result<(), ClientError> {
    let is_step_back = matches!(event, EventKind::BlockDisconnected { .. });
    let (hash, height) = match event {
        EventKind::BlockConnected { hash, height, .. } => (hash, height),
        EventKind::BlockDisconnected { hash, height } => {
            let parent = node.block(hash).await?.header.previous_block_hash;
            (parent, height.saturating_sub(1))
        }
        EventKind::Resync { .. } => {
            let chain = node.chain().await?;
            (chain.best_block_hash, chain.height)
        }
        _ => return Ok(()),
    };
    tracing::info!("UpdateTip: new best={hash} height={height}");
    // A reorganization only passes through the blocks below the old tip; `invalidateblock` stops at one.
    if let Some(notifier) = notifier
        && (!is_step_back || node.chain().await?.best_block_hash == hash)
    {
        notifier.notify_block(hash);
    }
    Ok(())
}
