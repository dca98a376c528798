//! Indexing a long history from its oldest transaction on, so that its first events can be read before the rest exist.

use std::collections::HashMap;

use futures_util::future::BoxFuture;

use super::{AccountIndex, STEP, Update, recent_marks, settled_mark};
use crate::{
    hot::{Accounts, HotError, RecentWallet},
    progress,
    store::summaries::Summaries,
};

impl AccountIndex {
    /// If many settled transactions are not indexed, records the events of the oldest ones and returns `true`.
    ///
    /// # Errors
    /// When the database or a request to the explorer fails.
    pub fn reduce_backlog<'a>(
        &'a mut self,
        accounts: Accounts<'a>,
    ) -> BoxFuture<'a, Result<bool, HotError>> {
        Box::pin(async move {
            let (hot, store) = (accounts.hot, accounts.store());
            if self.compared == Some((hot.revision().await?, accounts.finality)) {
                return Ok(false);
            }
            let is_first = !std::mem::take(&mut self.is_in_backlog);
            let Some(step) = store.backlog_step(STEP).await? else {
                return Ok(false);
            };
            // The stored marks are about to change.
            *self = Self::default();
            let undelivered = hot.read_recent(RecentWallet::undelivered).await?;
            let mut update = Update {
                accounts,
                marks: HashMap::new(),
                undelivered: undelivered.iter().map(|it| it.compute_txid()).collect(),
            };
            if is_first {
                update.open_reported().await?;
            }
            let txids = Vec::from_iter(step.transactions.iter().map(|(txid, _)| *txid));
            let (settled, tip) = (
                Summaries(&hot.store).find(&txids).await?,
                hot.height().await?,
            );
            let marks: HashMap<_, _> = settled
                .iter()
                .map(|it| (it.txid, settled_mark(accounts, tip, it)))
                .collect();
            update.load_marks(txids).await?;
            let changed = Vec::from_iter(step.transactions.iter().filter_map(
                |&(txid, has_new_payment)| {
                    let mark = *marks.get(&txid)?;
                    (has_new_payment || update.marks.get(&txid) != Some(&mark))
                        .then_some((txid, mark))
                },
            ));
            // Correctness: the changes of reported entries come first, such as the end of a deposit before its replacement.
            // Speed: other steps leave older entries out. Some stay open, and each step would repeat them.
            let has_reported = changed
                .iter()
                .any(|(txid, _)| update.marks.contains_key(txid));
            let after = if is_first || has_reported {
                0
            } else {
                step.last_entry
            };
            update.open(&changed).await?;
            update.revise_open(after, false).await?;
            store.advance_backlog(&step).await?;
            progress::report("indexing the accounts", step.positions, step.end);
            self.is_in_backlog = true;
            Ok(true)
        })
    }
}

impl Update<'_> {
    /// Opens the entries of the unsettled transactions that have changed since they were reported, such as a dropped deposit.
    async fn open_reported(&mut self) -> Result<(), HotError> {
        let locked = self.accounts.hot.lock_recent().await?;
        let mut changed = recent_marks(self.accounts, locked.wallet(), locked.checkpoint_height);
        drop(locked);
        self.load_marks(changed.iter().map(|(txid, _)| *txid).collect())
            .await?;
        changed.retain(|(txid, mark)| self.marks.get(txid).is_some_and(|it| it != mark));
        for marks in changed.chunks(STEP as usize) {
            self.open(marks).await?;
        }
        Ok(())
    }
}
