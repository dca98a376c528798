//! Dividing fees among payouts, and counting them toward the limits of tokens before anything is signed.

use std::collections::{BTreeSet, HashMap};

use futures_util::future::BoxFuture;
use synod_api::wallet::{PayoutSettings, PayoutState};
use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{MAX_RECIPIENTS, Payment, Wallet},
};

use super::{PayoutError, Payouts, batch::with_recipients, configured_fee_rate};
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
    ///
    /// Security: the fee counts at the queue's maximum rate. Whoever shares the batch or spends its change may have to raise it
    /// that far, which must neither exceed the limit nor wait for an approval.
    pub(super) async fn hold_costly(
        self,
        terms: &Payment,
        settings: PayoutSettings,
        payouts: &[PayoutRow],
    ) -> Result<bool, HotError> {
        if payouts.iter().all(|it| it.limits.is_none()) {
            return Ok(false);
        }
        let payment = with_recipients(terms, payouts);
        let built = self.hot.read_recent(|it| {
            let psbt = it.build_payment(&payment).ok()?;
            psbt.fee()
                .ok()
                .zip(it.size_with_child(&psbt.unsigned_tx).ok())
        });
        let Some((fee, size)) = built.await? else {
            return Ok(false);
        };
        // One more virtual byte covers the rounding of each later share.
        let allowance = configured_fee_rate(settings.max_fee_rate_sat_vb)?
            .and_then(|cap| cap.fee_vb(share(size, 0, payouts.len()) + 1));
        let charge = Charge::Selection {
            share: share(fee.to_sat(), 0, payouts.len()),
            allowance: allowance.unwrap_or_default().to_sat(),
        };
        let charges = payouts.iter().map(|it| (it.id, charge)).collect();
        Ok(self.hot.store.charge(&charges).await?.is_some())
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
                let ids = &batch.payouts;
                let charges = ids
                    .iter()
                    .map(|id| (*id, Charge::Attempt(share(fee, 0, ids.len()))))
                    .collect();
                self.check(&charges).await?;
            }
            let Some(txid) = purpose.bumped().or(purpose.amended(Amendment::Cpfp)) else {
                return Ok(Vec::new());
            };
            let is_child = !wallet.has_recipient(&preview.review.psbt().unsigned_tx);
            let raised = if is_child {
                unconfirmed_payments(wallet, txid)
            } else {
                vec![(txid, 1)]
            };
            let replaced = purpose
                .bumped()
                .and_then(|it| wallet.find_progress(it)?.fee_sat);
            let added = divide(fee.saturating_sub(replaced.unwrap_or(0)), &raised);
            let (mut charges, mut shares) = (HashMap::new(), Vec::new());
            for ((parent, part), (_, added)) in divide(fee, &raised).into_iter().zip(added) {
                let filter = PayoutFilter {
                    payment_id: Some(self.hot.payment_id(wallet, parent).await?),
                    ..PayoutFilter::default()
                };
                let rows = self
                    .hot
                    .store
                    .payouts(&filter, count(MAX_RECIPIENTS))
                    .await?;
                charges.extend(
                    rows.iter()
                        .map(|it| (it.id, Charge::Raise(share(added, 0, rows.len())))),
                );
                shares.extend((is_child && !rows.is_empty()).then_some((parent, part)));
            }
            if preview.is_automatic {
                self.check(&charges).await?;
            }
            Ok(shares)
        })
    }

    async fn check(self, charges: &HashMap<i64, Charge>) -> Result<(), HotError> {
        match self.hot.store.charge(charges).await? {
            Some((id, reason)) => Err(PayoutError::OverLimit(id, reason).into()),
            None => Ok(()),
        }
    }

    /// Describes an unconfirmed batch whose retry or fee bump waits for an approval.
    pub(super) fn batch_at_limit(self) -> BoxFuture<'w, Result<Option<String>, HotError>> {
        Box::pin(async move {
            for (id, reason) in self.hot.store.refusals().await? {
                match self.find(id, None).await?.state {
                    PayoutState::Confirmed => self.hot.store.clear_refusals(id).await?,
                    PayoutState::Cancelled => {}
                    _ => {
                        return Ok(Some(format!(
                            "a batch gets no retry or higher fee until payout {id} is approved: {reason}"
                        )));
                    }
                }
            }
            Ok(None)
        })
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

/// Divides a fee among transactions in proportion to their sizes.
fn divide(mut fee: u64, sizes: &[(Txid, u64)]) -> Shares {
    let mut left: u64 = sizes.iter().map(|(_, size)| size).sum();
    let parts = sizes.iter().map(|&(txid, size)| {
        let part = fee / left * size + fee % left * size / left;
        (fee, left) = (fee - part, left - size);
        (txid, part)
    });
    parts.collect()
}

/// Returns the wallet's unconfirmed payments among a transaction and its ancestors, with their sizes.
fn unconfirmed_payments(wallet: &Wallet, txid: Txid) -> Vec<(Txid, u64)> {
    let mut payments = Vec::new();
    let (mut chain, mut waiting) = (BTreeSet::new(), vec![txid]);
    while let Some(next) = waiting.pop() {
        if !wallet.is_in_block(next)
            && let Some(transaction) = wallet.transaction(next)
            && chain.insert(next)
        {
            waiting.extend(transaction.input.iter().map(|it| it.previous_output.txid));
            if wallet.spends_own_coins(&transaction) && wallet.has_recipient(&transaction) {
                payments.push((next, transaction.vsize() as u64));
            }
        }
    }
    payments
}
