//! Tracks which wallets have event subscribers.

use std::{collections::BTreeMap, sync::Arc};

use tokio::sync::watch;

use super::{OpenWallet, Wallets};

/// The wallets with subscribers and their number, by memory address, because a name can pass to another wallet.
#[derive(Debug, Default)]
pub(super) struct Listeners(watch::Sender<BTreeMap<usize, (Arc<OpenWallet>, usize)>>);

/// A listener, until it is dropped.
#[derive(Debug)]
pub(crate) struct ListenerGuard {
    wallets: Arc<Wallets>,
    place: usize,
}

impl Wallets {
    /// Takes note of a listener.
    pub(crate) fn listen(self: &Arc<Self>, wallet: &Arc<OpenWallet>) -> ListenerGuard {
        let place = Arc::as_ptr(wallet).addr();
        self.listeners.0.send_modify(|listened| {
            let new = || (Arc::clone(wallet), 0);
            listened.entry(place).or_insert_with(new).1 += 1;
        });
        ListenerGuard {
            wallets: Arc::clone(self),
            place,
        }
    }

    /// Returns the wallets that have subscribers.
    pub(crate) fn wallets_with_listeners(&self) -> Vec<Arc<OpenWallet>> {
        let listened = self.listeners.0.borrow();
        listened
            .values()
            .map(|(wallet, _)| Arc::clone(wallet))
            .collect()
    }

    /// Waits until a wallet has a subscriber.
    pub(crate) async fn wait_for_listener(&self) {
        let mut changes = self.listeners.0.subscribe();
        // It fails only when the sender is gone, and that is borrowed here.
        let _ = changes.wait_for(|listened| !listened.is_empty()).await;
    }
}

impl Drop for ListenerGuard {
    fn drop(&mut self) {
        self.wallets.listeners.0.send_modify(|listened| {
            if let Some((_, number)) = listened.get_mut(&self.place) {
                *number -= 1;
                if *number == 0 {
                    listened.remove(&self.place);
                }
            }
        });
    }
}
