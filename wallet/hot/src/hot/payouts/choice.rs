//! Loads what the selection needs from the wallet and the database, and stores why it has left payouts out.

use std::collections::HashSet;

use synod_api::wallet::PayoutQueue;
use synod_wallet_core::{bitcoin::FeeRate, wallet::Funds};

use super::{
    PayoutError, Payouts,
    batch::{Batch, Terms},
    build::payout,
    selection::{Limits, Reason, Selection, select},
};
use crate::{
    explorer::Explorer,
    hot::{HotError, RecentWallet},
    responses::count,
    store::PayoutRow,
};

/// What a batch assumes if the network's limit on data is unknown: that of Bitcoin Core. A larger batch might never be relayed.
const ASSUMED_DATA_BYTES: usize = 83;

/// All that a selection depends on. While it stays equal, a queue that could not pay still cannot.
#[derive(Debug, PartialEq)]
pub struct Conditions {
    /// The queue's counts reveal any change of its payouts: in a queue that cannot pay, every payout is set aside with a reason,
    /// which a new or released payout lacks.
    queue: PayoutQueue,
    /// The revision of the database, which changes with the coins.
    revision: i64,
    fee_rate: FeeRate,
    /// The network's limit on data. It is fetched only while a payout is set aside because of its reference.
    max_data_bytes: Option<usize>,
}

/// The oldest payable payouts, and the selection among them.
struct Choice {
    rows: Vec<PayoutRow>,
    selection: Selection,
    /// Why the payouts after `rows` are not in the batch.
    later: Reason,
}

impl Payouts<'_> {
    /// Returns the conditions of a queue that was just read.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub async fn conditions(
        self,
        mut queue: PayoutQueue,
        explorer: &Explorer,
    ) -> Result<Conditions, HotError> {
        // It changes every second while the network's clock is frozen.
        queue.due_at = None;
        let mut max_data_bytes = None;
        if self
            .hot
            .store
            .is_any_set_aside(Reason::Reference.text())
            .await?
        {
            max_data_bytes = explorer.max_data_bytes().await;
        }
        Ok(Conditions {
            max_data_bytes,
            fee_rate: self.fee_rate(queue.settings, Some(explorer)).await?,
            revision: self.hot.store.revision().await?,
            queue,
        })
    }

    /// Returns the payouts of the next batch, and the ids of those that it leaves out only because of their addresses. If none
    /// can be paid, it may return payouts whose order then fails with the reason. The caller has the wallet's turn.
    pub(super) async fn choose(
        self,
        terms: &Terms,
        explorer: Option<&Explorer>,
        is_dry_run: bool,
    ) -> Result<(Vec<PayoutRow>, Vec<i64>), HotError> {
        let funds = self
            .hot
            .read_recent(RecentWallet::available_funds)
            .await??;
        let mut held = HashSet::new();
        // Each round holds at least one more payout or returns, so the loop ends.
        loop {
            let choice = self
                .select_oldest(&funds, terms.limits, explorer, &held)
                .await?;
            if !is_dry_run {
                self.store_reasons(&choice).await?;
            }
            let deferred = choice.selection.deferred.iter();
            let deferred = Vec::from_iter(deferred.map(|position| choice.rows[*position].id));
            let payouts = choice.payouts()?;
            let costly = self.hold_costly(terms, &payouts, is_dry_run).await?;
            if costly.is_empty() {
                if is_dry_run {
                    return Ok((payouts, Vec::new()));
                }
                self.defer_if_due(&deferred).await?;
                return Ok((payouts, deferred));
            }
            held.extend(costly);
        }
    }

    /// Has the payouts that a stored batch has left out because of their addresses paid by the next one, without waiting.
    ///
    /// A flush that fails or is declined must not make anything due, so this follows the payment. A failure is only logged, because
    /// the caller has to report that payment; the payouts then wait as usual.
    pub async fn keep_due(self, batch: &Batch<'_>) {
        if !batch.deferred.is_empty()
            && let Err(error) = self.hot.store.defer_payouts(&batch.deferred).await
        {
            tracing::warn!(wallet = self.hot.name, %error, "payouts that a batch has left out are not due yet");
        }
    }

    /// As [`Self::keep_due`] before the payment, if the queue is due anyway. It then never shows these payouts as waiting.
    async fn defer_if_due(self, deferred: &[i64]) -> Result<(), HotError> {
        if deferred.is_empty() {
            return Ok(());
        }
        let due_at = self.queue().await?.due_at;
        if due_at.is_some_and(|it| it <= self.hot.now().network) {
            self.hot.store.defer_payouts(deferred).await?;
        }
        Ok(())
    }

    /// Speed: this reads only as much of the queue as can get into the batch.
    async fn select_oldest(
        self,
        funds: &Funds,
        limits: Limits,
        explorer: Option<&Explorer>,
        held: &HashSet<i64>,
    ) -> Result<Choice, HotError> {
        let (mut rows, mut payouts, mut after, mut wanted) =
            (Vec::new(), Vec::new(), 0, limits.batch_size);
        loop {
            let mut page = self.hot.store.queued_payouts(after, count(wanted)).await?;
            let is_last = page.len() < wanted;
            after = page.last().map_or(after, |it| it.id);
            page.retain(|it| !held.contains(&it.id));
            let describe = |wallet: &RecentWallet| {
                payouts.extend(page.iter().map(|it| {
                    payout(
                        &it.address,
                        it.amount,
                        it.reference(),
                        wallet.is_own(&it.address),
                    )
                }));
            };
            self.hot.read_recent(describe).await?;
            rows.append(&mut page);
            let max_data_bytes = data_limit(&rows, explorer)
                .await
                .unwrap_or(ASSUMED_DATA_BYTES);
            let selection = select(funds, &payouts, limits, max_data_bytes);
            let later = selection.later_reason();
            if is_last || later.is_some() {
                let later = later.unwrap_or(Reason::Turn);
                return Ok(Choice {
                    rows,
                    selection,
                    later,
                });
            }
            wanted *= 4;
        }
    }

    async fn store_reasons(self, choice: &Choice) -> Result<(), HotError> {
        let Some(last) = choice.rows.last() else {
            return Ok(());
        };
        let reasons = choice.rows.iter().zip(&choice.selection.reasons);
        let changes = Vec::from_iter(reasons.filter_map(|(row, reason)| {
            let text = reason.and_then(Reason::text);
            (text != row.error.as_deref()).then_some((row.id, text))
        }));
        Ok(self
            .hot
            .store
            .set_aside(&changes, last.id, choice.later.text())
            .await?)
    }
}

impl Choice {
    fn payouts(self) -> Result<Vec<PayoutRow>, PayoutError> {
        let Selection {
            batch,
            costly,
            reasons,
            ..
        } = self.selection;
        let first_with = |reason| {
            let position = reasons.iter().position(|it| *it == Some(reason))?;
            Some(self.rows[position].id)
        };
        let positions = match (batch, costly) {
            (batch, _) if !batch.is_empty() => batch,
            (_, costly) if !costly.is_empty() => costly,
            _ if reasons.contains(&Some(Reason::Unconfirmed)) => {
                return Err(PayoutError::ChainFull);
            }
            _ => match [Reason::TooLarge, Reason::Reference].map(first_with) {
                [Some(id), _] => return Err(PayoutError::TooLarge(id)),
                [_, Some(id)] => return Err(PayoutError::Reference(id)),
                _ => vec![0],
            },
        };
        let rows = self.rows.into_iter().enumerate();
        let chosen = rows.filter(|(position, _)| positions.binary_search(position).is_ok());
        Ok(chosen.map(|(_, row)| row).collect())
    }
}

/// Returns the longest data script that nodes relay, if that is known. Payouts without references need no request for it.
pub(super) async fn data_limit(
    payouts: &[PayoutRow],
    explorer: Option<&Explorer>,
) -> Option<usize> {
    let has_reference = payouts.iter().any(|it| it.reference().is_some());
    explorer.filter(|_| has_reference)?.max_data_bytes().await
}
