//! Automatic fee bumps and retries of stuck or failed batches. This module loads the facts, and `request::retry` decides.

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;
use synod_api::wallet::PayoutSettings;
use synod_wallet_core::{
    bitcoin::{Amount, FeeRate, Txid},
    psbt::{MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT, Overrides, exceeds_share},
    wallet::Wallet,
};

use super::{Payouts, configured_fee_rate, status::BatchStatus};
use crate::{
    explorer::Explorer,
    hot::{AmendRequest, Amendment, HotError, HotWallet, RecentWallet, sending::attempts::current},
    request::{
        Purpose, Request,
        retry::{Action, Link, Trouble, actions},
        state::State,
    },
    store::{EndReason, accounts::AccountStore},
};

/// A batch that pays this share of the wanted fee rate is left as it is, in percent.
const SUFFICIENT_PERCENT: u64 = 90;

/// One way to get a batch confirmed.
#[derive(Debug, Clone, Copy)]
pub enum Remedy {
    /// A child or a replacement with a higher fee.
    Amend(AmendRequest),
    /// A new attempt, after this transaction is abandoned.
    Rebuild(Txid),
    /// A new attempt of a failed batch.
    Retry,
}

/// Finds the remedies that the settings of a queue allow.
#[derive(Debug, Clone, Copy)]
pub struct Rescue<'w> {
    hot: &'w HotWallet,
    fee_rate: Option<FeeRate>,
    retries: bool,
}

/// # Errors
/// When the database or a request to the explorer fails.
impl<'w> Rescue<'w> {
    /// Fetches the fee estimate, if the queue raises fees.
    pub async fn new(
        hot: &'w HotWallet,
        explorer: &Explorer,
        settings: PayoutSettings,
    ) -> Result<Self, HotError> {
        let fee_rate = match configured_fee_rate(settings.max_fee_rate_sat_vb)? {
            Some(cap) => Some(explorer.fee_rate().await?.min(cap)),
            None => None,
        };
        Ok(Self {
            hot,
            fee_rate,
            retries: settings.retry_failed,
        })
    }

    /// Returns the rate that batches are raised to.
    pub fn fee_rate(self) -> Option<FeeRate> {
        self.fee_rate
    }

    /// Returns one payout of each unconfirmed batch, as of the last update of the account index; none of a restored queue.
    pub async fn batches(self) -> Result<Vec<i64>, HotError> {
        if self.hot.store.restore().await?.is_open() {
            return Ok(Vec::new());
        }
        Ok(AccountStore(&self.hot.store).unfinished_batches().await?)
    }

    /// Returns the remedies for the batch of a payout, to be tried in order until one succeeds.
    pub async fn remedies(self, payout: i64) -> Result<Vec<Remedy>, HotError> {
        let Some(attempt) = self.hot.payouts().row(payout).await?.attempt else {
            return Ok(Vec::new());
        };
        let status = self.hot.payouts().batch_status(attempt).await?;
        let is_undone = status.newest.end_reason == Some(EndReason::Undone);
        match (current(&status.attempts), self.fee_rate) {
            (None, _) => {
                let trouble = if is_undone {
                    Trouble::Undone
                } else if self.retries && self.is_cancelled(&status).await? {
                    Trouble::Cancelled
                } else {
                    Trouble::Failed
                };
                Ok(self.remedies_for(trouble, status.newest.txid, status.newest.txid))
            }
            (Some(it), Some(rate))
                if matches!(it.facts.state(), State::Pending | State::Unsent) =>
            {
                self.raise(it.txid, rate).await
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Returns whether the network has accepted a cancellation of the newest attempt of a batch, or of one of its fee bumps.
    async fn is_cancelled(self, status: &BatchStatus) -> Result<bool, HotError> {
        let batch = status.newest.request.purpose.batch();
        let earlier = batch.map_or(&[][..], |it| &it.earlier);
        let txids = Vec::from_iter(status.attempts.iter().map(|it| it.txid));
        let locked = self.hot.lock_about(&txids).await?;
        let wallet = locked.wallet();
        let conflicts = status
            .attempts
            .iter()
            .flat_map(|it| wallet.conflicts(&it.transaction));
        for txid in BTreeSet::from_iter(conflicts) {
            let purpose = self.hot.request_of(txid).await?.purpose;
            if let Some(cancelled) = purpose.amended(Amendment::Cancel)
                && txids.contains(&cancelled)
                && wallet.was_accepted(txid)
                && !earlier
                    .iter()
                    .any(|it| it.1 == cancelled && it.1 != status.newest.txid)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the unconfirmed payments that have opted into fee raising.
    pub async fn payments(self) -> Result<Vec<Txid>, HotError> {
        let mut found = Vec::new();
        if self.fee_rate.is_none() || self.hot.store.restore().await?.is_open() {
            return Ok(found);
        }
        let unconfirmed = self
            .hot
            .read_recent(RecentWallet::unconfirmed_spends)
            .await?;
        let locked = self.hot.lock_about(&unconfirmed).await?;
        let wallet = locked.wallet();
        for txid in unconfirmed {
            if self.request(wallet, txid).await?.raises_fee {
                found.push(txid);
            }
        }
        Ok(found)
    }

    /// Returns the ways to raise the fee of such a payment. It is never rebuilt, because its caller decides on retries.
    pub async fn payment_remedies(self, txid: Txid) -> Result<Vec<Remedy>, HotError> {
        match self.fee_rate {
            Some(rate) => {
                Self {
                    retries: false,
                    ..self
                }
                .raise(txid, rate)
                .await
            }
            None => Ok(Vec::new()),
        }
    }

    /// Returns the request that a transaction is an attempt of.
    async fn request(self, wallet: &Wallet, txid: Txid) -> Result<Request, HotError> {
        let first = self.hot.payment_id(wallet, txid).await?;
        self.hot.request_of(first).await
    }

    async fn raise(self, batch: Txid, rate: FeeRate) -> Result<Vec<Remedy>, HotError> {
        let is_held = !self.hot.holding_spends(batch).await?.is_empty();
        let locked = self.hot.lock_about(&[batch]).await?;
        let wallet = locked.wallet();
        let Some(chain) = stuck_chain(wallet, batch, rate) else {
            return Ok(Vec::new());
        };
        if pays_for_others(self.hot, wallet, &chain, rate).await? {
            return Ok(Vec::new());
        }
        let mut links = Vec::new();
        for &txid in &chain {
            let request = self.request(wallet, txid).await?;
            links.push(if is_child(wallet, txid) {
                Link::Child
            } else if self.hot.is_surplus(wallet, txid).await? {
                Link::Sweep
            } else if txid == batch || request.purpose.batch().is_some() {
                Link::Batch
            } else {
                Link::Payment
            });
        }
        let trouble = if is_held {
            Trouble::Held
        } else if wallet.is_undelivered(batch) {
            Trouble::Refused {
                has_dependent_payment: links.contains(&Link::Payment),
            }
        } else {
            Trouble::Stuck(links.pop().unwrap_or(Link::Payment))
        };
        Ok(self.remedies_for(trouble, batch, chain.last().copied().unwrap_or(batch)))
    }

    /// Returns the remedies for a batch whose unconfirmed chain ends with `last`.
    fn remedies_for(self, trouble: Trouble, batch: Txid, last: Txid) -> Vec<Remedy> {
        let raise = |amendment, txid| Some(amend(amendment, txid, self.fee_rate?));
        let remedies = actions(trouble, self.retries)
            .iter()
            .filter_map(|action| match action {
                Action::Retry => Some(Remedy::Retry),
                Action::Rebuild => Some(Remedy::Rebuild(batch)),
                Action::Bump => raise(Amendment::Bump, batch),
                Action::BumpLast => raise(Amendment::Bump, last),
                Action::AddChild => raise(Amendment::Cpfp, last),
            });
        remedies.collect()
    }
}

impl Payouts<'_> {
    /// Describes a batch or a payment with `raise_fee` that has missed a block, and whose fee the queue does not raise to the estimate.
    pub(super) async fn batch_below_estimate(
        self,
        explorer: &Explorer,
        settings: PayoutSettings,
    ) -> Result<Option<String>, HotError> {
        let Some(cap) = configured_fee_rate(settings.max_fee_rate_sat_vb)? else {
            return Ok(None);
        };
        // The queue can be read while the explorer is unreachable.
        let Ok(estimate) = explorer.fee_rate().await else {
            return Ok(None);
        };
        let unconfirmed = self
            .hot
            .read_recent(RecentWallet::unconfirmed_spends)
            .await?;
        let locked = self.hot.lock_about(&unconfirmed).await?;
        let wallet = locked.wallet();
        for txid in unconfirmed {
            let Some(chain) = stuck_chain(wallet, txid, estimate) else {
                continue;
            };
            let first = self.hot.payment_id(wallet, txid).await?;
            let kind = if self.is_batch(first).await? {
                "batch"
            } else if self.hot.request_of(first).await?.raises_fee {
                "payment"
            } else {
                continue;
            };
            if pays_for_others(self.hot, wallet, &chain, estimate.min(cap)).await? {
                return Ok(Some(format!(
                    "{kind} {txid} is unconfirmed, and its fee is not raised, because that would pay more than 10 % of its amount, or 0.1 BTC, for other transactions with a low fee rate; wait for those to confirm, or add a child with `synod-wallet cpfp --allow-high-fee`"
                )));
            }
            if estimate > cap {
                return Ok(Some(format!(
                    "{kind} {txid} is unconfirmed, and the fee estimate of {} sat/vB exceeds the queue's maximum fee rate; raise that, or wait for lower fees",
                    estimate.to_sat_per_vb_ceil()
                )));
            }
        }
        Ok(None)
    }
}

/// Returns whether raising a chain and its ancestors to a rate pays too much for those among them whose fees the queue was not
/// asked to raise. That part has the usual limits on fees, for the amounts that the rest of them send.
fn pays_for_others<'a>(
    hot: &'a HotWallet,
    wallet: &'a Wallet,
    chain: &'a [Txid],
    rate: FeeRate,
) -> BoxFuture<'a, Result<bool, HotError>> {
    Box::pin(async move {
        let (mut waiting, mut visited) = (chain.to_vec(), BTreeSet::new());
        let (mut others_sat, mut sent_sat) = (0, 0);
        while let Some(txid) = waiting.pop() {
            if !wallet.is_unconfirmed(txid) || !visited.insert(txid) {
                continue;
            }
            let (Some(transaction), Some(cost)) = (wallet.transaction(txid), wallet.cost(txid))
            else {
                // The wallet has only the costs that the explorer reports for another party's transaction.
                others_sat += wallet.ancestor_fee([txid], rate).to_sat();
                continue;
            };
            waiting.extend(cost.parents);
            let first = hot.payment_id(wallet, txid).await?;
            let request = hot.request_of(first).await?;
            if request.raises_fee
                || matches!(request.purpose, Purpose::Batch(_) | Purpose::Surplus)
                || request.purpose.amended(Amendment::Cpfp).is_some()
            {
                let outputs = transaction.output.iter();
                let sent = outputs.filter(|it| !wallet.is_change(&it.script_pubkey));
                sent_sat += sent.map(|it| it.value.to_sat()).sum::<u64>();
            } else {
                // What earlier children have paid is included, so that the limit also holds while the estimate rises in steps.
                let wanted_sat = rate.fee_vb(cost.size_vb).map_or(0, Amount::to_sat);
                others_sat += wanted_sat.saturating_sub(cost.fee_sat);
            }
        }
        Ok(others_sat > MAX_FEE_SAT || exceeds_share(others_sat, sent_sat, MAX_FEE_SHARE_PERCENT))
    })
}

/// Returns a batch and the wallet's transactions that depend on it, parents first, if none of them brings it to a fee rate.
fn stuck_chain(wallet: &Wallet, batch: Txid, rate: FeeRate) -> Option<Vec<Txid>> {
    // The lock time shows the height at which the batch was built, and so whether it has missed a block. The few backdated
    // batches count as having missed one.
    let has_waited = wallet.transaction(batch)?.lock_time.to_consensus_u32() < wallet.height();
    let mut chain = [vec![batch], wallet.dependent_payments(batch)].concat();
    chain.retain(|txid| {
        wallet
            .transaction(*txid)
            .is_some_and(|it| wallet.spends_own_coins(&it))
    });
    let sufficient = FeeRate::from_sat_per_kwu(rate.to_sat_per_kwu() * SUFFICIENT_PERCENT / 100);
    // A child cannot pay for a batch that nodes refuse.
    let mut payers = chain
        .iter()
        .filter(|txid| **txid == batch || !wallet.is_undelivered(**txid));
    let is_stuck =
        has_waited && payers.all(|txid| wallet.ancestor_fee([*txid], sufficient) > Amount::ZERO);
    is_stuck.then_some(chain)
}

/// Returns whether a transaction does nothing but pay for its ancestors.
fn is_child(wallet: &Wallet, txid: Txid) -> bool {
    wallet
        .transaction(txid)
        .is_some_and(|it| it.output.len() == 1 && !wallet.has_recipient(&it))
}

fn amend(amendment: Amendment, txid: Txid, rate: FeeRate) -> Remedy {
    Remedy::Amend(AmendRequest {
        amendment,
        txid,
        fee_rate: Some(rate),
        cancels_later: false,
        fee_from_amount: false,
        // The queue's cap is the limit that its operator has chosen, and `pays_for_others` has checked the rest of the chain.
        overrides: Overrides {
            high_fee: true,
            ..Overrides::default()
        },
    })
}
