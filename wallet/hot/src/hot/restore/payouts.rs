//! Finding the payouts that were paid after a backup.
//!
//! A restored wallet sees later batches as spends without a request. Each output of a batch pays at most one payout with its
//! address, amount and reference, which from then on has that transaction as its batch.

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use synod_api::{AmountSat, wallet::UnclaimedOutput};
use synod_wallet_core::{NETWORK, bitcoin::Address, wallet::Wallet};
use synod_wallet_rules::{claims::claim, matching::match_payout, restore::Cause};

use super::{claims::held_by, steps::Surroundings};
use crate::{
    hot::{
        HotError, PayoutError, Payouts,
        payouts::status::BatchStatus,
        sending::attempts::{Attempt, current},
    },
    request::{Instruction, limits::counted_from, lost_spend::LostSpend, state::State},
    responses::txid_hex,
    store::{PayoutFilter, PayoutRow},
};

/// The payouts that are loaded at a time.
const PAGE: u32 = 1000;
/// The most unclaimed outputs that a queue shows.
const MAX_UNCLAIMED_LISTED: usize = 1000;

/// # Errors
/// When the database fails.
impl<'w> Payouts<'w> {
    /// Declares that the wallet is a copy, and so begins a restore unless one is open.
    pub async fn declare_restored(self) -> Result<(), HotError> {
        let _batching = self.shared.batching.lock().await;
        self.hot.store.declare_restored().await?;
        self.hot.log_restore(Cause::Declared);
        Box::pin(self.hot.record_overlooked_spends()).await?;
        // Otherwise the first repeated request would do this, while other payments wait for their turn.
        Ok(self.hot.store.index_scripts().await?)
    }

    /// Ends a restore, unless a step is open. This records the sweeps of the old machine, and starts the queue.
    pub async fn finish_reconciliation(self, around: Surroundings<'w>) -> Result<(), HotError> {
        let _batching = self.shared.batching.lock().await;
        if let Some(step) = self.open_steps(around).await?.first() {
            let detail = step.detail.trim_end_matches('.');
            return Err(PayoutError::StepOpen(detail.to_owned()).into());
        }
        let kept = Vec::from_iter(self.hot.duplicate_spends(false).await?.into_keys());
        // Correctness: spends outside `kept` stop blocking new requests. If one of them may have paid a rejected request, that is
        // recorded, so that the request still raises an alert and is not refunded, even after another restore.
        for (spend, attempt) in self.hot.duplicate_spends(true).await? {
            if !kept.contains(&spend) {
                self.hot.store.suspect_payer(attempt, spend).await?;
            }
        }
        if let Some(target) = around.sweep_target {
            self.recover_sweeps(target, &kept).await?;
        }
        // A spend that has blocked one request may have been claimed by another since.
        self.hot.review_spends(None).await?;
        self.hot.store.end_reconciliation(&kept).await?;
        self.review_holds().await.map(drop)
    }

    /// Blocks the queued payouts that an unexplained spend may have paid, unblocks the others, and returns those spends.
    pub(in crate::hot) async fn review_holds(self) -> Result<Vec<LostSpend>, HotError> {
        let (store, mut changes) = (&self.hot.store, Vec::new());
        let spends = self.hot.review_spends(None).await?;
        for payout in store.held_payouts(!spends.is_empty()).await? {
            let reason = match_payout(&spends, &payout.output()).map(|it| held_by(it.txid));
            match (payout.request.instruction, reason) {
                (Instruction::Pay, None) => {}
                (Instruction::Cancel, None) => store.cancel_payout(payout.id, None).await?,
                (_, reason) => {
                    changes.extend((reason != payout.error).then_some((payout.id, reason)));
                }
            }
        }
        if !changes.is_empty() {
            store.hold_payouts(&changes).await?;
        }
        Ok(spends)
    }

    /// Returns a payout; in a restored queue, after looking for its payment. The caller holds the batching lock.
    pub(in crate::hot) async fn recovered_row(self, id: i64) -> Result<PayoutRow, HotError> {
        if self.hot.store.restore().await?.is_open() {
            self.recover_payout(&self.row(id).await?).await?;
        }
        self.row(id).await
    }

    /// Returns whether any payout was found to be paid.
    pub(super) async fn recover_all(self) -> Result<bool, HotError> {
        let mut has_changed = false;
        // Of equal payouts, the oldest was paid first.
        for row in self.unpaid().await?.iter().rev() {
            has_changed |= self.recover_payout(row).await?;
        }
        Ok(has_changed)
    }

    /// Returns the payouts that are neither cancelled nor in the network, newest first.
    pub(super) async fn unpaid(self) -> Result<Vec<PayoutRow>, HotError> {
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
                        .is_some_and(|it| is_paid(it))
                {
                    unpaid.push(row);
                }
            }
        }
        Ok(unpaid)
    }

    /// Assigns a payout to a lost spend that pays it; returns whether there is one.
    fn recover_payout<'a>(
        &'a self,
        payout: &'a PayoutRow,
    ) -> BoxFuture<'a, Result<bool, HotError>> {
        Box::pin(async move {
            // Correctness: it may have been refunded and replaced, and would then take the output of its successor.
            if self.hot.is_request_held(&payout.request).await? {
                return Ok(false);
            }
            let _turn = self.hot.turn().await?;
            let batch = match payout.attempt {
                Some(attempt) => Some(self.batch_status(attempt).await?),
                None if payout.is_cancelled => return Ok(false),
                None => None,
            };
            if batch.as_ref().is_some_and(is_paid) {
                return Ok(false);
            }
            let (earlier, attempts) = batch
                .map(|it| (it.newest.lineage(), it.attempts))
                .unwrap_or_default();
            let output = payout.output();
            let mut lost = self.claimable_spends(payout, &attempts).await?;
            lost.retain(|it| it.count(&output).is_some());
            if lost.is_empty() {
                return Ok(false);
            }
            let (lost, differing): (Vec<_>, Vec<_>) = lost
                .into_iter()
                .partition(|it| it.is_batch && it.has_references_of(&payout.request));
            let mut claims = Vec::new();
            for attempt in self.hot.store.attempts_of_equal_payouts(payout.id).await? {
                claims.extend(
                    self.batch_status(attempt)
                        .await?
                        .attempts
                        .iter()
                        .map(|it| it.txid),
                );
            }
            let Some(spend) = claim(&lost, &output, &claims, payout.attempt) else {
                // For example, another program has bumped the fee of its batch, and dropped the references or the mark.
                self.hot.keep_blocking(&differing).await?;
                return Ok(false);
            };
            let txids = Vec::from_iter(attempts.iter().map(|it| it.txid).chain([spend.txid]));
            let mut locked = self.hot.lock_about(&txids).await?;
            // Correctness: the claim unblocks the payout, so its attempts are abandoned first. Otherwise they would be sent after
            // a crash.
            self.hot
                .deliveries()
                .abandon_all(&mut locked, &attempts)
                .await?;
            let entry = locked.wallet().find_history_entry(spend.txid);
            let block_time = entry.and_then(|it| it.height.and(it.time));
            let counted_from = payout.limits.as_ref().and_then(|it| {
                let paid = (payout.amount.to_sat(), spend.fee.to_sat() > 0);
                let now = self.hot.now();
                let block_time = block_time.map(|time| now.to_business(time));
                counted_from(it, paid, block_time, now.business)
            });
            let revision = self
                .hot
                .store
                .assign_recovered(payout, spend, earlier, counted_from)
                .await?;
            locked.committed(Some(revision));
            Ok(true)
        })
    }

    /// Returns the lost spends that can have paid a payout instead of its attempts. A lost retry conflicts with every attempt, so
    /// while an attempt has no conflict, only a standby's spends qualify.
    async fn claimable_spends(
        self,
        payout: &PayoutRow,
        attempts: &[Attempt],
    ) -> Result<Vec<LostSpend>, HotError> {
        let (hot, (script, _)) = (self.hot, payout.output());
        let mut lost = hot.lost_spends(Some(&script), true).await?;
        let are_excluded = |wallet: &Wallet| {
            attempts
                .iter()
                .filter(|it| it.facts.state() != State::Cancelled)
                .map(|it| &it.transaction)
                .all(|it| wallet.is_displaced(it) || wallet.obstacle(it).is_some())
        };
        let txids = Vec::from_iter(attempts.iter().map(|it| it.txid));
        if attempts.is_empty() || hot.read_about(&txids, are_excluded).await? {
            return Ok(lost);
        }
        let unexplained = hot.store.find_candidates(Some(&script), false).await?;
        lost.retain(|it| unexplained.contains(&it.txid));
        hot.standby_spends(attempts, lost).await
    }
}

/// Lists the outputs of unexplained spends that no request has claimed.
pub(in crate::hot) fn unclaimed_outputs(spends: &[LostSpend]) -> Vec<UnclaimedOutput> {
    let outputs = spends.iter().flat_map(|spend| {
        spend.recipients().into_iter().map(|(script, amount)| {
            let address = Address::from_script(script, NETWORK).ok();
            let address = address.map(|it| it.to_string());
            let reference = address.as_ref().and_then(|it| spend.references.get(it));
            let amount = AmountSat::new(amount.to_sat()).unwrap_or(AmountSat::MAX);
            let mut output = UnclaimedOutput::new(txid_hex(spend.txid), address, amount);
            output.reference = reference.map(ToString::to_string);
            output
        })
    });
    outputs.take(MAX_UNCLAIMED_LISTED).collect()
}

fn is_paid(batch: &BatchStatus) -> bool {
    current(&batch.attempts).is_some_and(|it| it.facts.state() >= State::Pending)
}
