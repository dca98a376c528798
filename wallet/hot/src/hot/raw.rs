//! Raw transactions: listing them with their conflicts, funding, signing and sending.

use std::cmp::Reverse;

use serde_json::json;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{OutPoint, Transaction, TxIn, Txid, absolute::LockTime},
    keystore::Revealed,
    psbt::Overrides,
    wallet::{BuildError, Funded, RawFunding, RawTransaction, Wallet},
};

use super::{
    HotError, HotWallet, Order,
    amend::{bumped_by, replaced_by},
};
use crate::explorer::Explorer;

/// The most addresses of a keychain that one call reveals.
const MAX_REVEALED: u32 = 1000;

impl Order {
    /// Returns the order that funds a raw transaction, locked to the current height. Only `funding` limits its fee.
    pub fn raw(transaction: Transaction, funding: RawFunding) -> Self {
        let overrides = Overrides {
            high_fee: true,
            ..Overrides::default()
        };
        let request = json!({"raw": transaction.compute_txid()}).to_string();
        Self::new(request, overrides, move |wallet, rejected| {
            let mut transaction = Transaction {
                lock_time: LockTime::from_height(wallet.height()).unwrap_or(LockTime::ZERO),
                ..transaction.clone()
            };
            // A retry spends a coin of the first attempt, so that at most one of them can confirm.
            if let Some(first) = rejected.and_then(|it| it.input.first())
                && transaction.input.is_empty()
                && wallet.has_coin(first.previous_output)
            {
                transaction.input.push(TxIn {
                    previous_output: first.previous_output,
                    sequence: first.sequence,
                    ..TxIn::default()
                });
            }
            wallet.describe_raw(wallet.fund_raw(transaction, &funding)?.transaction)
        })
    }
}

impl HotWallet {
    /// Reads the wallet while no other operation can change it.
    pub async fn read<T>(&self, read: impl FnOnce(&Wallet) -> T) -> Result<T, HotError> {
        Ok(read(&self.lock().await?.state.wallet))
    }

    /// Reveals addresses that were issued elsewhere, and returns how many are revealed now.
    pub async fn reveal_up_to(&self, wanted: Revealed) -> Result<Revealed, HotError> {
        let mut locked = self.lock().await?;
        let known = locked.state.wallet.revealed();
        for (keychain, known, wanted) in [
            (KeychainKind::External, known.external, wanted.external),
            (KeychainKind::Internal, known.internal, wanted.internal),
        ] {
            if wanted > known {
                locked
                    .edit()
                    .reveal_first(keychain, wanted.min(known + MAX_REVEALED));
                self.save(&mut locked).await?;
            }
        }
        Ok(locked.state.wallet.revealed())
    }

    /// Broadcasts a transaction that was built elsewhere, unless another payment has spent one of `coins`.
    pub async fn broadcast_raw(
        &self,
        explorer: &Explorer,
        transaction: &Transaction,
        coins: &[OutPoint],
    ) -> Result<(), HotError> {
        let _turn = self.turn().await?;
        let spent = self
            .read(|wallet| coins.iter().copied().find(|coin| !wallet.has_coin(*coin)))
            .await?;
        if let Some(coin) = spent {
            return Err(BuildError::UnknownCoin(coin).into());
        }
        explorer
            .broadcast(transaction)
            .await
            .map_err(HotError::Explorer)?;
        self.record_broadcast(transaction).await;
        Ok(())
    }

    /// Funds a raw transaction and reserves its change address, but not its coins.
    pub async fn fund_raw(
        &self,
        transaction: Transaction,
        funding: &RawFunding,
    ) -> Result<Funded, HotError> {
        let _turn = self.turn().await?;
        let mut locked = self.lock().await?;
        let funded = locked.state.wallet.fund_raw(transaction, funding)?;
        locked.edit().reveal_outputs(&funded.transaction);
        self.save(&mut locked).await?;
        Ok(funded)
    }

    /// Lists the transactions, newest first. A block's coinbase transaction is newer than the others, and those of one
    /// second keep their order of arrival.
    pub async fn raw_transactions(&self) -> Result<Vec<RawTransaction>, HotError> {
        let all = self.read(|wallet| {
            let txids = wallet.raw_txids();
            txids.filter_map(|it| wallet.raw_transaction(it)).collect()
        });
        let mut all: Vec<RawTransaction> = all.await?;
        let txids = Vec::from_iter(all.iter().map(|known| known.txid));
        let positions = self.positions(&txids).await?;
        all.sort_by_cached_key(|it| {
            let arrival = (it.time, positions.get(&it.txid).copied(), it.txid);
            let is_coinbase = it.transaction.is_coinbase();
            (it.confirmations.abs(), !is_coinbase, Reverse(arrival))
        });
        Ok(all)
    }

    /// Returns the payment whose fee a transaction bumps, and the one that bumps its fee.
    pub async fn bumps(&self, known: &RawTransaction) -> Result<[Option<Txid>; 2], HotError> {
        let mut bumps = Vec::new();
        for (conflict, _) in &known.conflicts {
            let row = self.newest_row(*conflict).await?;
            bumps.extend(row.filter(|row| bumped_by(&row.request) == Some(known.txid)));
        }
        let replaced = self
            .newest_row(known.txid)
            .await?
            .and_then(|row| replaced_by(&row.request));
        Ok([
            replaced,
            bumps.iter().max_by_key(|row| row.id).map(|row| row.txid),
        ])
    }
}
