//! The transactions of scripts that are not a wallet's addresses: contracts, and keys that are swept.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashSet},
};

use synod_wallet_core::{
    bitcoin::{Amount, OutPoint, ScriptBuf, Transaction, TxOut, Txid},
    wallet::ScriptQuery,
};

use super::{Explorer, ExplorerError};

/// The most transactions that one lookup reads.
const MAX_TRANSACTIONS: usize = 100_000;
/// The most [`Reward`]s that one lookup reads.
const MAX_REWARDS: usize = 5_000_000;
/// The coinbases that a sweep reads in full: as many as it can spend.
const FULL_COINBASES: usize = 500;
/// The most responses that one lookup reads.
const MAX_PAGES: usize = 10_000;

/// Transactions with the heights of their blocks; `None` in the mempool.
#[derive(Debug, Default)]
pub(crate) struct ScriptHistory(
    pub(crate) BTreeMap<Txid, (Transaction, Option<u32>)>,
    /// The times of those blocks by height, where the explorer has sent them.
    pub(crate) BTreeMap<u32, u64>,
);

/// An output of a coinbase that is not kept: a block producer's key can have millions.
#[derive(Debug)]
pub(crate) struct Reward {
    outpoint: OutPoint,
    pub(crate) output: TxOut,
    height: u32,
}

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
        let spent = self.spent();
        self.outputs()
            .filter(move |(coin, _)| !spent.contains(coin))
    }

    fn spent(&self) -> HashSet<OutPoint> {
        let inputs = self.0.values().flat_map(|(it, _)| &it.input);
        inputs.map(|input| input.previous_output).collect()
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
        Ok(self.read_history(scripts, usize::MAX).await?.0)
    }

    /// Returns the history without most coinbases, and what those pay to the scripts.
    pub(crate) async fn history_and_rewards(
        &self,
        scripts: &[ScriptBuf],
    ) -> Result<(ScriptHistory, Vec<Reward>), ExplorerError> {
        self.read_history(scripts, FULL_COINBASES).await
    }

    /// Adds the coinbases of the largest spendable rewards to a history, and returns the number of unspent ones that it still lacks.
    pub(crate) async fn add_rewards(
        &self,
        history: &mut ScriptHistory,
        rewards: &[Reward],
        is_mature: impl Fn(u32) -> bool,
    ) -> Result<usize, ExplorerError> {
        let spent = history.spent();
        let mut unspent = Vec::from_iter(rewards.iter().filter(|it| !spent.contains(&it.outpoint)));
        unspent.sort_by_key(|it| Reverse((is_mature(it.height), it.output.value)));
        for reward in unspent.iter().take(FULL_COINBASES) {
            let txid = reward.outpoint.txid;
            if is_mature(reward.height)
                && !history.0.contains_key(&txid)
                && let Some(coinbase) = self.transaction(txid).await?
            {
                history.insert(coinbase, Some(reward.height));
            }
        }
        unspent.retain(|it| !history.0.contains_key(&it.outpoint.txid));
        Ok(unspent.len())
    }

    /// Reads a history. Once it has `in_full` transactions, further coinbases become rewards, unless they pay nothing.
    async fn read_history(
        &self,
        scripts: &[ScriptBuf],
        in_full: usize,
    ) -> Result<(ScriptHistory, Vec<Reward>), ExplorerError> {
        let wanted: HashSet<&ScriptBuf> = scripts.iter().collect();
        let (mut history, mut rewards) = (ScriptHistory::default(), Vec::new());
        let mut query = ScriptQuery {
            scripts: scripts.to_vec(),
            ..ScriptQuery::default()
        };
        for _ in 0..MAX_PAGES {
            let Some((news, _)) = self.script_update(&query).await? else {
                return Ok((self.history_by_script(scripts).await?, Vec::new()));
            };
            if news.common != query.known_blocks.first().copied() {
                // The chain was reorganized, and the response starts from its first block again.
                history.0.clear();
                rewards.clear();
            }
            for (transaction, anchor) in news.confirmed {
                let height = anchor.block_id.height;
                if transaction.is_coinbase() && history.0.len() >= in_full {
                    let txid = transaction.compute_txid();
                    let paid = (0..).zip(transaction.output).filter(|(_, it)| {
                        it.value > Amount::ZERO && wanted.contains(&it.script_pubkey)
                    });
                    rewards.extend(paid.map(|(vout, output)| Reward {
                        outpoint: OutPoint::new(txid, vout),
                        output,
                        height,
                    }));
                } else {
                    history.insert(transaction, Some(height));
                    history.1.insert(height, anchor.confirmation_time);
                }
            }
            if history.0.len() > MAX_TRANSACTIONS || rewards.len() > MAX_REWARDS {
                break;
            }
            if news.covered == news.tip {
                for transaction in news.pending.into_iter().filter_map(|(_, raw)| raw) {
                    history.insert(transaction, None);
                }
                return Ok((history, rewards));
            }
            query.known_blocks = vec![news.covered];
        }
        let message = format!(
            "more than {MAX_TRANSACTIONS} transactions, {MAX_REWARDS} rewards or {MAX_PAGES} pages"
        );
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
