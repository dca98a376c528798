//! Builds and reviews the transaction of an order. Nothing here signs or stores it.

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bitcoin::{Psbt, Txid},
    psbt::{self, ChainState, Context, Review},
    wallet::{BuildError, Preconditions, check_data_size},
};
use synod_wallet_rules::{
    batch_mark,
    decide::{Intent, Permit, Sign},
};

use super::forecast::{ChainFit, Chains, Use};
use crate::{
    explorer::Explorer,
    hot::{
        HotError, HotWallet, LockedWallet, Order, Paid, Turn,
        restore::permits::{Asked, Facts},
        sending::attempts::{Attempt, RequestOutcome, newest},
    },
    request::Request,
    store::RequestKey,
};

/// A transaction that was built and reviewed, to be shown before it is signed.
#[derive(Debug)]
pub struct Preview {
    /// What it does.
    pub review: Review,
    /// The later payments that are cancelled because they spend the change of the replaced one, parents before children.
    pub cancelled: Vec<Txid>,
    pub(in crate::hot) asked: Asked,
    pub(super) response_key: Option<RequestKey>,
    /// The number of the rejected payment that this one retries.
    retried: Option<i64>,
    /// Whether an earlier attempt can still confirm.
    pub(super) has_exposed_attempt: bool,
    /// The id of the payment, unless this is its first attempt.
    pub(super) payment_id: Option<Txid>,
    instead_of: Option<Txid>,
    preconditions: Preconditions,
    exposed: Vec<Txid>,
}

/// The result of preparing a payment order.
pub enum Prepared<'w> {
    /// It was paid before, under the same request id.
    Repeat(Box<Paid>),
    /// Its transaction.
    Ready(Box<Ready<'w>>),
}

/// A transaction that can be signed. The wallet is locked as long as this exists.
pub struct Ready<'w> {
    /// The transaction.
    pub preview: Preview,
    pub(super) permit: Permit<Sign>,
    pub(super) wallet: &'w HotWallet,
    pub(super) locked: LockedWallet<'w>,
    pub(super) turn: Turn<'w>,
}

impl Ready<'_> {
    /// Unlocks the wallet, for example to prompt the user; [`HotWallet::resume`] continues.
    pub fn unlock(self) -> Preview {
        self.preview
    }
}

/// What a request needs next.
enum NextAttempt {
    /// Nothing, because it is paid.
    Paid(Box<Paid>),
    /// This transaction, which follows these earlier attempts.
    Built(Box<Preview>, Vec<Attempt>, Permit<Sign>),
}

impl HotWallet {
    /// Builds and reviews an order without storing or signing anything.
    ///
    /// # Errors
    /// When it cannot be built, nodes would refuse it, or it is a payee file that would be refused.
    pub async fn preview_order(
        &self,
        explorer: Option<&Explorer>,
        order: &Order,
    ) -> Result<Preview, HotError> {
        let policy = Box::pin(self.policy(explorer, order, Use::Shown)).await?;
        let _turn = self.turn().await?;
        let facts = match order.intent {
            Intent::PayeeFile => Some(self.permits().facts(&order.asked(false), None).await?),
            _ => None,
        };
        let exposed = order.exposed_txids();
        let locked = self.lock_request(&order.request, &exposed).await?;
        if let Some(mut facts) = facts {
            facts.decide(locked.wallet(), None)?;
        }
        let preview = self.build(&locked, order, &[]).await?;
        policy.check(&preview.review)?;
        let chains = Chains::of(locked.wallet(), order, &preview.review, Use::Shown);
        let Some((explorer, chains)) = explorer.zip(chains) else {
            return Ok(preview);
        };
        drop(locked);
        let fit = Box::pin(chains.fit(explorer)).await;
        let mut locked = self.lock_request(&order.request, &exposed).await?;
        Box::pin(self.avoid_full_chain(&mut locked, order, preview, &[], fit)).await
    }

    /// Builds and reviews an order to be signed, unless it was paid before.
    ///
    /// # Errors
    /// When it cannot be built, or its request id belongs to another payment or to one that is void.
    pub fn prepare<'w>(
        &'w self,
        explorer: Option<&'w Explorer>,
        order: &'w Order,
    ) -> BoxFuture<'w, Result<Prepared<'w>, HotError>> {
        self.prepare_as(explorer, order, false)
    }

    /// As [`Self::prepare`], for a transaction that is signed here or, if `is_psbt`, elsewhere.
    ///
    /// Locks: takes the turn. `Facts` are loaded without the state lock; after that it is held except during requests to
    /// the explorer. [`Ready`] keeps both, and a repeat releases both.
    pub(super) fn prepare_as<'w>(
        &'w self,
        explorer: Option<&'w Explorer>,
        order: &'w Order,
        is_psbt: bool,
    ) -> BoxFuture<'w, Result<Prepared<'w>, HotError>> {
        Box::pin(async move {
            let usage = if is_psbt { Use::Shown } else { Use::Sent };
            let policy = self.policy(explorer, order, usage).await?;
            // A PSBT uses the explorer only to forecast, and submits nothing.
            let (forecaster, explorer) = (explorer, explorer.filter(|_| !is_psbt));
            let turn = self.turn().await?;
            let (asked, exposed) = (order.asked(is_psbt), order.exposed_txids());
            let (request, mut facts) = (
                &asked.request,
                self.permits().facts(&asked, explorer).await?,
            );
            self.release_repeated(request, facts.restore()).await?;
            let locked = self
                .lock_after_deliveries(&turn, explorer, order, request)
                .await?;
            let mut locked = self
                .renew_facts(locked, &mut facts, (&asked, &exposed), explorer)
                .await?;
            let mut next = self
                .next_attempt(&locked, order, request, &mut facts)
                .await?;
            let mut fit = ChainFit::Fits;
            if let (Some(forecaster), NextAttempt::Built(preview, ..)) = (forecaster, &next)
                && let Some(chains) = Chains::of(locked.wallet(), order, &preview.review, usage)
            {
                drop(locked);
                fit = chains.fit(forecaster).await;
                // A sync may have changed the wallet while it was unlocked.
                locked = self.lock_request(request, &exposed).await?;
                locked = self
                    .renew_facts(locked, &mut facts, (&asked, &exposed), explorer)
                    .await?;
                next = self
                    .next_attempt(&locked, order, request, &mut facts)
                    .await?;
            }
            match next {
                NextAttempt::Paid(paid) => {
                    drop((locked, turn));
                    Ok(Prepared::Repeat(Box::new(paid.look_up(explorer).await)))
                }
                NextAttempt::Built(preview, earlier, permit) => {
                    let preview = self
                        .avoid_full_chain(&mut locked, order, *preview, &earlier, fit)
                        .await?;
                    policy.check(&preview.review)?;
                    Ok(Prepared::Ready(Box::new(Ready {
                        preview,
                        permit,
                        wallet: self,
                        locked,
                        turn,
                    })))
                }
            }
        })
    }

    /// Submits the earlier payments that the network lacks, so that their change can be spent.
    ///
    /// Locks: takes the state lock and returns it. It is released during the submissions.
    async fn lock_after_deliveries(
        &self,
        turn: &Turn<'_>,
        explorer: Option<&Explorer>,
        order: &Order,
        request: &Request,
    ) -> Result<LockedWallet<'_>, HotError> {
        let locked = self.lock_request(request, &order.exposed_txids()).await?;
        if explorer.is_none() || locked.wallet().undelivered().is_empty() {
            return Ok(locked);
        }
        drop(locked);
        self.deliveries().deliver_earlier(turn, explorer).await?;
        self.lock_request(request, &order.exposed_txids()).await
    }

    /// Loads facts again that a sync has outdated while the wallet was unlocked.
    ///
    /// Locks: the caller has the turn. The state lock is released meanwhile.
    async fn renew_facts<'w>(
        &'w self,
        mut locked: LockedWallet<'w>,
        facts: &mut Facts,
        (asked, exposed): (&Asked, &[Txid]),
        explorer: Option<&Explorer>,
    ) -> Result<LockedWallet<'w>, HotError> {
        while !self.permits().are_current(facts, &locked).await? {
            drop(locked);
            *facts = self.permits().facts(asked, explorer).await?;
            locked = self.lock_request(&asked.request, exposed).await?;
        }
        Ok(locked)
    }

    /// Finds the payment of a request, or else builds its next attempt. Fails if it may have been paid elsewhere.
    ///
    /// Locks: none; the caller has the turn and the state lock.
    async fn next_attempt(
        &self,
        locked: &LockedWallet<'_>,
        order: &Order,
        request: &Request,
        facts: &mut Facts,
    ) -> Result<NextAttempt, HotError> {
        let earlier = match self.find_earlier(locked.wallet(), request).await? {
            RequestOutcome::Paid(paid) => return Ok(NextAttempt::Paid(paid)),
            RequestOutcome::Unpaid(earlier) => earlier,
        };
        let built = self.build(locked, order, &earlier).await;
        let unsigned = built.as_ref().ok().map(|it| &it.review.psbt().unsigned_tx);
        let permit = facts.decide(locked.wallet(), unsigned)?;
        Ok(NextAttempt::Built(Box::new(built?), earlier, permit))
    }

    /// Builds a transaction again from confirmed coins, if it would exceed the nodes' limits on unconfirmed chains. If those
    /// coins do not suffice, an order that can wait fails with [`HotError::ChainFull`], and a payment is refused.
    ///
    /// Locks: none; the caller has the turn and the state lock. Unconfirmed coins may stay excluded until it unlocks.
    async fn avoid_full_chain(
        &self,
        locked: &mut LockedWallet<'_>,
        order: &Order,
        preview: Preview,
        earlier: &[Attempt],
        fit: ChainFit,
    ) -> Result<Preview, HotError> {
        let (wallet, review) = (locked.wallet(), &preview.review);
        let unsigned = &review.psbt().unsigned_tx;
        let exceeds_limits = fit != ChainFit::Fits
            || (order.can_wait && !wallet.fits_chains(unsigned, review.size_vb));
        if !exceeds_limits {
            return Ok(preview);
        }
        if !wallet.avoidable_chains(unsigned).is_empty() {
            locked.hold_unconfirmed();
            if let Ok(from_confirmed) = self.build(locked, order, earlier).await {
                return Ok(from_confirmed);
            }
        }
        if order.can_wait {
            Err(HotError::ChainFull)
        } else if fit == ChainFit::Exceeds && order.is_refused_in_full_chain() {
            Err(BuildError::ChainTooLong.into())
        } else {
            Ok(preview)
        }
    }

    /// Locks the wallet again to sign what was shown; `None` when that has become invalid meanwhile.
    ///
    /// # Errors
    /// When it is refused by now, or the database fails.
    pub async fn resume(&self, preview: Preview) -> Result<Option<Ready<'_>>, HotError> {
        let (turn, asked) = (self.turn().await?, &preview.asked);
        let mut facts = self.permits().facts(asked, None).await?;
        let locked = self.lock_request(&asked.request, &preview.exposed).await?;
        let locked = self
            .renew_facts(locked, &mut facts, (asked, &preview.exposed), None)
            .await?;
        let RequestOutcome::Unpaid(earlier) =
            self.find_earlier(locked.wallet(), &asked.request).await?
        else {
            return Ok(None);
        };
        let (wallet, unsigned) = (locked.wallet(), &preview.review.psbt().unsigned_tx);
        let permit = facts.decide(wallet, Some(unsigned))?;
        let is_valid = newest(&earlier).map(|row| row.id) == preview.retried
            && wallet.preconditions(unsigned, preview.instead_of) == preview.preconditions;
        Ok(is_valid.then_some(Ready {
            preview,
            permit,
            wallet: self,
            locked,
            turn,
        }))
    }

    /// Builds the next attempt of an order, which conflicts with each earlier one that could still confirm.
    async fn build_attempt(
        &self,
        locked: &LockedWallet<'_>,
        order: &Order,
        earlier: &[Attempt],
        exposed: &[&Attempt],
    ) -> Result<Psbt, HotError> {
        let wallet = locked.wallet();
        let mut exposed = Vec::from_iter(exposed.iter().rev().map(|it| &it.transaction));
        exposed.extend(&order.exposed);
        let retried = exposed
            .first()
            .copied()
            .or_else(|| newest(earlier)?.transaction.as_ref());
        let psbt = match order.plan.build(wallet, retried) {
            Ok(psbt) => psbt,
            Err(error) => {
                let error = wallet.explain_shortfall(error, order.plan.need());
                return Err(self.with_holds(locked, error).await?);
            }
        };
        let spends = |coin| {
            psbt.unsigned_tx
                .input
                .iter()
                .any(|input| input.previous_output == coin)
        };
        for attempt in exposed {
            if !attempt
                .input
                .iter()
                .any(|input| spends(input.previous_output))
            {
                return Err(HotError::RetryUnsafe(attempt.compute_txid()));
            }
        }
        Ok(psbt)
    }

    /// Builds the next attempt of an order and reviews it against the safety rules.
    async fn build(
        &self,
        locked: &LockedWallet<'_>,
        order: &Order,
        earlier: &[Attempt],
    ) -> Result<Preview, HotError> {
        let (wallet, instead_of) = (locked.wallet(), order.instead_of());
        let mut exposed = Vec::from_iter(earlier);
        if !exposed.is_empty() {
            let finality = self.store.finality().await?;
            exposed.retain(|it| it.is_exposed(wallet, finality));
        }
        let mut psbt = self.build_attempt(locked, order, earlier, &exposed).await?;
        let purpose = &order.request.purpose;
        let bumped = purpose.bumped().and_then(|it| wallet.transaction(it));
        if purpose.batch().is_some() || bumped.as_ref().is_some_and(batch_mark::is_marked) {
            batch_mark::mark(&mut psbt.unsigned_tx);
        }
        self.make_distinct(wallet, order, &mut psbt.unsigned_tx)
            .await?;
        self.descriptors.add_global_xpubs(&mut psbt);
        synod_wallet_core::stake::set_ticker(&mut psbt, self.ticker());
        let unsigned = &psbt.unsigned_tx;
        wallet.check_size(unsigned)?;
        check_data_size(unsigned, order.max_data_bytes.unwrap_or(usize::MAX))?;
        let preconditions = wallet.preconditions(unsigned, instead_of);
        let notes = [wallet.notes(unsigned, instead_of), order.notes.clone()].concat();
        let context = Context {
            descriptors: Some(&self.descriptors),
            signed: &[],
            revealed: wallet.revealed(),
        };
        let mut review = psbt::review(psbt, context);
        review.notes.splice(..0, notes);
        review.accept_own_record();
        review.set_payees(&order.payees);
        wallet.review_ancestors(&mut review, order.exempts_ancestors());
        review.set_chain_state(ChainState {
            height: Some(wallet.height()),
            now_unix: self.now().network,
            revealed: wallet.revealed(),
        });
        order.explain_fee(&mut review);
        let continued = order
            .request
            .purpose
            .continued()
            .or(newest(earlier).map(|row| row.txid));
        let payment_id = match continued {
            Some(txid) => Some(self.payment_id(wallet, txid).await?),
            None => None,
        };
        Ok(Preview {
            asked: order.asked(order.request.is_psbt),
            payment_id,
            review,
            cancelled: instead_of.map_or_else(Vec::new, |txid| wallet.dependent_payments(txid)),
            response_key: order.response_key.clone(),
            retried: newest(earlier).map(|payment| payment.id),
            has_exposed_attempt: !exposed.is_empty(),
            instead_of,
            preconditions,
            exposed: order.exposed_txids(),
        })
    }
}
