//! A payment and its attempts: the transactions that were stored under its request id, and their fee bumps. All that may have
//! reached the network conflict with each other, so at most one confirms.

use std::collections::BTreeMap;

use serde_json::json;
use synod_wallet_core::{
    bitcoin::{FeeRate, Transaction, Txid},
    wallet::{Obstacle, Wallet},
};

use super::{
    HotError, HotWallet, Paid, amend::bumped_by, delivery::is_missing_inputs,
    payment_id::unsigned_txid,
};
use crate::{
    explorer::ExplorerError,
    store::{PaymentRow, PaymentState, RequestKey, accounts::AccountStore},
};

/// What a caller requests, in the form that is compared when its request id is reused.
#[derive(Debug, Clone, Default)]
pub struct Intent {
    /// The idempotency key.
    pub id: Option<String>,
    /// What is paid to whom.
    pub request: String,
    /// How it is funded and labelled. The retry of a rejected payment may change this.
    pub options: String,
    /// The key under which the response to a batch is stored with it.
    pub response_key: Option<RequestKey>,
}

impl Intent {
    /// Creates an intent without funding options.
    pub fn new(id: Option<String>, request: String) -> Self {
        Self {
            id,
            request,
            ..Self::default()
        }
    }

    /// Adds the caller's metadata. This precedes [`Self::with_fee_rate`].
    #[must_use]
    pub fn with_metadata(mut self, metadata: &BTreeMap<String, String>) -> Self {
        if !metadata.is_empty() {
            self.options = format!("{}{METADATA_SEPARATOR}{}", self.options, json!(metadata));
        }
        self
    }

    /// Adds the fee rate that the caller has given. An estimate is not compared, because it changes between retries.
    #[must_use]
    pub fn with_fee_rate(mut self, given: Option<FeeRate>) -> Self {
        self.options = append_fee_rate(self.options, given);
        self
    }
}

/// Precedes the metadata in the options of a request.
const METADATA_SEPARATOR: &str = "\nmetadata ";

/// Returns the metadata that a payment was requested with.
pub(super) fn metadata(row: &PaymentRow) -> Option<BTreeMap<String, String>> {
    let (_, rest) = row.options.as_ref()?.split_once(METADATA_SEPARATOR)?;
    serde_json::from_str(rest.lines().next()?).ok()
}

/// Precedes the fee rate in the text of a request. The JSON or hash before it has no line break.
const FEE_RATE_SEPARATOR: &str = "\nsat/kwu ";

/// Appends the fee rate that a caller has given to the text of its request.
pub fn append_fee_rate(request: String, given: Option<FeeRate>) -> String {
    match given {
        Some(rate) => format!("{request}{FEE_RATE_SEPARATOR}{}", rate.to_sat_per_kwu()),
        None => request,
    }
}

/// Compares the texts of two requests, and their fee rates if both have one. Earlier versions stored none.
pub(super) fn is_same_request(stored: &str, repeated: &str) -> bool {
    stored
        .split(FEE_RATE_SEPARATOR)
        .zip(repeated.split(FEE_RATE_SEPARATOR))
        .all(|(first, second)| first == second)
}

/// What became of a request id.
pub(super) enum RequestOutcome {
    /// This attempt is in the network, or is being delivered.
    Paid(Box<Paid>),
    /// A new attempt can be made. The earlier ones, newest first, were rejected or abandoned.
    Unpaid(Vec<PaymentRow>),
}

/// One transaction of a payment.
struct Attempt {
    txid: Txid,
    transaction: Transaction,
    /// `None` if it was built elsewhere.
    row: Option<PaymentRow>,
}

impl HotWallet {
    /// Returns the stored attempts of a request, newest first; fails if its id belongs to another request.
    pub async fn stored_attempts(&self, intent: &Intent) -> Result<Vec<PaymentRow>, HotError> {
        let Some(id) = &intent.id else {
            return Ok(Vec::new());
        };
        let rows = self.store.attempts(id).await?;
        let is_taken = match rows.first() {
            Some(newest) => newest.request != intent.request || newest.transaction.is_none(),
            None => self.store.find_spend(id).await?.is_some(),
        };
        if is_taken {
            return Err(HotError::RequestMismatch);
        }
        Ok(rows)
    }

    pub(super) async fn find_earlier(
        &self,
        wallet: &Wallet,
        intent: &Intent,
    ) -> Result<RequestOutcome, HotError> {
        let mut rows = Vec::new();
        for row in self.stored_attempts(intent).await? {
            // After a rejection, another request can build the identical transaction, which then pays only that request.
            let is_given_up = matches!(row.state, PaymentState::Failed | PaymentState::Released);
            if !is_given_up
                || self
                    .newest_row(row.txid)
                    .await?
                    .is_some_and(|newest| newest.id == row.id)
            {
                rows.push(row);
            }
        }
        let Some(newest) = rows.first() else {
            return self.allow_attempt(intent, rows).await;
        };
        let attempts = rows.iter().filter_map(Attempt::stored).collect();
        let attempts = self.with_bumps(wallet, attempts).await?;
        if let Some(paid) = self.identify_current(wallet, &attempts).await? {
            if newest
                .options
                .as_ref()
                .is_some_and(|options| !is_same_request(options, &intent.options))
            {
                return Err(HotError::RequestMismatch);
            }
            return Ok(RequestOutcome::Paid(Box::new(paid)));
        }
        let is_given_up = matches!(newest.state, PaymentState::Failed | PaymentState::Released);
        if !is_given_up
            || newest.is_lost()
            || attempts
                .iter()
                .any(|attempt| wallet.was_accepted(attempt.txid))
        {
            let reason = newest
                .error
                .as_deref()
                .unwrap_or("it was cancelled, or other payments spent its coins");
            return Err(HotError::RequestFailed(reason.to_owned()));
        }
        self.allow_attempt(intent, rows).await
    }

    /// Allows another attempt of an unpaid request, unless its withdrawal may have been refunded.
    async fn allow_attempt(
        &self,
        intent: &Intent,
        earlier: Vec<PaymentRow>,
    ) -> Result<RequestOutcome, HotError> {
        if let Some(id) = &intent.id
            && AccountStore(&self.store).is_request_cancelled(id).await?
        {
            let reason = "its withdrawal was reported as cancelled; unless that was refunded, pay with a new request id";
            return Err(HotError::RequestFailed(reason.to_owned()));
        }
        Ok(RequestOutcome::Unpaid(earlier))
    }

    /// Returns a transaction or its fee bump, if one is in the network or is being delivered.
    pub async fn current_attempt(
        &self,
        transaction: &Transaction,
    ) -> Result<Option<Paid>, HotError> {
        let locked = self.lock().await?;
        let (wallet, txid) = (&locked.state.wallet, transaction.compute_txid());
        let first = Attempt {
            txid,
            transaction: wallet
                .transaction(txid)
                .unwrap_or_else(|| transaction.clone()),
            row: self.newest_row(txid).await?,
        };
        let attempts = self.with_bumps(wallet, vec![first]).await?;
        self.identify_current(wallet, &attempts).await
    }

    /// Returns the current one of some stored attempts and their fee bumps, and the transactions of all.
    pub(super) async fn resolve_attempts(
        &self,
        wallet: &Wallet,
        rows: &[PaymentRow],
    ) -> Result<(Option<Paid>, Vec<Transaction>), HotError> {
        let stored = rows.iter().filter_map(Attempt::stored).collect();
        let attempts = self.with_bumps(wallet, stored).await?;
        let paid = self.identify_current(wallet, &attempts).await?;
        Ok((
            paid,
            attempts
                .into_iter()
                .map(|attempt| attempt.transaction)
                .collect(),
        ))
    }

    /// Returns the current one of some attempts, with the id of its payment.
    async fn identify_current(
        &self,
        wallet: &Wallet,
        attempts: &[Attempt],
    ) -> Result<Option<Paid>, HotError> {
        let Some(mut paid) = current(wallet, attempts) else {
            return Ok(None);
        };
        paid.payment_id = self.payment_id(wallet, paid.txid).await?;
        Ok(Some(paid))
    }

    /// Returns the request id of the payment whose fee a transaction bumps.
    pub(super) async fn inherited_request_id(
        &self,
        wallet: &Wallet,
        txid: Txid,
        transaction: &Transaction,
    ) -> Result<Option<String>, HotError> {
        let mut rows = Vec::new();
        for conflict in wallet.conflicts(transaction) {
            rows.extend(
                self.newest_row(conflict)
                    .await?
                    .filter(|row| row.request_id.is_some()),
            );
        }
        rows.sort_by_key(|row| row.id);
        for row in rows {
            let attempts = self
                .with_bumps(wallet, Vec::from_iter(Attempt::stored(&row)))
                .await?;
            if attempts.iter().any(|attempt| attempt.txid == txid) {
                return Ok(row.request_id);
            }
        }
        Ok(None)
    }

    /// Appends the fee bumps of some attempts. Those from another copy of the wallet have no request, and are recognized by
    /// their inputs and recipients.
    async fn with_bumps(
        &self,
        wallet: &Wallet,
        mut attempts: Vec<Attempt>,
    ) -> Result<Vec<Attempt>, HotError> {
        // If the request is itself a fee bump, the transaction that it replaces does not fulfill it.
        let original = attempts
            .first()
            .and_then(|first| bumped_by(&first.row.as_ref()?.request));
        let mut next = 0;
        while next < attempts.len() {
            for txid in wallet.conflicts(&attempts[next].transaction) {
                if Some(txid) == original || attempts.iter().any(|attempt| attempt.txid == txid) {
                    continue;
                }
                let earlier = attempts[next].txid;
                let is_bump = match self.requested_row(wallet, txid).await? {
                    Some(row) => row.txid == earlier || bumped_by(&row.request) == Some(earlier),
                    None => wallet.pays_same(&attempts[next].transaction, txid),
                };
                if is_bump && let Some(transaction) = wallet.transaction(txid) {
                    attempts.push(Attempt {
                        txid,
                        transaction,
                        row: self.newest_row(txid).await?,
                    });
                }
            }
            next += 1;
        }
        Ok(attempts)
    }

    /// Returns the payment for which this wallet has built a transaction or its PSBT; `None` if it was built elsewhere.
    pub(super) async fn requested_row(
        &self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<Option<PaymentRow>, HotError> {
        let has_request = |row: &PaymentRow| !row.request.is_empty();
        if let Some(row) = self.newest_row(txid).await?.filter(has_request) {
            return Ok(Some(row));
        }
        match wallet.transaction(txid).map(unsigned_txid) {
            Some(draft) if draft != txid => Ok(self.newest_row(draft).await?.filter(has_request)),
            _ => Ok(None),
        }
    }

    pub(super) async fn newest_row(&self, txid: Txid) -> Result<Option<PaymentRow>, HotError> {
        Ok(self.store.payments_of(txid).await?.into_iter().next())
    }
}

impl Attempt {
    fn stored(row: &PaymentRow) -> Option<Self> {
        Some(Self {
            txid: row.txid,
            transaction: row.transaction.clone()?,
            row: Some(row.clone()),
        })
    }
}

/// Returns the attempt that the network has, or else the one that is being delivered.
fn current(wallet: &Wallet, attempts: &[Attempt]) -> Option<Paid> {
    let newest =
        |is_wanted: &dyn Fn(&Attempt) -> bool| attempts.iter().rfind(|attempt| is_wanted(attempt));
    let attempt =
        newest(&|attempt| wallet.is_canonical(attempt.txid) && !wallet.is_unsent(attempt.txid))
            .or_else(|| {
                // Syncs do not follow it, or an unsent replacement hides it.
                newest(&|attempt| {
                    attempt
                        .row
                        .as_ref()
                        .is_some_and(|row| row.state == PaymentState::Broadcast)
                        && !is_excluded(wallet, &attempt.transaction)
                })
            })
            .or_else(|| newest(&|attempt| wallet.is_unsent(attempt.txid)))?;
    let row = attempt
        .row
        .as_ref()
        .or_else(|| attempts.first()?.row.as_ref())?;
    let reason = row
        .error
        .as_deref()
        .unwrap_or("no broadcast has been acknowledged");
    let progress = wallet.progress(attempt.txid, &attempt.transaction);
    Some(Paid {
        payment: row.id,
        payment_id: attempt.txid,
        txid: attempt.txid,
        transaction: attempt.transaction.clone(),
        fee_sat: progress.fee_sat,
        is_repeat: true,
        is_confirmed: progress.height.is_some(),
        unsent: wallet
            .is_unsent(attempt.txid)
            .then_some(reason)
            .or(wallet.refusal(attempt.txid))
            .map(|reason| ExplorerError::Deferred(reason.to_owned())),
    })
}

/// Returns the rejected or abandoned attempts that a node may have and could still confirm. A retry must conflict with each.
pub(super) fn exposed<'r>(wallet: &Wallet, rows: &'r [PaymentRow]) -> Vec<&'r Transaction> {
    rows.iter()
        .filter(|row| row.error.as_deref().is_none_or(is_missing_inputs))
        .filter_map(|row| row.transaction.as_ref())
        .filter(|transaction| !is_excluded(wallet, transaction))
        .collect()
}

fn is_excluded(wallet: &Wallet, transaction: &Transaction) -> bool {
    matches!(
        wallet.obstacle(transaction),
        Some(Obstacle::Conflict(_) | Obstacle::StaleCoinbase)
    )
}
