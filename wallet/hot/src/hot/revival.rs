//! Whether a transaction that a node once had is sent again: after its conflict has vanished, or with a secret in it.

use synod_wallet_core::{bitcoin::Transaction, wallet::Wallet};

use super::{Deliveries, HotError, Turn, attempts::Attempt};
use crate::{explorer::Explorer, request::Instruction, store::PaymentRow};

impl Deliveries<'_> {
    /// Queues the conflicted payments that can confirm again, and ends those whose conflicts have settled.
    pub(super) async fn revive(
        self,
        _turn: &Turn<'_>,
        explorer: &Explorer,
    ) -> Result<(), HotError> {
        let hot = self.hot;
        for row in hot.store.conflicted_payments().await? {
            let locked = hot.lock_about(&[row.txid]).await?;
            let wanted = self.wanted_attempt(locked.wallet(), &row).await?;
            drop(locked);
            let final_height = hot.final_height(None).await?;
            let attempt = match wanted {
                Some(attempt)
                    if !hot
                        .is_excluded(&attempt, final_height, Some(explorer))
                        .await? =>
                {
                    attempt
                }
                _ => {
                    hot.store.mark_lost(row.txid).await?;
                    continue;
                }
            };
            if self
                .foreign_conflict(explorer, &attempt.transaction)
                .await?
                .is_none()
            {
                let mut locked = hot.lock_about(&[row.txid]).await?;
                if self.is_unrivalled(locked.wallet(), &attempt).await? {
                    self.requeue(&mut locked, &attempt.transaction).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns the attempt of a row if a node has accepted it, and its owner has neither cancelled nor retried any of it.
    async fn wanted_attempt(
        self,
        wallet: &Wallet,
        row: &PaymentRow,
    ) -> Result<Option<Attempt>, HotError> {
        let (store, id) = (
            &self.hot.store,
            self.hot.payment_id(wallet, row.txid).await?,
        );
        let first = self
            .hot
            .newest_row(id)
            .await?
            .map(|it| it.request)
            .unwrap_or_default();
        let mut is_wanted = first.instruction == Instruction::Pay;
        if first.purpose.batch().is_some() {
            let newest = store.newest_batch(id).await?.filter(|it| it.id <= row.id);
            let ids = newest
                .as_ref()
                .and_then(|it| it.request.purpose.batch())
                .map_or(&[][..], |it| &it.payouts);
            let payouts = store.find_payouts(ids).await?;
            is_wanted = !payouts.is_empty()
                && payouts
                    .iter()
                    .all(|it| it.request.instruction == Instruction::Pay);
        }
        // The network has it again, and the wallet follows it like any other.
        let is_back = wallet.is_followed(row.txid) && wallet.is_canonical(row.txid);
        if is_back {
            store.reinstate(row.id).await?;
        }
        let attempt = self.hot.attempt(wallet, row.txid).await?;
        Ok(attempt.filter(|it| is_wanted && !is_back && it.facts.was_accepted))
    }

    /// Returns whether an attempt has no obstacle, and none that took its place can still confirm.
    async fn is_unrivalled(self, wallet: &Wallet, attempt: &Attempt) -> Result<bool, HotError> {
        for txid in wallet.conflicts(&attempt.transaction) {
            let can_return = wallet.was_accepted(txid)
                && wallet
                    .transaction(txid)
                    .is_some_and(|it| wallet.obstacle(&it).is_none());
            if wallet.is_canonical(txid)
                || (can_return && self.hot.store.is_listed_before(attempt.txid, txid).await?)
            {
                return Ok(false);
            }
        }
        Ok(wallet.obstacle(&attempt.transaction).is_none() && !wallet.is_in_block(attempt.txid))
    }

    /// Returns whether a transaction reveals a secret for coins that are gone, or can be refunded by now.
    ///
    /// Security: the other party of a swap may have missed it, and could take both the secret and the refund.
    pub(super) async fn is_late_claim(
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
            let coin = state
                .coins
                .iter()
                .find(|it| it.outpoint() == input.previous_output);
            let mut refunds = contract.branches().iter().filter(|it| it.is_refund());
            coin.is_none_or(|coin| refunds.any(|it| it.waits(coin, state.clock).is_empty()))
        }))
    }
}
