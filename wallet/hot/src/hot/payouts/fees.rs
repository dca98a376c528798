//! Dividing fees among payouts, and counting them toward the limits of tokens before anything is signed.

use std::collections::{BTreeSet, HashMap};

use futures_util::future::BoxFuture;
use synod_api::wallet::PayoutState;
use synod_wallet_core::{
    bitcoin::{FeeRate, Transaction, Txid},
    wallet::{MAX_RECIPIENTS, Wallet},
};

use super::{
    PayoutError, Payouts,
    batch::Terms,
    build::{build_batch, payout},
    configured_fee_rate,
};
use crate::{
    decide::Intent,
    hot::{Extent, HotError, LockedWallet, Preview, RecentWallet},
    request::{Amendment, Purpose},
    responses::count,
    store::{PayoutFilter, PayoutRow, approvals::Charge},
};

/// Batches, each with what a child pays for it in satoshis.
type Shares = Vec<(Txid, u64)>;

impl<'w> Payouts<'w> {
    /// Returns the ids of the selected payouts whose share of the fee would exceed a limit of their token, and holds them for
    /// approval unless this is a dry run.
    ///
    /// Security: the fee is counted at the queue's maximum rate. Other payouts of the batch, or payments that spend its change,
    /// may need a fee bump to that rate, which must neither exceed the limit nor wait for an approval.
    pub(super) async fn hold_costly(
        self,
        terms: &Terms,
        payouts: &[PayoutRow],
        is_dry_run: bool,
    ) -> Result<Vec<i64>, HotError> {
        if payouts.iter().all(|it| it.limits.is_none()) {
            return Ok(Vec::new());
        }
        let locked = self.hot.lock_with(Extent::Recent).await?;
        let built = build_batch(locked.wallet(), &terms.payment(payouts), terms.limits, None);
        let Some((fee, psbt)) = built.ok().and_then(|it| Some((it.fee().ok()?, it))) else {
            return Ok(Vec::new());
        };
        let charges = attempt_charges(
            locked.recent(),
            &psbt.unsigned_tx,
            payouts,
            fee.to_sat(),
            terms.limits.cap,
        );
        drop(locked);
        let refusals = self.hot.store.charge(&charges, is_dry_run).await?;
        Ok(refusals.into_iter().map(|(id, _)| id).collect())
    }

    /// Counts the fee of a batch or an automatic fee bump toward the limits of tokens, and fails if it exceeds one. For a child
    /// (CPFP), returns what it pays for each batch.
    ///
    /// Correctness: the caller keeps the turn until the transaction is stored, so the next charge sees it.
    pub(in crate::hot) fn charge(
        self,
        locked: &'w LockedWallet<'w>,
        preview: &'w Preview,
    ) -> BoxFuture<'w, Result<Shares, HotError>> {
        Box::pin(async move {
            let wallet = locked.wallet();
            let (fee, purpose) = (
                preview.review.fee_sat.unwrap_or(0),
                &preview.asked.request.purpose,
            );
            if let Purpose::Batch(batch) = purpose
                && self.hot.store.is_any_limited(&batch.payouts).await?
            {
                let rows = self.hot.store.find_payouts(&batch.payouts).await?;
                let settings = self.hot.store.payout_settings().await?;
                let cap = configured_fee_rate(settings.max_fee_rate_sat_vb)?;
                let charges = attempt_charges(
                    locked.recent(),
                    &preview.review.psbt().unsigned_tx,
                    &rows,
                    fee,
                    cap,
                );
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
                if let Some(batch) = wallet.transaction(parent) {
                    for (id, share, _) in limited_shares(locked.recent(), &batch, &rows, added) {
                        charges.insert(id, Charge::Raise(share));
                    }
                }
                shares.extend((is_child && !rows.is_empty()).then_some((parent, part)));
            }
            if preview.asked.intent == Intent::Automatic {
                self.check(&charges).await?;
            }
            Ok(shares)
        })
    }

    async fn check(self, charges: &HashMap<i64, Charge>) -> Result<(), HotError> {
        match self
            .hot
            .store
            .charge(charges, false)
            .await?
            .into_iter()
            .next()
        {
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

/// Returns what a new batch counts toward the limits of its payouts.
fn attempt_charges(
    wallet: &RecentWallet,
    batch: &Transaction,
    payouts: &[PayoutRow],
    fee: u64,
    cap: Option<FeeRate>,
) -> HashMap<i64, Charge> {
    // A batch without a fee is never raised, so it needs no cap and counts no allowance.
    let cap = if fee == 0 { Some(FeeRate::ZERO) } else { cap };
    let shares = limited_shares(wallet, batch, payouts, fee);
    let charges = shares.into_iter().map(|(id, share, size)| {
        // One more virtual byte covers the rounding of each later share.
        let allowance = cap.and_then(|it| Some(it.fee_vb(size + 1)?.to_sat()));
        (id, Charge::Attempt { share, allowance })
    });
    charges.collect()
}

/// Returns the id of each limited payout, its share of a fee, and its virtual bytes of the batch and one child.
///
/// Security: any one token's payouts may have required all inputs. Each token is therefore charged for the whole transaction,
/// except the outputs and references of other payouts. Its payouts divide that by amount, so that adding small payouts does not
/// lower the share of a large one.
fn limited_shares(
    wallet: &RecentWallet,
    batch: &Transaction,
    payouts: &[PayoutRow],
    fee: u64,
) -> Vec<(i64, u64, u64)> {
    let output_size =
        |it: &PayoutRow| payout(&it.address, it.amount, it.reference(), false).size_vb;
    let size = wallet
        .size_with_child(batch)
        .unwrap_or(batch.vsize() as u64);
    let common = size.saturating_sub(payouts.iter().map(output_size).sum());
    let mut tokens: HashMap<_, Vec<&PayoutRow>> = HashMap::new();
    for payout in payouts {
        if let (Some(token), Some(_), None) =
            (&payout.request.token, &payout.limits, &payout.decision)
        {
            tokens.entry(&token.id).or_default().push(payout);
        }
    }
    let mut shares = Vec::new();
    for own in tokens.into_values() {
        let total: u64 = own.iter().map(|it| it.amount.to_sat()).sum();
        for payout in own {
            let part = output_size(payout) + scale(common, payout.amount.to_sat(), total);
            shares.push((payout.id, scale(fee, part, size), part));
        }
    }
    shares
}

/// Returns a fraction of a value, rounded up.
fn scale(value: u64, part: u64, whole: u64) -> u64 {
    u64::try_from((u128::from(value) * u128::from(part)).div_ceil(u128::from(whole)))
        .unwrap_or(value)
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
