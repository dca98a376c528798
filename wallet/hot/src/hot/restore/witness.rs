//! Opens a restore when the chain shows what another copy of the wallet has done (ADR 55).

use std::sync::Arc;

use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::{ChangeSet, Wallet},
};
use synod_wallet_rules::{
    restore::Cause,
    witness::{Custody, Keys, Sighting, cause, is_unissued},
};

use super::unexplained::STEP;
use crate::hot::{HotError, HotWallet, unsigned_txid};

/// # Errors
/// When the database fails.
impl HotWallet {
    /// Records that the service uses the wallet, acts on a spend that was found before, and logs an open restore.
    /// `is_json_rpc` if JSON-RPC has created it.
    pub async fn serve(&mut self, is_json_rpc: bool) -> Result<(), HotError> {
        if is_json_rpc {
            self.custody = Custody::JsonRpc;
        }
        if self.custody == Custody::Keystore {
            self.store.mark_served().await?;
        }
        if let Some(txid) = self.store.missed_spend().await? {
            let (keys, _) = self.store.key_use(self.custody).await?;
            match cause(Sighting::Spend, self.store.restore().await?, keys) {
                Some(cause) if !self.store.knows_spend(&[txid]).await? => {
                    self.store.begin_restore(cause).await?;
                }
                _ => self.store.set_missed_spend(None).await?,
            }
        }
        let open = self.store.restore().await?.open();
        if let Some(open) = open.filter(|it| it.cause != Cause::Unsynced && !is_json_rpc) {
            self.log_restore(open.cause);
        }
        Ok(())
    }

    /// Records that the wallet has signed a transaction, which then opens no restore. Unless the wallet has built it, it
    /// is still unexplained, because it may pay a request of another copy.
    pub async fn expect_signature(&self, transaction: &Transaction) -> Result<(), HotError> {
        if self.custody == Custody::Keystore {
            self.store
                .expect_signature(unsigned_txid(transaction.clone()))
                .await?;
        }
        Ok(())
    }

    pub(super) fn log_restore(&self, cause: Cause) {
        tracing::warn!(
            wallet = self.name,
            ?cause,
            "a restore is open, and holds back payouts and requests with a key; `synod-wallet reconcile` lists its steps"
        );
    }

    /// Opens a restore if some changes of the wallet, with the transactions that they may have turned into spends, call for one.
    ///
    /// Correctness: the caller holds the state lock, and commits the changes afterwards. So they are no part of the copy, no payment
    /// is signed in between, and after a crash the next sync finds them again.
    pub(super) async fn heed_chain(
        &self,
        wallet: &Wallet,
        changes: &ChangeSet,
        possible: &[Arc<Transaction>],
    ) -> Result<(), HotError> {
        let spends = Vec::from_iter(possible.iter().filter(|it| wallet.spends_own_coins(it)));
        let has_revealed = !changes.indexer.last_revealed.is_empty();
        if self.custody != Custody::Keystore || (spends.is_empty() && !has_revealed) {
            return Ok(());
        }
        let restore = self.store.restore().await?;
        let (keys, upgraded_at) = self.store.key_use(self.custody).await?;
        let mut opened = cause(Sighting::Address, restore, keys).filter(|_| has_revealed);
        if opened.is_some() {
            let last = self.store.last_issued(&self.descriptors).await?;
            let addresses = wallet.addresses();
            opened.take_if(|_| {
                !addresses
                    .iter()
                    .any(|it| it.is_used && is_unissued(it.index, last))
            });
        }
        let mut missed = None;
        for spend in spends {
            if opened.is_some() || restore.is_open() {
                break;
            }
            let time = wallet.progress(spend.compute_txid(), spend).time;
            let sighting = match time.unwrap_or(self.now().machine) < upgraded_at {
                true => Sighting::EarlierSpend,
                false => Sighting::Spend,
            };
            let served = Keys {
                is_served: true,
                ..keys
            };
            if cause(sighting, restore, served).is_some()
                && !self.knows_spend(wallet, spend).await?
            {
                opened = cause(sighting, restore, keys);
                missed = Some(spend.compute_txid());
            }
        }
        if missed.is_some() && opened.is_none() {
            self.store.set_missed_spend(missed).await?;
        }
        if let Some(cause) = opened {
            self.store.begin_restore(cause).await?;
            self.log_restore(cause);
            let notice = "the chain shows that the wallet's keys were used elsewhere, so a restore has begun; `synod-wallet reconcile` lists its steps";
            self.add_notice(notice.to_owned()).await;
        }
        Ok(())
    }

    /// Returns a spend of the wallet's coins that it does not know, and that was listed after a position.
    pub(super) async fn find_foreign_spend(&self, after: i64) -> Result<Option<Txid>, HotError> {
        let mut from = i64::MAX;
        loop {
            let mut listed = self.store.payment_list(from, STEP).await?;
            listed.retain(|it| it.position > after);
            let Some(last) = listed.last() else {
                return Ok(None);
            };
            from = last.position - 1;
            let txids = Vec::from_iter(listed.iter().map(|it| it.txid));
            let locked = self.lock_about(&txids).await?;
            for &txid in &txids {
                if let Some(spend) = locked.wallet().transaction(txid)
                    && locked.wallet().spends_own_coins(&spend)
                    && !self.knows_spend(locked.wallet(), &spend).await?
                {
                    return Ok(Some(txid));
                }
            }
        }
    }

    /// Returns whether the wallet has built, signed or explained a spend, or a transaction whose fee it bumps.
    async fn knows_spend(&self, wallet: &Wallet, spend: &Transaction) -> Result<bool, HotError> {
        let ids = |it: Transaction| [it.compute_txid(), unsigned_txid(it)];
        if self.store.knows_spend(&ids(spend.clone())).await? {
            return Ok(true);
        }
        let mut bumped = Vec::<Txid>::from_iter(self.replaced_by(wallet, spend).await?);
        let signed = Vec::from_iter(bumped.iter().filter_map(|it| wallet.transaction(*it)));
        bumped.extend(signed.into_iter().map(unsigned_txid));
        Ok(self.store.knows_spend(&bumped).await?)
    }
}
