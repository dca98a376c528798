//! Detects the loss of payments that spend none of the wallet's coins: unbondings, withdrawals, sweeps and contract spends.
//! A sync either does not see them, or takes them for incoming payments.

use std::collections::HashMap;

use synod_wallet_core::{
    bitcoin::{BlockHash, Transaction, Txid},
    wallet::Conflicts,
};
use tokio::sync::Mutex;

use crate::{
    explorer::Explorer,
    hot::{Deliveries, HotError, RecentWallet},
    store::{PaymentRow, PaymentState},
};

/// The depth from which an irreversible payment is no longer checked.
const SETTLED_DEPTH: u32 = 100;

/// The tracked payments that were found confirmed, each with the tip at that time.
pub(in crate::hot) type ConfirmedAt = Mutex<HashMap<Txid, BlockHash>>;

impl Deliveries<'_> {
    /// Queues the tracked payments that have left the network for delivery. A confirmed one is looked up once per block.
    pub(in crate::hot) async fn check_tracked(self, explorer: &Explorer) -> Result<(), HotError> {
        let payments = self.hot.store.tracked_payments().await?;
        if payments.is_empty() {
            return Ok(());
        }
        let mut confirmed = self.confirmed_at.lock().await;
        let tip = self.hot.read_recent(RecentWallet::tip).await?;
        confirmed.retain(|_, checked| *checked == tip.hash);
        for payment in &payments {
            if confirmed.contains_key(&payment.txid) {
                continue;
            }
            let Some(transaction) = &payment.transaction else {
                continue;
            };
            let mut height = self
                .hot
                .read_about(&[payment.txid], |wallet| {
                    wallet.progress(payment.txid, transaction).height
                })
                .await?;
            if height.is_none() {
                match explorer.status(payment.txid).await? {
                    Some(status) => height = status.block_height,
                    None => self.recover(explorer, payment, transaction).await?,
                }
            }
            let Some(height) = height else { continue };
            confirmed.insert(payment.txid, tip.hash);
            if tip.height.saturating_sub(height) >= SETTLED_DEPTH
                && let finality = self.hot.finality_if_supported(explorer).await?
                && finality.is_irreversible(height, tip.height)
            {
                self.hot.store.stop_tracking(payment.id).await?;
            }
        }
        Ok(())
    }

    /// Queues a payment that the network lacks, unless it was replaced.
    async fn recover(
        self,
        explorer: &Explorer,
        payment: &PaymentRow,
        transaction: &Transaction,
    ) -> Result<(), HotError> {
        let winner = self.foreign_conflict(explorer, transaction).await?;
        let mut locked = self.hot.lock_about(&[payment.txid]).await?;
        let current = self.hot.store.find_payment(payment.id).await?;
        if current.is_none_or(|row| row.state != PaymentState::Broadcast) {
            return Ok(());
        }
        let Some(winner) = winner else {
            return self.requeue(&mut locked, transaction).await;
        };
        let conflicts = Conflicts {
            replaced: vec![payment.txid],
            replacing: vec![winner],
            orphaned: Vec::new(),
        };
        let revision = self.hot.store.record_conflicts(&conflicts).await?;
        locked.committed(Some(revision));
        Ok(())
    }
}
