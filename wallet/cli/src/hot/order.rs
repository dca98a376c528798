//! The steps of every transaction that the wallet builds: build it once, review it, sign exactly that, store it.

use synod_wallet_core::{
    bitcoin::{Psbt, Transaction, Txid, consensus::serialize},
    payment_text::PaymentText,
    psbt::{self, Context, Horizon, Overrides, Review, Signer},
    wallet::{BuildError, Preconditions, Wallet},
};

use super::{HotError, HotWallet, LockedWallet, Paid, now_unix, pay::Earlier};
use crate::{
    explorer::ExplorerError,
    store::{NewPayment, PaymentRow},
};

/// How long a PSBT that is out to be signed holds its coins, in seconds (one day).
pub const DRAFT_HOLD_SECONDS: u64 = 24 * 3600;

/// Builds a transaction; on a retry it is given the one that was rejected.
type Builder = dyn Fn(&Wallet, Option<&Transaction>) -> Result<Psbt, BuildError> + Send + Sync;

/// A transaction to be built: a payment, a replacement or a stake transaction.
pub struct Order {
    /// The caller's id: an order that is repeated with it is paid once.
    pub request_id: Option<String>,
    /// Sentences for the review.
    pub notes: Vec<String>,
    /// The payees in the order in which the review lists them, with their labels.
    pub payees: Vec<PaymentText>,
    /// The label of the transaction.
    pub label: Option<String>,
    /// The refusals that are overridden.
    pub overrides: Overrides,
    /// The transaction that it replaces.
    pub(super) instead_of: Option<Txid>,
    /// The request as text, which is compared when the id is reused.
    pub(super) request: String,
    build: Box<Builder>,
}

impl Order {
    pub(super) fn new(
        request: String,
        overrides: Overrides,
        build: impl Fn(&Wallet, Option<&Transaction>) -> Result<Psbt, BuildError>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        Self {
            request_id: None,
            notes: Vec::new(),
            payees: Vec::new(),
            label: None,
            overrides,
            instead_of: None,
            request,
            build: Box::new(build),
        }
    }

    /// Replaces the text that is compared when the request id is reused.
    pub(crate) fn with_request(self, request: String) -> Self {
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
    request: String,
    request_id: Option<String>,
    label: Option<String>,
    /// The number of the rejected payment that this one retries.
    retried: Option<i64>,
    instead_of: Option<Txid>,
    preconditions: Preconditions,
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
}

impl Ready<'_> {
    /// Unlocks the wallet, for example to prompt the user; [`HotWallet::resume`] continues.
    pub fn unlock(self) -> Preview {
        self.preview
    }

    /// Signs the transaction and makes it durable; [`HotWallet::send_stored`] or the next sync sends it.
    ///
    /// # Errors
    /// When a safety rule refuses or the database fails. Nothing is paid then, except after [`HotError::MaybeStored`].
    pub async fn sign(
        mut self,
        keys: &impl Signer,
        overrides: Overrides,
    ) -> Result<Paid, HotError> {
        let review = self.preview.review;
        let fee_sat = review.fee_sat;
        let coins = review.inputs.iter().map(|input| input.outpoint).collect();
        let (_, transaction) = psbt::finalize(keys.sign(review.permit(overrides)?)?.psbt)?;
        let txid = transaction.compute_txid();
        self.wallet
            .store_label(txid, self.preview.label.as_deref())
            .await;
        let signed = NewPayment {
            request_id: self.preview.request_id,
            request: self.preview.request,
            txid,
            raw: Some(serialize(&transaction)),
            unsigned: None,
            coins,
            created_at: now_unix(),
            expires_at: None,
        };
        self.locked.state.wallet.reveal_outputs(&transaction);
        self.locked.state.wallet.apply_unsent(transaction.clone());
        let stored = self.wallet.store_payment(&mut self.locked, &signed).await;
        let payment = stored.map_err(|error| match error {
            HotError::Store(error) if error.may_have_committed() => {
                HotError::MaybeStored(txid, error)
            }
            error => error,
        })?;
        Ok(Paid {
            payment,
            txid,
            transaction,
            fee_sat,
            is_repeat: false,
            unsent: Some(ExplorerError::Offline),
        })
    }
}

impl HotWallet {
    /// Builds and reviews an order without storing or signing anything.
    ///
    /// # Errors
    /// When it cannot be built.
    pub async fn preview_order(&self, order: &Order) -> Result<Preview, HotError> {
        self.build(&self.lock().await?, order, None)
    }

    /// Builds and reviews an order to be signed, unless it was paid before.
    ///
    /// # Errors
    /// When it cannot be built, or its request id belongs to another payment or to one that is lost.
    pub async fn prepare(&self, order: &Order) -> Result<Prepared<'_>, HotError> {
        let locked = self.lock().await?;
        let id = order.request_id.as_deref();
        let retried = match self.find_earlier(&locked, id, &order.request).await? {
            Some(Earlier::Paid(paid)) => return Ok(Prepared::Repeat(Box::new(paid))),
            Some(Earlier::Rejected(payment)) => Some(payment),
            None => None,
        };
        Ok(Prepared::Ready(Box::new(Ready {
            preview: self.build(&locked, order, retried.as_ref())?,
            wallet: self,
            locked,
        })))
    }

    /// Locks the wallet again to sign what was shown; `None` when that has become invalid meanwhile.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn resume(&self, preview: Preview) -> Result<Option<Ready<'_>>, HotError> {
        let locked = self.lock().await?;
        let earlier = match &preview.request_id {
            Some(id) => self.store.find_request(id).await?,
            None => None,
        };
        let (wallet, unsigned) = (&locked.state.wallet, &preview.review.psbt().unsigned_tx);
        let is_valid = earlier.map(|payment| payment.id) == preview.retried
            && wallet.preconditions(unsigned, preview.instead_of) == preview.preconditions;
        Ok(is_valid.then_some(Ready {
            preview,
            wallet: self,
            locked,
        }))
    }

    /// Makes a PSBT of an order, to be signed elsewhere; its coins are held for a day.
    ///
    /// # Errors
    /// When it cannot be built, or a safety rule refuses.
    pub async fn draft_order(&self, order: &Order) -> Result<(Preview, PaymentRow), HotError> {
        let mut locked = self.lock().await?;
        let preview = self.build(&locked, order, None)?;
        let review = &preview.review;
        let refused = review.refusals(order.overrides);
        if !refused.is_empty() {
            return Err(psbt::PsbtError::Refused(refused).into());
        }
        let wallet = &mut locked.state.wallet;
        wallet.check_psbt_size(review.psbt())?;
        wallet.reveal_outputs(&review.psbt().unsigned_tx);
        let coins = review.inputs.iter().map(|input| input.outpoint);
        // What is stake, or spent by the payment that this one replaces, is no coin that another could take.
        let coins = coins.filter(|coin| wallet.has_coin(*coin)).collect();
        let now = now_unix();
        let draft = NewPayment {
            request_id: order.request_id.clone(),
            request: order.request.clone(),
            txid: review.txid,
            raw: None,
            unsigned: Some(review.psbt().unsigned_tx.clone()),
            coins,
            created_at: now,
            expires_at: Some(now + DRAFT_HOLD_SECONDS),
        };
        self.store_label(review.txid, order.label.as_deref()).await;
        let id = self.store_payment(&mut locked, &draft).await?;
        let row = self.store.find_payment(id).await?;
        let row = row.ok_or_else(|| HotError::NotFound(format!("payment {id}")))?;
        Ok((preview, row))
    }

    fn build(
        &self,
        locked: &LockedWallet<'_>,
        order: &Order,
        retried: Option<&PaymentRow>,
    ) -> Result<Preview, HotError> {
        let (wallet, instead_of) = (&locked.state.wallet, order.instead_of);
        let mut psbt = (order.build)(wallet, retried.and_then(|it| it.transaction.as_ref()))?;
        self.descriptors.add_global_xpubs(&mut psbt);
        let unsigned = &psbt.unsigned_tx;
        wallet.check_size(unsigned)?;
        let preconditions = wallet.preconditions(unsigned, instead_of);
        let notes = [wallet.notes(unsigned, instead_of), order.notes.clone()].concat();
        let context = Context {
            descriptors: Some(&self.descriptors),
            signed: &[],
            revealed: wallet.revealed(),
        };
        let mut review = psbt::review(psbt, context);
        review.notes = notes;
        review.set_payees(&order.payees);
        wallet.review_ancestors(&mut review);
        review.set_horizon(Horizon {
            height: Some(wallet.height()),
            now_unix: now_unix(),
            revealed: wallet.revealed(),
        });
        Ok(Preview {
            review,
            cancelled: instead_of.map_or_else(Vec::new, |txid| wallet.dependent_payments(txid)),
            request: order.request.clone(),
            request_id: order.request_id.clone(),
            label: order.label.clone(),
            retried: retried.map(|payment| payment.id),
            instead_of,
            preconditions,
        })
    }

    /// Stores a label before its payment, so that no reader sees the payment without it. A failure does not stop the payment.
    async fn store_label(&self, txid: Txid, label: Option<&str>) {
        if let Some(label) = label
            && let Err(error) = self.set_label(&txid.to_string(), label).await
        {
            tracing::warn!(wallet = self.name, %txid, %error, "the label of a payment was not stored");
        }
    }

    /// Stores a payment, its coins and the change address in one transaction.
    async fn store_payment(
        &self,
        locked: &mut LockedWallet<'_>,
        payment: &NewPayment,
    ) -> Result<i64, HotError> {
        let changes = locked.state.wallet.take_changes();
        match self.store.insert_payment(payment, changes.as_ref()).await {
            Ok((id, revision)) => {
                locked.state.revision = revision;
                Ok(id)
            }
            Err(error) => Err(locked.reload_after(error)),
        }
    }
}
