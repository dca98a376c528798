//! Keeps the open wallets in step with the node, by applying its events in order.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use bitcoin::Block;
use synod_api::client::EventStream;
use synod_api::node::{EventKind, Topic};
use synod_api::{NodeClient, WalletClient};

use super::scan::{fetch_transaction, now};
use super::{WALLET_ERROR, Wallet, directory};
use crate::context::Context;
use crate::error::Result;
use crate::render::decode;

/// The time between two updates while no call causes one. The node keeps replaced transactions only briefly.
const INTERVAL: Duration = Duration::from_millis(500);
/// The longest wait for an event that the node has announced.
const EVENT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often an update reads further events to learn why a transaction has left the mempool.
const MAX_ROUNDS: usize = 4;

/// The wallets in memory.
#[derive(Default)]
pub(crate) struct OpenWallets {
    /// The wallets by their names in the wallet service.
    pub(super) by_name: BTreeMap<String, Wallet>,
    /// The events that are not applied yet; `None` after a gap or a failure.
    events: Option<EventStream>,
}

impl OpenWallets {
    /// Applies all that the node had accepted before this call.
    pub(super) async fn catch_up(&mut self, node: &NodeClient) -> Result<()> {
        for _ in 0..MAX_ROUNDS {
            let newest = node.newest_event().await?.id;
            if self.events.as_ref().and_then(EventStream::last_event_id) == Some(newest) {
                break;
            }
            let Some(events) = self.apply_events(node, newest).await? else {
                self.resync().await?;
                self.events = Some(node.events(&Topic::ALL, Some(newest)).resuming());
                continue;
            };
            let mut is_complete = true;
            for wallet in self.by_name.values_mut() {
                is_complete &= wallet.ledger.refresh_mempool(node).await?;
            }
            self.events = Some(events);
            if is_complete {
                break;
            }
        }
        Ok(())
    }

    /// A wallet that needs pruned blocks is closed, so that only its own calls keep failing.
    async fn resync(&mut self) -> Result<()> {
        for name in self.by_name.keys().cloned().collect::<Vec<_>>() {
            if let Some(wallet) = self.by_name.get_mut(&name)
                && let Err(error) = wallet.resync().await
            {
                if error.code == WALLET_ERROR {
                    self.by_name.remove(&name);
                }
                return Err(error);
            }
        }
        Ok(())
    }

    /// Takes the stream and applies its events up to `newest`; returns it unless it has a gap.
    async fn apply_events(
        &mut self,
        node: &NodeClient,
        newest: u64,
    ) -> Result<Option<EventStream>> {
        let Some(mut events) = self.events.take().filter(|_| !self.by_name.is_empty()) else {
            return Ok(None);
        };
        let now = now(node).await;
        while events.last_event_id() < Some(newest) {
            let Ok(Ok(event)) = tokio::time::timeout(EVENT_TIMEOUT, events.next()).await else {
                return Ok(None);
            };
            if !self.apply(node, &event.kind, now).await? {
                return Ok(None);
            }
        }
        Ok((events.last_event_id() == Some(newest)).then_some(events))
    }

    /// Returns false at a gap. A wallet that a scan has brought ahead of the events skips the blocks that do not fit its tip.
    async fn apply(&mut self, node: &NodeClient, event: &EventKind, now: u64) -> Result<bool> {
        match event {
            EventKind::Transaction { txid, .. } => {
                if let Some(transaction) = fetch_transaction(node, *txid).await? {
                    for wallet in self.by_name.values_mut() {
                        wallet.ledger.scan_unconfirmed(&transaction, now)?;
                    }
                }
            }
            EventKind::BlockConnected { hash, height, .. }
            | EventKind::BlockDisconnected { hash, height } => {
                let Ok(raw) = node.block_raw(*hash).await else {
                    return Ok(false);
                };
                let block: Block = decode(&raw)?;
                for Wallet { ledger, .. } in self.by_name.values_mut() {
                    if matches!(event, EventKind::BlockConnected { .. }) {
                        ledger.connect(&block, now)?;
                    } else if ledger.tip == Some(block.block_hash()) {
                        ledger.rewind(block.header.prev_blockhash, height.saturating_sub(1))?;
                    }
                }
            }
            EventKind::Resync { .. } => return Ok(false),
            EventKind::Reorg { .. }
            | EventKind::TransactionRemoved { .. }
            | EventKind::Finalized { .. } => {}
        }
        Ok(true)
    }
}

/// Updates and saves the open wallets, and runs `-walletnotify`. A failure is only logged, since the next wallet call reports it.
pub(crate) async fn update_wallets(context: &Context) {
    let mut open = context.open_wallets.lock().await;
    if open.by_name.is_empty() {
        open.events = None;
    } else if let Err(error) = open.catch_up(&context.node).await {
        tracing::debug!(%error, "the wallets cannot follow the node");
    }
    for (name, mut wallet) in std::mem::take(&mut open.by_name) {
        // REST may have issued addresses that were not watched. A saved range would hide that, and `-walletnotify` cannot wait for a call.
        // REST may also have attached the account, which then needs to know of new siblings.
        let ends = wallet.account_range_ends();
        if ends.is_some()
            && (ends != wallet.synced_range_ends
                || wallet.shared.detached
                || context.wallet_notifier.is_some())
            && let Err(error) = wallet.sync_account().await
        {
            tracing::debug!(%error, wallet = name, "an account is synced at the next update");
        }
        wallet.abandon_overtaken().await;
        match wallet.save().await {
            Ok(()) => {
                for (txid, block) in std::mem::take(&mut wallet.ledger.changes) {
                    if let Some(notifier) = &context.wallet_notifier {
                        notifier.notify_transaction(
                            &wallet.alias,
                            txid,
                            block.map(|block| (block.hash, block.height)),
                        );
                    }
                }
                open.by_name.insert(name, wallet);
            }
            Err(error) => {
                tracing::debug!(%error, wallet = name, "a wallet is closed until its next call");
            }
        }
    }
}

/// Opens the wallets that are loaded at startup, and follows the node between calls.
pub(crate) async fn follow_node(context: &Context, may_have_wallets: bool) -> Infallible {
    let Some(client) = &context.wallet else {
        return std::future::pending().await;
    };
    let mut has_started = !may_have_wallets;
    loop {
        has_started = has_started || open_loaded(context, client).await.is_ok();
        tokio::time::sleep(INTERVAL).await;
        update_wallets(context).await;
    }
}

async fn open_loaded(context: &Context, client: &WalletClient) -> Result<()> {
    for listed in directory(client).await? {
        if listed.loaded {
            context.node.ready().await?;
            let mut open = context.open_wallets.lock().await;
            if let Err(error) = open.open(&context.node, client, &listed).await {
                tracing::warn!(%error, wallet = listed.name, "a wallet cannot be opened");
            }
        }
    }
    Ok(())
}
