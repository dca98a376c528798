//! Paying: a request is paid once, and a stored payment is never reported as a failure unless the network rejected it.

use std::{future::Future, pin::pin};

use synod_wallet_core::{
    bitcoin::{Transaction, Txid, consensus::serialize},
    psbt::{self, Overrides, Signer},
};
use synod_wallet_rules::decide::{Permit, Sign};

use super::replay::batch_response;
use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{
        HotError, HotWallet, LockedWallet, Order, Prepared, Ready,
        sending::{
            attempts::RequestOutcome,
            delivery::{StoredPayment, is_unobstructed},
        },
    },
    request::Request,
    store::{NewPayment, RequestKey},
};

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
    /// Asks the explorer for the fee and confirmation of a sent transaction, if syncs do not report them.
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

impl HotWallet {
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
        self.release_repeated(request, self.store.restore().await?)
            .await?;
        let updated = async {
            if paid.unsent.is_none() {
                return Ok(Some(paid.clone().look_up(Some(explorer)).await));
            }
            // Waits for the turn, because the first submission may still be in flight and be rejected.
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
        let locked = self.lock_request(request, &[]).await?;
        Ok(match self.find_earlier(locked.wallet(), request).await? {
            RequestOutcome::Paid(paid) => Some(*paid),
            RequestOutcome::Unpaid(_) => None,
        })
    }

    /// Builds, signs, stores and sends an order; waits for its turn and for the explorer until `deadline` ends.
    ///
    /// The signed transaction is stored before it is sent. After a crash, or without a reachable explorer, the next sync sends it.
    ///
    /// # Errors
    /// When it cannot be built, a safety rule refuses, or the network does.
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
}

impl Ready<'_> {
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
            permit,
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
        let exposed = preview
            .has_exposed_attempt
            .then(|| preview.asked.request.clone());
        let mut stored = wallet
            .store_signed(
                permit,
                locked,
                preview.asked.request,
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
            // Correctness: the network also rejects a retry if an earlier attempt has got through since the last sync. The
            // request is then paid, and must not be reported as failed.
            (Err(rejection), Some((explorer, request))) => tokio::select! {
                paid = Box::pin(wallet.paid_meanwhile(explorer, &request)) => paid?.ok_or(rejection),
                () = deadline => Err(explorer.timed_out().into()),
            },
            (sent, _) => sent,
        }
    }
}

impl HotWallet {
    /// Stores a signed transaction as an unsent payment.
    pub(in crate::hot) async fn store_signed(
        &self,
        permit: Permit<Sign>,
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
            created_at: self.now().network,
            expires_at: None,
        };
        wallet.apply_unsent(transaction.clone());
        let payment = self
            .store_payment(&permit, &mut locked, &signed)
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
            permit: permit.into(),
        })
    }

    /// Stores a payment, its coins and the change address in one transaction.
    pub(super) async fn store_payment(
        &self,
        _permit: &Permit<Sign>,
        locked: &mut LockedWallet<'_>,
        payment: &NewPayment,
    ) -> Result<i64, HotError> {
        let changes = self.take_changes(locked).await?;
        let (id, revision) = self.store.insert_payment(payment, changes.as_ref()).await?;
        locked.committed(Some(revision));
        Ok(id)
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
        self.release_payment(transaction.compute_txid()).await?;
        let turn = tokio::select! {
            turn = self.begin_spend(Some(explorer)) => turn?,
            () = &mut deadline => return Err(HotError::Busy),
        };
        if let Some(paid) = self.current_attempt(&transaction).await?
            && paid.txid == transaction.compute_txid()
        {
            return Ok(paid);
        }
        let locked = self.lock_around(&[&transaction]).await?;
        let permit = self.permits().prebuilt(&request).await?;
        let paid = self
            .store_signed(permit, locked, request, None, transaction)
            .await?;
        self.deliveries()
            .deliver_new(turn, Some(explorer), paid, deadline)
            .await
    }
}
