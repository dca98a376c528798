//! Keeping the index and the events up to date.
//!
//! An update *opens* the entries of each transaction whose [`Mark`] has changed, then derives the state of each open entry.
//! An entry is closed when only another change of a mark can change its state. Each step is one commit, so an update can
//! be dropped at any await.

mod backlog;

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use serde::Serialize;
use synod_api::{
    HashHex,
    wallet::{
        AccountEvent, DepositState as Stage, Payout, PayoutState, Withdrawal, WithdrawalState,
    },
};
use synod_wallet_core::{
    bitcoin::{OutPoint, Txid, hashes::Hash as _},
    wallet::TransactionSummary,
};

use super::Accounts;
use crate::{
    finality::Finality,
    hot::{HotError, RecentWallet},
    responses::{count, txid_hex},
    store::{
        accounts::{Discovery, Entry, Kind, Mark, Revision, Snapshot, name},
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
            accounts.store().index_payouts().await?;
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
            for txid in portion {
                let withdrawal = self.accounts.withdrawal_id(wallet, txid).await?;
                entries.extend(withdrawal.map(|id| (Kind::Withdrawal, id.to_string())));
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
            let ids: Vec<i64> = entries
                .iter()
                .filter(|entry| entry.kind == Kind::Payout)
                .map(Entry::parse_id)
                .collect::<Result<_, _>>()?;
            let mut payouts = hot
                .payouts()
                .describe_all(&ids, finality, Some(self.accounts.explorer))
                .await?;
            self.accounts.prefetch(&entries).await?;
            let txids = entries.iter().filter_map(Entry::txid).collect();
            self.load_marks(txids).await?;
            let mut revisions = Vec::new();
            for entry in &entries {
                revisions.extend(match entry.kind {
                    Kind::Deposit => self.revise_deposit(entry).await?,
                    Kind::Withdrawal => self.revise_withdrawal(entry).await?,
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

    async fn revise_deposit(&self, entry: &Entry) -> Result<Option<Revision>, HotError> {
        let outpoint: OutPoint = entry.parse_id()?;
        let Some(deposit) = self.accounts.deposit(entry).await? else {
            return Ok(None);
        };
        // Correctness: the entry is closed only if the deposit has the state of its stored mark. Otherwise the wallet could
        // return to that mark, and no update would notice the change.
        let is_closed = self.stage(outpoint.txid) == Some(deposit.state) && !deposit.immature;
        let mut snapshot = snapshot(
            deposit.state,
            Some(txid_hex(outpoint.txid)),
            Some(deposit.address.clone()),
        );
        snapshot.is_waiting = deposit.immature;
        Ok(revision(
            entry,
            snapshot,
            is_closed,
            self.accounts.hot.now().network,
            |event| {
                event.deposit = Some(deposit);
            },
        ))
    }

    async fn revise_withdrawal(&mut self, entry: &Entry) -> Result<Option<Revision>, HotError> {
        let derived = self.accounts.derive_withdrawal(entry.parse_id()?).await?;
        let Some((withdrawal, is_counted)) = derived else {
            return Ok(None);
        };
        let (state, txid) = (withdrawal.state, withdrawal.txid);
        let is_closed = match state {
            WithdrawalState::Cancelled => !is_counted,
            WithdrawalState::Confirmed => self.is_in_block(txid).await?,
            WithdrawalState::Pending => txid.map(txid_of).is_some_and(|txid| {
                self.stage(txid) == Some(Stage::Pending) && !self.undelivered.contains(&txid)
            }),
            _ => false,
        };
        let is_refused =
            state == WithdrawalState::Cancelled && self.is_refused(&withdrawal).await?;
        let snapshot = snapshot(state, txid, withdrawal.request_id.clone());
        let now = self.accounts.hot.now().network;
        let revision = revision(entry, snapshot, is_closed, now, |event| {
            event.withdrawal = Some(withdrawal);
        });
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
        let (state, txid) = (payout.state, payout.txid);
        let is_closed = state == PayoutState::Cancelled
            || (state == PayoutState::Confirmed && self.is_in_block(txid).await?);
        let mut snapshot = snapshot(state, txid, payout.request_id.clone());
        snapshot.is_waiting = payout.hold.is_some();
        Ok(revision(
            entry,
            snapshot,
            is_closed,
            self.accounts.hot.now().network,
            |event| {
                event.payout = Some(payout);
            },
        ))
    }

    fn stage(&self, txid: Txid) -> Option<Stage> {
        self.marks.get(&txid)?.stage
    }

    async fn is_in_block(&mut self, txid: Option<HashHex>) -> Result<bool, HotError> {
        let txid = txid.map(txid_of);
        self.load_marks(Vec::from_iter(txid)).await?;
        let stage = txid.and_then(|txid| self.stage(txid));
        Ok(matches!(stage, Some(Stage::Confirmed | Stage::Settled)))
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

fn snapshot(state: impl Serialize, txid: Option<HashHex>, reference: Option<String>) -> Snapshot {
    Snapshot {
        state: Some(name(state)),
        txid: txid.map(|txid| txid.to_string()),
        reference,
        is_waiting: false,
    }
}

/// Returns what must be stored about an open entry; `attach` adds its object to an event.
fn revision(
    entry: &Entry,
    snapshot: Snapshot,
    is_closed: bool,
    now: u64,
    attach: impl FnOnce(&mut AccountEvent),
) -> Option<Revision> {
    let new_state = snapshot
        .state
        .as_ref()
        .filter(|_| snapshot != entry.reported);
    let event = new_state.map(|state| {
        let mut event = AccountEvent::default();
        event.kind = format!("{}.{state}", name(entry.kind));
        event.created_at = now;
        attach(&mut event);
        event
    });
    (is_closed || event.is_some()).then_some(Revision {
        position: entry.position,
        snapshot,
        is_open: !is_closed,
        is_refused: false,
        event,
    })
}
