//! Paying: a request is paid once, and a stored payment is never reported as a failure unless the network rejected it.

use std::future::{Future, pending};

use serde_json::json;
use synod_wallet_core::{
    bitcoin::{Amount, FeeRate, Psbt, Transaction, Txid},
    psbt::{Horizon, Overrides, Review, Signer},
    wallet::{Funding, Payment, Recipient},
};

use super::{HotError, HotWallet, LockedWallet, Order, Prepared, Preview, now_unix};
use crate::{
    explorer::{Explorer, ExplorerError},
    store::{PaymentRow, PaymentState},
};

/// A payment request.
#[derive(Debug, Clone)]
pub struct PayRequest {
    /// The recipients.
    pub recipients: Vec<Recipient>,
    /// The fee rate.
    pub fee_rate: FeeRate,
    /// Which coins pay, and who bears the fee.
    pub funding: Funding,
    /// The caller's id: a repeated request is paid once.
    pub request_id: Option<String>,
    /// What is allowed by name.
    pub overrides: Overrides,
}

/// A payment that was made.
#[derive(Debug, Clone)]
pub struct Paid {
    /// Its number.
    pub payment: i64,
    /// The transaction's id.
    pub txid: Txid,
    /// The transaction.
    pub transaction: Transaction,
    /// The fee in satoshis.
    pub fee_sat: Option<u64>,
    /// Whether an earlier call with the same id made it.
    pub is_repeat: bool,
    /// Why it is not known to have reached the network; then it is kept, and the next sync sends it again.
    pub unsent: Option<ExplorerError>,
}

/// What became of a request id.
pub(super) enum Earlier {
    /// It is paid.
    Paid(Paid),
    /// Its transaction was rejected or given up, and the network never had it: the request can be retried.
    Rejected(PaymentRow),
}

impl PayRequest {
    /// The request as text, to compare when its id comes again.
    fn canonical(&self) -> String {
        let recipient = |recipient: &Recipient| {
            json!([
                recipient.address.to_string(),
                recipient.amount.map(Amount::to_sat)
            ])
        };
        json!(self.recipients.iter().map(recipient).collect::<Vec<_>>()).to_string()
    }

    /// Returns the order that builds the payment.
    pub fn order(&self) -> Order {
        let payment = Payment {
            recipients: self.recipients.clone(),
            fee_rate: self.fee_rate,
            reserved: Vec::new(),
            funding: self.funding.clone(),
        };
        let mut order =
            Order::new(
                self.canonical(),
                self.overrides,
                move |wallet, rejected| match rejected {
                    Some(rejected) => wallet.build_retry(&payment, rejected),
                    None => wallet.build_payment(&payment),
                },
            );
        order.request_id.clone_from(&self.request_id);
        order
    }
}

impl HotWallet {
    /// Builds and reviews a payment without keeping or signing anything.
    ///
    /// # Errors
    /// When it cannot be built.
    pub async fn preview(&self, request: &PayRequest) -> Result<Preview, HotError> {
        self.preview_order(&request.order()).await
    }

    /// Pays just what a preview has shown, as [`HotWallet::pay`] does; `None` when that has become invalid.
    ///
    /// # Errors
    /// When a safety rule refuses, or the network does.
    pub async fn pay_as_shown(
        &self,
        keys: &impl Signer,
        explorer: Option<&Explorer>,
        (shown, overrides): (Preview, Overrides),
    ) -> Result<Option<Paid>, HotError> {
        let Some(ready) = self.resume(shown).await? else {
            return Ok(None);
        };
        let stored = ready.sign(keys, overrides).await?;
        self.send_stored(explorer, stored, pending())
            .await
            .map(Some)
    }

    /// Pays: the signed transaction is durable before it is sent, and after a crash the same one is sent again. Without a
    /// reachable explorer the next sync sends it.
    ///
    /// # Errors
    /// When it cannot be built, a safety rule refuses, or the network does.
    pub async fn pay(
        &self,
        keys: &impl Signer,
        explorer: Option<&Explorer>,
        request: &PayRequest,
    ) -> Result<Paid, HotError> {
        self.pay_order(keys, explorer, &request.order(), pending())
            .await
    }

    /// Builds, signs, stores and sends an order; waits for the explorer until `deadline` ends.
    ///
    /// # Errors
    /// As [`HotWallet::pay`].
    pub async fn pay_order(
        &self,
        keys: &impl Signer,
        explorer: Option<&Explorer>,
        order: &Order,
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, HotError> {
        let stored = match self.prepare(order).await? {
            Prepared::Repeat(paid) => *paid,
            Prepared::Ready(ready) => ready.sign(keys, order.overrides).await?,
        };
        self.send_stored(explorer, stored, deadline).await
    }

    /// Makes a PSBT to be signed elsewhere; its coins are held for a day.
    ///
    /// # Errors
    /// When it cannot be built.
    pub async fn draft(&self, request: &PayRequest) -> Result<(Review, PaymentRow), HotError> {
        let (preview, payment) = self.draft_order(&request.order()).await?;
        Ok((preview.review, payment))
    }

    /// Sends a stored payment, unless it was sent before; waits for the explorer until `deadline` ends.
    ///
    /// # Errors
    /// Only when the payment will not be sent: the network rejected it, and that is stored.
    pub async fn send_stored(
        &self,
        explorer: Option<&Explorer>,
        mut paid: Paid,
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, HotError> {
        // A repeated stake transaction or contract spend has inputs that the wallet does not know.
        if let (Some(explorer), None, None) = (explorer, paid.fee_sat, &paid.unsent) {
            let cost = explorer.cost(paid.txid).await.ok().flatten();
            paid.fee_sat = cost.map(|cost| cost.fee_sat);
        }
        let Some(explorer) = explorer.filter(|_| paid.unsent.is_some()) else {
            return Ok(paid);
        };
        let Ok(Some(payment)) = self.store.find_payment(paid.payment).await else {
            return Ok(paid);
        };
        // Another process may have got to it first.
        match payment.state {
            PaymentState::Signed => {}
            PaymentState::Failed | PaymentState::Released => return Err(failed(payment)),
            _ => {
                return Ok(Paid {
                    unsent: None,
                    ..paid
                });
            }
        }
        paid.unsent = explorer.deliver(&paid.transaction, deadline).await.err();
        let (state, reason) = match &paid.unsent {
            None => (PaymentState::Broadcast, None),
            Some(ExplorerError::Rejected(reason)) => (PaymentState::Failed, Some(reason.clone())),
            Some(_) => return Ok(paid),
        };
        match (
            self.finish_payment(&payment, state, reason.as_deref())
                .await,
            reason,
        ) {
            (Ok(()), Some(reason)) => return Err(ExplorerError::Rejected(reason).into()),
            (Ok(()), None) => {}
            // The payment stays stored as signed, so the next sync sends it again and records the result.
            (Err(error), _) => {
                tracing::warn!(wallet = self.name, txid = %paid.txid, %error, "the result of a broadcast was not stored");
            }
        }
        Ok(paid)
    }

    /// Returns what the wallet knows for the review of a PSBT from elsewhere. The explorer is queried for the height only if
    /// the lock time is above the wallet's own.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn horizon(
        &self,
        explorer: Option<&Explorer>,
        psbt: &Psbt,
    ) -> Result<Horizon, HotError> {
        let locked = self.lock().await?;
        let (mut height, revealed) = (
            Some(locked.state.wallet.height()),
            locked.state.wallet.revealed(),
        );
        drop(locked);
        let lock = psbt.unsigned_tx.lock_time;
        if lock.is_block_height() && Some(lock.to_consensus_u32()) > height {
            height = match explorer {
                Some(explorer) => explorer.height().await.ok(),
                None => None,
            };
        }
        Ok(Horizon {
            height,
            now_unix: now_unix(),
            revealed,
        })
    }

    /// Returns the payment that a request was given before under its id.
    pub(crate) async fn find_paid(
        &self,
        id: Option<&str>,
        request: &str,
    ) -> Result<Option<Paid>, HotError> {
        Ok(
            match self.find_earlier(&self.lock().await?, id, request).await? {
                Some(Earlier::Paid(paid)) => Some(paid),
                _ => None,
            },
        )
    }

    /// Looks up the earlier payment with a request's id.
    pub(super) async fn find_earlier(
        &self,
        locked: &LockedWallet<'_>,
        id: Option<&str>,
        request: &str,
    ) -> Result<Option<Earlier>, HotError> {
        let Some(id) = id else {
            return Ok(None);
        };
        let Some(mut payment) = self.store.find_request(id).await? else {
            return Ok(None);
        };
        if payment.request != request {
            return Err(HotError::RequestMismatch);
        }
        let wallet = &locked.state.wallet;
        // Whatever was recorded, a transaction that the network has is paid.
        if !wallet.is_canonical(payment.txid) {
            if matches!(payment.state, PaymentState::Failed | PaymentState::Released) {
                if payment.transaction.is_none() || wallet.was_accepted(payment.txid) {
                    return Err(failed(payment));
                }
                return Ok(Some(Earlier::Rejected(payment)));
            }
            payment = self.successor(payment).await?;
        }
        Ok(Some(Earlier::Paid(Paid {
            payment: payment.id,
            txid: payment.txid,
            transaction: payment.transaction.ok_or(HotError::RequestMismatch)?,
            fee_sat: wallet.cost(payment.txid).map(|cost| cost.fee_sat),
            is_repeat: true,
            unsent: (payment.state == PaymentState::Signed).then_some(ExplorerError::Offline),
        })))
    }

    /// Finds the payment that an earlier one became by fee bumps.
    async fn successor(&self, mut payment: PaymentRow) -> Result<PaymentRow, HotError> {
        // Each step leads to a later payment, so this ends.
        while payment.state == PaymentState::Replaced {
            payment = self
                .store
                .bump_of(&payment)
                .await?
                .ok_or_else(|| failed(payment))?;
        }
        Ok(payment)
    }
}

fn failed(payment: PaymentRow) -> HotError {
    let usual = || "it was cancelled, or other payments spent its coins".to_owned();
    HotError::RequestFailed(payment.error.unwrap_or_else(usual))
}
