//! The state of each payment, including those that the history no longer shows.

use synod_api::wallet::WalletPaymentState as State;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::{Progress, Wallet},
};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, sending::attempts::Attempt},
    store::PaymentRow,
};

/// What became of a payment.
#[derive(Debug)]
pub(in crate::hot) struct Outcome {
    pub(in crate::hot) txid: Txid,
    pub(in crate::hot) payment_id: Txid,
    pub(in crate::hot) transaction: Transaction,
    /// False while the wallet has only the unsigned transaction.
    pub(in crate::hot) is_signed: bool,
    /// The wallet's record, if it created the payment.
    pub(in crate::hot) row: Option<PaymentRow>,
    /// The request id of the payment whose fee it bumps, or else its own.
    pub(in crate::hot) request_id: Option<String>,
    pub(in crate::hot) progress: Progress,
    pub(in crate::hot) state: State,
    /// Why it is unsent or has failed.
    pub(in crate::hot) error: Option<String>,
    pub(in crate::hot) replaces: Option<Txid>,
    pub(in crate::hot) replaced_by: Option<Txid>,
}

impl HotWallet {
    /// Returns what became of a payment as far as the wallet knows; `None` for an unknown one.
    pub(in crate::hot) async fn outcome(
        &self,
        txid: Txid,
        wallet: &Wallet,
    ) -> Result<Option<Outcome>, HotError> {
        let Some(listed) = self.store.find_listed(txid).await? else {
            return Ok(None);
        };
        let signed = wallet.transaction(txid);
        let is_signed = signed.is_some();
        let Some(transaction) = signed.or(listed.draft) else {
            return Ok(None);
        };
        let Attempt {
            transaction,
            row,
            facts,
            ..
        } = Attempt::new(wallet, transaction, self.store.payments_of(txid).await?);
        let payment_id = self.payment_id(wallet, txid).await?;
        let first = if payment_id == txid {
            None
        } else {
            self.newest_row(payment_id).await?
        };
        let request_id = first
            .iter()
            .chain(&row)
            .find_map(|it| it.request.key.clone());
        let progress = wallet.progress(txid, &transaction);
        let mut conflicts = Vec::new();
        for other in &progress.conflicts {
            let other = self.store.find_listed(*other).await?;
            conflicts.extend(other.map(|it| (it.position, it.txid)));
        }
        conflicts.sort_unstable();
        let (earlier, later) =
            conflicts.split_at(conflicts.partition_point(|it| it.0 < listed.position));
        // A replaced transaction can still confirm. It is then shown as the replacement of the transactions that had replaced it.
        let reinstated = earlier.iter().find(|it| wallet.is_canonical(it.1));
        let successor = reinstated.or(later.first()).map(|it| it.1);
        let counts = wallet.is_followed(txid) && wallet.is_canonical(txid);
        let has_error = row.as_ref().is_some_and(|it| it.error.is_some());
        let state = facts.listed_state(successor.is_some() && !counts, has_error);
        let requested = row.as_ref().and_then(|it| it.request.purpose.replaced());
        let is_sent = wallet.was_accepted(txid);
        let error = wallet
            .refusal(txid)
            .or_else(|| row.as_ref()?.error.as_deref());
        Ok(Some(Outcome {
            txid,
            payment_id,
            transaction,
            is_signed,
            request_id,
            progress,
            state,
            error: error.map(str::to_owned),
            replaces: requested.or(earlier.last().filter(|_| is_sent).map(|it| it.1)),
            replaced_by: successor.filter(|_| state == State::Replaced),
            row,
        }))
    }

    /// Returns and clears the warnings about void payments, whichever process has stored them. After an error they remain for the
    /// next call.
    pub(in crate::hot) async fn take_void(&self) -> Vec<String> {
        let void = self.store.take_void().await.unwrap_or_default();
        if void.is_empty() {
            return Vec::new();
        }
        let txids = Vec::from_iter(void.iter().map(|(txid, _)| *txid));
        let locked = self.lock_about(&txids).await;
        let void = void.into_iter().filter(|(txid, _)| {
            !locked
                .as_ref()
                .is_ok_and(|it| it.wallet().is_canonical(*txid))
        });
        void.map(|(txid, reason)| {
            format!("payment {txid} is lost and its recipients were not paid: {reason}; it can still confirm until a conflict is final (under pow: has 6 confirmations); `synod-wallet tx list` shows all payments")
        })
        .collect()
    }
}

impl Outcome {
    /// Adds what syncs do not see: the state of a transaction that they do not follow, and a replacement that pays others.
    pub(in crate::hot) async fn look_up(
        &mut self,
        explorer: &Explorer,
        is_followed: bool,
    ) -> Result<(), HotError> {
        if !is_followed && self.state != State::Unsent {
            match explorer.status(self.txid).await? {
                Some(status) => {
                    let height = status.block_height.filter(|_| status.confirmed);
                    self.state = height.map_or(State::Pending, |_| State::Confirmed);
                    (self.progress.height, self.replaced_by) = (height, None);
                }
                None if self.state == State::Pending => self.state = State::Dropped,
                None => {}
            }
        }
        if self.state != State::Dropped || self.transaction.is_coinbase() {
            return Ok(());
        }
        let inputs = Vec::from_iter(
            self.transaction
                .input
                .iter()
                .map(|input| input.previous_output),
        );
        if let Some(winner) = explorer.find_conflict(self.txid, &inputs).await? {
            (self.state, self.replaced_by) = (State::Replaced, Some(winner));
        }
        Ok(())
    }
}
