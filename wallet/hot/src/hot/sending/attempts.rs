//! Loading the attempts of a request: its stored transactions, and their fee bumps. All that may have reached the network
//! conflict with each other, so at most one confirms.

use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::{Location, Obstacle, Wallet},
};

use super::payment_id::unsigned_txid;
use crate::{
    explorer::{Explorer, ExplorerError},
    finality::Finality,
    hot::{HotError, HotWallet, Paid, SyncScope},
    request::{
        Instruction, Request,
        state::{Facts, State, state},
    },
    store::{EndReason, PaymentRow, PaymentState},
};

/// What became of a request id.
pub(in crate::hot) enum RequestOutcome {
    /// This attempt is in the network, or is being delivered.
    Paid(Box<Paid>),
    /// A new attempt can be made. The earlier ones were rejected or abandoned.
    Unpaid(Vec<Attempt>),
}

/// One transaction of a request.
pub(in crate::hot) struct Attempt {
    pub(in crate::hot) txid: Txid,
    /// For a PSBT, this may be the unsigned transaction.
    pub(in crate::hot) transaction: Transaction,
    /// Its stored payment; `None` if it was built elsewhere, or if another request has since built the identical transaction.
    pub(in crate::hot) row: Option<PaymentRow>,
    pub(in crate::hot) facts: Facts,
}

impl Attempt {
    /// `rows` are the stored payments with this txid, newest first. A retry can build the same transaction again.
    pub(in crate::hot) fn new(
        wallet: &Wallet,
        transaction: Transaction,
        rows: Vec<PaymentRow>,
    ) -> Self {
        let (txid, stored) = (
            transaction.compute_txid(),
            rows.first().map(|row| row.state),
        );
        let is_broadcast = || {
            stored == Some(PaymentState::Broadcast)
                && wallet.obstacle(&transaction).is_none()
                && !wallet.is_displaced(&transaction)
        };
        let location = match wallet.location(txid) {
            None if wallet.is_unsent(txid) => Some(Location::Unsent),
            // The wallet has no location for it, because syncs do not follow it or an unsent replacement hides it. It was
            // broadcast and has no conflict in the network, so it counts as in the mempool.
            None | Some(Location::Gone) if wallet.is_canonical(txid) || is_broadcast() => {
                Some(Location::Mempool)
            }
            location => location,
        };
        let is_rejected = |row: &PaymentRow| {
            matches!(
                row.end_reason,
                Some(EndReason::Rejected | EndReason::Undone)
            )
        };
        let facts = Facts {
            stored,
            location,
            is_refused: wallet.refusal(txid).is_some(),
            was_accepted: wallet.was_accepted(txid),
            is_rejected: stored.is_some() && rows.iter().all(is_rejected),
            is_excluded: false,
        };
        Self {
            txid,
            transaction,
            row: rows.into_iter().next(),
            facts,
        }
    }

    /// Returns whether it cannot confirm, or its request was cancelled.
    pub(in crate::hot) fn is_cancelled(&self) -> bool {
        let instruction = self.row.as_ref().map(|row| row.request.instruction);
        self.facts.state() == State::Cancelled || instruction == Some(Instruction::Cancel)
    }

    /// Returns whether a node may have it and it can still confirm, so that a retry must conflict with it.
    pub(in crate::hot) fn is_exposed(&self, wallet: &Wallet, finality: Finality) -> bool {
        let excluded_at = match wallet.obstacle(&self.transaction) {
            Some(Obstacle::Conflict(winner)) => {
                wallet.find_history_entry(winner).and_then(|it| it.height)
            }
            Some(Obstacle::StaleCoinbase(height)) => Some(height),
            Some(Obstacle::MissingAncestor(_)) | None => None,
        };
        self.facts.state() != State::Cancelled
            && !excluded_at.is_some_and(|it| finality.is_irreversible(it, wallet.height()))
    }
}

/// Returns the attempt that gives a request its state, unless all have ended.
pub(in crate::hot) fn current(attempts: &[Attempt]) -> Option<&Attempt> {
    let furthest = attempts.iter().max_by_key(|it| it.facts.state());
    furthest.filter(|it| it.facts.state() > State::Suspended)
}

/// Returns the last of some attempts that was stored.
pub(in crate::hot) fn newest(attempts: &[Attempt]) -> Option<&PaymentRow> {
    attempts
        .iter()
        .filter_map(|it| it.row.as_ref())
        .max_by_key(|row| row.id)
}

/// Returns why a request whose attempts have all ended gets no other.
fn refusal<'a>(request: &Request, attempts: &'a [Attempt]) -> Option<&'a str> {
    let own = attempts
        .iter()
        .filter_map(|it| it.row.as_ref())
        .rfind(|row| row.request.number == request.number);
    let is_past_retry = |row: &PaymentRow| {
        !row.state.is_given_up()
            || matches!(
                row.end_reason,
                Some(EndReason::Conflicted | EndReason::Void)
            )
    };
    if own.is_some_and(is_past_retry) || attempts.iter().any(|it| it.facts.was_accepted) {
        let error = own.and_then(|row| row.error.as_deref());
        Some(error.unwrap_or("it was cancelled, or other payments spent its coins"))
    } else if request.is_single {
        Some(
            "it was rejected or abandoned, and allows no retry; once its withdrawal is cancelled, pay with a new request id, \
             and never repeat this one, not even after a restore",
        )
    } else {
        (request.instruction == Instruction::Cancel)
            .then_some("its withdrawal was reported as cancelled; unless that was refunded, pay with a new request id, \
             and never repeat this one, not even after a restore")
    }
}

impl HotWallet {
    /// Returns the stored request that one repeats; fails if its key belongs to another.
    pub async fn find_request(&self, request: &Request) -> Result<Option<Request>, HotError> {
        Ok(self.store.find_request(request).await?)
    }

    pub(in crate::hot) async fn find_earlier(
        &self,
        wallet: &Wallet,
        request: &Request,
    ) -> Result<RequestOutcome, HotError> {
        let Some(stored) = self.find_request(request).await? else {
            return Ok(RequestOutcome::Unpaid(Vec::new()));
        };
        let attempts = self.attempts_of(wallet, &stored).await?;
        match (
            state(&stored, attempts.iter().map(|it| it.facts), false),
            current(&attempts),
        ) {
            (State::Draft, Some(draft)) => Err(HotError::RequestInUse(draft.txid)),
            (_, Some(_)) => {
                let paid = self
                    .paid(wallet, &attempts)
                    .await?
                    .filter(|_| stored.has_options_of(request));
                Ok(RequestOutcome::Paid(Box::new(
                    paid.ok_or(HotError::RequestMismatch)?,
                )))
            }
            (_, None) => match refusal(&stored, &attempts) {
                Some(reason) => Err(HotError::RequestFailed(reason.to_owned())),
                None => Ok(RequestOutcome::Unpaid(attempts)),
            },
        }
    }

    /// Syncs, and returns the attempt that pays a request, if there is one.
    pub(in crate::hot) async fn paid_meanwhile(
        &self,
        explorer: &Explorer,
        request: &Request,
    ) -> Result<Option<Paid>, HotError> {
        self.syncer()
            .sync_scripts(explorer, SyncScope::Incremental)
            .await?;
        let locked = self.lock_request(request, &[]).await?;
        match self.find_earlier(locked.wallet(), request).await {
            Ok(RequestOutcome::Paid(paid)) => Ok(Some(*paid)),
            Ok(RequestOutcome::Unpaid(_)) | Err(HotError::RequestFailed(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns a transaction or its fee bump, if one is in the network or is being delivered.
    pub async fn current_attempt(
        &self,
        transaction: &Transaction,
    ) -> Result<Option<Paid>, HotError> {
        let locked = self.lock_around(&[transaction]).await?;
        let (wallet, txid) = (locked.wallet(), transaction.compute_txid());
        let signed = wallet
            .transaction(txid)
            .unwrap_or_else(|| transaction.clone());
        let first = Attempt::new(wallet, signed, self.store.payments_of(txid).await?);
        self.paid(wallet, &self.with_bumps(wallet, vec![first]).await?)
            .await
    }

    /// Describes the attempt that the network has, or else the one that is being delivered.
    pub(in crate::hot) async fn paid(
        &self,
        wallet: &Wallet,
        attempts: &[Attempt],
    ) -> Result<Option<Paid>, HotError> {
        let signed = current(attempts).filter(|it| it.facts.state() != State::Draft);
        let Some((attempt, row)) =
            signed.and_then(|it| Some((it, it.row.as_ref().or(newest(attempts))?)))
        else {
            return Ok(None);
        };
        let (txid, state) = (attempt.txid, attempt.facts.state());
        let reason = wallet.refusal(txid).or(row.error.as_deref());
        let reason = reason.unwrap_or("no broadcast has been acknowledged");
        Ok(Some(Paid {
            payment: row.id,
            payment_id: self.payment_id(wallet, txid).await?,
            txid,
            transaction: attempt.transaction.clone(),
            fee_sat: wallet.progress(txid, &attempt.transaction).fee_sat,
            is_repeat: true,
            is_confirmed: wallet
                .is_followed(txid)
                .then_some(state == State::Confirmed),
            unsent: (state == State::Unsent).then(|| ExplorerError::Deferred(reason.to_owned())),
        }))
    }

    /// Loads a transaction or PSBT that the wallet knows.
    pub(in crate::hot) async fn attempt(
        &self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<Option<Attempt>, HotError> {
        let rows = self.store.payments_of(txid).await?;
        let transaction = match wallet
            .transaction(txid)
            .or_else(|| rows.first()?.transaction.clone())
        {
            None => self.store.find_listed(txid).await?.and_then(|it| it.draft),
            known => known,
        };
        Ok(transaction.map(|it| Attempt::new(wallet, it, rows)))
    }

    /// Loads the attempts of a stored request, which for a batch include those that it retries.
    pub(in crate::hot) async fn attempts_of(
        &self,
        wallet: &Wallet,
        request: &Request,
    ) -> Result<Vec<Attempt>, HotError> {
        let (batch, rows) = (request.purpose.batch(), self.store.attempts(request).await?);
        let mut stored = batch.map_or_else(Vec::new, |it| it.earlier.clone());
        stored.extend(rows.iter().map(|row| (row.id, row.txid)));
        let (mut own, mut attempts) = (Vec::new(), Vec::new());
        for (at, &(number, txid)) in stored.iter().enumerate() {
            let is_rebuilt = stored[at + 1..].iter().any(|(_, later)| *later == txid);
            let Some(mut attempt) = self.attempt(wallet, txid).await?.filter(|_| !is_rebuilt)
            else {
                continue;
            };
            let is_live = batch.is_none() && !rows[at].state.is_given_up();
            if is_live || attempt.row.as_ref().is_some_and(|row| row.id == number) {
                own.push(attempt);
                continue;
            }
            // Correctness: another request has since built the identical transaction, so it counts as that request's payment. But
            // if that request has abandoned it too, it can still confirm and pay these recipients, so a retry must conflict with
            // it.
            let is_excluded =
                attempt.facts.stored != Some(PaymentState::Released) || wallet.is_canonical(txid);
            (attempt.row, attempt.facts) = (
                None,
                Facts {
                    is_excluded,
                    ..Facts::default()
                },
            );
            attempts.push(attempt);
        }
        attempts.extend(self.with_bumps(wallet, own).await?);
        Ok(attempts)
    }

    /// Appends the fee bumps of some attempts. Those from another copy of the wallet have no request, and are recognized by
    /// their inputs and recipients.
    pub(in crate::hot) async fn with_bumps(
        &self,
        wallet: &Wallet,
        mut attempts: Vec<Attempt>,
    ) -> Result<Vec<Attempt>, HotError> {
        // If the request is itself a fee bump, the transaction that it replaces does not fulfill it.
        let original = newest(&attempts).and_then(|row| row.request.purpose.bumped());
        let mut next = 0;
        while next < attempts.len() {
            for txid in self.possible_bumps(wallet, &attempts[next]).await? {
                if Some(txid) == original || attempts.iter().any(|attempt| attempt.txid == txid) {
                    continue;
                }
                let earlier = attempts[next].txid;
                let is_bump = match self.requested_row(wallet, txid).await? {
                    Some(row) => {
                        row.txid == earlier || row.request.purpose.bumped() == Some(earlier)
                    }
                    None => {
                        wallet.pays_same(&attempts[next].transaction, txid)
                            && self.may_continue(wallet, txid, &attempts[next]).await?
                    }
                };
                if is_bump {
                    attempts.extend(self.attempt(wallet, txid).await?);
                }
            }
            next += 1;
        }
        Ok(attempts)
    }

    /// Returns the conflicts of an attempt that may be its fee bumps.
    ///
    /// Speed: all payments that are refused before the next block spend the same coin. None of them bumps another.
    pub(in crate::hot) async fn possible_bumps(
        &self,
        wallet: &Wallet,
        attempt: &Attempt,
    ) -> Result<Vec<Txid>, HotError> {
        let (discarded, mut others): (Vec<Txid>, Vec<Txid>) = wallet
            .conflicts(&attempt.transaction)
            .into_iter()
            .partition(|txid| wallet.is_discarded(*txid));
        if attempt.facts.was_accepted || !attempt.facts.is_rejected {
            others.extend(self.store.without_refused(&discarded).await?);
            others.sort_unstable();
        }
        Ok(others)
    }

    /// Returns whether a transaction from elsewhere counts as the fee bump of an attempt. An unexplained spend must be claimed
    /// instead in two cases: the attempt was rejected or cancelled, so the spend may belong to a new request; or the spend has
    /// too few outputs for all the requests that it replaces.
    pub(in crate::hot) async fn may_continue(
        &self,
        wallet: &Wallet,
        txid: Txid,
        attempt: &Attempt,
    ) -> Result<bool, HotError> {
        let needs_claim =
            attempt.is_cancelled() || Box::pin(self.lacks_outputs(wallet, txid)).await?;
        Ok(!needs_claim || !self.store.was_unexplained(txid).await?)
    }

    /// Returns the payment for which this wallet has built a transaction or its PSBT; `None` if it was built elsewhere.
    pub(in crate::hot) async fn requested_row(
        &self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<Option<PaymentRow>, HotError> {
        let has_request = |row: &PaymentRow| !row.request.purpose.is_prebuilt();
        if let Some(row) = self.newest_row(txid).await?.filter(has_request) {
            return Ok(Some(row));
        }
        match wallet.transaction(txid).map(unsigned_txid) {
            Some(draft) if draft != txid => Ok(self.newest_row(draft).await?.filter(has_request)),
            _ => Ok(None),
        }
    }

    /// Returns the request for which a transaction was last stored; an external one if there is none.
    pub(in crate::hot) async fn request_of(&self, txid: Txid) -> Result<Request, HotError> {
        let row = self.newest_row(txid).await?;
        Ok(row.map(|it| it.request).unwrap_or_default())
    }

    pub(in crate::hot) async fn newest_row(
        &self,
        txid: Txid,
    ) -> Result<Option<PaymentRow>, HotError> {
        Ok(self.store.payments_of(txid).await?.into_iter().next())
    }
}
