//! Locked coins. Those of the account are the wallet service's frozen ones.

use bitcoin::{OutPoint, Transaction};
use serde_json::{Value, json};

use super::entry::Entry;
use super::options::outpoint;
use super::{WALLET_ERROR, Wallet, invalid, refusal};
use crate::call::Call;
use crate::error::Result;
use crate::json::Object;

impl Wallet {
    /// Locks or unlocks those of the outputs that the wallet could select.
    async fn set_locked(&mut self, mut coins: Vec<OutPoint>, locked: bool) -> Result<()> {
        coins
            .retain(|coin| self.ledger.own_output(*coin).is_some() && !self.ledger.is_spent(*coin));
        let mut shared = coins.clone();
        shared.retain(|coin| self.is_account_output(*coin));
        self.set_frozen(&shared, locked).await.map_err(refusal)?;
        coins
            .into_iter()
            .try_for_each(|coin| self.ledger.record(Entry::Lock { coin, locked }))
    }

    /// Unfreezes the account's coins whose locks a spend has ended. A coin that was frozen over REST stays frozen.
    pub(super) async fn release_ended_locks(&mut self) -> Result<()> {
        while let Some(&coin) = self.ledger.ended_locks.first() {
            if self.is_account_output(coin) {
                match self.set_frozen(&[coin], false).await {
                    // It was unfrozen before it was spent.
                    Err(error) if error.code() == Some("coin-unknown") => {}
                    result => result?,
                }
                let name = coin.to_string();
                self.shared.locked.retain(|locked| *locked != name);
            }
            self.ledger.record(Entry::Lock {
                coin,
                locked: false,
            })?;
        }
        Ok(())
    }

    pub(super) async fn lock_inputs(&mut self, transaction: &Transaction) -> Result<()> {
        let coins = transaction
            .input
            .iter()
            .map(|input| input.previous_output)
            .collect();
        self.set_locked(coins, true).await
    }
}

pub(super) async fn lockunspent(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let unlocks: bool = call.get("unlock")?;
    let is_persistent = call.get_or("persistent", false)?;
    let (ledger, locked) = (&wallet.ledger, wallet.locked_coins());
    let coins: Vec<OutPoint> = match call.get::<Option<Vec<Object>>>("transactions")? {
        Some(named) => named.iter().map(outpoint).collect::<Result<_>>()?,
        None => locked
            .iter()
            .copied()
            .filter(|coin| unlocks && ledger.output(*coin).is_some())
            .collect(),
    };
    for coin in &coins {
        let reason = if ledger.get(coin.txid).is_none() {
            "unknown transaction"
        } else if ledger.output(*coin).is_none() {
            "vout index out of bounds"
        } else if ledger.is_spent(*coin) {
            "expected unspent output"
        } else if unlocks && !locked.contains(coin) && ledger.own_output(*coin).is_some() {
            "expected locked output"
        } else if !unlocks && locked.contains(coin) && !is_persistent {
            "output already locked"
        } else {
            continue;
        };
        return Err(invalid(format!("Invalid parameter, {reason}")));
    }
    wallet.set_locked(coins.clone(), !unlocks).await?;
    if unlocks && call.get::<Option<Vec<Object>>>("transactions")?.is_some() {
        wallet.sync_account().await?;
        let locked = wallet.locked_coins();
        if let Some(coin) = coins.iter().find(|coin| locked.contains(*coin)) {
            return Err(WALLET_ERROR.error(format!(
                "A PSBT of the wallet service holds {coin}; release it there"
            )));
        }
    }
    Ok(true.into())
}

pub(super) async fn listlockunspent(_: &Call, wallet: &mut Wallet) -> Result<Value> {
    Ok(wallet
        .locked_coins()
        .iter()
        .map(|coin| json!({"txid": coin.txid, "vout": coin.vout}))
        .collect())
}
