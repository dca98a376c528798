//! The order that pays a batch.

use std::collections::HashSet;

use futures_util::future::BoxFuture;
use synod_api::wallet::PayoutSettings;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    psbt::Overrides,
    wallet::{Funding, Payment, Recipient},
};
use synod_wallet_rules::{decide::Refusal, matching::match_payout};
use tokio::sync::MutexGuard;

use super::{
    PayoutError, choice::data_limit, configured_fee_rate, intake::check_payout, rescue::Rescue,
    selection::Limits,
};
use crate::{
    explorer::Explorer,
    hot::{
        HotError, Order, Payouts, Plan,
        sending::attempts::{Attempt, current},
    },
    request::{BatchRequest, Caller, Purpose, Request, state::State},
    store::{NewPayout, PayoutRow},
};

/// How a caller pays a batch.
#[derive(Debug, Clone, Copy, Default)]
pub struct BatchOptions {
    /// See [`Funding::is_repeatable`].
    pub is_repeatable: bool,
    /// Whether the batch must fit into a PSBT file.
    pub is_psbt: bool,
    /// Whether the batch is only shown, so that no payout is held or set aside.
    pub is_dry_run: bool,
}

/// All that decides the transaction of a batch, apart from its payouts and the coins.
#[derive(Debug, Clone, Copy)]
pub(super) struct Terms {
    pub(super) limits: Limits,
    is_repeatable: bool,
    /// The longest data script that nodes relay. It is set for retries and dry runs, whose payouts were not selected to fit it.
    max_data_bytes: Option<usize>,
}

impl Terms {
    pub(super) fn payment(&self, payouts: &[PayoutRow]) -> Payment {
        let recipients = payouts.iter().map(|payout| Recipient {
            address: payout.address.clone(),
            amount: Some(payout.amount),
            reference: payout.reference().cloned(),
        });
        Payment {
            recipients: recipients.collect(),
            fee_rate: self.limits.fee_rate,
            reserved: Vec::new(),
            funding: Funding {
                is_repeatable: self.is_repeatable,
                ..Funding::default()
            },
        }
    }
}

/// Payouts that one transaction is to pay. Storing that transaction, signed or as a PSBT, assigns them to it.
pub struct Batch<'w> {
    /// The ids of the payouts.
    pub payouts: Vec<i64>,
    /// The order that builds the transaction.
    pub order: Order,
    /// The ids of the payouts that it leaves out only because of their addresses.
    pub(super) deferred: Vec<i64>,
    _batching: MutexGuard<'w, ()>,
}

impl<'w> Payouts<'w> {
    /// Selects the next batch; `None` if no payout is queued. If none can be paid, this or the order fails with the reason.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub fn next_batch(
        self,
        explorer: Option<&'w Explorer>,
        options: BatchOptions,
    ) -> BoxFuture<'w, Result<Option<Batch<'w>>, HotError>> {
        Box::pin(async move {
            let batching = self.shared.batching.lock().await;
            self.review_holds().await?;
            if self.hot.store.queued_payouts(0, 1).await?.is_empty() {
                let held = self.hot.store.held_payouts(false).await?;
                if !held.is_empty() {
                    self.hot.permits().run_queue().await?;
                    self.check_unpaid(&held, &[]).await?;
                }
                return Ok(None);
            }
            let settings = self.hot.store.payout_settings().await?;
            let terms = self.batch_terms(explorer, settings, options).await?;
            // Without the turn, the change of a payment in flight would be missing from the coins.
            let _turn = if options.is_dry_run {
                self.hot.turn().await?
            } else {
                self.hot.begin_spend(explorer).await?
            };
            let (payouts, deferred) = self.choose(&terms, explorer, options.is_dry_run).await?;
            if payouts.is_empty() {
                return Ok(None);
            }
            let mut batch = Batch::new(batching, &terms, &payouts, Vec::new(), Vec::new());
            batch.deferred = deferred;
            Ok(Some(batch))
        })
    }

    /// Returns the batch of a payout that is not queued, for a dry run.
    ///
    /// # Errors
    /// When the payout is invalid, or the explorer or the database fails.
    pub fn trial_batch(
        self,
        payout: NewPayout,
        explorer: &'w Explorer,
        options: BatchOptions,
    ) -> BoxFuture<'w, Result<Option<Batch<'w>>, HotError>> {
        Box::pin(async move {
            let batching = self.shared.batching.lock().await;
            let settings = self.hot.store.payout_settings().await?;
            let mut terms = self.batch_terms(Some(explorer), settings, options).await?;
            check_payout(&payout)?;
            // The transaction does not depend on the limits of the caller's token, so the dry run uses the operator.
            let payouts = [PayoutRow::new(payout, &Caller::Operator, 0)];
            terms.max_data_bytes = data_limit(&payouts, Some(explorer)).await;
            Ok(Some(Batch::new(
                batching,
                &terms,
                &payouts,
                Vec::new(),
                Vec::new(),
            )))
        })
    }

    /// Returns a new attempt of the batch of a failed payout. Its order fails unless it can exclude all earlier attempts.
    ///
    /// # Errors
    /// When the payout has not failed, or the explorer or the database fails.
    pub fn retry_batch(
        self,
        payout: i64,
        explorer: Option<&'w Explorer>,
        options: BatchOptions,
    ) -> BoxFuture<'w, Result<Batch<'w>, HotError>> {
        Box::pin(async move {
            let batching = self.shared.batching.lock().await;
            let attempt = self
                .row(payout)
                .await?
                .attempt
                .ok_or(PayoutError::NotFailed(payout))?;
            let settings = self.hot.store.payout_settings().await?;
            let mut terms = self.batch_terms(explorer, settings, options).await?;
            if let Some(explorer) = explorer
                && let Some(raised) = Rescue::new(self.hot, explorer, settings).await?.fee_rate()
            {
                terms.limits.fee_rate = terms.limits.fee_rate.max(raised);
            }
            self.hot.store.limit_revoked(payout).await?;
            let payouts = self.hot.store.batch_payouts(payout).await?;
            terms.max_data_bytes = data_limit(&payouts, explorer).await;
            let mut status = self.batch_status(attempt).await?;
            if !payouts.iter().any(|it| it.id == payout) || current(&status.attempts).is_some() {
                return Err(PayoutError::NotFailed(payout).into());
            }
            let ids = Vec::from_iter(payouts.iter().map(|it| it.id));
            self.hot.store.withdraw_approvals(&ids).await?;
            self.check_unpaid(&payouts, &status.attempts).await?;
            let finality = self.hot.finality(explorer).await?;
            self.hot
                .mark_excluded(&mut status.attempts, finality, explorer)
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
                found.map_or(Ok(()), |spend| Err(Refusal::MaybePaid(spend.txid).into()))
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

    /// Returns the fee rate and limits of the next batch. Fails while a restored queue is not reconciled.
    async fn batch_terms(
        self,
        explorer: Option<&Explorer>,
        settings: PayoutSettings,
        options: BatchOptions,
    ) -> Result<Terms, HotError> {
        self.hot.permits().run_queue().await?;
        let limits = Limits {
            fee_rate: self.fee_rate(settings, explorer).await?,
            cap: configured_fee_rate(settings.max_fee_rate_sat_vb)?,
            batch_size: settings.batch_size as usize,
            is_psbt: options.is_psbt,
        };
        Ok(Terms {
            limits,
            is_repeatable: options.is_repeatable,
            max_data_bytes: None,
        })
    }
}

impl<'w> Batch<'w> {
    fn new(
        batching: MutexGuard<'w, ()>,
        terms: &Terms,
        payouts: &[PayoutRow],
        earlier: Vec<(i64, Txid)>,
        exposed: Vec<Transaction>,
    ) -> Self {
        let request = BatchRequest {
            payouts: payouts.iter().map(|payout| payout.id).collect(),
            earlier,
            is_recovered: false,
        };
        let plan = Plan::Batch {
            payment: terms.payment(payouts),
            limits: terms.limits,
            earlier: with_shared_inputs(&exposed),
        };
        let stored = Request::new(None, Purpose::Batch(request.clone()));
        let mut order = Order::new(stored, plan, Overrides::default());
        order.exposed = exposed;
        order.max_data_bytes = terms.max_data_bytes;
        Self {
            payouts: request.payouts,
            order,
            deferred: Vec::new(),
            _batching: batching,
        }
    }
}

/// Returns a transaction with only the inputs that all attempts share. Spending any one of them conflicts with every attempt.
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
