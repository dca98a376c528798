//! The first part of a rescan: comparing the explorer's history of the synced scripts with the database, one response at a time.
//!
//! If the wallet lacks nothing, an incremental sync with the rescan's gap limit does the rest, and the settled history stays on disk.

use synod_wallet_core::{bdk_wallet::chain::BlockId, bitcoin::ScriptBuf, wallet::ScriptQuery};

use super::Syncer;
use crate::{
    explorer::Explorer,
    hot::{Extent, HotError},
    progress,
};

/// The scripts of one query.
const STEP: usize = 10_000;

impl Syncer<'_> {
    /// Returns whether the wallet has a checkpoint, is on the explorer's chain, and has all that it should up to its synced block.
    pub(super) async fn knows_past(self, explorer: &Explorer) -> Result<bool, HotError> {
        let locked = self.hot.lock_with(Extent::Recent).await?;
        let synced = locked
            .checkpoint_height
            .and_then(|_| locked.wallet().synced_scripts());
        drop(locked);
        let Some((block, scripts)) = synced else {
            return Ok(false);
        };
        let query = ScriptQuery {
            known_blocks: vec![block],
            ..ScriptQuery::default()
        };
        let response = explorer.script_update(&query).await?;
        if response.and_then(|(news, _)| news.common) != Some(block) {
            return Ok(false);
        }
        for (start, part) in (0..).step_by(STEP).zip(scripts.chunks(STEP)) {
            if !self.knows_history(explorer, part, block).await? {
                return Ok(false);
            }
            progress::report(
                "scanning addresses",
                start..start + part.len(),
                scripts.len(),
            );
        }
        Ok(true)
    }

    /// Returns whether the database has each transaction of some scripts in its block, up to the block `last`.
    async fn knows_history(
        self,
        explorer: &Explorer,
        scripts: &[ScriptBuf],
        last: BlockId,
    ) -> Result<bool, HotError> {
        let mut query = ScriptQuery {
            scripts: scripts.to_vec(),
            ..ScriptQuery::default()
        };
        loop {
            let Some((news, _)) = explorer.script_update(&query).await? else {
                return Ok(false);
            };
            let page = query.known_blocks.first();
            // The chain was reorganized since the previous response.
            if page.is_some_and(|it| news.common != Some(*it) || news.covered.height <= it.height) {
                return Ok(false);
            }
            let confirmed = news.confirmed.iter();
            let past = confirmed.filter(|(_, anchor)| anchor.block_id.height <= last.height);
            let past =
                Vec::from_iter(past.map(|(it, anchor)| (it.compute_txid(), anchor.block_id.hash)));
            if !self.hot.store.has_confirmed(&past).await? {
                return Ok(false);
            }
            if news.covered.height >= last.height {
                return Ok(true);
            }
            query.known_blocks = vec![news.covered];
        }
    }
}
