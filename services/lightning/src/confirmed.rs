//! Tracks which channel states the peer has confirmed as the latest.
//!
//! When two nodes connect, each tells the other how far their channels are. A node that runs with an old copy of its files
//! learns it then, and ends ([`crate::panic`]). Before that nothing shows that the states that it started with are the last.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ldk_node::bitcoin::OutPoint;
use ldk_node::{ChannelDetails, Node};
use lightning::chain::transaction::OutPoint as Funding;
use lightning::io::Error;
use lightning::util::persist::KVStoreSync;
use tokio::time::sleep;

use crate::store::{NOTES, WitnessedStore};

/// Among the store's notes, the closed channels whose state may be published: no later one can follow it.
const PUBLISHED: &str = "published";
/// Among them, the closed channels whose state was held back.
const HELD_BACK: &str = "held_back";
/// How often is looked while an open channel is not confirmed.
const INTERVAL: Duration = Duration::from_millis(100);

/// Knows channels by the outputs that they lock. Clones share it.
#[derive(Clone)]
pub(crate) struct Confirmed {
    doubted: Arc<Mutex<HashSet<OutPoint>>>,
    store: Arc<WitnessedStore>,
}

impl Confirmed {
    /// Doubts all channels of a node that has not started yet, but those that it has published before.
    ///
    /// # Errors
    /// The database cannot be read.
    pub(crate) fn at_start(
        store: Arc<WitnessedStore>,
        open: &[ChannelDetails],
    ) -> Result<Self, Error> {
        let mut doubted = noted(&store, HELD_BACK)?;
        doubted.extend(store.fundings()?.map(Funding::into_bitcoin_outpoint));
        let mut doubted = &doubted - &noted(&store, PUBLISHED)?;
        doubted.extend(open.iter().filter_map(|it| it.funding_txo));
        let doubted = Arc::new(Mutex::new(doubted));
        Ok(Self { doubted, store })
    }

    /// Notes each open channel as soon as it can be used: both sides agree on its state. Returns when all could.
    pub(crate) async fn watch(self, node: Arc<Node>) {
        loop {
            let channels = node.list_channels();
            // Each one is asked about, since that notes it.
            if channels.iter().filter(|it| !self.has(it)).count() == 0 {
                return;
            }
            sleep(INTERVAL).await;
        }
    }

    /// Says whether the other side has confirmed a channel, or it was opened since the start.
    pub(crate) fn has(&self, channel: &ChannelDetails) -> bool {
        if channel.is_usable {
            self.trust(channel);
        }
        channel.funding_txo.is_none_or(|it| !self.doubts(it))
    }

    /// Takes a channel's state for the last one.
    pub(crate) fn trust(&self, channel: &ChannelDetails) {
        if let Some(funding) = channel.funding_txo {
            self.doubted().remove(&funding);
        }
    }

    /// Says whether the state of the channel that locks an output may be an old one.
    pub(crate) fn doubts(&self, funding: OutPoint) -> bool {
        self.doubted().contains(&funding)
    }

    /// Writes down for later starts whether the state of a closed channel may be published.
    ///
    /// # Errors
    /// The store refuses the note.
    pub(crate) fn note_closed(&self, funding: OutPoint, may_publish: bool) -> Result<(), Error> {
        let within = if may_publish { PUBLISHED } else { HELD_BACK };
        let name = format!("{}_{}", funding.txid, funding.vout);
        self.store.write(NOTES, within, &name, Vec::new())
    }

    fn doubted(&self) -> MutexGuard<'_, HashSet<OutPoint>> {
        self.doubted.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn noted(store: &WitnessedStore, within: &str) -> Result<HashSet<OutPoint>, Error> {
    let names = store.list(NOTES, within)?.into_iter();
    Ok(names
        .filter_map(|it| it.replace('_', ":").parse().ok())
        .collect())
}
