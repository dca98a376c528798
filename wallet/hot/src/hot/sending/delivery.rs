//! Broadcasting stored transactions. Only this module ends a delivery as failed, by the rules of `request::delivery`.
//!
//! A delivery has failed if the network refuses the first submission, or if a conflict or a stale block excludes the transaction or an
//! ancestor. After any other result a node may have the transaction, so it keeps its coins and is sent again.

use std::{collections::BTreeSet, future::pending};

use futures_util::future::BoxFuture;
use synod_api::wallet::journal::LEFT_TO_JSON_RPC;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::{Obstacle, Wallet},
};
use synod_wallet_rules::decide::{self, Permit, Resend};

use super::{attempts::Attempt, tracking::ConfirmedAt};
use crate::{
    explorer::{Explorer, ExplorerError, Fee},
    hot::{HotError, HotWallet, LockedWallet, Paid, RecentWallet, Turn, restore::claims::held_by},
    request::delivery::{Refusal, Step, Undelivered},
    store::Ending,
};

/// The result of one submission.
enum Delivery {
    Accepted,
    /// Blocked by an unexplained spend or a restore, or temporarily refused, for this reason.
    Deferred(String),
    /// Not submitted, because this parent is not delivered.
    Waiting(Txid),
    /// It will not be sent again, for this reason.
    Failed(String),
}

/// A payment that has just been stored, before its first submission.
pub(in crate::hot) struct StoredPayment {
    pub(in crate::hot) paid: Paid,
    /// The result of [`is_unobstructed`] under the lock that stored it.
    pub(in crate::hot) is_unobstructed: bool,
    pub(in crate::hot) permit: Permit<Resend>,
}

/// Returns whether a transaction can be submitted: it has no conflict, and the network has its ancestors.
pub(in crate::hot) fn is_unobstructed(wallet: &Wallet, transaction: &Transaction) -> bool {
    wallet.obstacle(transaction).is_none() && undelivered_parent(wallet, transaction).is_none()
}

fn undelivered_parent(wallet: &Wallet, transaction: &Transaction) -> Option<Txid> {
    let mut parents = transaction.input.iter().map(|it| it.previous_output.txid);
    parents.find(|txid| wallet.is_undelivered(*txid))
}

/// Which submission of a transaction is made.
enum Submission {
    First {
        is_unobstructed: bool,
        permit: Permit<Resend>,
    },
    Repeated,
}

/// The transactions that a wallet has to bring to the network.
#[derive(Debug, Clone, Copy)]
pub struct Deliveries<'w> {
    pub(in crate::hot) hot: &'w HotWallet,
    pub(in crate::hot) confirmed_at: &'w ConfirmedAt,
}

impl HotWallet {
    /// Returns its deliveries.
    pub fn deliveries(&self) -> Deliveries<'_> {
        Deliveries {
            hot: self,
            confirmed_at: &self.confirmed_at,
        }
    }

    /// Takes the turn and delivers earlier payments, so that their change can be spent.
    pub(in crate::hot) async fn begin_spend(
        &self,
        explorer: Option<&Explorer>,
    ) -> Result<Turn<'_>, HotError> {
        let turn = self.turn().await?;
        self.deliveries().deliver_earlier(&turn, explorer).await?;
        Ok(turn)
    }
}

impl Deliveries<'_> {
    /// Submits a payment that was stored in this turn, and waits for the result until `deadline` ends. Fails only if the
    /// payment will not be sent.
    pub(in crate::hot) async fn deliver_new(
        self,
        _turn: Turn<'_>,
        explorer: Option<&Explorer>,
        stored: StoredPayment,
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, HotError> {
        let StoredPayment {
            mut paid,
            is_unobstructed,
            permit,
        } = stored;
        let first = Submission::First {
            is_unobstructed,
            permit,
        };
        let Some(explorer) = explorer else {
            return Ok(paid);
        };
        let delivery = tokio::select! {
            delivery = self.deliver(explorer, &paid.transaction, first) => delivery,
            () = deadline => Err(explorer.timed_out().into()),
        };
        paid.unsent = match delivery {
            Ok(Delivery::Accepted) => None,
            Ok(Delivery::Failed(reason)) => return Err(ExplorerError::Rejected(reason).into()),
            Ok(Delivery::Deferred(reason)) => Some(ExplorerError::Deferred(reason)),
            Ok(Delivery::Waiting(parent)) => Some(ExplorerError::Deferred(waits_for(parent))),
            Err(HotError::Explorer(error)) => Some(error),
            Err(error) => Some(ExplorerError::Deferred(error.to_string())),
        };
        Ok(paid)
    }

    /// Stores a transaction that was signed elsewhere and has just been accepted, if the wallet built it or it spends its coins.
    /// It is then sent again even if the mempool loses it before the next sync. An error is only logged, because the payment is made.
    pub async fn record_broadcast(self, transaction: &Transaction) {
        let txid = transaction.compute_txid();
        let stored = async {
            let mut locked = self.hot.lock_about(&[txid]).await?;
            let wallet = locked.wallet();
            if wallet.transaction(txid).is_some() || wallet.obstacle(transaction).is_some() {
                return Ok::<(), HotError>(());
            }
            if !wallet.spends_own_coins(transaction) {
                if self.hot.newest_row(txid).await?.is_none()
                    && self.hot.find_contract(txid).await?.is_none()
                {
                    return Ok(());
                }
                self.requeue(&mut locked, transaction).await?;
                return self
                    .end_delivery(&mut locked, transaction, Ending::Accepted)
                    .await;
            }
            locked
                .edit()
                .apply_unconfirmed(transaction.clone(), self.hot.now().machine);
            self.hot.save_with_spends(&mut locked).await
        };
        if let Err(error) = stored.await {
            tracing::warn!(wallet = self.hot.name, %txid, %error, "the result of a broadcast was not stored");
        }
    }

    /// As [`Self::deliver_backlog`], before a new spend. An unreachable explorer is no error, because the spend can be stored
    /// without it.
    pub(in crate::hot) async fn deliver_earlier(
        self,
        turn: &Turn<'_>,
        explorer: Option<&Explorer>,
    ) -> Result<(), HotError> {
        let Some(explorer) = explorer else {
            return Ok(());
        };
        match self.deliver_backlog(turn, explorer).await {
            Err(HotError::Explorer(_)) => Ok(()),
            result => result,
        }
    }

    /// Submits every transaction that the network lacks, parents first. Stops when the explorer is unreachable.
    pub(in crate::hot) async fn deliver_backlog(
        self,
        _turn: &Turn<'_>,
        explorer: &Explorer,
    ) -> Result<(), HotError> {
        for transaction in self.hot.read_recent(RecentWallet::undelivered).await? {
            let txid = transaction.compute_txid();
            // An earlier step may have replaced it, or failed it with its parent.
            if self
                .hot
                .read_recent(|wallet| wallet.is_undelivered(txid))
                .await?
                && let Delivery::Deferred(reason) = self
                    .deliver(explorer, &transaction, Submission::Repeated)
                    .await?
            {
                tracing::debug!(wallet = self.hot.name, %txid, reason, "payment deferred");
                let remedy = if self
                    .hot
                    .read_recent(|wallet| wallet.is_unsent(txid))
                    .await?
                {
                    format!("`synod-wallet tx drop {txid}` abandons it")
                } else {
                    format!("`synod-wallet cancel {txid}` cancels it")
                };
                self.hot.add_notice(format!("the network does not accept payment {txid} yet: {reason}; each sync tries again, and {remedy}")).await;
            }
        }
        Ok(())
    }

    fn deliver<'a>(
        &'a self,
        explorer: &'a Explorer,
        transaction: &'a Transaction,
        submission: Submission,
    ) -> BoxFuture<'a, Result<Delivery, HotError>> {
        Box::pin(async move {
            let txid = transaction.compute_txid();
            let is_first = matches!(submission, Submission::First { .. });
            let (is_unobstructed, decided) = match submission {
                Submission::First {
                    is_unobstructed,
                    permit,
                } => (is_unobstructed, Ok(permit)),
                Submission::Repeated => match self.hot.permits().resend(txid).await {
                    Err(HotError::Refused(refusal)) => (false, Err(refusal)),
                    permit => (false, Ok(permit?)),
                },
            };
            let payer = match decided {
                Err(decide::Refusal::MaybePaid(payer)) => Some(payer),
                _ => None,
            };
            let obstructed = match is_unobstructed {
                true => None,
                false => self.withhold(explorer, transaction, payer).await?,
            };
            let delivery = match (obstructed, decided) {
                (Some(delivery), _) => delivery,
                // Like a blocked payment, one that is held back becomes unsent.
                (None, Err(refusal)) => {
                    self.requeue(&mut self.hot.lock_undelivered(txid).await?, transaction)
                        .await?;
                    Delivery::Deferred(refusal.to_string())
                }
                (None, Ok(_)) if !is_first && self.hot.is_left_to_json_rpc(txid).await? => {
                    self.requeue(&mut self.hot.lock_undelivered(txid).await?, transaction)
                        .await?;
                    Delivery::Deferred(LEFT_TO_JSON_RPC.to_owned())
                }
                (None, Ok(_))
                    if !is_first && self.is_futile_claim(explorer, transaction).await? =>
                {
                    match self.foreign_conflict(explorer, transaction).await? {
                        None => Delivery::Deferred("the contract lacks its coins".to_owned()),
                        winner => {
                            let locked = self.hot.lock_undelivered(txid).await?;
                            self.exclude(locked, transaction, winner).await?
                        }
                    }
                }
                (None, Ok(permit)) => {
                    self.broadcast(permit, explorer, transaction, is_first)
                        .await?
                }
            };
            let reason = match &delivery {
                Delivery::Deferred(reason) => reason.clone(),
                Delivery::Waiting(parent) => waits_for(*parent),
                Delivery::Accepted | Delivery::Failed(_) => return Ok(delivery),
            };
            self.hot
                .lock_recent()
                .await?
                .in_memory()
                .set_refusal(txid, &reason);
            self.hot.store.explain_unsent(txid, &reason).await?;
            Ok(delivery)
        })
    }

    /// Returns the result for a transaction that cannot be submitted now.
    async fn withhold(
        self,
        explorer: &Explorer,
        transaction: &Transaction,
        payer: Option<Txid>,
    ) -> Result<Option<Delivery>, HotError> {
        let txid = transaction.compute_txid();
        let mut locked = self.hot.lock_undelivered(txid).await?;
        let wallet = locked.wallet();
        let parent = undelivered_parent(wallet, transaction);
        let facts = Undelivered {
            obstacle: wallet.obstacle(transaction),
            parent,
            payer,
        };
        let ancestor = match facts.step() {
            Step::Submit => return Ok(None),
            Step::Hold(payer) => {
                // The payment is marked unsent. Otherwise its change would stay spendable, and new payments would depend on a
                // blocked one.
                self.requeue(&mut locked, transaction).await?;
                return Ok(Some(Delivery::Deferred(held_by(payer))));
            }
            Step::Wait(parent) => return Ok(Some(Delivery::Waiting(parent))),
            Step::Exclude(winner) => {
                return self.exclude(locked, transaction, winner).await.map(Some);
            }
            Step::Requeue(ancestor) => ancestor,
        };
        // An unsent payment with a missing ancestor is left out of the balance, and can be abandoned.
        self.requeue(&mut locked, transaction).await?;
        drop(locked);
        Ok(Some(match parent {
            Some(parent) => Delivery::Waiting(parent),
            None if self.foreign_conflict(explorer, ancestor).await?.is_some() => {
                self.exclude(self.hot.lock_undelivered(txid).await?, transaction, None)
                    .await?
            }
            None => Delivery::Deferred(waits_for(ancestor.compute_txid())),
        }))
    }

    async fn broadcast(
        self,
        _permit: Permit<Resend>,
        explorer: &Explorer,
        transaction: &Transaction,
        is_first: bool,
    ) -> Result<Delivery, HotError> {
        let txid = transaction.compute_txid();
        let reason = match explorer.deliver(transaction, Fee::Checked, pending()).await {
            Ok(()) => {
                let stored = async {
                    self.end_delivery(
                        &mut self.hot.lock_undelivered(txid).await?,
                        transaction,
                        Ending::Accepted,
                    )
                    .await
                };
                // After an error the payment stays unsent, so the next sync records the result.
                if let Err(error) = stored.await {
                    tracing::warn!(wallet = self.hot.name, %error, "the result of a broadcast was not stored");
                }
                return Ok(Delivery::Accepted);
            }
            Err(ExplorerError::Rejected(reason)) => reason,
            Err(error) => return Err(error.into()),
        };
        let refusal = Refusal {
            reason: &reason,
            is_first_submission: is_first,
            is_batch: self.hot.payouts().is_batch(txid).await?,
            is_due: transaction.lock_time.to_consensus_u32() <= self.hot.height().await?,
        };
        if refusal.is_final() {
            self.end_delivery(
                &mut self.hot.lock_undelivered(txid).await?,
                transaction,
                Ending::Rejected(&reason),
            )
            .await?;
            return Ok(Delivery::Failed(reason));
        }
        match self.foreign_conflict(explorer, transaction).await? {
            Some(winner) => {
                self.exclude(
                    self.hot.lock_undelivered(txid).await?,
                    transaction,
                    Some(winner),
                )
                .await
            }
            None => Ok(Delivery::Deferred(reason)),
        }
    }

    /// Looks up a conflict that syncs cannot see.
    pub(in crate::hot) async fn foreign_conflict(
        self,
        explorer: &Explorer,
        transaction: &Transaction,
    ) -> Result<Option<Txid>, HotError> {
        let inputs = self
            .hot
            .read_about(&[transaction.compute_txid()], |wallet| {
                wallet.foreign_inputs(transaction)
            })
            .await?;
        Ok(explorer
            .find_conflict(transaction.compute_txid(), &inputs)
            .await?)
    }

    /// Ends the delivery of a transaction that cannot confirm; `winner` is the conflicting one, if there is any.
    async fn exclude(
        self,
        mut locked: LockedWallet<'_>,
        transaction: &Transaction,
        winner: Option<Txid>,
    ) -> Result<Delivery, HotError> {
        let wallet = locked.wallet();
        let is_attempt = |winner| {
            wallet.conflicts(transaction).contains(&winner) && wallet.pays_same(transaction, winner)
        };
        let ending = if winner.is_some_and(is_attempt) {
            Ending::Replaced
        } else {
            tracing::warn!(wallet = self.hot.name, txid = %transaction.compute_txid(), "payment lost");
            Ending::Conflicted
        };
        self.end_delivery(&mut locked, transaction, ending).await?;
        Ok(Delivery::Failed(
            "bad-txns-inputs-missingorspent".to_owned(),
        ))
    }

    /// Stores the end of a delivery. Unless the transaction was accepted, its descendants are void.
    async fn end_delivery(
        self,
        locked: &mut LockedWallet<'_>,
        transaction: &Transaction,
        ending: Ending<'_>,
    ) -> Result<(), HotError> {
        let (txid, wallet) = (transaction.compute_txid(), locked.edit());
        let mut endings = vec![(txid, ending)];
        if ending != Ending::Accepted {
            let mut descendants = BTreeSet::from_iter(wallet.undelivered_descendants(txid));
            if ending == Ending::Abandoned {
                // Payments that spend its change end too, even if no sync has noticed yet that they have left the mempool.
                descendants.extend(wallet.dependent_payments(txid));
            }
            let inherited = match ending {
                Ending::Conflicted | Ending::Replaced => Ending::Conflicted,
                _ => Ending::Void,
            };
            endings.extend(descendants.into_iter().map(|child| (child, inherited)));
            for (txid, _) in &endings {
                wallet.mark_evicted(*txid, self.hot.now().machine);
            }
        } else if matches!(wallet.obstacle(transaction), Some(Obstacle::Conflict(_)))
            || !wallet.is_undelivered(txid)
        {
            // A sync has found a later state while the response was in flight.
            return self.hot.save(locked).await;
        } else {
            wallet.apply_unconfirmed(transaction.clone(), self.hot.now().machine);
        }
        let changes = self.hot.take_changes(locked).await?;
        let revision = self
            .hot
            .store
            .end_delivery(&endings, changes.as_ref())
            .await?;
        locked.committed(Some(revision));
        Ok(())
    }

    /// Ends the delivery of a request's attempts for good, because another copy of the wallet has paid it. The caller has the turn.
    pub(in crate::hot) async fn abandon_all(
        self,
        locked: &mut LockedWallet<'_>,
        attempts: &[Attempt],
    ) -> Result<(), HotError> {
        for attempt in attempts.iter().rev() {
            if locked.wallet().is_undelivered(attempt.txid) {
                self.end_delivery(locked, &attempt.transaction, Ending::Abandoned)
                    .await?;
            }
            self.hot.store.mark_void(attempt.txid).await?;
        }
        Ok(())
    }

    /// Makes a transaction that has left the network an unsent payment again.
    pub(in crate::hot) async fn requeue(
        self,
        locked: &mut LockedWallet<'_>,
        transaction: &Transaction,
    ) -> Result<(), HotError> {
        let txid = transaction.compute_txid();
        if locked.wallet().is_unsent(txid) {
            return Ok(());
        }
        locked.edit().mark_evicted(txid, self.hot.now().machine);
        locked.edit().apply_unsent(transaction.clone());
        let changes = self.hot.take_changes(locked).await?;
        let revision = self
            .hot
            .store
            .requeue(
                transaction,
                changes.as_ref(),
                !locked.wallet().spends_own_coins(transaction),
            )
            .await?;
        locked.committed(Some(revision));
        Ok(())
    }

    /// Fails the payments whose coins a recreated network does not have.
    pub(in crate::hot) async fn fail_without_coins(self) -> Result<(), HotError> {
        let _turn = self.hot.turn().await?;
        self.hot.store.forget_chain().await?;
        let mut locked = self.hot.lock().await?;
        for transaction in locked.wallet().undelivered() {
            let wallet = locked.wallet();
            if wallet.is_undelivered(transaction.compute_txid())
                && (wallet.obstacle(&transaction).is_some()
                    || !wallet.spends_own_coins(&transaction))
            {
                self.end_delivery(&mut locked, &transaction, Ending::Void)
                    .await?;
            }
        }
        Ok(())
    }

    /// Abandons a payment that is unsent, evicted or conflicted. Without an explorer, the caller takes the risk that the network has it.
    ///
    /// # Errors
    /// [`HotError::NotFound`] when there is no such payment, [`HotError::AlreadySent`] when the network has it, or when the
    /// explorer is unreachable.
    pub async fn give_up(self, txid: Txid, explorer: Option<&Explorer>) -> Result<(), HotError> {
        let _turn = self.hot.turn().await?;
        if self.hot.store.mark_void(txid).await? {
            return Ok(());
        }
        let not_found = || HotError::NotFound(format!("unsent payment {txid}"));
        let (transaction, was_unsent) = self
            .hot
            .read_about(&[txid], |wallet| {
                let transaction = wallet.transaction(txid)?;
                let may_be_evicted = explorer.is_some()
                    && wallet.is_unconfirmed(txid)
                    && wallet.spends_own_coins(&transaction);
                let is_unsent = wallet.is_unsent(txid);
                (is_unsent || may_be_evicted).then_some((transaction, is_unsent))
            })
            .await?
            .ok_or_else(not_found)?;
        let is_known = match explorer {
            Some(explorer) => explorer.status(txid).await?.is_some(),
            None => false,
        };
        let mut locked = self.hot.lock_about(&[txid]).await?;
        let wallet = locked.wallet();
        if !was_unsent && (is_known || !wallet.is_unconfirmed(txid)) {
            return Err(not_found());
        }
        if was_unsent && (is_known || !wallet.is_unsent(txid)) {
            self.end_delivery(&mut locked, &transaction, Ending::Accepted)
                .await?;
            return Err(HotError::AlreadySent(txid));
        }
        self.end_delivery(&mut locked, &transaction, Ending::Abandoned)
            .await
    }
}

fn waits_for(ancestor: Txid) -> String {
    format!("it depends on transaction {ancestor}, which is not in the mempool")
}
