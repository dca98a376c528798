//! Reading coins and the transaction index.

use synod_primitives::{BlockHash, OutPoint, Txid};
use synod_storage::Coin;

use super::Reader;
use crate::changes::TransactionLocation;
use crate::coins::{coin_key, decode_coin_key, decode_coins, location};
use crate::error::StoreError;
use crate::keyed::{COINS, TRANSACTIONS};
use crate::state::ChainState;
use crate::tally::ABOVE_ALL;

impl Reader {
    /// Reads the coins that are found, sorted by outpoint.
    ///
    /// A single corrupt byte can hide a coin. Before a lasting decision that depends on an absence,
    /// such as rejecting a block, use [`Reader::coins_proven`].
    ///
    /// # Errors
    /// The database failed, or a coin is damaged.
    pub async fn coins(&self, outpoints: &[OutPoint]) -> Result<Vec<(OutPoint, Coin)>, StoreError> {
        let keys: Vec<Vec<u8>> = outpoints.iter().map(coin_key).collect();
        decode_coins(&self.look_up(|it| COINS.find(&it.connection, &keys)).await?)
    }

    /// Reads the coins that exist, and proves that the others are absent.
    ///
    /// Costs the reading of 1/4096 of the table for each coin.
    ///
    /// # Errors
    /// The database failed, or coins are damaged or missing.
    pub async fn coins_proven(
        &self,
        outpoints: &[OutPoint],
    ) -> Result<Vec<(OutPoint, Coin)>, StoreError> {
        let keys: Vec<Vec<u8>> = outpoints.iter().map(coin_key).collect();
        let mut snapshot = self.snapshot().await?;
        decode_coins(
            &self
                .damage
                .observe(COINS.find_proven(&mut snapshot, &keys).await)?,
        )
    }

    /// Visits a consistent snapshot of all coins in outpoint order, and returns the block that it
    /// belongs to. The count is checked against the tallies.
    ///
    /// Scans run one at a time. The write-ahead log cannot be reset during one.
    ///
    /// # Errors
    /// The database failed, coins are damaged or missing, or `visit` fails. [`StoreError::Busy`] if the scan follows other
    /// reads that have kept the log growing.
    pub async fn scan_coins(
        &self,
        mut visit: impl FnMut(OutPoint, &[u8]) -> Result<(), StoreError>,
    ) -> Result<Option<BlockHash>, StoreError> {
        let _turn = self.scanning.lock().await;
        let mut snapshot = self.snapshot().await?;
        let state = ChainState::load(&mut snapshot).await?;
        let expected = COINS.tallies(&mut snapshot).await?.total();
        let mut count = 0;
        let scanned = COINS
            .scan(&mut snapshot, &[], &ABOVE_ALL, |key, coin| {
                if self.cutoff.is_active() {
                    let why = "a scan of the coins has kept the write-ahead log from being reset";
                    return Err(StoreError::Busy(why.to_owned()));
                }
                count += 1;
                visit(decode_coin_key(key)?, coin)
            })
            .await;
        self.damage.observe(scanned)?;
        if count != expected {
            let error = StoreError::corrupt("coins", count, "rows are missing or were added");
            return self.damage.observe(Err(error));
        }
        Ok(state.coins_tip)
    }

    /// Locates a transaction of the active chain. The index may lag behind the tip: see
    /// `DatabaseStatus::transactions_tip`.
    ///
    /// # Errors
    /// The database failed, or the row is damaged.
    pub async fn transaction_location(
        &self,
        txid: Txid,
    ) -> Result<Option<TransactionLocation>, StoreError> {
        if let Some(location) = self.recent.location(txid) {
            return Ok(Some(location));
        }
        self.look_up(|it| {
            let found = TRANSACTIONS.find(&it.connection, &[txid.as_bytes().to_vec()])?;
            let value = found.first().map(|(_, value)| value);
            value.map(|value| location(it, txid, value)).transpose()
        })
        .await
    }

    /// Locates a transaction; `None` is proven.
    ///
    /// Costs the reading of 1/4096 of the index.
    ///
    /// # Errors
    /// The database failed, or rows are damaged or missing.
    pub async fn transaction_location_proven(
        &self,
        txid: Txid,
    ) -> Result<Option<TransactionLocation>, StoreError> {
        if let Some(location) = self.recent.location(txid) {
            return Ok(Some(location));
        }
        let mut snapshot = self.snapshot().await?;
        let keys = [txid.as_bytes().to_vec()];
        let found = self
            .damage
            .observe(TRANSACTIONS.find_proven(&mut snapshot, &keys).await)?;
        match found.first() {
            Some((_, value)) => self.look_up(|it| location(it, txid, value)).await.map(Some),
            None => Ok(None),
        }
    }
}
