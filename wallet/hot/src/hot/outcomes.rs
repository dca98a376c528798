//! The state of each payment, including those that the history no longer shows.

use synod_api::wallet::WalletPaymentState as State;
use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::{Progress, Wallet},
};

use super::{
    HotError, HotWallet,
    amend::{bumped_by, replaced_by},
};
use crate::{
    explorer::Explorer,
    store::{PaymentRow, PaymentState},
};

/// What became of a payment.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) txid: Txid,
    pub(super) payment_id: Txid,
    pub(super) transaction: Transaction,
    /// False while the wallet has only the unsigned transaction.
    pub(super) is_signed: bool,
    /// The wallet's record, if it created the payment.
    pub(super) row: Option<PaymentRow>,
    /// The request id of the payment whose fee it bumps, or else its own.
    pub(super) request_id: Option<String>,
    pub(super) progress: Progress,
    pub(super) state: State,
    /// Why it is unsent or has failed.
    pub(super) error: Option<String>,
    pub(super) replaces: Option<Txid>,
    pub(super) replaced_by: Option<Txid>,
}

impl HotWallet {
    /// Returns whether a revert has undone a payment, which then is not retried automatically.
    pub(super) async fn is_undone(&self, txid: Txid) -> Result<bool, HotError> {
        Ok(self
            .newest_row(txid)
            .await?
            .is_some_and(|row| row.is_undone()))
    }

    /// Returns what became of a payment as far as the wallet knows; `None` for an unknown one.
    pub(super) async fn outcome(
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
        let row = self.newest_row(txid).await?;
        let mut request_id = row.as_ref().and_then(|row| row.request_id.clone());
        if request_id.is_none()
            || row
                .as_ref()
                .is_some_and(|row| bumped_by(&row.request).is_some())
        {
            let inherited = self.inherited_request_id(wallet, txid, &transaction);
            request_id = inherited.await?.or(request_id);
        }
        let progress = wallet.progress(txid, &transaction);
        let mut conflicts = Vec::new();
        for other in &progress.conflicts {
            let other = self.store.find_listed(*other).await?;
            conflicts.extend(other.map(|it| (it.position, it.txid)));
        }
        conflicts.sort_unstable();
        let (earlier, later) =
            conflicts.split_at(conflicts.partition_point(|it| it.0 < listed.position));
        // A replaced transaction can confirm after all, and is then the replacement of the later ones.
        let reinstated = earlier.iter().find(|it| wallet.is_canonical(it.1));
        let successor = reinstated.or(later.first()).map(|it| it.1);
        let state = state(wallet, txid, row.as_ref(), successor.is_some());
        let requested = row.as_ref().and_then(|it| replaced_by(&it.request));
        let is_sent = wallet.was_accepted(txid);
        let error = wallet
            .refusal(txid)
            .or_else(|| row.as_ref()?.error.as_deref());
        Ok(Some(Outcome {
            txid,
            payment_id: self.payment_id(wallet, txid).await?,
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

    /// Takes the warnings about lost payments, whichever process found them. After an error they stay for the next call.
    pub(super) async fn take_lost(&self) -> Vec<String> {
        let lost = self.store.take_lost().await.unwrap_or_default();
        if lost.is_empty() {
            return Vec::new();
        }
        let txids = Vec::from_iter(lost.iter().map(|(txid, _)| *txid));
        let locked = self.lock_about(&txids).await;
        let lost = lost.into_iter().filter(|(txid, _)| {
            !locked
                .as_ref()
                .is_ok_and(|it| it.state.wallet.is_canonical(*txid))
        });
        lost.map(|(txid, reason)| {
            format!("payment {txid} is lost and its recipients were not paid: {reason}; `synod-wallet tx list` shows all payments")
        })
        .collect()
    }
}

impl Outcome {
    /// Adds what syncs do not see: the state of a transaction that they do not follow, and a replacement that pays others.
    pub(super) async fn look_up(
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

/// Returns the state of a payment as far as the wallet knows it.
fn state(wallet: &Wallet, txid: Txid, row: Option<&PaymentRow>, has_successor: bool) -> State {
    let (is_followed, was_accepted) = (wallet.is_followed(txid), wallet.was_accepted(txid));
    match row.map(|it| it.state) {
        _ if wallet.is_unsent(txid) || wallet.refusal(txid).is_some() => State::Unsent,
        _ if is_followed && wallet.is_unconfirmed(txid) => State::Pending,
        _ if is_followed && wallet.is_canonical(txid) => State::Confirmed,
        _ if was_accepted && has_successor => State::Replaced,
        _ if row.is_some_and(|it| it.error.is_some()) => State::Failed,
        Some(PaymentState::Replaced) if has_successor => State::Replaced,
        _ if was_accepted && !is_followed => State::Pending,
        _ if was_accepted => State::Dropped,
        Some(PaymentState::Draft) => State::Draft,
        Some(_) => State::Released,
        None => State::Dropped,
    }
}
