//! Stores contract spends, so that a repeated request gets the same transaction.

use synod_wallet_core::{
    bitcoin::Psbt,
    contract::{Branch, Contract},
};

use crate::{
    hot::{HotError, HotWallet},
    request::Request,
    store::StoredSpend,
};

impl HotWallet {
    /// Marks the output of a contract spend as the wallet's own where it is, and records what a fee bump of it needs.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn register_spend(
        &self,
        psbt: &mut Psbt,
        contract: &Contract,
        branch: &Branch,
    ) -> Result<(), HotError> {
        self.lock_about(&[])
            .await?
            .wallet()
            .describe_own_outputs(psbt)?;
        let txid = psbt.unsigned_tx.compute_txid();
        Ok(self
            .store
            .insert_contract_transaction(txid, contract, branch.name())
            .await?)
    }

    /// Returns the transaction that was stored for a request.
    ///
    /// # Errors
    /// [`HotError::RequestMismatch`] when the id came with another request; when the database fails.
    pub async fn find_spend(&self, request: &Request) -> Result<Option<StoredSpend>, HotError> {
        match self.find_request(request).await? {
            Some(stored) if stored.has_options_of(request) => {
                Ok(self.store.find_spend(&stored).await?)
            }
            Some(_) => Err(HotError::RequestMismatch),
            None => Ok(None),
        }
    }

    /// Stores the transaction of a request before it is signed. If a concurrent copy of the request has stored one first, returns
    /// that transaction and `false`.
    ///
    /// # Errors
    /// As [`HotWallet::find_spend`].
    pub async fn store_spend(
        &self,
        request: &Request,
        spend: StoredSpend,
    ) -> Result<(StoredSpend, bool), HotError> {
        loop {
            if self.store.insert_spend(request, &spend).await? {
                return Ok((spend, true));
            }
            // If the first spend was refused and deleted in the meantime, the loop inserts this one again.
            if let Some(first) = self.find_spend(request).await? {
                return Ok((first, false));
            }
        }
    }

    /// Deletes an unsigned spend, so that its request id can be used again.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn delete_spend(&self, request_id: &str) -> Result<(), HotError> {
        Ok(self.store.delete_spend(request_id).await?)
    }
}
