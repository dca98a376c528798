//! Webhooks for whole wallets: their events, their delivery, and what all wallets share for them.

mod commits;
mod deliver;
mod events;

use std::{collections::BTreeSet, sync::Arc};

use synod_service::ApiError;
use synod_wallet_hot::{
    hot::HotWallet,
    store::{StoreError, Webhook},
};
use synod_webhooks::UsedSequences;
use tokio::sync::{Notify, watch};

pub(crate) use self::{
    commits::announce,
    deliver::{WalletOutbox, deliver, new_sender, register_gauge},
    events::{Depth, Transition, add_events},
};
use crate::error::of_hot;

/// What the service remembers of webhooks, also while their wallets are closed.
#[derive(Debug, Default)]
pub(crate) struct Webhooks {
    /// The names of the wallets that have had webhooks.
    pub(crate) wallets: watch::Sender<BTreeSet<String>>,
    pub(crate) sequences: UsedSequences,
    /// Wakes the delivery task.
    pub(crate) queued: Notify,
    /// Wakes the task that announces commits.
    committed: Arc<Notify>,
}

impl Webhooks {
    /// Records the webhooks of a wallet that is opened or gets a new one.
    pub(crate) fn register(&self, wallet: &HotWallet, webhooks: &[Webhook]) {
        for webhook in webhooks {
            wallet.webhooks().notify_changes(&self.committed);
            self.wallets
                .send_if_modified(|names| names.insert(wallet.name().to_owned()));
            self.sequences.record(webhook.id, webhook.queued);
        }
    }

    /// Takes over what the previous run in this process remembered.
    pub(crate) fn inherit(&self, previous: &Self) {
        let inherited = previous.wallets.borrow().clone();
        self.wallets.send_modify(|names| names.extend(inherited));
        for (id, sequence) in previous.sequences.to_map() {
            self.sequences.record(id, sequence);
        }
    }

    /// Waits until a wallet has had a webhook.
    pub(crate) async fn wait_for_any(&self) {
        // It fails only when the sender is gone, and that is borrowed here.
        let _ = self
            .wallets
            .subscribe()
            .wait_for(|names| !names.is_empty())
            .await;
    }
}

pub(crate) fn store_error(error: StoreError) -> ApiError {
    of_hot(error.into())
}
