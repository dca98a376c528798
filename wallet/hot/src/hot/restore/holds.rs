//! What a copy holds back until its restore has ended, and what releases it (ADR 47).

use synod_wallet_core::bitcoin::{Address, Txid};
use synod_wallet_offline::home::KEYSTORE_ENDING;

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Order, PayoutError},
    request::{Purpose, Request},
    store::restored_copy::Confirmation,
};

/// Why a transaction or PSBT of the copy is not sent.
pub(in crate::hot) const HELD_BACK: &str = "this payment may have been abandoned after the copy was made, so it waits until it is repeated or approved";

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Begins the restore of a wallet that a backup has brought. A backup of an early version has not begun it by itself.
    pub async fn mark_restored(&self) -> Result<(), HotError> {
        // A cold wallet's backup has no database, but is a copy even without a history.
        self.cancel_recovery().await?;
        if self.store.restored_copy().await?.is_none() {
            self.store.begin_reconciliation().await?;
        }
        Ok(())
    }

    /// Begins a restore in a database that was just created for a keystore, which may have been used elsewhere: it was made
    /// from seed words, or copied alone, or has lost its database. A sync that finds no history ends it.
    pub(in crate::hot) async fn mark_recovered(&self) -> Result<(), HotError> {
        let keystore = format!("{}{KEYSTORE_ENDING}", self.name);
        if self.lock_path.with_file_name(keystore).exists() {
            self.store.begin_recovery().await?;
        }
        Ok(())
    }

    /// Takes back [`Self::mark_recovered`], because the origin of the keystore is known.
    pub(in crate::hot) async fn cancel_recovery(&self) -> Result<(), HotError> {
        if self.awaits_history().await? {
            self.store.cancel_restore().await?;
        }
        Ok(())
    }

    /// Returns whether the wallet comes from seed words, and no sync has shown yet whether they have a history.
    pub async fn awaits_history(&self) -> Result<bool, HotError> {
        let copy = self.store.restored_copy().await?;
        Ok(copy.is_some_and(|it| it.is_recovered) && self.synced_at().await?.is_none())
    }

    /// Fails with [`PayoutError::AddressesRestored`] if the next address may have been issued before.
    pub async fn check_addresses_known(&self) -> Result<(), HotError> {
        if self.store.restore().await?.lacks_addresses {
            return Err(PayoutError::AddressesRestored.into());
        }
        Ok(())
    }

    /// Returns whether a token may have been revoked after the copy was made.
    pub async fn is_token_held(&self, id: &str) -> Result<bool, HotError> {
        Ok(self.store.restored_copy().await?.is_some()
            && !self.store.is_confirmed(Confirmation::Token(id)).await?)
    }

    /// Returns whether a token was revoked with a hold of its payouts. An older token file can still have it.
    pub async fn is_token_revoked(&self, id: &str) -> Result<bool, HotError> {
        Ok(self.store.is_revoked(id).await?)
    }

    /// Records that a token is valid, if a restore is open.
    pub async fn confirm_token(&self, id: &str) -> Result<(), HotError> {
        Ok(self.store.confirm(Confirmation::Token(id)).await?)
    }

    /// Returns whether a stored request is of the copy, and was neither repeated nor approved.
    pub(in crate::hot) async fn is_request_held(
        &self,
        request: &Request,
    ) -> Result<bool, HotError> {
        let (Some(copy), Some(number)) = (self.store.restored_copy().await?, request.number) else {
            return Ok(false);
        };
        let confirmation = Confirmation::Request(number);
        Ok(number <= copy.last_request && !self.store.is_confirmed(confirmation).await?)
    }

    /// Releases the stored request that one repeats.
    pub(in crate::hot) async fn release_repeated(&self, request: &Request) -> Result<(), HotError> {
        if request.key.is_some()
            && self.store.restored_copy().await?.is_some()
            && let Some(stored) = self.find_request(request).await?
        {
            self.release_stored(&stored).await?;
        }
        Ok(())
    }

    pub(in crate::hot) async fn release_stored(&self, request: &Request) -> Result<(), HotError> {
        if let Some(number) = request.number {
            self.store.confirm(Confirmation::Request(number)).await?;
        }
        Ok(())
    }

    /// Returns whether a transaction or PSBT is of the copy, and nothing shows that it is still wanted.
    ///
    /// Locks: takes and releases the state lock.
    pub(in crate::hot) async fn is_held_back(&self, txid: Txid) -> Result<bool, HotError> {
        let Some(copy) = self.store.restored_copy().await? else {
            return Ok(false);
        };
        let locked = self.lock_about(&[txid]).await?;
        let row = self.requested_row(locked.wallet(), txid).await?;
        let id = self.payment_id(locked.wallet(), txid).await?;
        drop(locked);
        let row = match row {
            None => self.newest_row(txid).await?,
            row => row,
        };
        let is_copied = match &row {
            Some(row) => row.id <= copy.last_payment,
            None => (self.store.find_listed(txid).await?)
                .is_some_and(|it| it.position <= copy.last_position),
        };
        if !is_copied || self.store.is_confirmed(Confirmation::Payment(id)).await? {
            return Ok(false);
        }
        let first = self.request_of(id).await?;
        if first.purpose.batch().is_some() {
            return Ok(!self.store.is_batch_confirmed(id).await?);
        }
        let own = row.and_then(|it| it.request.number);
        for number in own.into_iter().chain(first.number) {
            if self
                .store
                .is_confirmed(Confirmation::Request(number))
                .await?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Lets a transaction or PSBT of the copy be sent, with all other attempts of its payment.
    pub(in crate::hot) async fn release_payment(&self, txid: Txid) -> Result<(), HotError> {
        if self.store.restored_copy().await?.is_none() {
            return Ok(());
        }
        let locked = self.lock_about(&[txid]).await?;
        let id = self.payment_id(locked.wallet(), txid).await?;
        drop(locked);
        Ok(self.store.confirm(Confirmation::Payment(id)).await?)
    }

    /// Returns why an order that no transaction has paid cannot be paid yet.
    ///
    /// Correctness: the old machine may have signed a transaction for its key that the explorer lacks. Spends of contracts
    /// and amendments are exempt: they conflict with such a transaction, and may have a deadline.
    ///
    /// Locks: takes and releases the state lock.
    pub(in crate::hot) async fn restore_refusal(
        &self,
        order: &Order,
        is_psbt: bool,
        explorer: Option<&Explorer>,
    ) -> Result<Option<&'static str>, HotError> {
        let purpose = &order.request.purpose;
        let could_pay_twice = matches!(
            purpose,
            Purpose::Payment(_) | Purpose::Stake(_) | Purpose::Record(_) | Purpose::Stamp(_)
        );
        if !could_pay_twice
            || order.request.key.is_none()
            || order.ignores_restore
            || self.store.restored_copy().await?.is_none()
            || self.pays_itself(purpose).await?
        {
            return Ok(None);
        }
        Ok(if !order.is_repetition && !is_psbt {
            Some(
                "a request with an idempotency key waits for the end, unless it is a payment that is repeated with \
                 `restored=true` (`send --restored`); a request without a key is made at once",
            )
        } else if self.is_moved(explorer).await? {
            None
        } else {
            Some(
                "no transaction has paid this request, and it is paid only after the move of all coins",
            )
        })
    }

    async fn pays_itself(&self, purpose: &Purpose) -> Result<bool, HotError> {
        let payees = purpose.payees();
        self.read_recent(|wallet| {
            !payees.is_empty()
                && payees.iter().all(|(address, _)| {
                    let address = address.parse::<Address<_>>();
                    address.is_ok_and(|it| wallet.is_own(&it.assume_checked()))
                })
        })
        .await
    }
}
