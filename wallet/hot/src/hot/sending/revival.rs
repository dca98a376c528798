//! Decides whether a conflicted transaction is sent again. It is sent once the conflict has vanished, unless that would reveal
//! a contract's secret for nothing.

use synod_wallet_core::{bitcoin::Transaction, wallet::Wallet};

use super::attempts::Attempt;
use crate::{
    explorer::Explorer,
    hot::{Deliveries, HotError, Turn},
    request::{
        Instruction,
        delivery::{Conflicted, Revival},
    },
    store::PaymentRow,
};

impl Deliveries<'_> {
    /// Queues the conflicted payments that can confirm again, and ends those whose conflicts have settled.
    pub(in crate::hot) async fn revive(
        self,
        _turn: &Turn<'_>,
        explorer: &Explorer,
    ) -> Result<(), HotError> {
        let hot = self.hot;
        for row in hot.store.conflicted_payments().await? {
            let locked = hot.lock_about(&[row.txid]).await?;
            let Some(attempt) = hot.attempt(locked.wallet(), row.txid).await? else {
                hot.store.mark_void(row.txid).await?;
                continue;
            };
            drop(locked);
            let finality = hot.finality_if_supported(explorer).await?;
            let is_excluded = hot.is_excluded(&attempt, finality, Some(explorer)).await?;
            let foreign = self
                .foreign_conflict(explorer, &attempt.transaction)
                .await?;
            let mut locked = hot.lock_about(&[row.txid]).await?;
            let wallet = locked.wallet();
            let facts = Conflicted {
                instructions: self.instructions(wallet, &row).await?,
                was_accepted: attempt.facts.was_accepted,
                is_back: wallet.is_followed(row.txid) && wallet.is_canonical(row.txid),
                is_excluded,
                is_blocked: foreign.is_some() || self.is_blocked(wallet, &attempt).await?,
            };
            match facts.revival() {
                Revival::Reinstate => hot.store.reinstate(row.id).await?,
                Revival::End => {
                    hot.store.mark_void(row.txid).await?;
                }
                Revival::Wait => {}
                Revival::Resend => self.requeue(&mut locked, &attempt.transaction).await?,
            }
        }
        Ok(())
    }

    /// Loads [`Conflicted::instructions`].
    async fn instructions(
        self,
        wallet: &Wallet,
        row: &PaymentRow,
    ) -> Result<Vec<Instruction>, HotError> {
        let id = self.hot.payment_id(wallet, row.txid).await?;
        let first = self.hot.request_of(id).await?;
        if first.purpose.batch().is_none() {
            return Ok(vec![first.instruction]);
        }
        let newest = self.hot.store.newest_batch(id).await?;
        let ids = newest
            .as_ref()
            .filter(|it| it.id <= row.id)
            .and_then(|it| it.request.purpose.batch())
            .map_or(&[][..], |it| &it.payouts);
        let payouts = self.hot.store.find_payouts(ids).await?;
        Ok(payouts.iter().map(|it| it.request.instruction).collect())
    }

    /// Loads [`Conflicted::is_blocked`], as far as syncs show it.
    async fn is_blocked(self, wallet: &Wallet, attempt: &Attempt) -> Result<bool, HotError> {
        for txid in wallet.conflicts(&attempt.transaction) {
            let can_return = wallet.was_accepted(txid)
                && wallet
                    .transaction(txid)
                    .is_some_and(|it| wallet.obstacle(&it).is_none());
            if wallet.is_canonical(txid)
                || (can_return && self.hot.store.is_listed_before(attempt.txid, txid).await?)
            {
                return Ok(true);
            }
        }
        Ok(wallet.obstacle(&attempt.transaction).is_some() || wallet.is_in_block(attempt.txid))
    }

    /// Returns whether a contract spend would reveal its secret although the contract lacks its coins.
    ///
    /// An open refund is no reason to withhold it. A node has had the secret, so only a confirmed claim protects its sender.
    pub(in crate::hot) async fn is_futile_claim(
        self,
        explorer: &Explorer,
        transaction: &Transaction,
    ) -> Result<bool, HotError> {
        let txid = transaction.compute_txid();
        let Some((contract, branch)) = self.hot.find_contract(txid).await? else {
            return Ok(false);
        };
        if contract
            .branch(&branch)
            .is_ok_and(|it| it.hashes().is_empty())
            || explorer.status(txid).await?.is_some()
        {
            return Ok(false);
        }
        let state = explorer.contract_before(&contract, |_| true).await?;
        Ok(transaction.input.iter().any(|input| {
            let mut coins = state.coins.iter();
            !coins.any(|it| it.outpoint() == input.previous_output)
        }))
    }
}
