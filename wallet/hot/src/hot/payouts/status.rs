//! The states of payouts, which follow from the attempts of their batches.

use std::collections::{HashMap, hash_map::Entry};

use futures_util::future::BoxFuture;
use synod_api::wallet::{Payout, PayoutPage};
use synod_wallet_core::{
    bitcoin::{TxOut, Txid},
    wallet::Location,
};

use super::{PayoutError, fees::share};
use crate::{
    decide::Refusal,
    explorer::Explorer,
    finality::Finality,
    hot::{
        HotError, Paid, Payouts,
        sending::attempts::{Attempt, current},
    },
    request::{
        Instruction,
        state::{State, state},
    },
    responses::{amount, count, txid_hex},
    store::{PaymentRow, PaymentState, PayoutFilter, PayoutRow, StoreError},
};

/// The most payouts that are examined for one page; then it ends early, with a cursor.
const MAX_EXAMINED: usize = 20_000;

/// What became of a batch.
pub(in crate::hot) struct BatchStatus {
    /// The last stored attempt that includes the payouts.
    pub(in crate::hot) newest: PaymentRow,
    pub(in crate::hot) attempts: Vec<Attempt>,
    paid: Option<Paid>,
    tip: u32,
    /// The fees of the current attempt and its children, and the outputs that share them.
    fees: Option<(u64, Vec<u32>)>,
}

impl<'w> Payouts<'w> {
    /// Returns a payout. Without an explorer, finality is as it was last seen.
    ///
    /// # Errors
    /// When there is no such payout, or the database fails.
    pub async fn find(self, id: i64, explorer: Option<&Explorer>) -> Result<Payout, HotError> {
        self.describe(self.row(id).await?, explorer).await
    }

    /// Lists up to `limit` payouts, newest first. The next cursor is a value for [`PayoutFilter::before`].
    ///
    /// # Errors
    /// When the database fails.
    pub async fn list(
        self,
        mut filter: PayoutFilter,
        limit: usize,
        explorer: Option<&Explorer>,
    ) -> Result<PayoutPage, HotError> {
        let finality = self.hot.finality(explorer).await?;
        let (mut page, mut batches, mut examined) = (PayoutPage::default(), HashMap::new(), 0);
        loop {
            let rows = self
                .hot
                .store
                .payouts(&filter, count(limit.max(examined) + 1))
                .await?;
            if rows.is_empty() {
                return Ok(page);
            }
            for row in rows {
                if page.items.len() == limit || examined == MAX_EXAMINED {
                    page.next_cursor = filter.before.map(|id| id.to_string());
                    return Ok(page);
                }
                examined += 1;
                filter.before = Some(row.id);
                let batch = self.cached_status(&row, &mut batches).await?;
                let payout = self.report(row, batch, finality, explorer).await?;
                if filter.state.is_none_or(|state| state == payout.state) {
                    page.items.push(payout);
                }
            }
        }
    }

    /// Describes some payouts, by id.
    pub(in crate::hot) async fn describe_all(
        self,
        ids: &[i64],
        finality: Finality,
        explorer: Option<&Explorer>,
    ) -> Result<HashMap<i64, Payout>, HotError> {
        let (mut payouts, mut batches) = (HashMap::new(), HashMap::new());
        for row in self.hot.store.find_payouts(ids).await? {
            let batch = self.cached_status(&row, &mut batches).await?;
            payouts.insert(row.id, self.report(row, batch, finality, explorer).await?);
        }
        Ok(payouts)
    }

    /// Returns the status of a payout's batch, which is derived once for all its payouts.
    pub(in crate::hot) async fn cached_status<'c>(
        self,
        payout: &PayoutRow,
        cache: &'c mut HashMap<i64, BatchStatus>,
    ) -> Result<Option<&'c mut BatchStatus>, HotError> {
        let Some(attempt) = payout.attempt else {
            return Ok(None);
        };
        if let Entry::Vacant(entry) = cache.entry(attempt) {
            entry.insert(self.batch_status(attempt).await?);
        }
        Ok(cache.get_mut(&attempt))
    }

    pub(super) async fn describe(
        self,
        row: PayoutRow,
        explorer: Option<&Explorer>,
    ) -> Result<Payout, HotError> {
        let Some(attempt) = row.attempt else {
            return self.report(row, None, Finality::default(), None).await;
        };
        let finality = self.hot.finality(explorer).await?;
        let mut batch = self.batch_status(attempt).await?;
        self.report(row, Some(&mut batch), finality, explorer).await
    }

    /// Describes a payout, and records when it has become cancelled.
    async fn report(
        self,
        row: PayoutRow,
        mut batch: Option<&mut BatchStatus>,
        finality: Finality,
        explorer: Option<&Explorer>,
    ) -> Result<Payout, HotError> {
        let attempts = batch.as_mut().map_or(&mut [][..], |it| &mut it.attempts);
        let is_ending = row.request.instruction == Instruction::Cancel
            && !row.is_cancelled
            && current(attempts).is_none();
        let mut may_be_paid = false;
        if is_ending {
            self.hot.mark_excluded(attempts, finality, explorer).await?;
            may_be_paid = match self
                .check_unpaid(std::slice::from_ref(&row), attempts)
                .await
            {
                Err(
                    HotError::Refused(Refusal::MaybePaid(_))
                    | HotError::Payout(PayoutError::PartlyPaid(_)),
                ) => true,
                result => result.map(|()| false)?,
            };
        }
        let state = state(
            &row.request,
            attempts.iter().map(|it| it.facts),
            may_be_paid,
        );
        if is_ending && state == State::Cancelled {
            self.hot.store.cancel_payout(row.id, row.attempt).await?;
            batch = None;
        }
        Ok(payout_body(row, state, batch.as_deref(), finality)?)
    }

    /// Returns the current attempt of the batch with this payment id.
    ///
    /// # Errors
    /// [`HotError::RequestFailed`] if it has none; when the database fails.
    pub async fn current_batch(self, id: Txid) -> Result<Paid, HotError> {
        let Some(newest) = self.hot.store.newest_batch(id).await? else {
            return Err(HotError::RequestFailed(
                "its payouts were cancelled".to_owned(),
            ));
        };
        let paid = self.batch_status(newest.id).await?.paid;
        paid.ok_or_else(|| HotError::RequestFailed(failure_reason(&newest).to_owned()))
    }

    /// Returns the status of the batch whose newest stored attempt has this number.
    pub(in crate::hot) fn batch_status(
        self,
        attempt: i64,
    ) -> BoxFuture<'w, Result<BatchStatus, HotError>> {
        Box::pin(async move {
            let newest = self
                .hot
                .store
                .find_payment(attempt)
                .await?
                .ok_or_else(|| broken("attempt"))?;
            let txids = Vec::from_iter(newest.lineage().into_iter().map(|(_, txid)| txid));
            let locked = self.hot.lock_about(&txids).await?;
            let wallet = locked.wallet();
            let attempts = self.hot.attempts_of(wallet, &newest.request).await?;
            let (paid, tip) = (self.hot.paid(wallet, &attempts).await?, wallet.height());
            let mut fees = None;
            if let Some(shown) = current(&attempts)
                && let Some(fee) = wallet.progress(shown.txid, &shown.transaction).fee_sat
            {
                let (_, recipients) = wallet.recipients(&shown.transaction, None);
                let outputs = recipients.iter().map(|it| it.0).collect();
                drop(locked);
                fees = Some((fee + self.children_fee(shown.txid).await?, outputs));
            }
            Ok(BatchStatus {
                newest,
                attempts,
                paid,
                tip,
                fees,
            })
        })
    }
}

fn failure_reason(attempt: &PaymentRow) -> &str {
    match (&attempt.error, attempt.state) {
        (Some(error), _) => error,
        (None, PaymentState::Released) => "its batch was abandoned, or its PSBT expired",
        (None, _) => "its batch was cancelled, or another payment spent its coins",
    }
}

fn payout_body(
    row: PayoutRow,
    state: State,
    batch: Option<&BatchStatus>,
    finality: Finality,
) -> Result<Payout, StoreError> {
    let mut payout = Payout::default();
    payout.reference = row.reference().map(ToString::to_string);
    if let Some(batch) = batch {
        let last = || {
            batch
                .attempts
                .iter()
                .find(|it| it.txid == batch.newest.txid)
        };
        let shown = current(&batch.attempts)
            .or_else(last)
            .ok_or_else(|| broken("attempt"))?;
        payout.payment_id = Some(txid_hex(batch.newest.lineage()[0].1));
        payout.txid = Some(txid_hex(shown.txid));
        payout.vout = find_output(&row, &shown.transaction.output);
        payout.fee_share_sat = batch.fees.as_ref().and_then(|(fee, outputs)| {
            let position = outputs.binary_search(&payout.vout?).ok()?;
            amount(share(*fee, position, outputs.len())).ok()
        });
        if let Some(Location::Block(height)) = shown.facts.location {
            payout.confirmations = batch.tip.saturating_sub(height) + 1;
            payout.is_final = Some(height) <= finality.height;
            payout.is_settled = finality.is_irreversible(height, batch.tip);
        }
        let reason = failure_reason(&batch.newest);
        payout.error = match (state, row.request.instruction) {
            (State::Suspended, Instruction::Cancel) => Some(format!(
                "{reason}; it becomes cancelled once that batch cannot confirm"
            )),
            (State::Suspended, _) => Some(reason.to_owned()),
            _ => batch
                .paid
                .as_ref()
                .and_then(|it| Some(it.unsent.as_ref()?.to_string())),
        };
    } else if state == State::Queued {
        let held = row
            .hold
            .as_ref()
            .map(|it| format!("held for approval, because {}", it.reason));
        payout.error = held.or(row.error);
    }
    payout.hold = row.hold.filter(|_| batch.is_none());
    (payout.requested_by, payout.decision) = (row.request.token, row.decision);
    (_, payout.state) = state.names();
    payout.id = row.id;
    payout.request_id = row.request.key;
    payout.address = row.address.to_string();
    payout.amount_sat = amount(row.amount.to_sat()).map_err(|_| broken("amount_sat"))?;
    payout.label = row.request.label;
    payout.metadata = row.request.metadata;
    payout.created_at = row.created_at;
    Ok(payout)
}

/// Returns the index of a payout's output. Equal payouts get one output each.
fn find_output(payout: &PayoutRow, outputs: &[TxOut]) -> Option<u32> {
    let script = payout.address.script_pubkey();
    let mut paid = (0..)
        .zip(outputs)
        .filter(|(_, output)| output.script_pubkey == script);
    let exact = paid
        .clone()
        .filter(|(_, output)| output.value == payout.amount)
        .nth(payout.duplicates);
    // A fee bump with `fee_from_amount` lowers the amount, so the output is otherwise found by its address alone.
    exact
        .or_else(|| paid.nth(payout.duplicates))
        .map(|(vout, _)| vout)
}

fn broken(what: &'static str) -> StoreError {
    StoreError::Broken {
        table: "payouts",
        what,
    }
}
