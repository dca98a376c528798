//! Why a request cannot claim the transaction that its caller has named with `paid_by`. `claims` decides, and this only explains.

use synod_wallet_core::bitcoin::Txid;

use super::claims::describe;
use crate::{
    hot::{HotError, HotWallet},
    request::{Request, lost_spend::wanted},
};

impl HotWallet {
    /// Returns why an unpaid request has not claimed a transaction.
    pub(super) async fn explain_unclaimed(
        &self,
        request: &Request,
        fee_from_amount: bool,
        txid: Txid,
    ) -> Result<&'static str, HotError> {
        if request.key.is_none() {
            return Ok("the request has no idempotency key; send the key of the original request");
        }
        let txids = [txid];
        let locked = self.lock_about(&txids).await?;
        let wallet = locked.wallet();
        let Some(transaction) = wallet.transaction(txid) else {
            return Ok(
                "the wallet does not know the transaction; check the txid, and that the explorer shows it",
            );
        };
        let is_spend = wallet.origin(&transaction).is_spend(true);
        let spend = describe(wallet, txid, transaction);
        let owner = self.requested_row(wallet, txid).await?;
        drop(locked);
        let wanted = wanted(request.purpose.payees());
        Ok(if !is_spend {
            "the transaction spends none of the wallet's coins"
        } else if spend.is_displaced {
            "another transaction has replaced it; if that is a fee bump, name the fee bump"
        } else if spend.deviation(&wanted, fee_from_amount).is_none() {
            "the transaction has other recipients or amounts"
        } else if !spend.references.is_empty() && !spend.has_references_of(request) {
            "the transaction has other references"
        } else if owner
            .as_ref()
            .is_some_and(|it| it.request.key == request.key)
        {
            "the transaction is an attempt of this request that has ended"
        } else if owner.is_some() {
            "the transaction belongs to another request"
        } else if self.store.is_dismissed(txid).await? {
            "the transaction was dismissed"
        } else if self.find_request(request).await?.is_none() {
            "this copy of the wallet has no request with this key; if the key is right, repeat the request with \
             `restored=true` (`send --restored`) instead"
        } else {
            "the transaction is not an unexplained spend that the wallet has found after the request's first attempt"
        })
    }
}
