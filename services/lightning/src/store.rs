//! The node's database. A channel's state goes to the disk together with all that the library needs to go on with it
//! ([`batch`]), and the [`Witness`] is told of it before the other side sees it.

mod batch;
mod database;
mod peers;
mod states;
#[cfg(test)]
mod tests;

use std::future::ready;
use std::path::Path;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use ldk_node::bitcoin::OutPoint;
use lightning::chain::transaction::OutPoint as Funding;
use lightning::io::Error;
use lightning::ln::types::ChannelId;
use lightning::util::async_poll::AsyncResult;
use lightning::util::persist::{
    CHANNEL_MANAGER_PERSISTENCE_KEY, CHANNEL_MONITOR_PERSISTENCE_PRIMARY_NAMESPACE as CHANNELS,
    KVStore, KVStoreSync,
};
use tokio::sync::watch;
use tokio::time::timeout;

use self::batch::Batch;
use self::database::{Database, Key};
use self::peers::{PEERS, readdressed};
use crate::relay::Relay;
use crate::saved::Saved;
use crate::witness::Witness;

/// The namespace of the service's own notes.
pub(crate) const NOTES: &str = "synod";
/// Where the library's record of all channels is stored.
const RECORD: Key<'static> = ("", "", CHANNEL_MANAGER_PERSISTENCE_KEY);
/// The longest wait of a state for the record; then it is saved without. The library gives up sending a transaction, which
/// waits for that, after five seconds.
const RECORD_LIMIT: Duration = Duration::from_secs(3);

/// The database of a node.
pub(crate) struct WitnessedStore {
    batch: Mutex<Batch>,
    relay: Relay,
    saved: Saved,
    /// How often another node has connected.
    connections: watch::Sender<u64>,
}

impl WitnessedStore {
    /// Opens the database of a directory, and compares it with what was shown.
    ///
    /// # Errors
    /// As [`Witness::open`], or the database cannot be used.
    pub(crate) fn open(
        directory: &Path,
        witness: &Path,
        trusts_state: bool,
        relay: Relay,
    ) -> std::io::Result<Self> {
        let database = Database::open(directory)?;
        let witness = Witness::open(witness, &states::states(&database)?, trusts_state)?;
        let saved = relay.saved().clone();
        Ok(Self {
            batch: Mutex::new(Batch::new(database, witness, saved.clone())),
            relay,
            saved,
            connections: watch::Sender::new(0),
        })
    }

    /// Lists the outputs that channels began with, also of those that are closed.
    ///
    /// # Errors
    /// The database cannot be read.
    pub(crate) fn fundings(&self) -> Result<impl Iterator<Item = Funding> + use<>, Error> {
        let names = self.batch().database.list(CHANNELS, "")?;
        Ok(names.into_iter().filter_map(|it| states::funding(&it)))
    }

    /// Finds the output that a channel began with. None where it cannot be read.
    pub(crate) fn funding(&self, channel: ChannelId) -> Option<OutPoint> {
        let mut outputs = self.fundings().ok()?;
        let found = outputs.find(|it| ChannelId::v1_from_funding_outpoint(*it) == channel);
        found.map(Funding::into_bitcoin_outpoint)
    }

    /// Notes that the library begins its record of all channels.
    pub(crate) fn record_begins(&self) {
        self.batch().record_begins();
    }

    /// Notes that the library is about to speak to another node, perhaps not through the relay: all that waits is saved, and
    /// nothing waits until [`Self::all_are_relayed`].
    pub(crate) fn peer_connects(&self) {
        let mut batch = self.batch();
        batch.may_wait = false;
        batch.save();
        self.connections.send_modify(|it| *it += 1);
    }

    /// Tells how often another node has connected.
    pub(crate) fn connections(&self) -> watch::Receiver<u64> {
        self.connections.subscribe()
    }

    /// Notes that, after so many connections, all that remain go through the relay.
    pub(crate) fn all_are_relayed(&self, connections: u64) {
        let mut batch = self.batch();
        batch.may_wait = *self.connections.borrow() == connections;
    }

    /// Saves all that waits.
    pub(crate) fn save(&self) {
        self.batch().save();
    }

    /// Saves the states whose record does not come in time. Never returns.
    pub(crate) async fn save_overdue(&self) {
        loop {
            self.saved.wait_for_unsaved().await;
            if timeout(RECORD_LIMIT, self.saved.wait()).await.is_err() {
                tracing::warn!("a channel's state is saved before the record of all channels");
                self.save();
            }
        }
    }

    fn batch(&self) -> MutexGuard<'_, Batch> {
        self.batch.lock().expect("a panic ends the process")
    }
}

/// The library knows other nodes by the relay's addresses for them, the disk by their own.
impl KVStoreSync for WitnessedStore {
    fn read(&self, namespace: &str, within: &str, key: &str) -> Result<Vec<u8>, Error> {
        let value = self.batch().database.read((namespace, within, key))?;
        match (namespace, within, key) {
            PEERS => readdressed(&value, |it| self.relay.inner_address(it)),
            _ => Ok(value),
        }
    }

    fn write(&self, namespace: &str, within: &str, key: &str, value: Vec<u8>) -> Result<(), Error> {
        let key = (namespace, within, key);
        let value = match key {
            PEERS => readdressed(&value, |it| self.relay.outer_address(it))?,
            _ => value,
        };
        let state = states::state_in(key, &value)?;
        self.batch().change(key, Some(&value), state);
        Ok(())
    }

    fn remove(&self, namespace: &str, within: &str, key: &str, _lazy: bool) -> Result<(), Error> {
        self.batch().change((namespace, within, key), None, None);
        Ok(())
    }

    fn list(&self, namespace: &str, within: &str) -> Result<Vec<String>, Error> {
        self.batch().database.list(namespace, within)
    }
}

/// Correctness: all is done within the call, so that changes keep their order.
impl KVStore for WitnessedStore {
    fn read(
        &self,
        namespace: &str,
        within: &str,
        key: &str,
    ) -> AsyncResult<'static, Vec<u8>, Error> {
        Box::pin(ready(KVStoreSync::read(self, namespace, within, key)))
    }

    fn write(
        &self,
        namespace: &str,
        within: &str,
        key: &str,
        value: Vec<u8>,
    ) -> AsyncResult<'static, (), Error> {
        Box::pin(ready(KVStoreSync::write(
            self, namespace, within, key, value,
        )))
    }

    fn remove(
        &self,
        namespace: &str,
        within: &str,
        key: &str,
        lazy: bool,
    ) -> AsyncResult<'static, (), Error> {
        Box::pin(ready(KVStoreSync::remove(
            self, namespace, within, key, lazy,
        )))
    }

    fn list(&self, namespace: &str, within: &str) -> AsyncResult<'static, Vec<String>, Error> {
        Box::pin(ready(KVStoreSync::list(self, namespace, within)))
    }
}
