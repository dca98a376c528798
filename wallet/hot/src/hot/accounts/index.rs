//! Keeping the index and the events up to date.
//!
//! An update *opens* the entries of each transaction whose [`Mark`] has changed, then derives the state of each open entry.
//! An entry is closed when only another change of a mark can change its state. Each step is one commit, so an update can
//! be dropped at any await.

mod backlog;
mod revision;

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use synod_api::{
    HashHex,
    wallet::{Deposit, DepositState as Stage, Payout, PayoutState, Withdrawal, WithdrawalState},
};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    wallet::TransactionSummary,
};

use self::revision::{Holds, Object, revision};
use super::{Accounts, withdrawal::Derived};
use crate::{
    finality::Finality,
    hot::{HotError, RecentWallet},
    responses::count,
    store::{
        account_events::Revision,
        accounts::{Discovery, Entry, Kind, Mark},
        summaries::Summaries,
    },
};

/// The most transactions or entries of one step.
const STEP: u32 = 250;

/// What a process remembers between two updates of a wallet's index.
#[derive(Debug, Default)]
pub struct AccountIndex {
    /// The stored marks of the recent transactions; `None` before the first update, and after an interrupted one.
    marks: Option<HashMap<Txid, Mark>>,
    /// The wallet's revision and finality when the marks were last compared.
    compared: Option<(i64, Finality)>,
    /// Whether the last thing that it did was a step of a backlog.
    is_in_backlog: bool,
}

impl AccountIndex {
    /// Returns the finality of the last update, if there was one.
    pub fn finality(&self) -> Option<Finality> {
        self.compared.map(|(_, finality)| finality)
    }

    /// Records the events since the last update. The first one indexes the whole history.
    ///
    /// # Errors
    /// When the database or a request to the explorer fails.
    pub fn update<'a>(&'a mut self, accounts: Accounts<'a>) -> BoxFuture<'a, Result<(), HotError>> {
        Box::pin(async move {
            while self.reduce_backlog(accounts).await? {}
            let was_completed = self.marks.is_some();
            let marks = self.marks.take().unwrap_or_default();
            let version = Some((accounts.hot.revision().await?, accounts.finality));
            // When nodes refuse to take an evicted payment back, its state changes although the database's revision does not.
            let undelivered = accounts.hot.read_recent(RecentWallet::undelivered).await?;
            let undelivered = Vec::from_iter(undelivered.iter().map(|it| it.compute_txid()));
            if !undelivered.is_empty() {
                accounts.store().open_withdrawals(&undelivered).await?;
            }
            let is_unchanged = undelivered.is_empty() && was_completed && self.compared == version;
            let mut update = Update {
                accounts,
                marks,
                undelivered,
            };
            if self.compared != version {
                update.open_changed().await?;
                update.open_new_payments().await?;
                self.compared = version;
            }
            let released = Holds::read(accounts.hot).await?.released();
            accounts.store().open_due(&released).await?;
            update.revise_open(0, is_unchanged).await?;
            self.marks = Some(update.marks);
            Ok(())
        })
    }
}

struct Update<'a> {
    accounts: Accounts<'a>,
    marks: HashMap<Txid, Mark>,
    /// The transactions that the network lacks. Their states can change without a change of their marks.
    undelivered: Vec<Txid>,
}

impl Update<'_> {
    async fn open_changed(&mut self) -> Result<(), HotError> {
        let (current, settled) = self.current_marks().await?;
        self.marks.retain(|txid, _| current.contains_key(txid));
        let txids = current.keys().copied().collect();
        self.load_marks(txids).await?;
        let mut changed = Vec::from_iter(current);
        changed.retain(|(txid, mark)| self.marks.get(txid) != Some(mark));
        let mut positions = HashMap::new();
        for marks in changed.chunks(STEP as usize) {
            let txids = Vec::from_iter(marks.iter().map(|(txid, _)| *txid));
            positions.extend(self.accounts.hot.positions(&txids).await?);
        }
        changed.sort_by_cached_key(|(txid, _)| positions.get(txid).copied());
        for marks in changed.chunks(STEP as usize) {
            self.open(marks).await?;
        }
        if let Some(cursor) = settled {
            self.accounts.store().set_settled(cursor).await?;
        }
        Ok(())
    }

    /// Opens the entries of some transactions, and stores their new marks.
    async fn open(&mut self, marks: &[(Txid, Mark)]) -> Result<(), HotError> {
        // Correctness: after a restart, the wallet must know the blocks that have settled a deposit, in order to wait for them.
        if self.accounts.finality.counts_blocks()
            && marks.iter().any(|(_, it)| it.stage == Some(Stage::Settled))
        {
            self.accounts.hot.syncer().save_tip().await?;
        }
        let txids = Vec::from_iter(marks.iter().map(|(txid, _)| *txid));
        let found = Discovery {
            entries: self.find_entries(&txids).await?,
            marks: marks.to_vec(),
            reopens_cancelled: txids
                .iter()
                .any(|txid| matches!(self.stage(*txid), Some(Stage::Settled | Stage::Dropped))),
            ..Discovery::default()
        };
        self.accounts.store().open(&found).await?;
        self.marks.extend(found.marks);
        Ok(())
    }

    /// Returns the marks that may have changed and, if some are of settled transactions, the cursor that follows those.
    async fn current_marks(&self) -> Result<(HashMap<Txid, Mark>, Option<i64>), HotError> {
        let (accounts, summaries) = (self.accounts, Summaries(&self.accounts.hot.store));
        let locked = accounts.hot.lock_recent().await?;
        let (wallet, mut marks, mut cursor) = (locked.wallet(), HashMap::new(), None);
        if locked.checkpoint_height.is_some() {
            let irreversible = accounts.finality.irreversible_height(wallet.height());
            for settled in summaries.unindexed(irreversible.unwrap_or(0)).await? {
                marks.insert(
                    settled.txid,
                    settled_mark(accounts, wallet.height(), &settled),
                );
            }
            if !marks.is_empty() {
                cursor = Some(summaries.end().await?);
            }
        }
        marks.extend(recent_marks(accounts, wallet, locked.checkpoint_height));
        Ok((marks, cursor))
    }

    async fn load_marks(&mut self, mut txids: Vec<Txid>) -> Result<(), HotError> {
        txids.retain(|txid| !self.marks.contains_key(txid));
        for part in txids.chunks(STEP as usize) {
            self.marks.extend(self.accounts.store().marks(part).await?);
        }
        Ok(())
    }

    /// Opens the entries of newly stored payments, which a comparison of marks would miss: a draft has no mark, and a retry can
    /// rebuild a transaction whose mark is already stored.
    async fn open_new_payments(&self) -> Result<(), HotError> {
        let store = self.accounts.store();
        loop {
            let (numbers, txids): (Vec<i64>, Vec<Txid>) =
                store.new_payments(STEP).await?.into_iter().unzip();
            let Some(&last_payment) = numbers.last() else {
                return Ok(store.skip_backlog_payments().await?);
            };
            let found = Discovery {
                entries: self.find_entries(&txids).await?,
                last_payment,
                ..Discovery::default()
            };
            store.open(&found).await?;
        }
    }

    async fn find_entries(&self, txids: &[Txid]) -> Result<Vec<(Kind, String)>, HotError> {
        let (hot, mut entries) = (self.accounts.hot, Vec::new());
        for portion in hot.portions(txids).await? {
            let locked = hot.lock_about(&portion).await?;
            let wallet = locked.wallet();
            let ids = self.accounts.withdrawal_ids(wallet, &portion).await?;
            let ids: HashMap<Txid, Txid> = ids.into_iter().collect();
            for txid in portion {
                entries.extend(ids.get(&txid).map(|id| (Kind::Withdrawal, id.to_string())));
                entries.extend(
                    wallet
                        .deposits(txid)
                        .map(|id| (Kind::Deposit, id.to_string())),
                );
            }
        }
        Ok(entries)
    }

    /// Derives the states of the open entries after a position.
    async fn revise_open(&mut self, mut after: i64, is_unchanged: bool) -> Result<(), HotError> {
        let (Accounts { hot, finality, .. }, store) = (self.accounts, self.accounts.store());
        loop {
            let entries = store.open_entries(after, STEP, is_unchanged).await?;
            let Some(last) = entries.last() else {
                return Ok(());
            };
            after = last.position;
            // Correctness: a sync opens a restore before it stores a spend, so this is read after the entries.
            let holds = Holds::read(hot).await?;
            let of_kind = |kind| entries.iter().filter(move |entry| entry.kind == kind);
            let ids = of_kind(Kind::Payout).map(Entry::parse_id);
            let ids: Vec<i64> = ids.collect::<Result<_, _>>()?;
            let txids = Vec::from_iter(of_kind(Kind::Withdrawal).filter_map(Entry::txid));
            let mut payouts = hot
                .payouts()
                .describe_all(&ids, finality, Some(self.accounts.explorer))
                .await?;
            let mut withdrawals = self.accounts.derive_withdrawals(&txids).await?;
            let mut deposits = self.accounts.derive_deposits(&entries).await?;
            let txids = entries.iter().filter_map(Entry::txid).collect();
            self.load_marks(txids).await?;
            let mut revisions = Vec::new();
            for entry in &entries {
                revisions.extend(match entry.kind {
                    Kind::Deposit => deposits
                        .remove(&entry.position)
                        .and_then(|it| self.revise_deposit(entry, it, holds)),
                    Kind::Withdrawal => match withdrawals.remove(&entry.parse_id::<Txid>()?) {
                        Some(derived) => self.revise_withdrawal(entry, derived, holds).await?,
                        // For example, a rescan has found that all its outputs are change.
                        None if entry.reported.state.is_some() => {
                            store.remove(entry.position).await.map(|()| None)?
                        }
                        None => None,
                    },
                    Kind::Payout => match payouts.remove(&entry.parse_id::<i64>()?) {
                        Some(payout) => self.revise_payout(entry, payout).await?,
                        None => None,
                    },
                });
            }
            if !revisions.is_empty() {
                store.revise(&revisions, hot.now().machine).await?;
            }
        }
    }

    fn revise_deposit(&self, entry: &Entry, deposit: Deposit, holds: Holds) -> Option<Revision> {
        // Correctness: an entry is closed only if its object has the state of its stored mark. Otherwise the wallet could
        // return to that mark, and no update would notice the change.
        let is_closed = self.stage(entry.txid()?) == Some(deposit.state) && !deposit.immature;
        let (object, now) = (Object::Deposit(deposit), self.accounts.hot.now().network);
        revision(entry, &object, is_closed, holds.deposits, now)
    }

    async fn revise_withdrawal(
        &mut self,
        entry: &Entry,
        derived: Derived,
        holds: Holds,
    ) -> Result<Option<Revision>, HotError> {
        let withdrawal = derived.withdrawal;
        let (state, txid) = (withdrawal.state, withdrawal.txid);
        let is_closed = match state {
            WithdrawalState::Cancelled => !derived.is_counted,
            WithdrawalState::Confirmed => self.is_marked(txid, withdrawal.is_settled).await?,
            WithdrawalState::Pending => txid.map(txid_of).is_some_and(|txid| {
                self.stage(txid) == Some(Stage::Pending) && !self.undelivered.contains(&txid)
            }),
            _ => false,
        };
        let is_refused =
            state == WithdrawalState::Cancelled && self.is_refused(&withdrawal).await?;
        let is_held = holds.unclaimed_spends && !derived.is_requested;
        let (object, now) = (
            Object::Withdrawal(withdrawal),
            self.accounts.hot.now().network,
        );
        let revision = revision(entry, &object, is_closed, is_held, now);
        Ok(revision.map(|it| Revision { is_refused, ..it }))
    }

    /// Returns whether the network has refused each attempt of a withdrawal, and never had any.
    async fn is_refused(&mut self, withdrawal: &Withdrawal) -> Result<bool, HotError> {
        let txids = Vec::from_iter(withdrawal.attempts.iter().map(|it| txid_of(it.txid)));
        self.load_marks(txids.clone()).await?;
        let others = self.accounts.hot.store.without_refused(&txids).await?;
        Ok(others.is_empty() && txids.iter().all(|txid| self.stage(*txid).is_none()))
    }

    async fn revise_payout(
        &mut self,
        entry: &Entry,
        payout: Payout,
    ) -> Result<Option<Revision>, HotError> {
        let is_closed = match payout.state {
            PayoutState::Confirmed => self.is_marked(payout.txid, payout.is_settled).await?,
            state => state == PayoutState::Cancelled,
        };
        let (object, now) = (Object::Payout(payout), self.accounts.hot.now().network);
        Ok(revision(entry, &object, is_closed, false, now))
    }

    fn stage(&self, txid: Txid) -> Option<Stage> {
        self.marks.get(&txid)?.stage
    }

    /// Returns whether the stored mark of a transaction is that of a block that `is_settled`, or of one that is not.
    async fn is_marked(
        &mut self,
        txid: Option<HashHex>,
        is_settled: bool,
    ) -> Result<bool, HotError> {
        let txid = txid.map(txid_of);
        self.load_marks(Vec::from_iter(txid)).await?;
        let wanted = if is_settled {
            Stage::Settled
        } else {
            Stage::Confirmed
        };
        Ok(txid.and_then(|txid| self.stage(txid)) == Some(wanted))
    }
}

fn recent_marks(
    accounts: Accounts<'_>,
    wallet: &RecentWallet,
    checkpoint: Option<u32>,
) -> Vec<(Txid, Mark)> {
    let marks = wallet
        .involvement(checkpoint)
        .map(|(txid, involvement, location)| {
            let stage = location.and_then(|it| accounts.stage(wallet.height(), it));
            let involvement = count(involvement);
            (txid, Mark { stage, involvement })
        });
    marks.collect()
}

fn settled_mark(accounts: Accounts<'_>, tip: u32, settled: &TransactionSummary) -> Mark {
    Mark {
        stage: settled.location.and_then(|it| accounts.stage(tip, it)),
        involvement: count(settled.involvement),
    }
}

fn txid_of(hash: HashHex) -> Txid {
    Txid::from_byte_array(hash.to_internal())
}
