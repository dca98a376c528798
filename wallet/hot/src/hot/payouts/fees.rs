//! Dividing fees among payouts, in equal shares, and counting them toward the limits of tokens before anything is signed.

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{MAX_RECIPIENTS, Payment, Wallet},
};

use super::{PayoutError, Payouts, batch::with_recipients};
use crate::{
    hot::{HotError, Preview},
    request::{Amendment, Purpose},
    responses::count,
    store::{PayoutFilter, PayoutRow, approvals::Charge},
};

/// Batches, each with what a child pays for it in satoshis.
type Shares = Vec<(Txid, u64)>;

impl<'w> Payouts<'w> {
    /// Holds the selected payouts that their fee takes beyond a limit; returns whether there are any.
    pub(super) async fn hold_costly(
        self,
        terms: &Payment,
        payouts: &[PayoutRow],
    ) -> Result<bool, HotError> {
        if payouts.iter().all(|it| it.limits.is_none()) {
            return Ok(false);
        }
        let payment = with_recipients(terms, payouts);
        let fee = self
            .hot
            .read_recent(|it| it.build_payment(&payment).ok()?.fee().ok());
        let Some(fee) = fee.await? else {
            return Ok(false);
        };
        let ids = Vec::from_iter(payouts.iter().map(|it| it.id));
        let charge = Charge::Attempt(fee.to_sat().div_ceil(ids.len() as u64));
        Ok(self.hot.store.charge(&ids, charge).await?.is_some())
    }

    /// Counts the fee of a batch or an automatic fee bump, and fails beyond a limit. Returns the shares of a child.
    ///
    /// Correctness: the caller keeps the turn until the transaction is stored, so the next charge sees it.
    pub(in crate::hot) fn charge(
        self,
        wallet: &'w Wallet,
        preview: &'w Preview,
    ) -> BoxFuture<'w, Result<Shares, HotError>> {
        Box::pin(async move {
            let (fee, purpose) = (
                preview.review.fee_sat.unwrap_or(0),
                &preview.request.purpose,
            );
            if let Purpose::Batch(batch) = purpose {
                self.check(&batch.payouts, fee, Charge::Attempt).await?;
            }
            let Some(txid) = purpose.bumped().or(purpose.amended(Amendment::Cpfp)) else {
                return Ok(Vec::new());
            };
            let is_child = !wallet.has_recipient(&preview.review.psbt().unsigned_tx);
            let raised = if is_child {
                unconfirmed_chain(wallet, txid)
            } else {
                [txid].into()
            };
            let (mut ids, mut ranges) = (Vec::new(), Vec::new());
            for parent in raised {
                let filter = PayoutFilter {
                    payment_id: Some(self.hot.payment_id(wallet, parent).await?),
                    ..PayoutFilter::default()
                };
                let (start, rows) = (
                    ids.len(),
                    self.hot
                        .store
                        .payouts(&filter, count(MAX_RECIPIENTS))
                        .await?,
                );
                ids.extend(rows.iter().map(|it| it.id));
                ranges.extend((is_child && !rows.is_empty()).then_some((parent, start..ids.len())));
            }
            if preview.is_automatic {
                let replaced = purpose
                    .bumped()
                    .and_then(|it| wallet.find_progress(it)?.fee_sat);
                self.check(
                    &ids,
                    fee.saturating_sub(replaced.unwrap_or(0)),
                    Charge::Raise,
                )
                .await?;
            }
            Ok(ranges
                .into_iter()
                .map(|(parent, range)| (parent, range.map(|at| share(fee, at, ids.len())).sum()))
                .collect())
        })
    }

    async fn check(self, ids: &[i64], fee: u64, charge: fn(u64) -> Charge) -> Result<(), HotError> {
        let charge = charge(share(fee, 0, ids.len().max(1)));
        match self.hot.store.charge(ids, charge).await? {
            Some((id, reason)) => Err(PayoutError::OverLimit(id, reason).into()),
            None => Ok(()),
        }
    }

    /// Returns what the children of a batch that are in the history pay for it.
    pub(super) async fn children_fee(self, batch: Txid) -> Result<u64, HotError> {
        let children = self.hot.store.fee_children(batch).await?;
        if children.is_empty() {
            return Ok(0);
        }
        let txids = Vec::from_iter(children.keys().copied());
        let current = self.hot.find_history_entries(&txids).await?;
        Ok(current.keys().filter_map(|it| children.get(it)).sum())
    }
}

/// Returns one of `count` shares that add up to a fee. The first is the largest.
pub(super) fn share(fee: u64, position: usize, count: usize) -> u64 {
    fee / count as u64 + u64::from((position as u64) < fee % count as u64)
}

/// Returns a transaction and its ancestors, as far as the wallet knows them to be unconfirmed.
fn unconfirmed_chain(wallet: &Wallet, txid: Txid) -> BTreeSet<Txid> {
    let (mut chain, mut waiting) = (BTreeSet::new(), vec![txid]);
    while let Some(next) = waiting.pop() {
        if !wallet.is_in_block(next)
            && let Some(transaction) = wallet.transaction(next)
            && chain.insert(next)
        {
            waiting.extend(transaction.input.iter().map(|it| it.previous_output.txid));
        }
    }
    chain
}
