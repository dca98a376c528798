//! Spends whose requests a restore has lost: detecting them, holding what they may have paid, and claiming them for payments.

use std::collections::HashMap;

use synod_wallet_core::{
    bitcoin::{Amount, Script, Transaction, Txid},
    wallet::{ChangeSet, Wallet},
};
use synod_wallet_offline::home::WATCH_ONLY_ENDING;

use super::{
    HotError, HotWallet, Order, PayoutError, Preview,
    attempts::{Attempt, RequestOutcome},
};
use crate::{
    request::{
        Purpose, Request,
        lost_spend::{LostSpend, Wanted, match_payment, match_payout, suspect, wanted},
    },
    store::PaymentState,
};

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Assigns an unpaid request to the lost spend that has exactly its recipients, if there is one. The caller has synced the
    /// wallet. Fails if nothing suggests a restore.
    pub async fn recover_payment(
        &self,
        request: &Request,
        fee_from_amount: bool,
    ) -> Result<(), HotError> {
        let _turn = self.turn().await?;
        let (restore, wanted) = (
            self.store.restore().await?,
            wanted(request.purpose.payees()),
        );
        let spends = self
            .lost_spends(
                common_script(&wanted, restore.is_declared),
                restore.is_declared,
            )
            .await?;
        let mut locked = self.lock().await?;
        let RequestOutcome::Unpaid(earlier) = self.find_earlier(locked.wallet(), request).await?
        else {
            return Ok(());
        };
        if !restore.is_declared && !restore.is_detected {
            return Err(PayoutError::NotRestored.into());
        }
        let Some(&LostSpend {
            txid, payment_id, ..
        }) = match_payment(&spends, &wanted, fee_from_amount).filter(|it| !it.is_displaced)
        else {
            return suspect(&spends, &wanted, fee_from_amount)
                .map_or(Ok(()), |it| Err(HotError::MaybePaid(it.txid)));
        };
        if let Some(label) = &request.label {
            self.set_label(&payment_id.to_string(), label).await?;
        }
        let state = if payment_id == txid {
            PaymentState::Broadcast
        } else {
            PaymentState::Replaced
        };
        let stored = self
            .store
            .insert_recovered(request, payment_id, state, !earlier.is_empty());
        locked.committed(Some(stored.await?));
        Ok(())
    }

    /// Returns whether the wallet is known to be restored, and has not been reconciled.
    pub async fn needs_reconciliation(&self) -> Result<bool, HotError> {
        Ok(self.store.restore().await?.is_declared)
    }

    /// Declares that an unexplained spend has paid none of the wallet's requests.
    pub async fn dismiss_spend(&self, txid: Txid) -> Result<(), HotError> {
        if self.store.find_listed(txid).await?.is_none() {
            return Err(HotError::NotFound(format!("transaction {txid}")));
        }
        let mut locked = self.lock_recent().await?;
        self.store.dismiss_spend(txid).await?;
        // A new revision has suspended withdrawals examined again.
        locked.committed(Some(self.store.save(None).await?));
        Ok(())
    }

    /// Records a raw transaction that this wallet has signed for its caller to broadcast, so that it suggests no restore.
    pub async fn expect_spend(&self, txid: Txid) -> Result<(), HotError> {
        Ok(self.store.expect_spend(txid).await?)
    }

    /// Returns the spends among the new transactions of a sync, with their heights.
    pub(super) fn new_spends(
        &self,
        wallet: &Wallet,
        changes: Option<&ChangeSet>,
    ) -> Vec<(Txid, Option<u32>)> {
        let new = changes.iter().flat_map(|it| &it.tx_graph.txs);
        new.filter(|it| is_spend(wallet, it))
            .filter(|it| !outputs(wallet, it).is_empty() && !self.is_watch_only())
            .map(|it| {
                (
                    it.compute_txid(),
                    wallet.progress(it.compute_txid(), it).height,
                )
            })
            .collect()
    }

    /// The keys of such a wallet are elsewhere, so spends without a request are normal.
    fn is_watch_only(&self) -> bool {
        let file = format!("{}{WATCH_ONLY_ENDING}", self.name);
        self.lock_path.with_file_name(file).exists()
    }

    /// Returns the lost spends that an order is compared with before it is signed.
    pub(super) async fn suspects(&self, order: &Order) -> Result<Vec<LostSpend>, HotError> {
        let is_compared = match order.request.purpose {
            Purpose::Batch(_) => true,
            Purpose::Amendment { .. } => false,
            _ => order.request.key.is_some() && !order.ignores_restore,
        };
        if !is_compared {
            return Ok(Vec::new());
        }
        let restore = self.store.restore().await?;
        let wanted = wanted(order.request.purpose.payees());
        let since_backup = restore.is_declared && !wanted.is_empty() && !self.is_watch_only();
        if !since_backup && !restore.is_detected {
            return Ok(Vec::new());
        }
        self.lost_spends(common_script(&wanted, since_backup), since_backup)
            .await
    }

    /// Returns the lost spends that can confirm, oldest first: what is unclaimed of those that syncs have detected, or
    /// `since_backup` all that follow the backup, whole. With a script, only those that pay it.
    pub(super) async fn lost_spends(
        &self,
        script: Option<&Script>,
        since_backup: bool,
    ) -> Result<Vec<LostSpend>, HotError> {
        let txids = self.store.find_candidates(script, since_backup).await?;
        if txids.is_empty() {
            return Ok(Vec::new());
        }
        let locked = self.lock_about(&txids).await?;
        let (wallet, mut spends, mut explained) = (locked.wallet(), Vec::new(), Vec::new());
        let mut displaced = Vec::new();
        for txid in txids {
            let counts = |it: &Transaction| is_spend(wallet, it) && !is_bumped(wallet, it);
            let Some(transaction) = wallet.transaction(txid).filter(counts) else {
                continue;
            };
            let payment_id = self.payment_id(wallet, txid).await?;
            let own = self.requested_row(wallet, txid).await?;
            let is_stored = own.is_some();
            let row = match own.filter(|row| row.request.purpose.bumped().is_none()) {
                None => self.requested_row(wallet, payment_id).await?,
                own => own,
            };
            let mut spend = LostSpend {
                payment_id,
                is_remainder: !since_backup,
                ..describe(wallet, txid, transaction.clone())
            };
            let is_lost = match row.map(|row| (row.id, row.request.purpose)) {
                Some((number, Purpose::Batch(batch))) => {
                    let is_lost = match (since_backup, batch.is_recovered) {
                        (true, is_recovered) => is_recovered || !is_stored,
                        (false, true) => {
                            spend.remove_claimed(wanted(&self.store.claims(number, &batch).await?))
                        }
                        (false, false) => false,
                    };
                    spend.batch = Some((number, batch));
                    is_lost
                }
                other => other.is_none(),
            };
            match (is_lost, spend.is_displaced) {
                (true, true) => {
                    displaced.push((spend, Attempt::new(wallet, transaction, Vec::new())));
                }
                (true, false) => spends.push(spend),
                (false, _) => explained.push(txid),
            }
        }
        drop(locked);
        for (spend, attempt) in displaced {
            let final_height = self.final_height(None).await?;
            if self.is_excluded(&attempt, final_height, None).await? {
                explained.push(spend.txid);
            } else {
                spends.push(spend);
            }
        }
        if !explained.is_empty() && !since_backup {
            self.store.mark_explained(&explained).await?;
        }
        Ok(spends)
    }
}

/// Change gives a spend away whose coins came to addresses that this copy has not issued.
fn is_spend(wallet: &Wallet, transaction: &Transaction) -> bool {
    let mut scripts = transaction.output.iter().map(|it| &it.script_pubkey);
    wallet.spends_own_coins(transaction)
        || (!transaction.is_coinbase() && scripts.any(|it| wallet.is_change(it)))
}

fn is_bumped(wallet: &Wallet, transaction: &Transaction) -> bool {
    let mut conflicts = wallet.conflicts(transaction).into_iter();
    wallet.is_displaced(transaction)
        && conflicts.any(|it| wallet.is_canonical(it) && wallet.pays_same(transaction, it))
}

/// Returns a script that every spend has which can match some recipients, as a whole or else one by one.
fn common_script(wanted: &[Wanted], as_whole: bool) -> Option<&Script> {
    let first = wanted.first().filter(|_| as_whole || wanted.len() == 1);
    first.map(|it| it.0.as_script())
}

fn describe(wallet: &Wallet, txid: Txid, transaction: Transaction) -> LostSpend {
    let fee = Amount::from_sat(wallet.progress(txid, &transaction).fee_sat.unwrap_or(0));
    let is_displaced = wallet.is_displaced(&transaction);
    let (mut outputs, mut incidental) = (HashMap::<_, Vec<_>>::new(), Vec::new());
    for output in transaction.output {
        if output.value == Amount::ZERO || wallet.is_change(&output.script_pubkey) {
            incidental.push(output.script_pubkey.clone());
        }
        outputs
            .entry(output.script_pubkey)
            .or_default()
            .push(output.value);
    }
    LostSpend {
        txid,
        payment_id: txid,
        outputs,
        incidental,
        fee,
        is_displaced,
        is_remainder: false,
        batch: None,
    }
}

/// Fails if a lost spend may have paid an order. A payment need not have been `built`: that spend may have taken its funds.
pub(super) fn check_unpaid(
    spends: &[LostSpend],
    order: &Order,
    wallet: &Wallet,
    built: Option<&Preview>,
) -> Result<(), HotError> {
    if spends.is_empty() {
        return Ok(());
    }
    let built = built.map(|it| outputs(wallet, &it.review.psbt().unsigned_tx));
    let found = match order.request.purpose {
        Purpose::Payment(_) => suspect(
            spends,
            &wanted(order.request.purpose.payees()),
            order.fee_from_amount,
        ),
        Purpose::Batch(_) => built
            .iter()
            .flatten()
            .find_map(|it| match_payout(spends, it)),
        _ => built
            .filter(|it| !it.is_empty())
            .and_then(|it| match_payment(spends, &it, false)),
    };
    found.map_or(Ok(()), |spend| Err(HotError::MaybePaid(spend.txid)))
}

/// Returns the outputs of a transaction, without change.
pub(super) fn outputs(wallet: &Wallet, transaction: &Transaction) -> Vec<Wanted> {
    let paid = transaction
        .output
        .iter()
        .filter(|it| !wallet.is_change(&it.script_pubkey));
    paid.map(|it| (it.script_pubkey.clone(), Some(it.value)))
        .collect()
}
