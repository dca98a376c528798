//! The states of payouts, which follow from the attempts of their batches.

use std::collections::{HashMap, hash_map::Entry};

use futures_util::future::BoxFuture;
use synod_api::wallet::{Payout, PayoutPage, PayoutState};
use synod_wallet_core::{
    bitcoin::{Transaction, TxOut, Txid},
    wallet::Wallet,
};

use crate::{
    explorer::Explorer,
    hot::{HotError, Payouts},
    responses::{amount, count, txid_hex},
    store::{BatchRequest, PaymentRow, PaymentState, PayoutFilter, PayoutRow, StoreError},
};

/// The most payouts that are examined for one page; then it ends early, with a cursor.
const MAX_EXAMINED: usize = 20_000;

/// What became of a batch.
pub(super) struct BatchStatus {
    pub(super) state: PayoutState,
    /// The numbers and txids of its stored attempts, oldest first.
    pub(super) attempts: Vec<(i64, Txid)>,
    /// Its attempts and their fee bumps.
    pub(super) transactions: Vec<Transaction>,
    pub(super) txid: Txid,
    outputs: Vec<TxOut>,
    height: Option<u32>,
    tip: u32,
    error: Option<String>,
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
        let final_height = self.hot.final_height(explorer).await?;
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
                if batch
                    .zip(filter.state)
                    .is_none_or(|(batch, state)| batch.state == state)
                {
                    page.items.push(payout_body(row, batch, final_height)?);
                }
            }
        }
    }

    /// Describes some payouts, by id.
    pub(in crate::hot) async fn describe_all(
        self,
        ids: &[i64],
        final_height: Option<u32>,
    ) -> Result<HashMap<i64, Payout>, HotError> {
        let (mut payouts, mut batches) = (HashMap::new(), HashMap::new());
        for row in self.hot.store.find_payouts(ids).await? {
            let batch = self.cached_status(&row, &mut batches).await?;
            payouts.insert(row.id, payout_body(row, batch, final_height)?);
        }
        Ok(payouts)
    }

    /// Returns the status of a payout's batch, which is derived once for all its payouts.
    pub(super) async fn cached_status<'c>(
        self,
        payout: &PayoutRow,
        cache: &'c mut HashMap<i64, BatchStatus>,
    ) -> Result<Option<&'c BatchStatus>, HotError> {
        let Some(attempt) = payout.attempt else {
            return Ok(None);
        };
        if let Entry::Vacant(entry) = cache.entry(attempt) {
            entry.insert(self.batch_status(attempt).await?);
        }
        Ok(cache.get(&attempt))
    }

    pub(super) async fn describe(
        self,
        row: PayoutRow,
        explorer: Option<&Explorer>,
    ) -> Result<Payout, HotError> {
        let Some(attempt) = row.attempt else {
            return Ok(payout_body(row, None, None)?);
        };
        let final_height = self.hot.final_height(explorer).await?;
        let batch = self.batch_status(attempt).await?;
        Ok(payout_body(row, Some(&batch), final_height)?)
    }

    /// Returns the status of the batch whose newest stored attempt has this number.
    pub(super) fn batch_status(self, attempt: i64) -> BoxFuture<'w, Result<BatchStatus, HotError>> {
        Box::pin(async move {
            let attempts = self.attempts_up_to(attempt).await?;
            let txids = Vec::from_iter(attempts.iter().map(|(_, txid)| *txid));
            let locked = self.hot.lock_about(&txids).await?;
            let wallet = &locked.state.wallet;
            let newest = self.load_attempt(wallet, attempt).await?;
            let (mut rows, mut abandoned) = (Vec::new(), Vec::new());
            for &(number, txid) in &attempts {
                // After an attempt was abandoned, another request can build the identical transaction, and then owns it.
                let Some(owner) = self.hot.newest_row(txid).await? else {
                    continue;
                };
                if owner.id == number {
                    rows.push(self.load_attempt(wallet, number).await?);
                } else if owner.state == PaymentState::Released && !wallet.is_canonical(txid) {
                    // Correctness: that request was abandoned too, and the transaction can still pay this batch's recipients.
                    abandoned.extend(self.load_attempt(wallet, number).await?.transaction);
                }
            }
            let (paid, mut transactions) = self.hot.resolve_attempts(wallet, &rows).await?;
            transactions.extend(abandoned);
            let height = paid
                .as_ref()
                .and_then(|paid| wallet.progress(paid.txid, &paid.transaction).height);
            let (state, error) = match paid.as_ref().map(|paid| &paid.unsent) {
                Some(Some(reason)) => (PayoutState::Unsent, Some(reason.to_string())),
                Some(None) if height.is_some() => (PayoutState::Confirmed, None),
                Some(None) => (PayoutState::Pending, None),
                None if newest.state == PaymentState::Draft => (PayoutState::Draft, None),
                None => (
                    PayoutState::Failed,
                    Some(failure_reason(&newest).to_owned()),
                ),
            };
            let (txid, transaction) = match paid {
                Some(paid) => (paid.txid, paid.transaction),
                None => (
                    newest.txid,
                    newest.transaction.ok_or_else(|| broken("attempt"))?,
                ),
            };
            Ok(BatchStatus {
                state,
                attempts,
                transactions,
                txid,
                outputs: transaction.output,
                height,
                tip: wallet.height(),
                error,
            })
        })
    }

    /// Returns the numbers and txids of a stored attempt and of those before it, oldest first.
    async fn attempts_up_to(self, attempt: i64) -> Result<Vec<(i64, Txid)>, StoreError> {
        let row = self.hot.store.find_payment(attempt).await?;
        let attempts = row.and_then(|row| {
            let mut attempts = BatchRequest::parse(&row.request)?.earlier;
            attempts.push((row.id, row.txid));
            Some(attempts)
        });
        attempts.ok_or_else(|| broken("attempt"))
    }

    /// Loads a payment; that of a PSBT gets the unsigned transaction, since it may have been signed elsewhere.
    async fn load_attempt(self, wallet: &Wallet, number: i64) -> Result<PaymentRow, StoreError> {
        let mut row = self
            .hot
            .store
            .find_payment(number)
            .await?
            .ok_or_else(|| broken("attempt"))?;
        if row.transaction.is_none() {
            row.transaction = self
                .hot
                .store
                .find_listed(row.txid)
                .await?
                .and_then(|listed| listed.draft)
                .or_else(|| wallet.transaction(row.txid));
        }
        Ok(row)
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
    batch: Option<&BatchStatus>,
    final_height: Option<u32>,
) -> Result<Payout, StoreError> {
    let mut payout = Payout::default();
    if let Some(batch) = batch {
        payout.state = batch.state;
        payout.payment_id = batch.attempts.first().map(|(_, txid)| txid_hex(*txid));
        payout.txid = Some(txid_hex(batch.txid));
        payout.vout = find_output(&row, &batch.outputs);
        payout.confirmations = batch
            .height
            .map_or(0, |height| batch.tip.saturating_sub(height) + 1);
        payout.is_final = batch.height.is_some() && batch.height <= final_height;
        payout.error.clone_from(&batch.error);
    } else {
        if row.is_cancelled {
            payout.state = PayoutState::Cancelled;
        }
        payout.error = row.error;
    }
    payout.id = row.id;
    payout.request_id = row.request.request_id;
    payout.address = row.request.address.to_string();
    payout.amount_sat = amount(row.request.amount.to_sat()).map_err(|_| broken("amount_sat"))?;
    payout.label = row.request.label;
    payout.metadata = row.request.metadata;
    payout.created_at = row.created_at;
    Ok(payout)
}

/// Returns the index of a payout's output. Equal payouts get one output each.
fn find_output(payout: &PayoutRow, outputs: &[TxOut]) -> Option<u32> {
    let script = payout.request.address.script_pubkey();
    let mut paid = (0..)
        .zip(outputs)
        .filter(|(_, output)| output.script_pubkey == script);
    let exact = paid
        .clone()
        .filter(|(_, output)| output.value == payout.request.amount)
        .nth(payout.duplicates);
    // A fee bump can be told to take its fee from the amount.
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
