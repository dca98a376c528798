//! The state of a withdrawal, which follows from its attempts.

use futures_util::future::BoxFuture;
use synod_api::wallet::{
    FullWalletPayment, WalletPayment, WalletPaymentState, Withdrawal, WithdrawalState,
};
use synod_wallet_core::{bitcoin::Txid, wallet::Wallet};

use super::Accounts;
use crate::{
    finality::Finality,
    hot::{
        HotError, PaymentFilter,
        sending::attempts::{Attempt, current, newest},
    },
    request::{
        Request,
        state::{State, state},
    },
    responses::txid_hex,
};

impl<'a> Accounts<'a> {
    /// Returns the withdrawal that a transaction is an attempt of.
    ///
    /// # Errors
    /// When the database or a request to the explorer fails.
    pub fn withdrawal(self, txid: Txid) -> BoxFuture<'a, Result<Option<Withdrawal>, HotError>> {
        Box::pin(async move { Ok(self.derive_withdrawal(txid).await?.map(|it| it.0)) })
    }

    /// As [`Self::withdrawal`], and returns whether its state rests on [`Finality::or_counted`].
    pub(super) fn derive_withdrawal(
        self,
        txid: Txid,
    ) -> BoxFuture<'a, Result<Option<(Withdrawal, bool)>, HotError>> {
        Box::pin(async move {
            let locked = self.hot.lock_about(&[txid]).await?;
            let Some(id) = self.withdrawal_id(locked.wallet(), txid).await? else {
                return Ok(None);
            };
            drop(locked);
            let (request, mut attempts) = self.attempts(id).await?;
            let mut withdrawal = Withdrawal::default();
            withdrawal.id = id.to_string();
            withdrawal.txid = current(&attempts).map(|it| txid_hex(it.txid));
            let (mut state, mut payer) =
                self.report(&request, &mut attempts, self.finality).await?;
            let is_counted = state == State::Suspended
                && !self.finality.counts_blocks()
                && self.store().is_reported_cancelled(id).await?;
            if is_counted {
                let counted = self.finality.or_counted();
                (state, payer) = self.report(&request, &mut attempts, counted).await?;
            }
            (withdrawal.state, _) = state.names();
            withdrawal.metadata = request.metadata;
            withdrawal.requested_by = request.token;
            let txids = Vec::from_iter(attempts.iter().map(|attempt| attempt.txid));
            for txid in &txids {
                // Unlike a payment, a withdrawal never takes the label of a recipient's address, which may describe another
                // customer.
                withdrawal.label = self
                    .hot
                    .label(&txid.to_string())
                    .await?
                    .or(withdrawal.label);
            }
            let described = self.hot.describe_payments(&txids, None).await?;
            add_attempts(&mut withdrawal, described);
            if state == State::Suspended
                && let Some(last) = withdrawal.attempts.last_mut()
            {
                last.error = Some(suspension_reason(last, payer));
            }
            Ok(Some((withdrawal, is_counted)))
        })
    }

    /// Returns the id of a transaction's withdrawal; `None` for a batch, whose payouts have their own states.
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

    /// Returns the request of a withdrawal, and its attempts, oldest first.
    async fn attempts(self, id: Txid) -> Result<(Request, Vec<Attempt>), HotError> {
        let filter = PaymentFilter {
            payment_id: Some(id),
            ..PaymentFilter::default()
        };
        let (hot, locked) = (self.hot, self.hot.lock_attempts(&filter).await?);
        let wallet = locked.wallet();
        let first = Vec::from_iter(hot.attempt(wallet, id).await?);
        let request = newest(&first)
            .map(|row| row.request.clone())
            .unwrap_or_default();
        let related = match request.key {
            Some(_) => hot.attempts_of(wallet, &request).await?,
            None => hot.with_bumps(wallet, first).await?,
        };
        let mut attempts = Vec::new();
        for attempt in related {
            if attempt.txid == id || hot.payment_id(wallet, attempt.txid).await? == id {
                attempts.push(attempt);
            }
        }
        let positions = hot
            .positions(&Vec::from_iter(attempts.iter().map(|it| it.txid)))
            .await?;
        attempts.sort_by_key(|it| positions.get(&it.txid));
        Ok((request, attempts))
    }

    /// Returns the state of a withdrawal, and another transaction that may have paid it. A cancelled withdrawal may be refunded,
    /// so its request gets no further attempt.
    async fn report(
        self,
        request: &Request,
        attempts: &mut [Attempt],
        finality: Finality,
    ) -> Result<(State, Option<Txid>), HotError> {
        let mut payer = None;
        if current(attempts).is_none() {
            payer = self.hot.find_other_payer(request, attempts).await?;
            self.hot
                .mark_excluded(attempts, finality, Some(self.explorer))
                .await?;
        }
        match (
            state(request, attempts.iter().map(|it| it.facts), payer.is_some()),
            request.number.and(newest(attempts)),
        ) {
            // A retry was stored after the attempts were read, so the request cannot be cancelled.
            (State::Cancelled, Some(row))
                if !self.hot.store.cancel_request(request, row.id).await? =>
            {
                Ok((State::Suspended, payer))
            }
            (state, _) => Ok((state, payer)),
        }
    }
}

/// Explains why a withdrawal with this last attempt is suspended.
fn suspension_reason(last: &WalletPayment, payer: Option<Txid>) -> String {
    match (payer, &last.error, last.replaced_by) {
        (Some(payer), ..) => {
            format!("transaction {payer} may have paid its recipients instead; do not refund it")
        }
        (None, Some(error), _) => error.clone(),
        (None, None, Some(winner)) => {
            format!(
                "it was replaced by transaction {winner}, which is not irreversible yet; if that was abandoned, cancel it again"
            )
        }
        (None, None, None) => {
            "it was abandoned or has expired, but can still confirm; cancel it before a refund"
                .to_owned()
        }
    }
}

/// Adds the attempts to a withdrawal, with the details that it takes from them.
fn add_attempts(withdrawal: &mut Withdrawal, attempts: Vec<FullWalletPayment>) {
    let current = attempts
        .iter()
        .find(|attempt| Some(attempt.txid) == withdrawal.txid);
    if let Some(shown) = current.or(attempts.last()) {
        withdrawal.amount_sat = shown.amount_sat;
        withdrawal.recipients.clone_from(&shown.recipients);
        withdrawal.references.clone_from(&shown.references);
        if (withdrawal.state, shown.state)
            == (WithdrawalState::Confirmed, WalletPaymentState::Confirmed)
        {
            (withdrawal.confirmations, withdrawal.is_final) = (shown.confirmations, shown.is_final);
        }
    }
    withdrawal.request_id = attempts.first().and_then(|first| first.request_id.clone());
    withdrawal.attempts = attempts.into_iter().map(|it| it.payment).collect();
}
