//! Recording the spends that this copy of the wallet has not built.
//!
//! The rule is the same whether a sync finds a transaction or the wallet sends it for another signer: a spend is unexplained
//! unless this copy has built or funded it.

use std::{collections::BTreeSet, sync::Arc};

use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    references,
    wallet::{ChangeSet, Wallet, is_stake_transaction},
};
use synod_wallet_rules::{claims::find_payer, decide::Refusal, witness::Custody};

use super::claims::outputs;
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, LockedWallet, sending::payment_id::unsigned_txid},
    request::Purpose,
    store::{NewSpend, summaries::Summaries},
};

/// The transactions that are examined at a time.
pub(super) const STEP: u32 = 500;

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Records a transaction without a request that this wallet has helped to build, so that it never counts as unexplained.
    /// `txid` is its [`unsigned_txid`].
    pub async fn expect_spend(&self, txid: Txid) -> Result<(), HotError> {
        Ok(self.store.expect_spend(txid).await?)
    }

    /// Looks for the spends of the wallet's stake that no sync finds. A failure is only logged, because each request that moves
    /// stake looks again.
    pub async fn review_stake(&self, explorer: &Explorer) {
        let search = async {
            if let Some((owner, _)) = self.stake_scripts().await? {
                self.find_stake(explorer, &owner).await?;
            }
            Ok::<(), HotError>(())
        };
        if let Err(error) = Box::pin(search).await {
            tracing::warn!(wallet = self.name, %error, "stake was not searched for unexplained spends");
        }
    }

    /// Fails with [`Refusal::MaybePaid`] if an unexplained spend blocks a stake request that could not be built. For example,
    /// that spend has already unbonded the output that the request names.
    pub async fn check_stake_request(&self, purpose: &Purpose) -> Result<(), HotError> {
        let spends = Box::pin(self.lost_spends(None, false)).await?;
        find_payer(&spends, purpose, &[], false)
            .map_or(Ok(()), |it| Err(Refusal::MaybePaid(it).into()))
    }

    /// Returns the spends that some changes of the wallet reveal, after opening the restore that they call for. The commit of those changes must record them.
    pub(in crate::hot) async fn new_spends(
        &self,
        wallet: &Wallet,
        changes: Option<&ChangeSet>,
    ) -> Result<Vec<NewSpend>, HotError> {
        let Some(changes) = changes else {
            return Ok(Vec::new());
        };
        let possible = wallet.possible_spends(changes);
        Box::pin(self.heed_chain(wallet, changes, &possible)).await?;
        self.select_spends(wallet, possible).await
    }

    /// Stores the changes of the wallet with the spends that they reveal.
    pub(in crate::hot) async fn save_with_spends(
        &self,
        locked: &mut LockedWallet<'_>,
    ) -> Result<(), HotError> {
        let changes = self.take_changes(locked).await?;
        let spends = self.new_spends(locked.wallet(), changes.as_ref()).await?;
        let revision = self.store.save_spends(changes.as_ref(), &spends).await?;
        locked.committed(Some(revision));
        Ok(())
    }

    /// Records what earlier syncs did not take for unexplained spends, when the wallet is declared restored: payments to change
    /// addresses, and in a watch-only wallet every spend without a request.
    pub(in crate::hot) async fn record_overlooked_spends(&self) -> Result<(), HotError> {
        let mut from = i64::MAX;
        loop {
            let listed = self.store.payment_list(from, STEP).await?;
            let Some(last) = listed.last() else {
                return Ok(());
            };
            from = last.position - 1;
            let mut txids = Vec::from_iter(listed.iter().map(|it| it.txid));
            let is_watch_only = self.custody == Custody::WatchOnly;
            if !is_watch_only {
                txids = self.possibly_returned(&txids).await?;
            }
            if txids.is_empty() {
                continue;
            }
            let mut locked = self.lock_about(&txids).await?;
            let wallet = locked.wallet();
            let found = if is_watch_only {
                Vec::from_iter(
                    txids
                        .iter()
                        .filter_map(|it| wallet.transaction(*it).map(Arc::new)),
                )
            } else {
                let mut returned = wallet.returned_payments();
                returned.retain(|it| txids.contains(&it.compute_txid()));
                returned
            };
            let mut spends = self.select_spends(wallet, found).await?;
            // Without a height, those from before the wallet was imported are recorded too.
            for spend in spends.iter_mut().filter(|_| is_watch_only) {
                spend.height = None;
            }
            if !spends.is_empty() {
                locked.committed(Some(self.store.save_spends(None, &spends).await?));
            }
        }
    }

    /// Returns those of some transactions that pay a change address, unless they are settled and spend the wallet's coins.
    async fn possibly_returned(&self, txids: &[Txid]) -> Result<Vec<Txid>, HotError> {
        let mut candidates = BTreeSet::from_iter(txids.iter().copied());
        for spend in Summaries(&self.store)
            .find(txids)
            .await?
            .iter()
            .filter(|it| it.sent_sat > 0)
        {
            candidates.remove(&spend.txid);
        }
        let mut found = self
            .store
            .find_transactions(&Vec::from_iter(candidates))
            .await?;
        self.read_recent(|wallet| {
            found.retain(|_, it| {
                it.output
                    .iter()
                    .any(|it| wallet.is_change(&it.script_pubkey))
            });
        })
        .await?;
        Ok(found.into_keys().collect())
    }

    /// Records those of the owner's stake transactions, each given with its height, that no sync finds. For example, the
    /// unbonding of a whole output pays its fee from the stake, and so touches none of the wallet's addresses.
    pub(in crate::hot) async fn record_stake_spends(
        &self,
        mut found: Vec<(Transaction, Option<u32>)>,
    ) -> Result<(), HotError> {
        if found.is_empty() || self.custody == Custody::WatchOnly {
            return Ok(());
        }
        let standing = self.store.standing().await?;
        let Some(watched_from) = standing.watched_from.or(standing.restore.open().map(|_| 0))
        else {
            return Ok(());
        };
        found.retain(|(_, height)| height.is_none_or(|it| it > watched_from));
        let transactions = Vec::from_iter(found.iter().map(|(it, _)| it));
        let (mut locked, mut spends) = (self.lock_around(&transactions).await?, Vec::new());
        for (transaction, height) in found {
            let spend = new_spend(locked.wallet(), &transaction, height);
            if locked.wallet().is_unseen(&transaction)
                && self.newest_row(spend.unsigned_txid).await?.is_none()
            {
                locked.edit().insert_unseen(transaction, self.now().machine);
                spends.push(spend);
            }
        }
        if !spends.is_empty() {
            let changes = self.take_changes(&mut locked).await?;
            let revision = self.store.save_spends(changes.as_ref(), &spends).await?;
            locked.committed(Some(revision));
        }
        Ok(())
    }

    /// Keeps the spends that can have paid a request.
    async fn select_spends(
        &self,
        wallet: &Wallet,
        mut transactions: Vec<Arc<Transaction>>,
    ) -> Result<Vec<NewSpend>, HotError> {
        transactions.retain(|it| {
            wallet.origin(it).is_spend(true)
                && (is_stake_transaction(it) || !outputs(wallet, it).is_empty())
        });
        if transactions.is_empty() {
            return Ok(Vec::new());
        }
        let restore = self.store.restore().await?;
        if self.custody == Custody::WatchOnly && !restore.is_open() {
            // Outside a restore, a watch-only wallet has no unexplained spends, except those that have blocked a repeated request, and their fee
            // bumps.
            let blocking = self.store.find_candidates(None, false).await?;
            transactions.retain(|it| {
                !blocking.is_empty()
                    && same_payment(wallet, it)
                        .iter()
                        .any(|it| blocking.contains(it))
            });
        }
        transactions.retain(|it| wallet.origin(it).is_spend(restore.lacks_requests()));
        let describe = |it: &Arc<Transaction>| {
            new_spend(wallet, it, wallet.progress(it.compute_txid(), it).height)
        };
        Ok(transactions.iter().map(describe).collect())
    }
}

fn new_spend(wallet: &Wallet, transaction: &Transaction, height: Option<u32>) -> NewSpend {
    NewSpend {
        txid: transaction.compute_txid(),
        bumped: same_payment(wallet, transaction),
        unsigned_txid: unsigned_txid(transaction.clone()),
        height,
    }
}

/// Returns the other versions of a transaction's payment: the transactions whose fee it bumps, and its own fee bumps that have
/// dropped its references. The latter are included because a restored wallet can see the bump before the original.
pub(super) fn same_payment(wallet: &Wallet, transaction: &Transaction) -> Vec<Txid> {
    let txid = transaction.compute_txid();
    let has_references = |it: &Transaction| !references::by_script(it).is_empty();
    let is_bumped = |id: &Txid| {
        wallet.transaction(*id).is_some_and(|other| {
            let are_dropped = has_references(transaction) && !has_references(&other);
            wallet.pays_same(&other, txid) || are_dropped && wallet.pays_same(transaction, *id)
        })
    };
    let conflicts = wallet.conflicts(transaction).into_iter();
    conflicts.filter(is_bumped).collect()
}
