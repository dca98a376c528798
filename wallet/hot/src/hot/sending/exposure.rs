//! Whether the failed attempts of a withdrawal or batch can still pay its recipients, after a retry or a refund.

use std::collections::HashSet;

use synod_wallet_core::{
    bitcoin::{ScriptBuf, Transaction, Txid},
    wallet::{Obstacle, Wallet},
};

use super::attempts::Attempt;
use crate::{
    explorer::Explorer,
    finality::Finality,
    hot::{
        HotError, HotWallet,
        restore::claims::{describe, outputs},
    },
    request::{Instruction, Purpose, Request, lost_spend::wanted, state::State},
};

impl HotWallet {
    /// Finds a transaction that may have paid a withdrawal whose attempts have ended: another program's replacement that pays
    /// one of the recipients, or a retry that a restore has lost.
    pub(in crate::hot) async fn find_other_payer(
        &self,
        request: &Request,
        attempts: &[Attempt],
    ) -> Result<Option<Txid>, HotError> {
        let txids = Vec::from_iter(attempts.iter().map(|it| it.txid));
        let read = |wallet: &Wallet| {
            Vec::from_iter(
                attempts
                    .iter()
                    .flat_map(|it| outputs(wallet, &it.transaction)),
            )
        };
        let mut paid = self.read_about(&txids, read).await?;
        let scripts = paid.iter().map(|it| it.0.clone()).collect();
        let replacement = self.find_partial_payment(&scripts, attempts).await?;
        let (None, Some(first), Some(_), Instruction::Pay) = (
            replacement,
            txids.first(),
            &request.key,
            request.instruction,
        ) else {
            return Ok(replacement);
        };
        paid.dedup();
        for output in paid {
            for spend in self.lost_spends(Some(&output.0), true).await? {
                let fits = spend.count(&output).is_some()
                    || spend
                        .deviation(&wanted(request.purpose.payees()), true)
                        .is_some();
                if fits
                    && spend.recovered_batch().is_none()
                    && self.store.is_listed_before(*first, spend.txid).await?
                {
                    return Ok(Some(spend.txid));
                }
            }
        }
        Ok(None)
    }

    /// Finds a transaction from another program that has replaced an attempt, and pays one of some scripts. If it is the fee
    /// bump of another batch, the outputs of that batch do not count.
    pub(in crate::hot) async fn find_partial_payment(
        &self,
        scripts: &HashSet<ScriptBuf>,
        attempts: &[Attempt],
    ) -> Result<Option<Txid>, HotError> {
        let txids = Vec::from_iter(attempts.iter().map(|it| it.txid));
        let locked = self.lock_about(&txids).await?;
        let wallet = locked.wallet();
        for attempt in attempts
            .iter()
            .filter(|it| it.facts.was_accepted || !it.facts.is_rejected)
        {
            for txid in wallet.conflicts(&attempt.transaction) {
                let Some(conflict) = wallet.transaction(txid).filter(|it| {
                    it.output
                        .iter()
                        .any(|it| scripts.contains(&it.script_pubkey))
                        && wallet.is_canonical(txid)
                }) else {
                    continue;
                };
                let row = self.requested_row(wallet, txid).await?;
                if row.is_some_and(|it| !matches!(it.request.purpose, Purpose::Raw(_))) {
                    continue;
                }
                let mut spend = describe(wallet, txid, conflict);
                if !txids.contains(&txid) {
                    Box::pin(self.remove_merged_batches(wallet, &mut spend)).await?;
                }
                let mut paid = spend.outputs.iter();
                if paid.any(|(script, amounts)| scripts.contains(script) && !amounts.is_empty()) {
                    return Ok(Some(txid));
                }
            }
        }
        Ok(None)
    }

    /// Marks the suspended attempts that cannot confirm, even after a reorganization.
    pub(in crate::hot) async fn mark_excluded(
        &self,
        attempts: &mut [Attempt],
        finality: Finality,
        explorer: Option<&Explorer>,
    ) -> Result<(), HotError> {
        for attempt in attempts {
            if attempt.facts.state() == State::Suspended {
                attempt.facts.is_excluded = self.is_excluded(attempt, finality, explorer).await?;
            }
        }
        Ok(())
    }

    pub(in crate::hot) async fn is_excluded(
        &self,
        attempt: &Attempt,
        finality: Finality,
        explorer: Option<&Explorer>,
    ) -> Result<bool, HotError> {
        let read = |wallet: &Wallet| (wallet.obstacle(&attempt.transaction), wallet.height());
        let (obstacle, tip) = self.read_about(&[attempt.txid], read).await?;
        let conflict_height = match (obstacle, explorer) {
            (Some(Obstacle::StaleCoinbase(height)), _) => Some(height),
            (Some(Obstacle::Conflict(winner)), _) => {
                self.read_about(&[winner], |wallet| {
                    wallet.find_history_entry(winner)?.height
                })
                .await?
            }
            (Some(Obstacle::MissingAncestor(deposit)), Some(explorer)) => {
                self.double_spend_height(&deposit, explorer).await?
            }
            (None, Some(explorer)) => {
                self.double_spend_height(&attempt.transaction, explorer)
                    .await?
            }
            (_, None) => None,
        };
        Ok(conflict_height.is_some_and(|it| finality.is_irreversible(it, tip)))
    }

    /// Returns the height of a block that spends one of a transaction's foreign inputs in another transaction. Syncs do not see
    /// such a conflict.
    async fn double_spend_height(
        &self,
        transaction: &Transaction,
        explorer: &Explorer,
    ) -> Result<Option<u32>, HotError> {
        let Some(winner) = self
            .deliveries()
            .foreign_conflict(explorer, transaction)
            .await?
        else {
            return Ok(None);
        };
        let status = explorer.status(winner).await?;
        Ok(status.and_then(|status| status.block_height.filter(|_| status.confirmed)))
    }
}
