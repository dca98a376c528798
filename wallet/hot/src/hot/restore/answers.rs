//! The operator's answers to the steps of a restore.

use synod_api::{
    HashHex,
    wallet::{Reconcile, TokenName},
};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    dates::parse_utc,
};
use synod_wallet_rules::{
    matching::match_payout,
    restore::{Cause, OpenRestore},
    witness::is_unissued,
};

use super::steps::has_paid;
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
        self.permits().adopt_tokens(tokens).await?;
        for id in &answers.confirm_tokens {
            if !tokens.iter().any(|it| it.id == *id) {
                return Err(HotError::NotFound("token".to_owned()));
            }
            self.permits().confirm_token(id).await?;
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
            let old = Box::pin(self.dismissible_spends()).await?.into_iter();
            let old = old
                .filter(|(_, time)| time < period.start())
                .map(|(txid, _)| txid);
            self.dismiss_all(&Vec::from_iter(old)).await?;
        }
        if answers.waive_move {
            self.store.mark_moved().await?;
        }
        let open = self.store.restore().await?.open();
        if let Some(is_used) = answers.keys_used_elsewhere {
            self.store.set_used_elsewhere(is_used).await?;
            if is_used && open.is_some_and(|it| it.cause == Cause::Spend) {
                return self.skip_steps(open).await;
            }
        }
        if answers.nothing_newer {
            if let Some(reason) = Box::pin(self.find_newer(open)).await? {
                return Err(PayoutError::NotNewest(reason).into());
            }
            self.skip_steps(open).await?;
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

    /// Returns the confirmed spends that cannot have paid a stored request, each with the time of its block.
    pub(super) async fn dismissible_spends(&self) -> Result<Vec<(Txid, u64)>, HotError> {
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
        let txids = Vec::from_iter(spends.iter().map(|it| it.txid));
        let locked = self.lock_about(&txids).await?;
        Ok(Vec::from_iter(txids.iter().filter_map(|&txid| {
            let entry = locked.wallet().find_history_entry(txid)?;
            Some((txid, entry.height.and(entry.time)?))
        })))
    }

    async fn dismiss_all(&self, txids: &[Txid]) -> Result<(), HotError> {
        let mut locked = self.lock_recent().await?;
        self.store.dismiss_spends(txids).await?;
        // The new revision makes the account index examine the suspended withdrawals again.
        locked.committed(Some(self.store.save(None).await?));
        Ok(())
    }

    /// Returns what shows that a copy is not the newest state of its wallet, if anything does.
    pub(super) async fn find_newer(
        &self,
        open: Option<OpenRestore>,
    ) -> Result<Option<String>, HotError> {
        let elsewhere =
            "the chain or its operator has begun its restore, on this network or another";
        let stale = self.store.is_stale().await?.then(|| elsewhere.to_owned());
        let Some(open) = open else {
            return Ok(stale);
        };
        if !open.cause.may_be_newest() {
            return Ok(Some(match open.cause {
                Cause::Spend => "the chain has a spend that it has not made".to_owned(),
                _ => "it was declared restored, or its original was being restored".to_owned(),
            }));
        }
        for spend in self.lost_spends(None, false).await? {
            let listed = self.store.find_listed(spend.txid).await?;
            if listed.is_none_or(|it| it.position > open.last_position) {
                return Ok(Some(format!(
                    "it has no record of the spend {}",
                    spend.txid
                )));
            }
        }
        // A spend shows that the original went on, even if it was claimed or dismissed since, or only consolidates coins.
        let spend = match self.store.find_settled_spend(open.last_position).await? {
            None => Box::pin(self.find_foreign_spend(open.last_position)).await?,
            settled => settled,
        };
        if let Some(txid) = spend {
            return Ok(Some(format!("it has no record of the spend {txid}")));
        }
        let last = self.store.last_copied_address(&self.descriptors).await?;
        let addresses = self.addresses().await?;
        let paid = addresses
            .iter()
            .find(|it| it.is_used && is_unissued(it.index, last));
        Ok(paid
            .map(|it| format!("it has not issued {}, which was paid", it.address))
            .or(stale))
    }

    /// Ends a restore without its steps, and releases what all networks share.
    async fn skip_steps(&self, open: Option<OpenRestore>) -> Result<(), HotError> {
        let mut locked = self.lock_recent().await?;
        if let Some(open) = open {
            // A sync may have begun another meanwhile.
            if self.store.restore().await?.open().map(|it| it.cause) == Some(open.cause) {
                self.store.cancel_restore(open.cause).await?;
            }
        }
        if !self.store.restore().await?.is_open() {
            self.store.lift_suspension().await?;
        }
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
