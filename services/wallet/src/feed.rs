//! The explorer's change feed, read and decoded once for all wallets (ADR 23).

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::{Duration, Instant},
};

use synod_wallet_core::wallet::ChainChange;
use synod_wallet_hot::explorer::{Explorer, ExplorerError, FeedPage};
use tokio::sync::Mutex;

/// The size of the changes that are kept for other wallets. It equals the explorer's, so that a round over wallets that
/// are far behind does not download the changes once for each.
const MAX_BYTES: usize = 8 * 1024 * 1024;
/// What each change counts in addition to its transactions.
const OVERHEAD_BYTES: usize = 256;
/// The pages of one read; beyond them the wallet is synced instead.
const MAX_PAGES: usize = 16;
/// The wallets whose positions are remembered; beyond it all are forgotten.
const MAX_POSITIONS: usize = 100_000;

/// The recent changes, and the position of each wallet among them.
#[derive(Debug, Default)]
pub(crate) struct Feed {
    buffer: Mutex<Buffer>,
    /// By name, so that a wallet that was closed for idleness continues where it was.
    positions: Mutex<HashMap<String, String>>,
}

#[derive(Debug, Default)]
struct Buffer {
    /// The state before the first change.
    start: Option<String>,
    changes: VecDeque<Arc<ChainChange>>,
    bytes: usize,
    /// When the last complete read began.
    read_at: Option<Instant>,
    /// When the last read failed, and why.
    failure: Option<(Instant, ExplorerError)>,
    is_unsupported: bool,
}

impl Feed {
    /// Returns the state of the explorer that a wallet reflects.
    pub(crate) async fn position(&self, wallet: &str) -> Option<String> {
        self.positions.lock().await.get(wallet).cloned()
    }

    pub(crate) async fn set_position(&self, wallet: &str, state: &str) {
        let mut positions = self.positions.lock().await;
        if positions.len() >= MAX_POSITIONS {
            positions.clear();
        }
        positions.insert(wallet.to_owned(), state.to_owned());
    }

    /// Returns the changes after a state, with all that the node had accepted before this call; `None` if they are unknown.
    /// Callers that wait together share one request.
    pub(crate) async fn read(
        &self,
        explorer: &Explorer,
        after: &str,
    ) -> Result<Option<Vec<Arc<ChainChange>>>, ExplorerError> {
        let requested = Instant::now();
        let mut buffer = self.buffer.lock().await;
        if let Some((at, error)) = &buffer.failure
            && *at > requested
        {
            return Err(error.clone());
        }
        if buffer.read_at <= Some(requested) {
            buffer.extend(explorer).await?;
        }
        if !buffer.is_unsupported && buffer.index_after(after).is_none() {
            let mut longer = Buffer {
                start: Some(after.to_owned()),
                ..Buffer::default()
            };
            let result = longer.extend(explorer).await;
            buffer.failure = longer.failure.take();
            result?;
            // One wallet's gap does not discard the changes that the others need.
            if longer.start.is_some() || longer.is_unsupported {
                *buffer = longer;
            }
        }
        if buffer.is_unsupported {
            drop(buffer);
            let state = explorer.state(None, Duration::ZERO).await?;
            return Ok((state.as_deref() == Some(after)).then(Vec::new));
        }
        let changes = buffer
            .index_after(after)
            .map(|first| buffer.changes.range(first..).cloned().collect());
        buffer.trim();
        Ok(changes)
    }
}

impl Buffer {
    fn index_after(&self, state: &str) -> Option<usize> {
        match self
            .changes
            .iter()
            .rposition(|change| change.state == state)
        {
            Some(index) => Some(index + 1),
            None => (self.start.as_deref() == Some(state)).then_some(0),
        }
    }

    /// Reads to the end of the feed; after a gap the buffer is empty.
    async fn extend(&mut self, explorer: &Explorer) -> Result<(), ExplorerError> {
        let began = Instant::now();
        for _ in 0..MAX_PAGES {
            let Some(newest) = self
                .changes
                .back()
                .map(|change| &change.state)
                .or(self.start.as_ref())
            else {
                return Ok(());
            };
            let page = explorer.changes(newest).await;
            let page =
                page.inspect_err(|error| self.failure = Some((Instant::now(), error.clone())))?;
            self.is_unsupported = matches!(page, FeedPage::Unsupported);
            let FeedPage::Changes { changes, has_more } = page else {
                break;
            };
            self.bytes += changes.iter().map(size).sum::<usize>();
            self.changes.extend(changes.into_iter().map(Arc::new));
            if !has_more {
                self.read_at = Some(began);
                return Ok(());
            }
        }
        *self = Self {
            is_unsupported: self.is_unsupported,
            ..Self::default()
        };
        Ok(())
    }

    fn trim(&mut self) {
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.changes.pop_front()
        {
            self.bytes -= size(&oldest);
            self.start = Some(oldest.state.clone());
        }
    }
}

fn size(change: &ChainChange) -> usize {
    let transactions = change
        .transactions()
        .map(|(_, transaction)| transaction.total_size());
    transactions
        .chain(change.removed.iter().map(size_of_val))
        .sum::<usize>()
        + OVERHEAD_BYTES
}
