//! The steps of every transaction that the wallet builds: build it once, review it, sign exactly that, store it.

use std::pin::pin;

use futures_util::future::BoxFuture;
use synod_wallet_core::{
    bitcoin::{Psbt, Transaction, Txid, consensus::serialize},
    payment_text::PaymentText,
    psbt::{self, ChainState, Context, Overrides, Review, Signer},
    wallet::{BuildError, Preconditions, Wallet, check_data_size},
};

use super::{
    ancestors::has_full_chain,
    replay::{batch_response, draft_response},
};
use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{
        Extent, HotError, HotWallet, LockedWallet, Paid, Turn,
        restore::claims::check_unpaid,
        sending::{
            attempts::{Attempt, RequestOutcome, newest},
            delivery::{StoredPayment, is_unobstructed},
        },
    },
    request::{Purpose, Request},
    store::{NewPayment, PaymentRow, RequestKey},
};

/// How long a PSBT that is out to be signed holds its coins, in seconds (one day).
pub const DRAFT_HOLD_SECONDS: u64 = 24 * 3600;

/// Builds a transaction; on a retry it is given the one that was rejected.
type Builder = dyn Fn(&Wallet, Option<&Transaction>) -> Result<Psbt, BuildError> + Send + Sync;

/// A transaction to be built: a payment, a replacement or a stake transaction.
pub struct Order {
    /// What the caller has asked for.
    pub request: Request,
    /// Whether it is paid although an unexplained spend may have paid it.
    pub ignores_restore: bool,
    /// Whether it raises a fee that no caller has asked for, so that the limits of tokens apply.
    pub is_automatic: bool,
    /// Whether it fails with [`HotError::ChainFull`] before it is signed, if nodes would refuse it until the next block.
    pub can_wait: bool,
    pub(in crate::hot) fee_from_amount: bool,
    /// The longest data script that nodes relay. If it is unknown, the node is the first to refuse too many references.
    pub(in crate::hot) max_data_bytes: Option<usize>,
    /// The key under which the response to a PSBT or a batch is stored with it.
    pub response_key: Option<RequestKey>,
    /// Sentences for the review.
    pub notes: Vec<String>,
    /// The payees in the order in which the review lists them, with their labels.
    pub payees: Vec<PaymentText>,
    /// The refusals that are overridden.
    pub overrides: Overrides,
    /// The transaction that it replaces.
    pub(in crate::hot) instead_of: Option<Txid>,
    /// The earlier attempts that it must conflict with, if it has no request id to find them by.
    pub(in crate::hot) exposed: Vec<Transaction>,
    build: Box<Builder>,
    /// The history that `build` needs.
    extent: Extent,
}

impl Order {
    pub(in crate::hot) fn new(
        purpose: Purpose,
        overrides: Overrides,
        build: impl Fn(&Wallet, Option<&Transaction>) -> Result<Psbt, BuildError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        Self {
            request: Request::new(None, purpose),
            ignores_restore: false,
            is_automatic: false,
            can_wait: false,
            fee_from_amount: false,
            max_data_bytes: None,
            response_key: None,
            notes: Vec::new(),
            payees: Vec::new(),
            overrides,
            instead_of: None,
            exposed: Vec::new(),
            build: Box::new(build),
            extent: Extent::Complete,
        }
    }

    /// Declares that a first attempt is built from unspent coins alone.
    pub(in crate::hot) fn without_history(self) -> Self {
        Self {
            extent: Extent::Recent,
            ..self
        }
    }

    /// Returns the history that is needed unless the request id has earlier attempts.
    fn extent(&self) -> Extent {
        if self.exposed.is_empty() && self.request.purpose.continued().is_none() {
            self.extent
        } else {
            Extent::Complete
        }
    }

    /// Returns the unconfirmed chains of its transaction that are worth looking up, because others may have filled them.
    fn chains_to_check(&self, wallet: &Wallet, review: &Review) -> Vec<(Txid, u64)> {
        let unsigned = &review.psbt().unsigned_tx;
        if self.can_wait {
            wallet.extended_chains(unsigned)
        } else {
            wallet.avoidable_chains(unsigned)
        }
    }

    /// Replaces the request; one without a label keeps that of the order.
    pub fn with_request(self, mut request: Request) -> Self {
        request.label = request.label.or(self.request.label);
        Self { request, ..self }
    }
}

/// A transaction that was built and reviewed, to be shown before it is signed.
#[derive(Debug)]
pub struct Preview {
    /// What it does.
    pub review: Review,
    /// Later payments that are cancelled with the one whose place it takes, parents before children.
    pub cancelled: Vec<Txid>,
    pub(in crate::hot) request: Request,
    pub(in crate::hot) is_automatic: bool,
    response_key: Option<RequestKey>,
    /// The number of the rejected payment that this one retries.
    retried: Option<i64>,
    /// Whether an earlier attempt can still confirm.
    has_exposed_attempt: bool,
    /// The id of the payment, unless this is its first attempt.
    payment_id: Option<Txid>,
    instead_of: Option<Txid>,
    preconditions: Preconditions,
    extent: Extent,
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
    wallet: &'w HotWallet,
    locked: LockedWallet<'w>,
    turn: Turn<'w>,
}

impl Ready<'_> {
    /// Unlocks the wallet, for example to prompt the user; [`HotWallet::resume`] continues.
    pub fn unlock(self) -> Preview {
        self.preview
    }

    /// Signs, stores and broadcasts the transaction; waits for the explorer until `deadline` ends.
    ///
    /// # Errors
    /// When a safety rule or the network refuses, or the database fails. Nothing is paid then, except after
    /// [`HotError::MaybeStored`], or by an earlier attempt.
    pub async fn send(
        self,
        keys: &impl Signer,
        overrides: Overrides,
        explorer: Option<&Explorer>,
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, HotError> {
        let Self {
            preview,
            wallet,
            locked,
            turn,
        } = self;
        let fee_sat = preview.review.fee_sat;
        let shares = wallet.payouts().charge(&locked, &preview).await?;
        let (_, transaction) = psbt::finalize(keys.sign(preview.review.permit(overrides)?)?.psbt)?;
        wallet
            .store
            .link_child(transaction.compute_txid(), &shares)
            .await?;
        let exposed = preview.has_exposed_attempt.then(|| preview.request.clone());
        let mut stored = wallet
            .store_signed(
                locked,
                preview.request,
                preview.response_key.as_ref(),
                transaction,
            )
            .await?;
        stored.paid.fee_sat = fee_sat;
        stored.paid.payment_id = preview.payment_id.unwrap_or(stored.paid.txid);
        let mut deadline = pin!(deadline);
        let sent = wallet
            .deliveries()
            .deliver_new(turn, explorer, stored, &mut deadline)
            .await;
        match (sent, explorer.zip(exposed)) {
            // Correctness: a retry is also rejected if an earlier attempt has paid since the last sync.
            (Err(rejection), Some((explorer, request))) => tokio::select! {
                paid = Box::pin(wallet.paid_meanwhile(explorer, &request)) => paid?.ok_or(rejection),
                () = deadline => Err(explorer.timed_out().into()),
            },
            (sent, _) => sent,
        }
    }
}

impl HotWallet {
    /// Builds and reviews an order without storing or signing anything.
    ///
    /// # Errors
    /// When it cannot be built.
    pub async fn preview_order(&self, order: &Order) -> Result<Preview, HotError> {
        let _turn = self.turn().await?;
        self.build(&self.lock_with(order.extent()).await?, order, &[])
            .await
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

    fn prepare_as<'w>(
        &'w self,
        explorer: Option<&'w Explorer>,
        order: &'w Order,
        is_psbt: bool,
    ) -> BoxFuture<'w, Result<Prepared<'w>, HotError>> {
        Box::pin(async move {
            let turn = self.turn().await?;
            let suspects = self.suspects(order).await?;
            let (extent, request) = (
                order.extent(),
                &Request {
                    is_psbt,
                    ..order.request.clone()
                },
            );
            let mut locked = self.lock_for_request(extent, request).await?;
            if explorer.is_some() && !locked.wallet().undelivered().is_empty() {
                drop(locked);
                self.deliveries().deliver_earlier(&turn, explorer).await?;
                locked = self.lock_for_request(extent, request).await?;
            }
            let mut unasked = explorer.filter(|_| {
                order.instead_of.is_none() && !matches!(request.purpose, Purpose::Record(_))
            });
            let mut is_crowded = false;
            loop {
                let wallet = locked.wallet();
                let earlier = match self.find_earlier(wallet, request).await? {
                    RequestOutcome::Paid(paid) => {
                        drop((locked, turn));
                        return Ok(Prepared::Repeat(Box::new(paid.look_up(explorer).await)));
                    }
                    RequestOutcome::Unpaid(earlier) => earlier,
                };
                let built = self.build(&locked, order, &earlier).await;
                check_unpaid(&suspects, order, wallet, built.as_ref().ok())?;
                let mut preview = built?;
                let review = &preview.review;
                let chains = unasked.map(|_| order.chains_to_check(wallet, review));
                if let Some((explorer, chains)) =
                    unasked.take().zip(chains.filter(|it| !it.is_empty()))
                {
                    drop(locked);
                    is_crowded = has_full_chain(explorer, chains, review.size_vb).await;
                    locked = self.lock_for_request(extent, request).await?;
                    continue;
                }
                let unsigned = &review.psbt().unsigned_tx;
                if order.can_wait {
                    is_crowded |= !wallet.fits_chains(unsigned, review.size_vb);
                    if is_crowded && wallet.avoidable_chains(unsigned).is_empty() {
                        return Err(HotError::ChainFull);
                    }
                }
                if is_crowded {
                    locked.hold_unconfirmed();
                    match self.build(&locked, order, &earlier).await {
                        Ok(from_confirmed) => preview = from_confirmed,
                        Err(_) if order.can_wait => return Err(HotError::ChainFull),
                        Err(_) => {}
                    }
                }
                return Ok(Prepared::Ready(Box::new(Ready {
                    preview,
                    wallet: self,
                    locked,
                    turn,
                })));
            }
        })
    }

    /// Locks the wallet again to sign what was shown; `None` when that has become invalid meanwhile.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn resume(&self, preview: Preview) -> Result<Option<Ready<'_>>, HotError> {
        let turn = self.turn().await?;
        let locked = self
            .lock_for_request(preview.extent, &preview.request)
            .await?;
        let RequestOutcome::Unpaid(earlier) =
            self.find_earlier(locked.wallet(), &preview.request).await?
        else {
            return Ok(None);
        };
        let (wallet, unsigned) = (locked.wallet(), &preview.review.psbt().unsigned_tx);
        let is_valid = newest(&earlier).map(|row| row.id) == preview.retried
            && wallet.preconditions(unsigned, preview.instead_of) == preview.preconditions;
        Ok(is_valid.then_some(Ready {
            preview,
            wallet: self,
            locked,
            turn,
        }))
    }

    /// Makes a PSBT of an order, to be signed elsewhere; its coins are held for a day.
    ///
    /// # Errors
    /// When it cannot be built, or a safety rule refuses.
    pub async fn draft_order(&self, order: &Order) -> Result<(Preview, PaymentRow), HotError> {
        let Ready {
            preview,
            mut locked,
            turn: _turn,
            ..
        } = match self.prepare_as(None, order, true).await? {
            Prepared::Ready(ready) => *ready,
            Prepared::Repeat(paid) => return Err(HotError::RequestInUse(paid.txid)),
        };
        let review = &preview.review;
        let refused = review.refusals(order.overrides);
        if !refused.is_empty() {
            return Err(psbt::PsbtError::Refused(refused).into());
        }
        locked.wallet().check_psbt_size(review.psbt())?;
        let shares = self.payouts().charge(&locked, &preview).await?;
        self.store.link_child(review.txid, &shares).await?;
        let wallet = locked.edit();
        wallet.reveal_outputs(&review.psbt().unsigned_tx);
        let coins = review.inputs.iter().map(|input| input.outpoint);
        // What is stake, or spent by the payment that this one replaces, is no coin that another could take.
        let coins = coins.filter(|coin| wallet.has_coin(*coin)).collect();
        let now = self.now();
        let draft = NewPayment {
            response: draft_response(order, review),
            request: Request {
                is_psbt: true,
                ..order.request.clone()
            },
            is_tracked: false,
            txid: review.txid,
            raw: None,
            unsigned: Some(review.psbt().clone()),
            coins,
            created_at: now,
            expires_at: Some(now + DRAFT_HOLD_SECONDS),
        };
        let id = self.store_payment(&mut locked, &draft).await?;
        locked.reserved(&draft.coins);
        let row = self.store.find_payment(id).await?;
        let row = row.ok_or_else(|| HotError::NotFound(format!("payment {id}")))?;
        Ok((preview, row))
    }

    /// Locks the wallet, with its whole history if a request has earlier attempts. The caller has the turn.
    async fn lock_for_request(
        &self,
        extent: Extent,
        request: &Request,
    ) -> Result<LockedWallet<'_>, HotError> {
        let locked = self.lock_with(extent).await?;
        if locked.wallet().checkpoint_height().is_some()
            && self.find_request(request).await?.is_some()
        {
            drop(locked);
            return self.lock().await;
        }
        Ok(locked)
    }

    /// Builds the next attempt of an order, which conflicts with each earlier one that could still confirm.
    async fn build_attempt(
        &self,
        locked: &LockedWallet<'_>,
        order: &Order,
        earlier: &[Attempt],
    ) -> Result<Psbt, HotError> {
        let wallet = locked.wallet();
        let exposed = earlier.iter().rev().filter(|it| it.is_exposed(wallet));
        let mut exposed = Vec::from_iter(exposed.map(|it| &it.transaction));
        exposed.extend(&order.exposed);
        let retried = exposed
            .first()
            .copied()
            .or_else(|| newest(earlier)?.transaction.as_ref());
        let psbt = match (order.build)(wallet, retried) {
            Ok(psbt) => psbt,
            Err(error) => return Err(self.with_holds(locked, error).await?),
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

    async fn build(
        &self,
        locked: &LockedWallet<'_>,
        order: &Order,
        earlier: &[Attempt],
    ) -> Result<Preview, HotError> {
        let (wallet, instead_of) = (locked.wallet(), order.instead_of);
        let mut psbt = self.build_attempt(locked, order, earlier).await?;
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
        wallet.review_ancestors(&mut review);
        review.set_chain_state(ChainState {
            height: Some(wallet.height()),
            now_unix: self.now(),
            revealed: wallet.revealed(),
        });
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
            is_automatic: order.is_automatic,
            payment_id,
            review,
            cancelled: instead_of.map_or_else(Vec::new, |txid| wallet.dependent_payments(txid)),
            request: order.request.clone(),
            response_key: order.response_key.clone(),
            retried: newest(earlier).map(|payment| payment.id),
            has_exposed_attempt: earlier.iter().any(|it| it.is_exposed(wallet)),
            instead_of,
            preconditions,
            extent: order.extent(),
        })
    }

    /// Stores a signed transaction as an unsent payment.
    pub(in crate::hot) async fn store_signed(
        &self,
        mut locked: LockedWallet<'_>,
        request: Request,
        response_key: Option<&RequestKey>,
        transaction: Transaction,
    ) -> Result<StoredPayment, HotError> {
        self.unsettle(&locked, &transaction).await?;
        let (txid, wallet) = (transaction.compute_txid(), locked.edit());
        let signed = NewPayment {
            response: response_key
                .and_then(|key| batch_response(key, &request, wallet, &transaction)),
            request,
            is_tracked: !wallet.spends_own_coins(&transaction),
            txid,
            raw: Some(serialize(&transaction)),
            unsigned: None,
            coins: transaction
                .input
                .iter()
                .map(|input| input.previous_output)
                .collect(),
            created_at: self.now(),
            expires_at: None,
        };
        wallet.apply_unsent(transaction.clone());
        let payment =
            self.store_payment(&mut locked, &signed)
                .await
                .map_err(|error| match error {
                    HotError::Store(error) if error.may_have_committed() => {
                        HotError::MaybeStored(txid, error)
                    }
                    error => error,
                })?;
        locked.reserved(&signed.coins);
        let paid = Paid {
            payment,
            payment_id: txid,
            txid,
            transaction,
            fee_sat: None,
            is_repeat: false,
            is_confirmed: Some(false),
            unsent: Some(ExplorerError::Offline),
        };
        Ok(StoredPayment {
            is_unobstructed: is_unobstructed(locked.wallet(), &paid.transaction),
            paid,
        })
    }

    /// Stores a payment, its coins and the change address in one transaction.
    async fn store_payment(
        &self,
        locked: &mut LockedWallet<'_>,
        payment: &NewPayment,
    ) -> Result<i64, HotError> {
        let changes = self.take_changes(locked).await?;
        let (id, revision) = self.store.insert_payment(payment, changes.as_ref()).await?;
        locked.committed(Some(revision));
        Ok(id)
    }
}
