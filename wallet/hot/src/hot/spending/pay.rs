//! Paying: a request is paid once, and a stored payment is never reported as a failure unless the network rejected it.

use std::{
    future::{Future, pending},
    pin::pin,
};

use synod_wallet_core::{
    bitcoin::{FeeRate, Psbt, Transaction, Txid},
    psbt::{ChainState, Overrides, Review, Signer},
    wallet::{Funding, Payment, Recipient},
};

use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{
        HotError, HotWallet, Order, PaymentFilter, Prepared, Preview,
        sending::attempts::RequestOutcome,
    },
    request::{Purpose, Request},
    store::PaymentRow,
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
    /// Its stable id: the txid of its first attempt.
    pub payment_id: Txid,
    /// The transaction's id.
    pub txid: Txid,
    /// The transaction.
    pub transaction: Transaction,
    /// The fee in satoshis.
    pub fee_sat: Option<u64>,
    /// Whether an earlier call with the same id made it.
    pub is_repeat: bool,
    /// Whether the last sync found it in a block; `None` if syncs do not follow it.
    pub is_confirmed: Option<bool>,
    /// Why it is not known to have reached the network; then it is kept, and the next sync sends it again.
    pub unsent: Option<ExplorerError>,
}

impl Paid {
    /// Looks up what syncs do not report about a sent transaction.
    pub(in crate::hot) async fn look_up(mut self, explorer: Option<&Explorer>) -> Self {
        if let (Some(explorer), None, None) =
            (explorer, self.fee_sat.and(self.is_confirmed), &self.unsent)
            && let Ok(Some(cost)) = explorer.cost(self.txid).await
        {
            (self.fee_sat, self.is_confirmed) = (Some(cost.fee_sat), Some(cost.is_confirmed));
        }
        self
    }

    /// Returns the transaction if the network has accepted it.
    pub fn delivered(self) -> Result<Transaction, ExplorerError> {
        self.unsent.map_or(Ok(self.transaction), Err)
    }
}

impl PayRequest {
    /// Returns the order that builds the payment.
    pub fn order(&self) -> Order {
        let payment = Payment {
            recipients: self.recipients.clone(),
            fee_rate: self.fee_rate,
            reserved: Vec::new(),
            funding: self.funding.clone(),
        };
        let request = Request::payment(
            self.request_id.clone(),
            &self.recipients,
            &self.funding,
            None,
        );
        let mut order = Order::new(
            Purpose::default(),
            self.overrides,
            move |wallet, rejected| match rejected {
                Some(rejected) => wallet.build_retry(&payment, rejected),
                None => wallet.build_payment(&payment),
            },
        );
        order.fee_from_amount = self.funding.fee_from_amount;
        order.with_request(request).without_history()
    }
}

impl Order {
    /// Looks up how much data the network relays. A payment without references needs no request for that.
    pub async fn fetch_data_limit(&mut self, explorer: Option<&Explorer>) {
        if let Some(explorer) = explorer.filter(|_| !self.request.references.is_empty()) {
            self.max_data_bytes = explorer.max_data_bytes().await;
        }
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

    /// Builds, signs, stores and sends an order; waits for its turn and for the explorer until `deadline` ends.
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
        let mut deadline = pin!(deadline);
        let prepared = tokio::select! {
            prepared = self.prepare(explorer, order) => prepared?,
            () = &mut deadline => return Err(HotError::Busy),
        };
        match prepared {
            Prepared::Repeat(paid) => Ok(*paid),
            Prepared::Ready(ready) => ready.send(keys, order.overrides, explorer, deadline).await,
        }
    }

    /// Stores and sends a signed sweep or contract spend, unless the network has it or it is being delivered.
    pub async fn pay_signed(
        &self,
        explorer: &Explorer,
        request: Request,
        transaction: Transaction,
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, HotError> {
        let mut deadline = pin!(deadline);
        let turn = tokio::select! {
            turn = self.begin_spend(Some(explorer)) => turn?,
            () = &mut deadline => return Err(HotError::Busy),
        };
        if let Some(paid) = self.current_attempt(&transaction).await?
            && paid.txid == transaction.compute_txid()
        {
            return Ok(paid);
        }
        let paid = self
            .store_signed(self.lock().await?, request, None, transaction)
            .await?;
        self.deliveries()
            .deliver_new(turn, Some(explorer), paid, deadline)
            .await
    }

    /// Makes a PSBT to be signed elsewhere; its coins are held for a day.
    ///
    /// # Errors
    /// When it cannot be built.
    pub async fn draft(&self, request: &PayRequest) -> Result<(Review, PaymentRow), HotError> {
        let (preview, payment) = self.draft_order(&request.order()).await?;
        Ok((preview.review, payment))
    }

    /// Returns what the wallet knows for the review of a PSBT from elsewhere. The explorer is queried for the height only if
    /// the lock time is above the wallet's own.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn chain_state(
        &self,
        explorer: Option<&Explorer>,
        psbt: &Psbt,
    ) -> Result<ChainState, HotError> {
        let locked = self.lock_recent().await?;
        let (mut height, revealed) = (Some(locked.wallet().height()), locked.wallet().revealed());
        drop(locked);
        let lock = psbt.unsigned_tx.lock_time;
        if lock.is_block_height() && Some(lock.to_consensus_u32()) > height {
            height = match explorer {
                Some(explorer) => explorer.height().await.ok(),
                None => None,
            };
        }
        Ok(ChainState {
            height,
            now_unix: self.now(),
            revealed,
        })
    }

    /// Returns the payment of a repeated request. This needs no keys, and succeeds while the explorer is unreachable.
    pub async fn repeat(
        &self,
        explorer: &Explorer,
        request: &Request,
        deadline: impl Future<Output = ()>,
    ) -> Result<Option<Paid>, HotError> {
        let Some(paid) = self.find_paid(request).await? else {
            return Ok(None);
        };
        let updated = async {
            if paid.unsent.is_none() {
                return Ok(Some(paid.clone().look_up(Some(explorer)).await));
            }
            // Its first submission may be in flight, and may yet be rejected.
            let turn = self.begin_spend(Some(explorer)).await?;
            let Some(paid) = self.find_paid(request).await? else {
                return Ok(None);
            };
            drop(turn);
            Ok(Some(paid.look_up(Some(explorer)).await))
        };
        tokio::select! {
            updated = updated => updated,
            () = deadline => Ok(Some(paid.clone())),
        }
    }

    async fn find_paid(&self, request: &Request) -> Result<Option<Paid>, HotError> {
        let filter = PaymentFilter {
            request_id: request.key.clone(),
            ..PaymentFilter::default()
        };
        let locked = self.lock_attempts(&filter).await?;
        Ok(match self.find_earlier(locked.wallet(), request).await? {
            RequestOutcome::Paid(paid) => Some(*paid),
            RequestOutcome::Unpaid(_) => None,
        })
    }
}
