//! The list of what keeps a restore from ending. It is derived each time, so steps can be skipped, repeated and reordered.

use std::{collections::HashMap, slice::from_ref};

use futures_util::future::BoxFuture;
use synod_api::wallet::{Reconciliation, RestoreCause, RestoreStep, StepRequest, TokenName};
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::KeychainKind,
    bitcoin::{Address, Txid},
};
use synod_wallet_rules::{
    decide::{Hold, Refusal},
    matching::match_payout,
    restore::{Cause, OpenRestore},
    witness::Custody,
};

use super::wording::{Doubt, Wording};
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Payouts, RecentWallet},
    request::{Instruction, lost_spend::LostSpend},
    store::{PaymentState, PayoutRow},
};

/// The most steps that are listed.
const MAX_STEPS: usize = 1000;

/// What a restore depends on outside the wallet's database.
#[derive(Debug, Clone, Copy)]
pub struct Surroundings<'a> {
    /// The explorer, with which the caller has synced the wallet.
    pub explorer: &'a Explorer,
    /// The wallet that the queue's sweep names, synced too.
    pub sweep_target: Option<&'a HotWallet>,
    /// The wallet's tokens.
    pub tokens: &'a [TokenName],
}

impl<'w> Payouts<'w> {
    /// Lists the open steps of a restore.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn reconciliation(
        self,
        around: Surroundings<'w>,
    ) -> Result<Reconciliation, HotError> {
        let _batching = self.shared.batching.lock().await;
        let mut list = Reconciliation::default();
        list.steps = self.open_steps(around).await?;
        let open = self.hot.store.restore().await?.open();
        list.restored = open.is_some();
        list.cause = open.map(|it| match it.cause {
            Cause::Backup | Cause::Files => RestoreCause::Copy,
            Cause::Unsynced | Cause::Seed => RestoreCause::Seed,
            Cause::Spend => RestoreCause::Spend,
            Cause::Declared => RestoreCause::Declared,
        });
        if let Some(open) = open {
            list.shortcuts = Box::pin(self.shortcuts(open)).await?;
        }
        if list.restored && list.steps.is_empty() {
            list.steps.push(self.hot.wording().end());
        }
        list.steps.truncate(MAX_STEPS);
        Ok(list)
    }

    /// Returns the answers that settle many steps at once, as far as they can be true.
    async fn shortcuts(self, open: OpenRestore) -> Result<Vec<StepRequest>, HotError> {
        let (hot, wording, mut found) = (self.hot, self.hot.wording(), Vec::new());
        if hot.find_newer(Some(open)).await?.is_none() {
            found.push(wording.nothing_newer(open.cause));
        }
        if open.cause == Cause::Spend {
            found.push(wording.used_elsewhere());
        }
        if open.cause == Cause::Seed {
            let old = hot.dismissible_spends().await?;
            let last = old.iter().map(|(_, time)| *time).max();
            found.extend(last.map(|time| wording.dismiss_all(old.len(), time)));
        }
        Ok(found)
    }

    /// Returns all steps but the end. The caller holds the batching lock.
    pub(super) fn open_steps(
        self,
        around: Surroundings<'w>,
    ) -> BoxFuture<'w, Result<Vec<RestoreStep>, HotError>> {
        Box::pin(async move {
            let (hot, mut steps) = (self.hot, self.shared_steps(around.tokens).await?);
            let Some(copy) = hot.store.restore().await?.open() else {
                return Ok(steps);
            };
            // A spend that payouts have claimed no longer counts as the fee bump of another batch. That batch's payouts are then
            // unpaid, so a second pass matches them.
            if self.recover_all().await? {
                self.recover_all().await?;
            }
            // What was released since the last sync is sent, and no longer open.
            drop(hot.begin_spend(Some(around.explorer)).await?);
            steps.extend(hot.coin_steps(copy, around.explorer).await?);
            steps.extend(self.claim_steps(around.sweep_target).await?);
            Ok(steps)
        })
    }

    /// Returns the steps that hold for all networks, and so can be open without a restore on this one.
    async fn shared_steps(self, tokens: &[TokenName]) -> Result<Vec<RestoreStep>, HotError> {
        let (hot, mut steps) = (self.hot, Vec::new());
        if hot.store.lacks_index().await? {
            let addresses = hot.addresses().await?;
            let paid = addresses.iter().filter(|it| it.is_used).map(|it| it.index);
            steps.push(hot.wording().addresses(paid.max()));
        }
        hot.permits().adopt_tokens(tokens).await?;
        for token in tokens {
            match hot.permits().use_token(&token.id).await {
                Err(HotError::Refused(Refusal::Held(Hold::Token))) => {
                    steps.push(hot.wording().token(token));
                }
                Ok(_) | Err(HotError::Refused(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(steps)
    }

    /// Returns the steps of the unclaimed spends, and of the payouts that nobody has repeated.
    async fn claim_steps(
        self,
        sweep_target: Option<&HotWallet>,
    ) -> Result<Vec<RestoreStep>, HotError> {
        let (hot, wording, mut steps) = (self.hot, self.hot.wording(), Vec::new());
        let (spends, held) = (self.review_holds().await?, self.held_back().await?);
        let blocked = hot.store.held_payouts(false).await?;
        let duplicates = hot.duplicate_spends(true).await?;
        let batches = assign_outputs(&spends, &held);
        for spend in &spends {
            let blocks = |it: &PayoutRow| match_payout(from_ref(spend), &it.output()).is_some();
            let duplicate = duplicates.get(&spend.txid);
            let doubt = if spend.is_batch {
                let ids = held.iter().map(|it| it.id);
                let paid = ids.filter(|id| batches.get(id) == Some(&spend.txid));
                Doubt::Batch(paid.collect(), duplicate.copied())
            } else if let Some(&stored) = duplicate {
                Doubt::Duplicate(stored)
            } else if !blocked.iter().any(blocks) && self.is_harmless(spend, sweep_target).await? {
                continue;
            } else {
                Doubt::Unmarked
            };
            steps.push(wording.spend(spend, doubt));
        }
        for payout in &held {
            let batch = batches.get(&payout.id).copied();
            if batch.is_some() || payout.request.instruction != Instruction::Cancel {
                steps.push(wording.payout(payout, batch));
            }
        }
        Ok(steps)
    }

    /// Returns whether the end of the restore explains a spend: as a sweep, or as a returned payment.
    async fn is_harmless(
        self,
        spend: &LostSpend,
        target: Option<&HotWallet>,
    ) -> Result<bool, HotError> {
        if let (Some(target), [(script, _)]) = (target, &spend.recipients()[..])
            && spend.batch.is_none()
            && !spend.is_displaced
            && let Ok(address) = Address::from_script(script, NETWORK)
            && self.sweeps_to(target.descriptors()).await?
            && target.read_recent(|it| it.is_own(&address)).await?
        {
            return Ok(true);
        }
        let locked = self.hot.lock_about(&[spend.txid]).await?;
        let wallet = locked.wallet();
        let found = wallet.transaction(spend.txid);
        Ok(!spend.is_stake && found.is_some_and(|it| !wallet.origin(&it).is_spend(false)))
    }

    /// Returns the unpaid payouts of the copy that were neither repeated nor approved, oldest first.
    pub(super) async fn held_back(self) -> Result<Vec<PayoutRow>, HotError> {
        let mut held = Vec::new();
        if self.hot.store.restore().await?.is_open() {
            for payout in self.unpaid().await?.into_iter().rev() {
                if self.hot.is_request_held(&payout.request).await? {
                    held.push(payout);
                }
            }
        }
        Ok(held)
    }
}

/// Returns whether a spend is a batch with an unclaimed output that a payout could claim.
pub(super) fn has_paid(spend: &LostSpend, payout: &PayoutRow) -> bool {
    spend.is_batch
        && spend.has_references_of(&payout.request)
        && spend.count(&payout.output()).is_some()
}

/// Returns, by the ids of some payouts, the batches that have their outputs.
///
/// Correctness: each output counts for one payout. Of equal payouts the others may have been refunded, and an approval would
/// pay them. Those whose cancellation was requested come last.
fn assign_outputs(spends: &[LostSpend], payouts: &[PayoutRow]) -> HashMap<i64, Txid> {
    let mut payouts = Vec::from_iter(payouts);
    payouts.sort_by_key(|it| it.request.instruction == Instruction::Cancel);
    let (mut spends, mut batches) = (spends.to_vec(), HashMap::new());
    for payout in payouts {
        if let Some(spend) = spends.iter_mut().find(|it| has_paid(it, payout)) {
            spend.remove_claimed(vec![payout.output()]);
            batches.insert(payout.id, spend.txid);
        }
    }
    batches
}

impl HotWallet {
    fn wording(&self) -> Wording<'_> {
        Wording {
            name: &self.name,
            is_watch_only: self.custody == Custody::WatchOnly,
        }
    }

    /// Returns the steps of the payments that the network lacks, and of the move.
    async fn coin_steps(
        &self,
        copy: OpenRestore,
        explorer: &Explorer,
    ) -> Result<Vec<RestoreStep>, HotError> {
        let (wording, mut steps) = (self.wording(), Vec::new());
        if self.is_moved(Some(explorer)).await? {
            let undelivered = self.read_recent(RecentWallet::undelivered).await?;
            let drafts = self.store.payments_in(PaymentState::Draft).await?;
            let signed = undelivered.iter().map(|it| (it.compute_txid(), None));
            let waiting: Vec<(Txid, _)> = signed
                .chain(drafts.iter().map(|it| (it.txid, Some(it.id))))
                .collect();
            for (txid, draft) in waiting {
                if self.permits().is_held_back(txid).await? {
                    steps.push(wording.payment(txid, draft, true));
                }
            }
            return Ok(steps);
        }
        let old = Box::pin(self.old_coins(copy.last_payment, Some(explorer))).await?;
        for &txid in &old.undelivered {
            steps.push(wording.payment(txid, None, self.permits().is_held_back(txid).await?));
        }
        for draft in &old.drafts {
            let is_held = self.permits().is_held_back(draft.txid).await?;
            steps.push(wording.payment(draft.txid, Some(draft.id), is_held));
        }
        if !old.frozen.is_empty() {
            steps.push(wording.frozen(&old.frozen));
        }
        if !old.movable.is_empty() {
            let (index, spendable_sat) = self
                .read_recent(|it| (it.revealed().internal, it.balance().spendable_sat))
                .await?;
            // A change address, so that the move is no deposit.
            let to = self.descriptors.address_at(KeychainKind::Internal, index);
            let to = to.map_err(|error| HotError::NotFound(format!("change address ({error})")))?;
            let are_all = old.movable.iter().all(|it| it.is_spendable)
                && old.movable.iter().map(|it| it.amount_sat).sum::<u64>() == spendable_sat;
            steps.push(wording.move_coins(&old.movable, &to, are_all));
        }
        steps.extend(old.moves.iter().copied().map(Wording::wait));
        Ok(steps)
    }
}
