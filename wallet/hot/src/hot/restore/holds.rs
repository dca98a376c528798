//! The beginning of a restore, and what releases the requests and payments that it holds back (ADR 47).

use synod_wallet_core::bitcoin::Txid;
use synod_wallet_rules::{
    restore::{Cause, Restore, Stored},
    witness::Custody,
};

use crate::{
    hot::{HotError, HotWallet},
    request::Request,
    store::restored_copy::Confirmation,
};

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Returns the state of its restore.
    pub async fn restore(&self) -> Result<Restore, HotError> {
        Ok(self.store.restore().await?)
    }

    /// Begins the restore of a wallet that a backup has brought. A backup of an early version has not begun it by itself.
    pub async fn begin_restore(&self) -> Result<(), HotError> {
        // A cold wallet's backup has no database, but is a copy even without a history.
        self.cancel_recovery().await?;
        if !self.store.restore().await?.is_open() {
            self.store.begin_restore(Cause::Files).await?;
        }
        Ok(())
    }

    /// Begins a restore in a database that was just created for a keystore, which may have been used elsewhere: it was made
    /// from seed words, or copied alone, or has lost its database. Returns whether the database is new.
    pub(in crate::hot) async fn notice_new_database(&self) -> Result<bool, HotError> {
        if self.store.has_past().await?.is_some() {
            return Ok(false);
        }
        let has_past = self.custody == Custody::Keystore;
        if has_past && !self.store.restore().await?.is_open() {
            self.store.begin_restore(Cause::Unsynced).await?;
        }
        self.store.set_has_past(has_past).await?;
        Ok(true)
    }

    /// Takes back [`Self::notice_new_database`], because the origin of the keystore is known.
    pub(in crate::hot) async fn cancel_recovery(&self) -> Result<(), HotError> {
        if self.store.restore().await?.is_unsynced() {
            self.store.cancel_restore(Cause::Unsynced).await?;
        }
        Ok(())
    }

    /// Returns whether a stored request is of the copy, and was neither repeated nor approved.
    pub(in crate::hot) async fn is_request_held(
        &self,
        request: &Request,
    ) -> Result<bool, HotError> {
        let Some(number) = request.number else {
            return Ok(false);
        };
        Ok(self
            .store
            .restore()
            .await?
            .is_copied(Stored::Request(number))
            && !self
                .store
                .is_confirmed(Confirmation::Request(number))
                .await?)
    }

    /// Releases the stored request that one repeats.
    pub(in crate::hot) async fn release_repeated(
        &self,
        request: &Request,
        restore: Restore,
    ) -> Result<(), HotError> {
        if request.key.is_some()
            && restore.is_open()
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

    /// Returns where a transaction or PSBT that the network lacks is stored, unless something shows that it is still wanted.
    ///
    /// Locks: takes and releases the state lock.
    pub(super) async fn find_unconfirmed(&self, txid: Txid) -> Result<Option<Stored>, HotError> {
        let locked = self.lock_about(&[txid]).await?;
        let wallet = locked.wallet();
        if wallet.is_canonical(txid) && !wallet.is_undelivered(txid) {
            return Ok(None);
        }
        let row = self.requested_row(wallet, txid).await?;
        let id = self.payment_id(wallet, txid).await?;
        drop(locked);
        if self.store.is_confirmed(Confirmation::Payment(id)).await? {
            return Ok(None);
        }
        let row = match row {
            None => self.newest_row(txid).await?,
            row => row,
        };
        let stored = match &row {
            Some(row) => Some(Stored::Payment(row.id)),
            None => (self.store.find_listed(txid).await?).map(|it| Stored::Listed(it.position)),
        };
        let first = self.request_of(id).await?;
        if first.purpose.batch().is_some() {
            let is_confirmed = self.store.is_batch_confirmed(id).await?;
            return Ok(stored.filter(|_| !is_confirmed));
        }
        let own = row.and_then(|it| it.request.number);
        for number in own.into_iter().chain(first.number) {
            if self
                .store
                .is_confirmed(Confirmation::Request(number))
                .await?
            {
                return Ok(None);
            }
        }
        Ok(stored)
    }

    /// Lets a transaction or PSBT of the copy be sent, with all other attempts of its payment.
    pub(in crate::hot) async fn release_payment(&self, txid: Txid) -> Result<(), HotError> {
        if !self.store.restore().await?.is_open() {
            return Ok(());
        }
        let locked = self.lock_about(&[txid]).await?;
        let id = self.payment_id(locked.wallet(), txid).await?;
        drop(locked);
        Ok(self.store.confirm(Confirmation::Payment(id)).await?)
    }
}
