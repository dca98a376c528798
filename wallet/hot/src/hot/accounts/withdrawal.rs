//! The state of a withdrawal, which follows from its attempts.

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use synod_api::wallet::{
    FullWalletPayment, WalletPayment, WalletPaymentState, Withdrawal, WithdrawalState,
};
use synod_wallet_core::{bitcoin::Txid, wallet::Wallet};

use super::Accounts;
use crate::{
    finality::Finality,
    hot::{
        HotError,
        sending::attempts::{Attempt, current, newest},
    },
    request::{
        Request,
        state::{State, state},
    },
    responses::txid_hex,
};

/// A withdrawal, with what its events depend on.
pub(super) struct Derived {
    pub(super) withdrawal: Withdrawal,
    /// Whether its state rests on [`Finality::or_counted`].
    pub(super) is_counted: bool,
    /// Whether this copy of the wallet has its request.
    pub(super) is_requested: bool,
}

/// A withdrawal whose attempts are not described yet.
struct Decided {
    derived: Derived,
    attempts: Vec<Txid>,
    /// Another transaction that may have paid it.
    payer: Option<Txid>,
}

impl<'a> Accounts<'a> {
    /// Returns the withdrawal that a transaction is an attempt of.
    ///
    /// # Errors
    /// When the database or a request to the explorer fails.
    pub async fn withdrawal(self, txid: Txid) -> Result<Option<Withdrawal>, HotError> {
        let mut found = self.derive_withdrawals(&[txid]).await?;
        Ok(found.remove(&txid).map(|it| it.withdrawal))
    }

    /// Returns the withdrawals that some transactions are attempts of, by those transactions.
    pub(super) fn derive_withdrawals<'t>(
        self,
        txids: &'t [Txid],
    ) -> BoxFuture<'t, Result<HashMap<Txid, Derived>, HotError>>
    where
        'a: 't,
    {
        Box::pin(async move {
            let mut all = HashMap::new();
            for portion in self.hot.portions(txids).await? {
                let locked = self.hot.lock_about(&portion).await?;
                let ids = self.withdrawal_ids(locked.wallet(), &portion).await?;
                drop(locked);
                let (txids, ids): (Vec<Txid>, Vec<Txid>) = ids.into_iter().unzip();
                let mut decided = Vec::new();
                for (id, (request, attempts)) in ids.iter().zip(self.load_all(&ids).await?) {
                    decided.push(self.decide(*id, request, attempts).await?);
                }
                all.extend(txids.into_iter().zip(self.describe(decided).await?));
            }
            Ok(all)
        })
    }

    /// Returns those of some transactions that are attempts of a withdrawal, each with its id. A batch is none, because its
    /// payouts have their own states.
    pub(super) async fn withdrawal_ids(
        self,
        wallet: &Wallet,
        txids: &[Txid],
    ) -> Result<Vec<(Txid, Txid)>, HotError> {
        let (hot, mut ids) = (self.hot, Vec::new());
        let find = async {
            for &txid in txids {
                let transaction = match wallet.transaction(txid) {
                    None => hot.store.find_listed(txid).await?.and_then(|it| it.draft),
                    known => known,
                };
                if transaction.is_some_and(|it| wallet.is_withdrawal(&it)) {
                    let id = hot.payment_id(wallet, txid).await?;
                    ids.extend((!hot.payouts().is_batch(id).await?).then_some((txid, id)));
                }
            }
            Ok(ids)
        };
        hot.store.with_rows(txids, Box::pin(find)).await?
    }

    /// Returns the request of each of some withdrawals, and its attempts.
    async fn load_all(self, ids: &[Txid]) -> Result<Vec<(Request, Vec<Attempt>)>, HotError> {
        let stored = self.hot.store.attempts_beside(ids).await?;
        let mut txids =
            Vec::from_iter(stored.iter().map(|row| row.txid).chain(ids.iter().copied()));
        txids.sort_unstable();
        txids.dedup();
        let (locked, mut all) = (self.hot.lock_about(&txids).await?, Vec::new());
        let wallet = locked.wallet();
        let load = async {
            for &id in ids {
                all.push(self.load(wallet, id).await?);
            }
            Ok(all)
        };
        self.hot.store.with_rows(&txids, Box::pin(load)).await?
    }

    /// Returns the request of a withdrawal, and its attempts, oldest first.
    async fn load(self, wallet: &Wallet, id: Txid) -> Result<(Request, Vec<Attempt>), HotError> {
        let hot = self.hot;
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
        if attempts.len() > 1 {
            let txids = Vec::from_iter(attempts.iter().map(|it| it.txid));
            let positions = hot.positions(&txids).await?;
            attempts.sort_by_key(|it| positions.get(&it.txid));
        }
        Ok((request, attempts))
    }

    async fn decide(
        self,
        id: Txid,
        request: Request,
        mut attempts: Vec<Attempt>,
    ) -> Result<Decided, HotError> {
        let mut withdrawal = Withdrawal::default();
        withdrawal.id = id.to_string();
        withdrawal.txid = current(&attempts).map(|it| txid_hex(it.txid));
        let (mut state, mut payer) = self.report(&request, &mut attempts, self.finality).await?;
        let is_counted = state == State::Suspended
            && !self.finality.counts_blocks()
            && self.store().is_reported_cancelled(id).await?;
        if is_counted {
            let counted = self.finality.or_counted();
            (state, payer) = self.report(&request, &mut attempts, counted).await?;
        }
        (withdrawal.state, _) = state.names();
        let is_requested = request.number.is_some();
        withdrawal.metadata = request.metadata;
        withdrawal.requested_by = request.token;
        Ok(Decided {
            derived: Derived {
                withdrawal,
                is_counted,
                is_requested,
            },
            attempts: attempts.iter().map(|it| it.txid).collect(),
            payer,
        })
    }

    /// Adds the attempts and the labels of some withdrawals.
    async fn describe(self, all: Vec<Decided>) -> Result<Vec<Derived>, HotError> {
        let txids = Vec::from_iter(all.iter().flat_map(|it| &it.attempts).copied());
        let references = Vec::from_iter(txids.iter().map(Txid::to_string));
        let labels = self.hot.store.find_labels(&references).await?;
        let described = self.hot.describe_payments(&txids, None).await?;
        let described: HashMap<_, _> = described.into_iter().map(|it| (it.txid, it)).collect();
        let all = all.into_iter().map(|mut it| {
            let (withdrawal, txids) = (&mut it.derived.withdrawal, it.attempts.iter());
            // Unlike a payment, a withdrawal never takes the label of a recipient's address, which may describe another customer.
            let label = txids
                .clone()
                .rev()
                .find_map(|txid| labels.get(&txid.to_string()));
            withdrawal.label = label.cloned();
            let attempts = txids.filter_map(|txid| described.get(&txid_hex(*txid)).cloned());
            add_attempts(withdrawal, attempts.collect(), self.finality);
            if withdrawal.state == WithdrawalState::Suspended
                && let Some(last) = withdrawal.attempts.last_mut()
            {
                last.error = Some(suspension_reason(last, it.payer));
            }
            it.derived
        });
        Ok(all.collect())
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
fn add_attempts(withdrawal: &mut Withdrawal, attempts: Vec<FullWalletPayment>, finality: Finality) {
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
            withdrawal.is_settled = shown.height.is_some_and(|height| {
                finality.is_irreversible(height, height + shown.confirmations - 1)
            });
        }
    }
    withdrawal.request_id = attempts.first().and_then(|first| first.request_id.clone());
    withdrawal.attempts = attempts.into_iter().map(|it| it.payment).collect();
}
