//! Whether the failed attempts of a withdrawal or batch can still pay its recipients, after a retry or a refund.

use std::collections::HashSet;

use synod_wallet_core::{
    bitcoin::{ScriptBuf, Transaction, Txid},
    wallet::{Obstacle, Wallet},
};

use super::{HotError, HotWallet, raw::is_raw};
use crate::explorer::Explorer;

/// The confirmations after which a conflict that is not final is assumed to survive reorganizations.
pub(super) const CONFLICT_CONFIRMATIONS: u32 = 6;

impl HotWallet {
    /// Finds a transaction from another program that has replaced an attempt, and pays one of some scripts.
    pub(super) async fn find_partial_payment(
        &self,
        scripts: &HashSet<ScriptBuf>,
        attempts: &[Transaction],
    ) -> Result<Option<Txid>, HotError> {
        let txids = Vec::from_iter(attempts.iter().map(Transaction::compute_txid));
        let locked = self.lock_about(&txids).await?;
        let wallet = &locked.state.wallet;
        for attempt in attempts {
            for txid in wallet.conflicts(attempt) {
                let pays_recipient = wallet.transaction(txid).is_some_and(|conflict| {
                    conflict
                        .output
                        .iter()
                        .any(|output| scripts.contains(&output.script_pubkey))
                });
                if pays_recipient
                    && wallet.is_canonical(txid)
                    && self
                        .requested_row(wallet, txid)
                        .await?
                        .is_none_or(|row| is_raw(&row.request))
                {
                    return Ok(Some(txid));
                }
            }
        }
        Ok(None)
    }

    /// Returns the attempts that could still confirm, now or after a reorganization.
    pub(super) async fn exposed_attempts(
        &self,
        attempts: Vec<Transaction>,
        explorer: Option<&Explorer>,
    ) -> Result<Vec<Transaction>, HotError> {
        let final_height = self.final_height(explorer).await?;
        self.exposed_above(final_height, attempts, explorer).await
    }

    /// As [`Self::exposed_attempts`], with a final height that the caller knows.
    pub(super) async fn exposed_above(
        &self,
        final_height: Option<u32>,
        attempts: Vec<Transaction>,
        explorer: Option<&Explorer>,
    ) -> Result<Vec<Transaction>, HotError> {
        let deep_height = self
            .read_recent(Wallet::height)
            .await?
            .checked_sub(CONFLICT_CONFIRMATIONS - 1);
        let settled_height = deep_height.max(final_height);
        let mut exposed = Vec::new();
        for attempt in attempts {
            let obstacle = self
                .read_about(&[attempt.compute_txid()], |wallet| {
                    wallet.obstacle(&attempt)
                })
                .await?;
            let conflict_height = match (obstacle, explorer) {
                (Some(Obstacle::StaleCoinbase), _) => continue,
                (Some(Obstacle::Conflict(winner)), _) => {
                    self.read_about(&[winner], |wallet| {
                        wallet.find_history_entry(winner)?.height
                    })
                    .await?
                }
                (Some(Obstacle::MissingAncestor(deposit)), Some(explorer)) => {
                    self.double_spend_height(&deposit, explorer).await?
                }
                _ => None,
            };
            if conflict_height.is_none() || conflict_height > settled_height {
                exposed.push(attempt);
            }
        }
        Ok(exposed)
    }

    /// Returns the height at which the sender of a deposit has spent its inputs otherwise. Syncs do not see that.
    async fn double_spend_height(
        &self,
        deposit: &Transaction,
        explorer: &Explorer,
    ) -> Result<Option<u32>, HotError> {
        let Some(winner) = self
            .deliveries()
            .foreign_conflict(explorer, deposit)
            .await?
        else {
            return Ok(None);
        };
        let status = explorer.status(winner).await?;
        Ok(status.and_then(|status| status.block_height.filter(|_| status.confirmed)))
    }
}
