//! Finding the payouts that were paid after a backup.
//!
//! A restored wallet sees later batches as spends without a request. Each of their outputs pays at most one payout with its
//! address and amount, which from then on has that transaction as its batch.

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use synod_api::wallet::PayoutState;
use synod_wallet_core::{
    bitcoin::{Transaction, TxOut, Txid},
    wallet::Wallet,
};

use super::status::BatchStatus;
use crate::{
    hot::{HotError, Payouts},
    store::{BatchRequest, PayoutFilter, PayoutRow},
};

/// The payouts that are loaded at a time.
const PAGE: u32 = 1000;

/// A spend of the wallet's coins whose request was lost in a restore.
pub(in crate::hot) struct LostSpend {
    pub(in crate::hot) txid: Txid,
    /// How often it has the output that was searched for; 0 if a fee bump has reduced that output.
    outputs: usize,
    /// Its number, once another payout has made it a batch.
    pub(in crate::hot) batch: Option<i64>,
}

/// # Errors
/// When the database fails.
impl Payouts<'_> {
    /// Stops the queue until it is reconciled, as restoring a backup with payouts does.
    pub async fn begin_reconciliation(self) -> Result<(), HotError> {
        let _batching = self.shared.batching.lock().await;
        Ok(self.hot.store.mark_payouts_restored().await?)
    }

    /// Finds the paid payouts of a restored queue, and starts it. The caller has synced the wallet.
    pub async fn finish_reconciliation(self) -> Result<(), HotError> {
        let _batching = self.shared.batching.lock().await;
        // A transaction that becomes a batch no longer counts as the fee bump of another, whose payouts must then follow.
        if self.hot.store.is_payout_queue_restored().await? && self.recover_all().await? {
            self.recover_all().await?;
        }
        Ok(self.hot.store.mark_payouts_reconciled().await?)
    }

    /// Returns a payout; in a restored queue, after looking for its payment. The caller holds the batching lock.
    pub(super) async fn recovered_row(self, id: i64) -> Result<PayoutRow, HotError> {
        if self.hot.store.is_payout_queue_restored().await? {
            self.recover_payout(&self.row(id).await?).await?;
        }
        self.row(id).await
    }

    /// Returns whether any payout was found to be paid.
    async fn recover_all(self) -> Result<bool, HotError> {
        let (mut filter, mut unpaid) = (PayoutFilter::default(), Vec::new());
        loop {
            let (rows, mut batches) =
                (self.hot.store.payouts(&filter, PAGE).await?, HashMap::new());
            let Some(last) = rows.last() else { break };
            filter.before = Some(last.id);
            for row in rows {
                if !row.is_cancelled
                    && !self
                        .cached_status(&row, &mut batches)
                        .await?
                        .is_some_and(is_paid)
                {
                    unpaid.push(row);
                }
            }
        }
        let mut has_changed = false;
        // Of equal payouts, the oldest was paid first.
        while let Some(row) = unpaid.pop() {
            has_changed |= self.recover_payout(&row).await?;
        }
        Ok(has_changed)
    }

    /// Assigns a payout to a lost spend that pays it; returns whether there is one.
    fn recover_payout<'a>(
        &'a self,
        payout: &'a PayoutRow,
    ) -> BoxFuture<'a, Result<bool, HotError>> {
        Box::pin(async move {
            let _turn = self.hot.turn().await?;
            let Some(earlier) = self.replaceable_attempts(payout).await? else {
                return Ok(false);
            };
            let output = TxOut {
                value: payout.request.amount,
                script_pubkey: payout.request.address.script_pubkey(),
            };
            let spends = self.lost_spends(&output).await?;
            if spends.is_empty() {
                return Ok(false);
            }
            let mut claims = Vec::new();
            for attempt in self.hot.store.attempts_of_equal_payouts(payout.id).await? {
                let transactions = self.batch_status(attempt).await?.transactions;
                claims.extend(transactions.iter().map(Transaction::compute_txid));
            }
            let is_free = |spend: &&LostSpend| {
                claims.iter().filter(|txid| **txid == spend.txid).count() < spend.outputs
                    && (spend.batch.is_none() || spend.batch != payout.attempt)
            };
            let reduced = || {
                spends
                    .iter()
                    .find(|it| it.outputs == 0 && it.batch.is_none())
            };
            let Some(spend) = spends.iter().find(is_free).or_else(reduced) else {
                return Ok(false);
            };
            let mut locked = self.hot.lock().await?;
            let revision = self
                .hot
                .store
                .assign_recovered(payout, spend.txid, spend.batch, earlier)
                .await?;
            locked.committed(Some(revision));
            Ok(true)
        })
    }

    /// Returns the attempts of a payout if a lost spend can have paid it. A retry would have excluded them all.
    async fn replaceable_attempts(
        self,
        payout: &PayoutRow,
    ) -> Result<Option<Vec<(i64, Txid)>>, HotError> {
        let Some(attempt) = payout.attempt else {
            return Ok((!payout.is_cancelled).then(Vec::new));
        };
        let status = self.batch_status(attempt).await?;
        let is_excluded = self
            .hot
            .read(|wallet| {
                status
                    .transactions
                    .iter()
                    .all(|it| wallet.is_displaced(it) || wallet.obstacle(it).is_some())
            })
            .await?;
        Ok((is_excluded && !is_paid(&status)).then_some(status.attempts))
    }

    /// Returns the lost spends that have an output, oldest first.
    pub(in crate::hot) async fn lost_spends(
        self,
        output: &TxOut,
    ) -> Result<Vec<LostSpend>, HotError> {
        let txids = self
            .hot
            .store
            .find_since_backup(&output.script_pubkey)
            .await?;
        let locked = self.hot.lock_about(&txids).await?;
        let (wallet, mut spends) = (&locked.state.wallet, Vec::new());
        for txid in txids {
            let Some(transaction) = wallet
                .transaction(txid)
                .filter(|it| it.output.contains(output) || pays_less_its_fee(wallet, it, output))
                .filter(|it| wallet.spends_own_coins(it) && !wallet.is_displaced(it))
            else {
                continue;
            };
            let own = self.hot.requested_row(wallet, txid).await?;
            let first = self
                .hot
                .requested_row(wallet, self.hot.payment_id(wallet, txid).await?)
                .await?;
            let batch = own
                .iter()
                .chain(&first)
                .find(|row| BatchRequest::parse(&row.request).is_some_and(|it| it.is_recovered))
                .map(|row| row.id);
            let has_request = own.is_some()
                || first.is_some_and(|row| BatchRequest::parse(&row.request).is_none());
            if batch.is_some() || !has_request {
                let outputs = transaction.output.iter().filter(|it| *it == output).count();
                spends.push(LostSpend {
                    txid,
                    outputs,
                    batch,
                });
            }
        }
        Ok(spends)
    }
}

/// Returns whether a transaction is what a bump with `fee_from_amount` makes of the payment of an output.
fn pays_less_its_fee(wallet: &Wallet, transaction: &Transaction, output: &TxOut) -> bool {
    let [only] = transaction.output.as_slice() else {
        return false;
    };
    let fee_sat = wallet
        .progress(transaction.compute_txid(), transaction)
        .fee_sat;
    let reduction = output.value.checked_sub(only.value);
    only.script_pubkey == output.script_pubkey
        && reduction.is_some_and(|it| Some(it.to_sat()) < fee_sat)
}

fn is_paid(batch: &BatchStatus) -> bool {
    matches!(batch.state, PayoutState::Pending | PayoutState::Confirmed)
}
