//! Claims of the transaction that a request's caller has named with `paid_by`, and the reasons for which they fail.

use synod_wallet_core::bitcoin::Txid;
use synod_wallet_rules::matching::match_payment;

use super::claims::{common_script, describe};
use crate::{
    hot::{HotError, HotWallet, sending::attempts::RequestOutcome},
    request::{Request, lost_spend::wanted},
};

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Assigns a payment that is blocked or has ended to the lost spend that the caller names. The caller has synced the wallet.
    /// Fails unless that spend then pays the request. A dry run stores no claim.
    pub async fn assign_payment(
        &self,
        request: &Request,
        fee_from_amount: bool,
        txid: Txid,
        is_dry_run: bool,
    ) -> Result<(), HotError> {
        let _turn = self.turn().await?;
        let signed = self.recover_signed(request, fee_from_amount, Some(txid), is_dry_run);
        let signed = Box::pin(signed).await?;
        let unknown = self.recover_without_references(request, fee_from_amount, txid, is_dry_run);
        let unknown = Box::pin(unknown).await?;
        if is_dry_run && signed.or(unknown).is_some() {
            return Ok(());
        }
        let locked = self.lock_request(request, &[]).await?;
        let outcome = self.find_earlier(locked.wallet(), request).await;
        drop(locked);
        let reason = match outcome {
            Ok(RequestOutcome::Paid(paid)) if paid.txid == txid => return Ok(()),
            Ok(RequestOutcome::Paid(paid)) => {
                format!("the request already has the transaction {}", paid.txid)
            }
            Ok(RequestOutcome::Unpaid(_)) | Err(HotError::RequestFailed(_)) => {
                Box::pin(self.explain_unclaimed(request, fee_from_amount, txid))
                    .await?
                    .to_owned()
            }
            Err(error) => return Err(error),
        };
        Err(HotError::NotPayer(txid, reason))
    }

    /// Assigns a request that this copy lacks to a named spend that has its recipients and no references; returns that spend.
    ///
    /// Correctness: another program's fee bump can drop the references. The request then no longer matches the spend, and would
    /// be paid again if the operator dismissed that spend.
    async fn recover_without_references(
        &self,
        request: &Request,
        fee_from_amount: bool,
        named: Txid,
        is_dry_run: bool,
    ) -> Result<Option<Txid>, HotError> {
        if request.key.is_none()
            || request.references.is_empty()
            || self.find_request(request).await?.is_some()
        {
            return Ok(None);
        }
        let wanted = wanted(request.purpose.payees());
        let mut spends = self.lost_spends(common_script(&wanted, true), true).await?;
        spends.retain(|it| it.txid == named && it.references.is_empty() && !it.is_displaced);
        let Some(spend) = match_payment(&spends, &wanted, fee_from_amount) else {
            return Ok(None);
        };
        // The operator may give other options than the application did, so none are stored: any repetition matches.
        let claiming = Request {
            fingerprint: None,
            ..request.clone()
        };
        if !is_dry_run {
            let mut locked = self.lock_recent().await?;
            self.claim_spend(&mut locked, &claiming, spend, false)
                .await?;
        }
        Ok(Some(named))
    }

    /// Returns why an unpaid request has not claimed a transaction.
    async fn explain_unclaimed(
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
