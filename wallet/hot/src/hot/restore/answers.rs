//! The operator's answers to the steps of a restore.

use synod_api::{
    HashHex,
    wallet::{Reconcile, TokenName},
};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    dates::parse_utc,
};

use super::{matching::match_payout, steps::has_paid};
use crate::{
    hot::{HotError, HotWallet, PayoutError},
    store::restored_copy::Confirmation,
};

/// # Errors
/// When an answer names nothing or is refused, or the database fails.
impl HotWallet {
    /// Records answers. Each can be repeated. The caller has synced the wallet, whose tokens are `tokens`.
    pub async fn reconcile(
        &self,
        answers: &Reconcile,
        tokens: &[TokenName],
    ) -> Result<(), HotError> {
        let txid = |hash: &HashHex| Txid::from_byte_array(hash.to_internal());
        let before = answers.dismiss_before.as_deref();
        let before = before
            .map(|it| parse_utc(it).ok_or(PayoutError::Date))
            .transpose()?;
        for id in &answers.confirm_tokens {
            if !tokens.iter().any(|it| it.id == *id) {
                return Err(HotError::NotFound("token".to_owned()));
            }
            self.confirm_token(id).await?;
        }
        for hash in &answers.approve_payments {
            self.check_listed(txid(hash)).await?;
            self.release_payment(txid(hash)).await?;
        }
        for &id in &answers.approve_payouts {
            let payout = self.payouts().row(id).await?;
            self.release_stored(&payout.request).await?;
        }
        for hash in &answers.batches {
            self.check_listed(txid(hash)).await?;
            self.store.confirm(Confirmation::Batch(txid(hash))).await?;
        }
        for hash in &answers.dismiss {
            self.dismiss_spend(txid(hash)).await?;
        }
        if let Some(period) = before {
            Box::pin(self.dismiss_before(*period.start())).await?;
        }
        if answers.waive_move {
            self.store.mark_moved().await?;
        }
        if answers.nothing_newer {
            Box::pin(self.accept_as_newest()).await?;
        }
        Ok(())
    }

    /// Declares that an unexplained spend has paid none of the wallet's requests.
    pub async fn dismiss_spend(&self, txid: Txid) -> Result<(), HotError> {
        self.check_listed(txid).await?;
        if let Some(&stored) = self.duplicate_spends(true).await?.get(&txid) {
            return Err(PayoutError::DuplicateSpend(txid, stored).into());
        }
        // Correctness: the payout could otherwise be cancelled, and so refunded.
        let held = Box::pin(self.payouts().held_back()).await?;
        if !held.is_empty()
            && let spends = self.lost_spends(None, false).await?
            && let Some(spend) = spends.iter().find(|it| it.txid == txid)
            && let Some(payout) = held.iter().find(|it| has_paid(spend, it))
        {
            return Err(PayoutError::PaidPayout(txid, payout.id).into());
        }
        self.dismiss_all(&[txid]).await
    }

    /// Dismisses the spends in blocks from before a time, unless they may have paid a stored request.
    async fn dismiss_before(&self, time: u64) -> Result<(), HotError> {
        let duplicates = self.duplicate_spends(true).await?;
        let held = self.payouts().held_back().await?;
        let mut spends = self.lost_spends(None, false).await?;
        spends.retain(|spend| {
            let spends = std::slice::from_ref(spend);
            !duplicates.contains_key(&spend.txid)
                && held
                    .iter()
                    .all(|it| match_payout(spends, &it.output()).is_none())
        });
        let mut txids = Vec::from_iter(spends.iter().map(|it| it.txid));
        let locked = self.lock_about(&txids).await?;
        txids.retain(|txid| {
            let entry = locked.wallet().find_history_entry(*txid);
            let mined_at = entry.and_then(|it| it.height.and(it.time));
            mined_at.is_some_and(|it| it < time)
        });
        drop(locked);
        self.dismiss_all(&txids).await
    }

    async fn dismiss_all(&self, txids: &[Txid]) -> Result<(), HotError> {
        let mut locked = self.lock_recent().await?;
        self.store.dismiss_spends(txids).await?;
        // The new revision makes the account index examine the suspended withdrawals again.
        locked.committed(Some(self.store.save(None).await?));
        Ok(())
    }

    /// Ends a restore without its steps, unless the wallet or the chain shows that the copy is not the newest.
    async fn accept_as_newest(&self) -> Result<(), HotError> {
        let Some(copy) = self.store.restored_copy().await? else {
            return Ok(());
        };
        let refusal = |reason: String| Err(HotError::from(PayoutError::NotNewest(reason)));
        if !copy.may_be_newest {
            return refusal(
                "it was declared restored, or its original was being restored".to_owned(),
            );
        }
        for spend in self.lost_spends(None, false).await? {
            let listed = self.store.find_listed(spend.txid).await?;
            if listed.is_none_or(|it| it.position > copy.last_position) {
                return refusal(format!("it has no record of the spend {}", spend.txid));
            }
        }
        // The first address stands for the wallet's name, and is paid without being issued.
        let last = self.store.last_copied_address(&self.descriptors).await?;
        let addresses = self.addresses().await?;
        let is_newer = |index: u32| index > last.unwrap_or(0);
        if let Some(paid) = addresses.iter().find(|it| it.is_used && is_newer(it.index)) {
            return refusal(format!(
                "it has not issued {}, which was paid",
                paid.address
            ));
        }
        let mut locked = self.lock_recent().await?;
        self.store.cancel_restore().await?;
        // The new revision makes the next sync send what was held back.
        locked.committed(Some(self.store.save(None).await?));
        Ok(())
    }

    async fn check_listed(&self, txid: Txid) -> Result<(), HotError> {
        match self.store.find_listed(txid).await? {
            Some(_) => Ok(()),
            None => Err(HotError::NotFound(format!("transaction {txid}"))),
        }
    }
}
