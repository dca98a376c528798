//! How far syncs look past the last address that was issued or paid.
//!
//! A wallet whose keys were created here knows every address that it has issued, so a short lookahead suffices. Any other is a
//! copy, which finds payments only by scanning. The limit of a full scan stays in effect for later syncs.

use std::{collections::BTreeSet, sync::atomic::Ordering, time::Duration};

use serde::Serialize;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    psbt::RECOVERY_GAP,
    wallet::{LOOKAHEAD, Wallet},
};
use tokio::time::timeout;
use utoipa::ToSchema;

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet},
    store::summaries::Summaries,
};

/// The default gap limit with a plain Esplora server, where each address costs a request.
pub const PLAIN_GAP: u32 = 50;
/// How long an export waits to learn which kind of server the explorer is.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// The transactions that are read at a time.
const STEP: usize = 500;

/// Where a scan stopped. Payments to later addresses are not counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[non_exhaustive]
pub struct ScanExtent {
    /// The unused addresses in a row after which it stopped.
    pub gap_limit: u32,
    /// The receiving addresses that it covered, counted from the first.
    pub address_count: u32,
}

/// # Errors
/// When the database or a request to the explorer fails.
impl HotWallet {
    /// Records that the keys are new, so that no other copy has issued addresses.
    pub async fn mark_new_keys(&self) -> Result<(), HotError> {
        self.cancel_recovery().await?;
        self.set_gap_limit(LOOKAHEAD).await
    }

    /// Returns the gap limit of a full scan, which is the given one or else the default, and keeps it for later syncs.
    pub async fn choose_gap_limit(
        &self,
        explorer: &Explorer,
        given: Option<u32>,
    ) -> Result<u32, HotError> {
        if let Some(gap) = given {
            self.set_gap_limit(gap).await?;
            return Ok(gap);
        }
        self.raise_gap_limit().await?;
        self.gap_limit_with(explorer).await
    }

    /// Keeps the gap limit that an imported file asks for, unless the present one is larger. Returns whether ordinary syncs with
    /// an explorer would stop short of it, so that a full scan is needed.
    pub async fn adopt_gap_limit(
        &self,
        gap: u32,
        explorer: Option<&Explorer>,
    ) -> Result<bool, HotError> {
        self.set_gap_limit(gap.max(self.gap_limit())).await?;
        // An import also works without an explorer.
        Ok(match explorer {
            Some(explorer) => self.gap_limit_with(explorer).await.is_ok_and(|it| it < gap),
            None => false,
        })
    }

    /// Returns the gap limit of ordinary syncs with an explorer.
    pub async fn gap_limit_with(&self, explorer: &Explorer) -> Result<u32, HotError> {
        let gap = self.gap_limit();
        if gap <= PLAIN_GAP || explorer.has_batch_sync().await? {
            return Ok(gap);
        }
        Ok(PLAIN_GAP)
    }

    /// Describes the scan that has just ended with a gap limit.
    pub async fn scan_extent(&self, gap_limit: u32) -> Result<ScanExtent, HotError> {
        let revealed = self.read_recent(|it| it.revealed().external).await?;
        Ok(ScanExtent {
            gap_limit,
            address_count: revealed.saturating_add(gap_limit),
        })
    }

    /// Returns the gap limit with which another copy of the wallet finds every issued address; `None` if the default for this
    /// explorer suffices.
    pub async fn gap_limit_for_copies(
        &self,
        explorer: Option<&Explorer>,
    ) -> Result<Option<u32>, HotError> {
        if self.read_recent(|it| it.revealed().external).await? <= PLAIN_GAP {
            return Ok(None);
        }
        let mut default = RECOVERY_GAP;
        // An export also works without an explorer.
        if let Some(explorer) = explorer
            && let Ok(Ok(false)) = timeout(PROBE_TIMEOUT, explorer.has_batch_sync()).await
        {
            default = PLAIN_GAP;
        }
        // Speed: the exact number needs the whole history.
        if self.longest_possible_gap().await? < default as usize {
            return Ok(None);
        }
        let needed = self.read(Wallet::needed_gap_limit).await?;
        Ok((needed > default).then_some(needed))
    }

    /// Returns the wallet's own gap limit if an import or a scan has raised it above that of a new copy.
    pub fn raised_gap_limit(&self) -> Option<u32> {
        Some(self.gap_limit()).filter(|gap| *gap > RECOVERY_GAP)
    }

    /// Returns the most receiving addresses in a row that may lack a confirmed payment: those that are unused, or are paid by a
    /// transaction that is in no block.
    async fn longest_possible_gap(&self) -> Result<usize, HotError> {
        let locked = self.lock_recent().await?;
        let wallet = locked.wallet();
        let mut txids = Vec::from_iter(self.store.unsettled().await?);
        txids.retain(|txid| wallet.may_be_unconfirmed(*txid));
        let excluded = Summaries(&self.store).excluded().await?;
        txids.extend(excluded.iter().map(|it| it.txid));
        let mut indices = BTreeSet::from_iter(wallet.unused_addresses().map(|it| it.index));
        for part in txids.chunks(STEP) {
            let transactions = self.store.find_transactions(part).await?;
            let outputs = transactions.values().flat_map(|it| &it.output);
            let keys = outputs.filter_map(|it| wallet.key_of(&it.script_pubkey));
            let receiving = keys.filter(|(key, _)| key.keychain == KeychainKind::External);
            indices.extend(receiving.map(|(key, _)| key.index));
        }
        let indices = Vec::from_iter(indices);
        let gaps = indices.chunk_by(|index, next| index + 1 == *next);
        Ok(gaps.map(<[u32]>::len).max().unwrap_or(0))
    }

    pub(in crate::hot) fn gap_limit(&self) -> u32 {
        self.gap_limit.load(Ordering::Relaxed)
    }

    /// Raises the gap limit to that of a wallet whose keys were created elsewhere.
    pub(in crate::hot) async fn raise_gap_limit(&self) -> Result<(), HotError> {
        let stored = self.store.gap_limit().await?;
        self.set_gap_limit(stored.max(RECOVERY_GAP)).await
    }

    async fn set_gap_limit(&self, gap: u32) -> Result<(), HotError> {
        let gap = gap.max(LOOKAHEAD);
        if self.store.gap_limit().await? != gap {
            self.store.set_gap_limit(gap).await?;
        }
        self.gap_limit.store(gap, Ordering::Relaxed);
        Ok(())
    }
}
