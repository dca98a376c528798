//! The order that pays a batch.

use std::collections::HashSet;

use futures_util::future::BoxFuture;
use synod_api::wallet::PayoutSettings;
use synod_wallet_core::{
    bitcoin::{Amount, Transaction, Txid},
    psbt::Overrides,
    wallet::{Funding, Payment, Recipient},
};
use tokio::sync::MutexGuard;

use super::{
    PayoutError, capped_fee_rate, intake::check_payout, rescue::Rescue, selection::Selector,
};
use crate::{
    explorer::Explorer,
    hot::{
        HotError, Order, Payouts,
        attempts::{Attempt, current},
    },
    request::{BatchRequest, Caller, Purpose, lost_spend::match_payout, state::State},
    store::{NewPayout, PayoutRow},
};

/// Payouts that one transaction is to pay. Storing that transaction, signed or as a PSBT, assigns them to it.
pub struct Batch<'w> {
    /// The ids of the payouts.
    pub payouts: Vec<i64>,
    /// The order that builds the transaction.
    pub order: Order,
    _batching: MutexGuard<'w, ()>,
}

impl<'w> Payouts<'w> {
    /// Selects the oldest queued payouts that the wallet can fund; `None` if the queue is empty. If it can fund none, the order
    /// fails with the reason.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub fn next_batch(
        self,
        explorer: Option<&'w Explorer>,
        funding: Funding,
    ) -> BoxFuture<'w, Result<Option<Batch<'w>>, HotError>> {
        Box::pin(async move {
            let batching = self.shared.batching.lock().await;
            self.review_holds().await?;
            if self.oldest_queued().await?.is_empty() {
                let held = self.hot.store.held_payouts(false).await?;
                if !held.is_empty() {
                    self.check_reconciled().await?;
                    self.check_unpaid(&held, &[]).await?;
                }
                return Ok(None);
            }
            let settings = self.hot.store.payout_settings().await?;
            let terms = self.batch_terms(explorer, settings, funding).await?;
            // Without the turn, the change of a payment in flight would be missing from the budget.
            let _turn = self.hot.begin_spend(explorer).await?;
            // Each further round has fewer payouts to select from.
            loop {
                let mut selector =
                    Selector::new(self.hot, terms.clone(), settings.batch_size).await?;
                let payouts = match selector.select().await? {
                    Some(payouts) => payouts,
                    None => self.oldest_queued().await?,
                };
                if payouts.is_empty() {
                    return Ok(None);
                }
                if !self
                    .hold_costly(&selector.terms, settings, &payouts)
                    .await?
                {
                    return Ok(Some(Batch::new(
                        batching,
                        &selector.terms,
                        &payouts,
                        Vec::new(),
                        Vec::new(),
                    )));
                }
            }
        })
    }

    /// Returns a batch for a dry run, without holding or setting aside any payout: that of a payout that is not queued, or else
    /// the next one.
    ///
    /// # Errors
    /// When the payout is invalid, or the explorer or the database fails.
    pub fn trial_batch(
        self,
        payout: Option<NewPayout>,
        explorer: &'w Explorer,
        funding: Funding,
    ) -> BoxFuture<'w, Result<Option<Batch<'w>>, HotError>> {
        Box::pin(async move {
            let batching = self.shared.batching.lock().await;
            let settings = self.hot.store.payout_settings().await?;
            let mut terms = self.batch_terms(Some(explorer), settings, funding).await?;
            let payouts = if let Some(payout) = payout {
                check_payout(&payout)?;
                // A dry run shows the transaction, which does not depend on limits.
                vec![PayoutRow::new(payout, &Caller::Operator, 0)]
            } else {
                let _turn = self.hot.turn().await?;
                let mut selector = Selector::new(self.hot, terms, settings.batch_size).await?;
                selector.is_dry_run = true;
                let selected = selector.select().await?;
                terms = selector.terms;
                match selected {
                    Some(payouts) => payouts,
                    None => self.oldest_queued().await?,
                }
            };
            Ok((!payouts.is_empty())
                .then(|| Batch::new(batching, &terms, &payouts, Vec::new(), Vec::new())))
        })
    }

    async fn oldest_queued(self) -> Result<Vec<PayoutRow>, HotError> {
        let amounts = Amount::ZERO..=Amount::MAX_MONEY;
        Ok(self.hot.store.queued_payouts(0, amounts, 1).await?)
    }

    /// Returns a new attempt of the batch of a failed payout. Its order fails unless it can exclude all earlier attempts.
    ///
    /// # Errors
    /// When the payout has not failed, or the explorer or the database fails.
    pub fn retry_batch(
        self,
        payout: i64,
        explorer: Option<&'w Explorer>,
        funding: Funding,
    ) -> BoxFuture<'w, Result<Batch<'w>, HotError>> {
        Box::pin(async move {
            let batching = self.shared.batching.lock().await;
            let attempt = self
                .row(payout)
                .await?
                .attempt
                .ok_or(PayoutError::NotFailed(payout))?;
            let settings = self.hot.store.payout_settings().await?;
            let mut terms = self.batch_terms(explorer, settings, funding).await?;
            if let Some(explorer) = explorer
                && let Some(raised) = Rescue::new(self.hot, explorer, settings).await?.fee_rate()
            {
                terms.fee_rate = terms.fee_rate.max(raised);
            }
            let payouts = self.hot.store.batch_payouts(payout).await?;
            let mut status = self.batch_status(attempt).await?;
            if !payouts.iter().any(|it| it.id == payout) || current(&status.attempts).is_some() {
                return Err(PayoutError::NotFailed(payout).into());
            }
            self.check_unpaid(&payouts, &status.attempts).await?;
            let final_height = self.hot.final_height(explorer).await?;
            self.hot
                .mark_excluded(&mut status.attempts, final_height, explorer)
                .await?;
            let exposed = status
                .attempts
                .into_iter()
                .filter(|it| it.facts.state() != State::Cancelled);
            let exposed = exposed.map(|it| it.transaction).collect();
            Ok(Batch::new(
                batching,
                &terms,
                &payouts,
                status.newest.lineage(),
                exposed,
            ))
        })
    }

    /// Fails if a lost spend, or another program's replacement of an attempt, may have paid one of some payouts.
    pub(super) async fn check_unpaid(
        self,
        payouts: &[PayoutRow],
        attempts: &[Attempt],
    ) -> Result<(), HotError> {
        let scripts: HashSet<_> = payouts
            .iter()
            .map(|payout| payout.address.script_pubkey())
            .collect();
        match self.hot.find_partial_payment(&scripts, attempts).await? {
            Some(txid) => Err(PayoutError::PartlyPaid(txid).into()),
            None => {
                let spends = self.hot.lost_spends(None, false).await?;
                let found = payouts
                    .iter()
                    .find_map(|it| match_payout(&spends, &it.output()));
                found.map_or(Ok(()), |spend| Err(HotError::MaybePaid(spend.txid)))
            }
        }
    }

    /// Returns whether a transaction was stored as a batch.
    pub(in crate::hot) async fn is_batch(self, txid: Txid) -> Result<bool, HotError> {
        Ok(self
            .hot
            .newest_row(txid)
            .await?
            .is_some_and(|row| row.request.purpose.batch().is_some()))
    }

    async fn check_reconciled(self) -> Result<(), HotError> {
        if self.hot.store.restore().await?.is_reconciling {
            return Err(PayoutError::Restored.into());
        }
        Ok(())
    }

    /// Returns the payment of a batch without its recipients; fails if the queue may not pay.
    async fn batch_terms(
        self,
        explorer: Option<&Explorer>,
        settings: PayoutSettings,
        funding: Funding,
    ) -> Result<Payment, HotError> {
        self.check_reconciled().await?;
        let fee_rate = capped_fee_rate(settings, explorer).await?;
        self.hot.fetch_funding_ancestors(explorer, &funding).await?;
        Ok(Payment {
            recipients: Vec::new(),
            fee_rate,
            reserved: Vec::new(),
            funding,
        })
    }
}

impl<'w> Batch<'w> {
    fn new(
        batching: MutexGuard<'w, ()>,
        terms: &Payment,
        payouts: &[PayoutRow],
        earlier: Vec<(i64, Txid)>,
        exposed: Vec<Transaction>,
    ) -> Self {
        let request = BatchRequest {
            payouts: payouts.iter().map(|payout| payout.id).collect(),
            earlier,
            is_recovered: false,
        };
        let (payment, shared) = (
            with_recipients(terms, payouts),
            with_shared_inputs(&exposed),
        );
        let mut order = Order::new(
            Purpose::Batch(request.clone()),
            Overrides::default(),
            move |wallet, _| match &shared {
                Some(earlier) => wallet.build_retry(&payment, earlier),
                None => wallet.build_payment(&payment),
            },
        )
        .without_history();
        order.exposed = exposed;
        Self {
            payouts: request.payouts,
            order,
            _batching: batching,
        }
    }
}

pub(super) fn with_recipients(terms: &Payment, payouts: &[PayoutRow]) -> Payment {
    let recipients = payouts.iter().map(|payout| Recipient {
        address: payout.address.clone(),
        amount: Some(payout.amount),
    });
    Payment {
        recipients: recipients.collect(),
        ..terms.clone()
    }
}

/// Returns one of some attempts with only the inputs that all have: spending any of them excludes every attempt.
fn with_shared_inputs(attempts: &[Transaction]) -> Option<Transaction> {
    let mut shared = attempts.first()?.clone();
    for attempt in attempts {
        shared.input.retain(|input| {
            attempt
                .input
                .iter()
                .any(|other| other.previous_output == input.previous_output)
        });
    }
    Some(shared)
}
