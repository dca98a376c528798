//! The transactions of scripts that are not a wallet's addresses: contracts, and keys that are swept.

use std::collections::{BTreeMap, HashSet};

use synod_wallet_core::{
    bitcoin::{OutPoint, ScriptBuf, Transaction, TxOut, Txid},
    wallet::ScriptQuery,
};

use super::{Explorer, ExplorerError};

/// The most transactions that one lookup reads.
const MAX_TRANSACTIONS: usize = 100_000;
/// The most responses that one lookup reads.
const MAX_PAGES: usize = 10_000;

/// Transactions with the heights of their blocks; `None` in the mempool.
#[derive(Debug, Default)]
pub(crate) struct ScriptHistory(
    pub(crate) BTreeMap<Txid, (Transaction, Option<u32>)>,
    /// The times of those blocks by height, where the explorer has sent them.
    pub(crate) BTreeMap<u32, u64>,
);

impl ScriptHistory {
    /// Returns all outputs, whichever script they pay.
    pub(crate) fn outputs(&self) -> impl Iterator<Item = (OutPoint, &TxOut)> {
        self.0.iter().flat_map(|(txid, (transaction, _))| {
            let outputs = (0..).zip(&transaction.output);
            outputs.map(|(vout, output)| (OutPoint::new(*txid, vout), output))
        })
    }

    /// Returns the outputs that none of the transactions spends; only of the scripts that were looked up are they unspent.
    pub(crate) fn unspent(&self) -> impl Iterator<Item = (OutPoint, &TxOut)> {
        let inputs = self.0.values().flat_map(|(it, _)| &it.input);
        let spent: HashSet<OutPoint> = inputs.map(|input| input.previous_output).collect();
        self.outputs()
            .filter(move |(coin, _)| !spent.contains(coin))
    }

    fn insert(&mut self, transaction: Transaction, height: Option<u32>) {
        self.0
            .insert(transaction.compute_txid(), (transaction, height));
    }
}

impl Explorer {
    /// Returns the transactions, confirmed or not, that pay or spend from some scripts.
    pub(crate) async fn history_of(
        &self,
        scripts: &[ScriptBuf],
    ) -> Result<ScriptHistory, ExplorerError> {
        let mut history = ScriptHistory::default();
        let mut query = ScriptQuery {
            scripts: scripts.to_vec(),
            ..ScriptQuery::default()
        };
        for _ in 0..MAX_PAGES {
            let Some((news, _)) = self.script_update(&query).await? else {
                return self.history_by_script(scripts).await;
            };
            if news.common != query.known_blocks.first().copied() {
                // The chain was reorganized, and the response starts from its first block again.
                history.0.clear();
            }
            for (transaction, anchor) in news.confirmed {
                history.insert(transaction, Some(anchor.block_id.height));
                history
                    .1
                    .insert(anchor.block_id.height, anchor.confirmation_time);
            }
            if history.0.len() > MAX_TRANSACTIONS {
                break;
            }
            if news.covered == news.tip {
                for transaction in news.pending.into_iter().filter_map(|(_, raw)| raw) {
                    history.insert(transaction, None);
                }
                return Ok(history);
            }
            query.known_blocks = vec![news.covered];
        }
        let message = format!("more than {MAX_TRANSACTIONS} transactions or {MAX_PAGES} pages");
        Err(ExplorerError::Invalid(message))
    }

    async fn history_by_script(
        &self,
        scripts: &[ScriptBuf],
    ) -> Result<ScriptHistory, ExplorerError> {
        let mut history = ScriptHistory::default();
        for script in scripts {
            let limit = MAX_TRANSACTIONS.saturating_sub(history.0.len());
            for (transaction, height) in self.script_transactions(script, limit).await? {
                history.insert(transaction, height);
            }
        }
        Ok(history)
    }
}
