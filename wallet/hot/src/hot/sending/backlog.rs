//! The payments that have neither confirmed nor been cancelled: what is owed for them, and which need an operator.

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;
use synod_wallet_core::wallet::Location;

use super::attempts::{Attempt, current};
use crate::{
    explorer::Explorer,
    finality::Finality,
    hot::{HotError, HotWallet},
    request::{
        owed::PayoutGroup,
        state::{State, state},
    },
    store::PaymentRow,
};

/// How long the first submission of a payment may be in flight, in seconds.
const SUBMISSION_S: u32 = 60;
/// How long a payment is unconfirmed before it is overdue, in seconds.
const OVERDUE_S: u64 = 3600;

/// The numbers of a wallet's payments that are not making progress.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct Backlog {
    /// Payouts whose batch has failed.
    pub failed_payouts: u64,
    /// Withdrawals with an idempotency key that are no longer sent, and can still confirm.
    pub suspended_withdrawals: u64,
    /// Signed transactions that the network lacks.
    pub unsent: u64,
    /// Transactions of the wallet that reached the mempool an hour ago or more, and are unconfirmed.
    pub overdue: u64,
}

impl HotWallet {
    /// Counts the payments that are not making progress, as of the last sync.
    ///
    /// # Errors
    /// When the database fails.
    pub fn backlog<'a>(
        &'a self,
        explorer: &'a Explorer,
    ) -> BoxFuture<'a, Result<Backlog, HotError>> {
        Box::pin(async move {
            let mut backlog = self.count_unconfirmed().await?;
            let ended = self.store.ended_attempts().await?;
            if ended.is_empty() {
                return Ok(backlog);
            }
            let finality = self.finality(Some(explorer)).await?;
            let (mut suspended, mut closed) = (BTreeSet::new(), Vec::new());
            for row in ended {
                let (state, is_irreversible) = self.examine_ended(&row, finality, explorer).await?;
                let is_open = if state > State::Suspended {
                    !is_irreversible
                } else if row.request.purpose.batch().is_some() {
                    let mut failed = self.store.batch_groups(&row, state).await?;
                    failed.retain(PayoutGroup::has_failed);
                    backlog.failed_payouts += failed.iter().map(|it| it.count).sum::<u64>();
                    !failed.is_empty()
                } else {
                    suspended.extend(row.request.number.filter(|_| state == State::Suspended));
                    state == State::Suspended
                };
                closed.extend((!is_open).then_some(row.id));
            }
            backlog.suspended_withdrawals = suspended.len() as u64;
            if !closed.is_empty() {
                self.store.close_attempts(&closed).await?;
            }
            Ok(backlog)
        })
    }

    /// Returns all payouts that may be owed.
    pub(in crate::hot) async fn payout_groups(&self) -> Result<Vec<PayoutGroup>, HotError> {
        let mut groups = self.store.queued_groups().await?;
        for row in self.store.ended_attempts().await? {
            if row.request.purpose.batch().is_some() {
                let attempts = self.attempts_beside(&row).await?;
                let state = state(&row.request, attempts.iter().map(|it| it.facts), false);
                groups.extend(self.store.batch_groups(&row, state).await?);
            }
        }
        Ok(groups)
    }

    async fn count_unconfirmed(&self) -> Result<Backlog, HotError> {
        let locked = self.lock_recent().await?;
        let (wallet, now) = (locked.wallet(), self.now().machine);
        let in_flight = self.store.count_in_flight(SUBMISSION_S).await?;
        let times = wallet
            .unconfirmed_spends()
            .into_iter()
            .filter_map(|txid| wallet.find_recent_entry(txid)?.time);
        Ok(Backlog {
            unsent: wallet
                .undelivered()
                .len()
                .saturating_sub(in_flight as usize) as u64,
            overdue: times
                .filter(|time| now.saturating_sub(*time) >= OVERDUE_S)
                .count() as u64,
            ..Backlog::default()
        })
    }

    /// Returns the state of an ended attempt's request, and whether one of its attempts is in an irreversible block.
    async fn examine_ended(
        &self,
        row: &PaymentRow,
        finality: Finality,
        explorer: &Explorer,
    ) -> Result<(State, bool), HotError> {
        let tip = self.height().await?;
        let mut attempts = self.attempts_beside(row).await?;
        match self
            .mark_excluded(&mut attempts, finality, Some(explorer))
            .await
        {
            // An alert stays on while the explorer is unreachable.
            Err(HotError::Explorer(_)) => {}
            result => result?,
        }
        let is_irreversible = attempts.iter().any(|it| match it.facts.location {
            Some(Location::Block(height)) => finality.is_irreversible(height, tip),
            _ => false,
        });
        let mut may_be_paid = false;
        if row.request.purpose.batch().is_none()
            && current(&attempts).is_none()
            && let Some(payer) = self.find_other_payer(&row.request, &attempts).await?
        {
            // A withdrawal that was paid in part stays suspended for good. Once the operator has dismissed the spend, it raises
            // no more alerts.
            may_be_paid = !self.store.is_dismissed(payer).await?;
        }
        let facts = attempts.iter().map(|it| it.facts);
        Ok((state(&row.request, facts, may_be_paid), is_irreversible))
    }

    /// Loads all attempts of the request that a stored payment belongs to.
    pub(in crate::hot) async fn attempts_beside(
        &self,
        row: &PaymentRow,
    ) -> Result<Vec<Attempt>, HotError> {
        let rows = self.store.attempts(&row.request).await?;
        let txids = Vec::from_iter(
            rows.iter()
                .flat_map(PaymentRow::lineage)
                .map(|(_, txid)| txid),
        );
        let locked = self.lock_about(&txids).await?;
        let (wallet, mut attempts) = (locked.wallet(), Vec::new());
        for attempt in self.attempts_of(wallet, &row.request).await? {
            // Another program's replacement of a PSBT is a separate withdrawal until the request claims it.
            if row.request.purpose.batch().is_some()
                || txids.contains(&attempt.txid)
                || txids.contains(&self.payment_id(wallet, attempt.txid).await?)
            {
                attempts.push(attempt);
            }
        }
        Ok(attempts)
    }
}
