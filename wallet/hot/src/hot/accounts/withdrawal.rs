//! The state of a withdrawal, which follows from its attempts.

use std::collections::HashSet;

use futures_util::future::BoxFuture;
use synod_api::wallet::{WalletPayment, WalletPaymentState, Withdrawal, WithdrawalState as State};
use synod_wallet_core::{
    bitcoin::{ScriptBuf, Transaction, Txid},
    wallet::{Location, Wallet},
};

use super::Accounts;
use crate::{
    hot::{HotError, PaymentFilter, attempts::metadata, delivery::is_missing_inputs},
    responses::txid_hex,
    store::{PaymentRow, PaymentState},
};

/// A withdrawal has the first of these states that one of its attempts has.
const ACTIVE: [State; 4] = [
    State::Confirmed,
    State::Pending,
    State::Unsent,
    State::Draft,
];

/// One transaction of a withdrawal.
struct Attempt {
    txid: Txid,
    transaction: Transaction,
    row: Option<PaymentRow>,
    /// The state that it has by itself, before its conflicts are considered.
    state: State,
}

impl<'a> Accounts<'a> {
    /// Returns the withdrawal that a transaction is an attempt of.
    ///
    /// # Errors
    /// When the database or a request to the explorer fails.
    pub fn withdrawal(self, txid: Txid) -> BoxFuture<'a, Result<Option<Withdrawal>, HotError>> {
        Box::pin(async move {
            let locked = self.hot.lock_about(&[txid]).await?;
            let Some(id) = self.withdrawal_id(&locked.state.wallet, txid).await? else {
                return Ok(None);
            };
            drop(locked);
            let attempts = self.attempts(id).await?;
            let current = ACTIVE
                .iter()
                .find_map(|state| attempts.iter().rfind(|attempt| attempt.state == *state));
            let mut withdrawal = Withdrawal::default();
            withdrawal.id = id.to_string();
            withdrawal.txid = current.map(|attempt| txid_hex(attempt.txid));
            withdrawal.state = match current {
                Some(attempt) => attempt.state,
                None if self.may_be_paid(&attempts).await? => State::Suspended,
                None if self.may_have_lost_retry(&attempts).await? => State::Suspended,
                None if self.prevent_retries(&attempts).await? => State::Cancelled,
                None => State::Suspended,
            };
            withdrawal.metadata = attempts
                .iter()
                .rev()
                .find_map(|attempt| metadata(attempt.row.as_ref()?))
                .unwrap_or_default();
            let txids = Vec::from_iter(attempts.iter().map(|attempt| attempt.txid));
            for txid in &txids {
                // Unlike that of a payment, it never comes from a recipient's address, which may be another customer's.
                withdrawal.label = self
                    .hot
                    .label(&txid.to_string())
                    .await?
                    .or(withdrawal.label);
            }
            let described = self.hot.describe_payments(&txids, None).await?;
            add_attempts(
                &mut withdrawal,
                described.into_iter().map(|it| it.payment).collect(),
            );
            Ok(Some(withdrawal))
        })
    }

    /// Returns the id of a transaction's withdrawal. A batch is none: its payouts have their own states.
    pub(super) async fn withdrawal_id(
        self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<Option<Txid>, HotError> {
        let transaction = match wallet.transaction(txid) {
            None => self
                .hot
                .store
                .find_listed(txid)
                .await?
                .and_then(|listed| listed.draft),
            known => known,
        };
        if !transaction.is_some_and(|it| wallet.is_withdrawal(&it)) {
            return Ok(None);
        }
        let id = self.hot.payment_id(wallet, txid).await?;
        Ok((!self.hot.payouts().is_batch(id).await?).then_some(id))
    }

    /// Returns the attempts of a withdrawal, oldest first.
    async fn attempts(self, id: Txid) -> Result<Vec<Attempt>, HotError> {
        let filter = PaymentFilter {
            payment_id: Some(id),
            ..PaymentFilter::default()
        };
        let locked = self.hot.lock_attempts(&filter).await?;
        let wallet = &locked.state.wallet;
        let mut related = self.hot.related(wallet, &filter).await?;
        related.sort_by_key(|listed| listed.position);
        let mut attempts = Vec::new();
        for listed in related {
            let txid = listed.txid;
            if let Some(transaction) = wallet.transaction(txid).or(listed.draft)
                && self.hot.payment_id(wallet, txid).await? == id
            {
                let rows = self.hot.store.payments_of(txid).await?;
                let state = attempt_state(wallet, txid, &rows);
                let row = rows.into_iter().next();
                attempts.push(Attempt {
                    txid,
                    transaction,
                    row,
                    state,
                });
            }
        }
        Ok(attempts)
    }

    /// Keeps a repeated request from paying a withdrawal after its refund. Returns `false` if a retry has just been stored.
    async fn prevent_retries(self, attempts: &[Attempt]) -> Result<bool, HotError> {
        let rows = attempts.iter().filter_map(|attempt| attempt.row.as_ref());
        let newest = rows.map(|row| row.id).max().unwrap_or_default();
        let first = attempts.first().and_then(|attempt| attempt.row.as_ref());
        match first.and_then(|row| row.request_id.as_deref()) {
            Some(id) => Ok(self.store().cancel_request(id, newest).await?),
            None => Ok(true),
        }
    }

    /// Returns whether a request from a restored backup may have been repeated since, and paid with other coins.
    async fn may_have_lost_retry(self, attempts: &[Attempt]) -> Result<bool, HotError> {
        let Some(first) = attempts.first() else {
            return Ok(false);
        };
        let Some(id) = first.row.as_ref().and_then(|row| row.request_id.as_deref()) else {
            return Ok(false);
        };
        if self.store().is_request_cancelled(id).await? {
            return Ok(false);
        }
        let paid = self
            .hot
            .read_about(&[first.txid], |wallet| {
                wallet.recipients(&first.transaction, None).1
            })
            .await?;
        let store = &self.hot.store;
        for (_, output) in paid {
            let spends = self.hot.payouts().lost_spends(output).await?;
            for spend in spends {
                if spend.batch.is_none() && store.is_listed_before(first.txid, spend.txid).await? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns whether an attempt can still confirm, or another program's replacement pays one of the recipients.
    async fn may_be_paid(self, attempts: &[Attempt]) -> Result<bool, HotError> {
        let suspended: Vec<Transaction> = attempts
            .iter()
            .filter(|attempt| attempt.state == State::Suspended)
            .map(|attempt| attempt.transaction.clone())
            .collect();
        if suspended.is_empty() {
            return Ok(false);
        }
        let txids = Vec::from_iter(attempts.iter().map(|attempt| attempt.txid));
        let scripts = self
            .hot
            .read_about(&txids, |wallet| recipients(wallet, &suspended))
            .await?;
        if self
            .hot
            .find_partial_payment(&scripts, &suspended)
            .await?
            .is_some()
        {
            return Ok(true);
        }
        let exposed = self
            .hot
            .exposed_above(self.final_height, suspended, Some(self.explorer));
        Ok(!exposed.await?.is_empty())
    }
}

/// `rows` are the times that the transaction was built, newest first. A node may have it unless each was rejected.
fn attempt_state(wallet: &Wallet, txid: Txid, rows: &[PaymentRow]) -> State {
    let newest = rows.first().map(|row| row.state);
    let is_rejected = |row: &PaymentRow| {
        row.state == PaymentState::Failed
            && !row.is_lost()
            && !row.error.as_deref().is_none_or(is_missing_inputs)
    };
    match wallet.location(txid) {
        Some(Location::Block(_)) => State::Confirmed,
        Some(Location::Mempool) if wallet.refusal(txid).is_none() => State::Pending,
        Some(Location::Mempool | Location::Unsent) => State::Unsent,
        _ if newest == Some(PaymentState::Draft) => State::Draft,
        Some(Location::Discarded) if newest.is_some() && rows.iter().all(is_rejected) => {
            State::Cancelled
        }
        _ => State::Suspended,
    }
}

fn recipients(wallet: &Wallet, attempts: &[Transaction]) -> HashSet<ScriptBuf> {
    let outputs = attempts
        .iter()
        .flat_map(|attempt| wallet.recipients(attempt, None).1);
    outputs
        .map(|(_, output)| output.script_pubkey.clone())
        .collect()
}

/// Adds the attempts to a withdrawal, with the details that it takes from them.
fn add_attempts(withdrawal: &mut Withdrawal, attempts: Vec<WalletPayment>) {
    let current = attempts
        .iter()
        .find(|attempt| Some(attempt.txid) == withdrawal.txid);
    if let Some(shown) = current.or(attempts.last()) {
        withdrawal.amount_sat = shown.amount_sat;
        withdrawal.recipients.clone_from(&shown.recipients);
        if (withdrawal.state, shown.state) == (State::Confirmed, WalletPaymentState::Confirmed) {
            (withdrawal.confirmations, withdrawal.is_final) = (shown.confirmations, shown.is_final);
        }
    }
    withdrawal.request_id = attempts.first().and_then(|first| first.request_id.clone());
    withdrawal.attempts = attempts;
}
