//! The history of a wallet's stake, which only the explorer has.

use std::collections::HashMap;

use synod_wallet_core::{
    bitcoin::{Transaction, TxIn, TxOut, Txid},
    stake::{Delegate, StakeKind, StakeProgram},
    wallet::own_scripts,
};

use crate::{
    explorer::{Explorer, ExplorerError},
    history::books::sat,
    hot::{HotError, HotWallet},
};

/// The transactions that pay or spend a wallet's stake.
#[derive(Default)]
pub(super) struct StakeHistory {
    /// `None` if the wallet never had stake.
    owner: Option<[u8; 20]>,
    pub(super) transactions: HashMap<Txid, StakeTransaction>,
}

pub(super) struct StakeTransaction {
    pub(super) transaction: Transaction,
    pub(super) height: Option<u32>,
    pub(super) time: u64,
}

impl StakeHistory {
    /// Follows the stake from script to script, including that of rewards.
    pub(super) async fn find(
        hot: &HotWallet,
        explorer: Option<&Explorer>,
    ) -> Result<Self, HotError> {
        let mut stake = Self::default();
        let Some((owner, mut known)) = hot.stake_scripts().await? else {
            return Ok(stake);
        };
        let explorer = explorer.ok_or(ExplorerError::Offline)?;
        stake.owner = Some(owner.hash());
        let rewards = StakeProgram {
            kind: StakeKind::Unbonding,
            owner: owner.hash(),
            delegate: Delegate::NOBODY,
        };
        known.insert(rewards.script());
        let mut waiting = Vec::from_iter(known.iter().cloned());
        while !waiting.is_empty() {
            let history = explorer.history_of(&std::mem::take(&mut waiting)).await?;
            for (txid, (transaction, height)) in history.0 {
                for script in own_scripts(&transaction, &owner) {
                    if known.insert(script.clone()) {
                        waiting.push(script);
                    }
                }
                let time = match height.and_then(|it| history.1.get(&it)) {
                    Some(time) => Some(*time),
                    None => explorer.status(txid).await?.and_then(|it| it.block_time),
                };
                let time = time.unwrap_or_else(|| hot.now().network);
                stake.transactions.insert(
                    txid,
                    StakeTransaction {
                        transaction,
                        height,
                        time,
                    },
                );
            }
        }
        Ok(stake)
    }

    pub(super) fn is_own(&self, output: &TxOut) -> bool {
        StakeProgram::of_script(&output.script_pubkey)
            .is_some_and(|it| Some(it.owner) == self.owner)
    }

    /// Returns the wallet's stake that an input spends.
    pub(super) fn spent_by(&self, input: &TxIn) -> Option<&TxOut> {
        let coin = input.previous_output;
        let parent = &self.transactions.get(&coin.txid)?.transaction;
        parent
            .output
            .get(coin.vout as usize)
            .filter(|it| self.is_own(it))
    }

    /// Returns what a transaction adds to the stake, in satoshis.
    pub(super) fn change(&self, txid: Txid) -> i64 {
        self.transactions
            .get(&txid)
            .map_or(0, |StakeTransaction { transaction, .. }| {
                let paid = transaction.output.iter().filter(|it| self.is_own(it));
                let spent = transaction.input.iter().filter_map(|it| self.spent_by(it));
                paid.map(sat).sum::<i64>() - spent.map(sat).sum::<i64>()
            })
    }
}
