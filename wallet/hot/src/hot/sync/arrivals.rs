//! The times of deposits that arrived while the wallet was not following the chain.

use std::collections::BTreeSet;

use synod_wallet_core::bitcoin::Txid;

use super::Syncer;
use crate::{explorer::Explorer, hot::HotError};

/// The start of a sync. Only deposits that are found after it get another time, because earlier ones may already have been
/// reported.
#[derive(Debug)]
pub struct SyncStart {
    time: u64,
    /// The transactions that were found before the sync, within the same second.
    known: BTreeSet<Txid>,
}

/// # Errors
/// When the database fails.
impl Syncer<'_> {
    /// Marks the start of a sync for [`Self::date_arrivals`].
    pub async fn start(self) -> Result<SyncStart, HotError> {
        let time = self.hot.now().machine;
        let known = self.hot.read_recent(|it| it.arrivals_since(time)).await?;
        Ok(SyncStart {
            time,
            known: known.into_iter().map(|(txid, _)| txid).collect(),
        })
    }

    /// Gives each deposit that a sync has found the time of its block, or else the time at which the explorer first saw it.
    pub async fn date_arrivals(
        self,
        explorer: &Explorer,
        start: &SyncStart,
    ) -> Result<(), HotError> {
        let (mut times, mut unconfirmed) = (Vec::new(), Vec::new());
        for (txid, block_time) in self
            .hot
            .read_recent(|it| it.arrivals_since(start.time))
            .await?
        {
            match block_time {
                _ if start.known.contains(&txid) => {}
                Some(time) => times.push((txid, time)),
                None => unconfirmed.push(txid),
            }
        }
        times.extend(explorer.arrival_times(&unconfirmed).await);
        if times.is_empty() {
            return Ok(());
        }
        // These are times of the network, which must not decide the order of unconfirmed transactions.
        if self.hot.now().is_moved() {
            return Ok(self.hot.store.backdate(&times).await?);
        }
        let mut locked = self.hot.lock_recent().await?;
        for (txid, time) in times {
            locked.edit().backdate(txid, time);
        }
        self.hot.save(&mut locked).await
    }
}
