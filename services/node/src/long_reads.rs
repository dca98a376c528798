//! The queues of reads that take longer than a lookup.
//!
//! Each kind has its own, so that no read waits behind much longer ones. Lookups and writes wait in none.

use std::time::Duration;

use synod_node_core::{Node, StorageError};
use synod_service::{ApiError, Turns};

use crate::chain::ChainHandle;
use crate::http::error;

/// The longest wait for a turn; it is below the 30 seconds after which clients give up.
const MAX_WAIT: Duration = Duration::from_secs(20);
/// The most headers, coins, transactions or mempool entries that are not worth a switch to another thread.
pub(crate) const MAX_INLINE_ITEMS: usize = 128;
/// The same in bytes of a block, a transaction or undo data.
pub(crate) const MAX_INLINE_BYTES: usize = 8 << 10;

pub(crate) struct LongReads {
    /// Scans of all coins.
    pub(crate) scans: Turns,
    /// Large responses in JSON. Security: converting one block can take a hundred megabytes.
    pub(crate) conversions: Turns,
    /// Blocks that are decoded for a few of their transactions, and pages of lists.
    pub(crate) excerpts: Turns,
    /// Long queries of the chain thread, so that a block or a lookup finds one of them ahead of it.
    pub(crate) chain: Turns,
}

impl Default for LongReads {
    fn default() -> Self {
        Self {
            scans: Turns::new(1, MAX_WAIT),
            conversions: Turns::on_half_the_cores(MAX_WAIT),
            excerpts: Turns::on_half_the_cores(MAX_WAIT),
            chain: Turns::new(1, MAX_WAIT),
        }
    }
}

impl LongReads {
    /// Runs a query whose work grows with the validators, the stake or the branches on the chain thread.
    ///
    /// # Errors
    /// 503: the wait was too long, or the chain thread refuses requests.
    pub(crate) async fn query<T: Send + 'static>(
        &self,
        chain: &ChainHandle,
        job: impl FnOnce(&mut Node, u64) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let turn = self.chain.take().await?;
        let queried = chain.query(move |node, now| {
            // The job stays queued if the client disconnects, so it holds the turn.
            let _turn = turn;
            job(node, now)
        });
        queried.await.map_err(error::unavailable)
    }
}
