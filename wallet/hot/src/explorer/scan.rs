//! Address-by-address syncs, for explorers that offer the Esplora API only.

use std::collections::BTreeMap;

use bdk_esplora::esplora_client::Tx;
use futures_util::future::try_join_all;
use synod_wallet_core::{
    bdk_wallet::{
        KeychainKind, Update,
        chain::{
            BlockId, CheckPoint, ConfirmationBlockTime,
            spk_client::{FullScanRequest, SyncRequest},
        },
    },
    bitcoin::{BlockHash, ScriptBuf},
};

use super::{Explorer, ExplorerError, PARALLEL_REQUESTS};

/// The most transactions of one address.
const MAX_HISTORY: usize = 1_000_000;

/// A scan in progress.
struct Scan<'a> {
    explorer: &'a Explorer,
    /// The explorer's tip when the scan began.
    tip: BlockId,
    started_at: u64,
    update: Update,
}

impl Explorer {
    /// Scans for all transactions of a wallet; stops after `stop_gap` unused addresses beyond the revealed ones.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn full_scan(
        &self,
        mut request: FullScanRequest<KeychainKind>,
        stop_gap: usize,
    ) -> Result<Update, ExplorerError> {
        let mut scan = Scan::begin(self, request.start_time()).await?;
        for keychain in request.keychains() {
            let (revealed, mut gap) = (request.last_revealed(&keychain), 0);
            while gap < stop_gap {
                let (indexes, scripts): (Vec<u32>, Vec<ScriptBuf>) =
                    request.iter_spks(keychain).take(PARALLEL_REQUESTS).unzip();
                if scripts.is_empty() {
                    break;
                }
                let used = scan.fetch(&scripts).await?;
                for (index, is_used) in indexes.into_iter().zip(used) {
                    if is_used {
                        scan.update.last_active_indices.insert(keychain, index);
                    }
                    gap = if is_used || Some(index) <= revealed {
                        0
                    } else {
                        gap + 1
                    };
                }
            }
        }
        let known = request.chain_tip();
        scan.finish(known).await
    }

    /// Fetches the transactions of known addresses.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn sync(
        &self,
        mut request: SyncRequest<(KeychainKind, u32)>,
    ) -> Result<Update, ExplorerError> {
        let scripts: Vec<ScriptBuf> = request
            .iter_spks_with_expected_txids()
            .map(|script| script.spk)
            .collect();
        let (known, started_at) = (request.chain_tip(), request.start_time());
        let mut scan = Scan::begin(self, started_at).await?;
        for scripts in scripts.chunks(PARALLEL_REQUESTS) {
            scan.fetch(scripts).await?;
        }
        scan.finish(known).await
    }

    async fn hash_at(&self, height: u32) -> Result<BlockHash, ExplorerError> {
        self.http
            .get(&format!("/block-height/{height}"))
            .await?
            .parse()
    }
}

impl<'a> Scan<'a> {
    async fn begin(explorer: &'a Explorer, started_at: u64) -> Result<Self, ExplorerError> {
        let height = explorer.height().await?;
        let hash = explorer.hash_at(height).await?;
        Ok(Self {
            explorer,
            tip: BlockId { height, hash },
            started_at,
            update: Update::default(),
        })
    }

    /// Adds the transactions of some scripts, and returns whether each has any.
    async fn fetch(&mut self, scripts: &[ScriptBuf]) -> Result<Vec<bool>, ExplorerError> {
        let explorer = self.explorer;
        let requests = Vec::from_iter(
            scripts
                .iter()
                .map(|script| explorer.script_history(script, MAX_HISTORY)),
        );
        let histories = try_join_all(requests).await?;
        for tx in histories.iter().flatten() {
            self.add(tx);
        }
        Ok(histories
            .iter()
            .map(|history| !history.is_empty())
            .collect())
    }

    fn add(&mut self, tx: &Tx) {
        let (transaction, update) = (tx.to_tx(), &mut self.update.tx_update);
        let txid = transaction.compute_txid();
        match (
            tx.status.block_height,
            tx.status.block_hash,
            tx.status.block_time,
        ) {
            (Some(height), Some(hash), Some(confirmation_time)) if height <= self.tip.height => {
                let anchor = ConfirmationBlockTime {
                    block_id: BlockId { height, hash },
                    confirmation_time,
                };
                update.anchors.insert((anchor, txid));
            }
            // Blocks that arrive during the scan are left to the next one.
            _ if transaction.is_coinbase() => return,
            _ => {
                update.seen_ats.insert((txid, self.started_at));
            }
        }
        for (input, spent) in transaction.input.iter().zip(tx.previous_outputs()) {
            update
                .txouts
                .extend(spent.map(|output| (input.previous_output, output)));
        }
        update.txs.push(transaction.into());
    }

    /// Adds the blocks of the transactions, the tip, and the highest of the wallet's blocks that is still on the chain.
    async fn finish(mut self, mut known: Option<CheckPoint>) -> Result<Update, ExplorerError> {
        let mut blocks = BTreeMap::new();
        for (anchor, _) in &self.update.tx_update.anchors {
            blocks.insert(anchor.block_id.height, anchor.block_id.hash);
        }
        while let Some(block) = known {
            if block.height() <= self.tip.height
                && self.explorer.hash_at(block.height()).await? == block.hash()
            {
                blocks.insert(block.height(), block.hash());
                break;
            }
            known = block.prev();
        }
        if self.explorer.hash_at(self.tip.height).await? != self.tip.hash {
            return Err(ExplorerError::Unreachable {
                url: self.explorer.http.url(),
                reason: "its chain was reorganized during the scan; try again".to_owned(),
                status: None,
            });
        }
        blocks.insert(self.tip.height, self.tip.hash);
        self.update.chain = CheckPoint::from_block_ids(blocks.into_iter().map(BlockId::from)).ok();
        Ok(self.update)
    }
}
