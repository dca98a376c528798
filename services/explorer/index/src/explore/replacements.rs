//! Replacement (RBF) trees.

use std::collections::HashSet;

use synod_primitives::Txid;

use super::{ExploreError, TxView};
use crate::snapshot::Snapshot;

/// Transactions in one list, the newest.
const MAX_REPLACEMENTS: usize = 25;

/// Transactions that left the mempool last, among which replaced ones are looked for, and chains in one list.
const LOOK_BACK: u32 = 100;
const MAX_CHAINS: usize = 25;

impl Snapshot {
    /// Lists the latest replacements, the newest first: transactions that replaced each other, the oldest first.
    /// Also returns whether older ones may be omitted.
    pub async fn latest_replacements(&mut self) -> Result<(Vec<Vec<TxView>>, bool), ExploreError> {
        let (mut chains, mut known) = (Vec::new(), HashSet::new());
        let left = self.reader.last_left(LOOK_BACK + 1).await?;
        let mut is_truncated = left.len() > LOOK_BACK as usize;
        for txid in left.into_iter().take(LOOK_BACK as usize) {
            if known.contains(&txid) {
                continue;
            }
            if chains.len() == MAX_CHAINS {
                return Ok((chains, true));
            }
            let (views, has_older) = self.replacements(txid).await?;
            is_truncated |= has_older;
            known.extend(views.iter().map(|view| view.transaction.txid()));
            if views.len() > 1 {
                chains.push(views);
            }
        }
        Ok((chains, is_truncated))
    }

    /// Lists a transaction with those that it replaced and that replaced it, the oldest first; nothing when it never
    /// had a rival. Also returns whether older ones are omitted.
    pub async fn replacements(&mut self, txid: Txid) -> Result<(Vec<TxView>, bool), ExploreError> {
        let Some(view) = self.any_tx(txid).await? else {
            return Ok((Vec::new(), false));
        };
        let rivals = self.rivals(&view).await?;
        let mut views = Vec::new();
        if rivals.len() > 1 {
            for rival in &rivals[rivals.len().saturating_sub(MAX_REPLACEMENTS)..] {
                views.extend(self.any_tx(rival.txid).await?);
            }
        }
        Ok((views, rivals.len() > MAX_REPLACEMENTS))
    }

    /// Finds a transaction, also one that left the mempool.
    async fn any_tx(&mut self, txid: Txid) -> Result<Option<TxView>, ExploreError> {
        match self.tx(txid).await? {
            Some(view) => Ok(Some(view)),
            None => self.gone_tx(txid, None).await,
        }
    }
}
