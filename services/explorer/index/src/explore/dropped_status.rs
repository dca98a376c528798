//! The current status of a transaction that a reorganization disconnected.

use synod_primitives::{OutPoint, Transaction, Txid};

use super::{ExploreError, TxStatus};
use crate::snapshot::Snapshot;
use crate::store::Dropped;

/// Where a dropped transaction is now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DroppedTxStatus {
    /// In another block of the active chain.
    Confirmed {
        /// That block's height.
        height: u32,
    },
    /// Back in the mempool.
    Mempool,
    /// Another transaction spends one of its inputs.
    Replaced {
        /// The other transaction.
        by: Txid,
    },
    /// Neither in a block nor in the mempool.
    Gone,
}

impl Snapshot {
    /// Finds out what became of a transaction that a reorganization took off.
    pub async fn dropped_tx_status(
        &mut self,
        dropped: Dropped,
    ) -> Result<DroppedTxStatus, ExploreError> {
        match self.tx_status(dropped.txid).await? {
            Some(TxStatus::Confirmed { number, .. }) => {
                return Ok(DroppedTxStatus::Confirmed {
                    height: number.height(),
                });
            }
            Some(TxStatus::Mempool { .. }) => return Ok(DroppedTxStatus::Mempool),
            Some(TxStatus::Stale | TxStatus::Left { .. }) | None => {}
        }
        let Some(record) = self.reader.block(dropped.block).await? else {
            return Ok(DroppedTxStatus::Gone);
        };
        let transaction = record.stale.and_then(|(_, block)| {
            block
                .transactions()
                .iter()
                .find(|tx| tx.txid() == dropped.txid)
                .cloned()
        });
        let by = match transaction {
            Some(transaction) => self.replaced_by(&transaction).await?,
            None => None,
        };
        Ok(by.map_or(DroppedTxStatus::Gone, |by| DroppedTxStatus::Replaced { by }))
    }

    /// Finds the transaction of the mempool or the active chain that spends an input of another one.
    pub async fn replaced_by(
        &mut self,
        transaction: &Transaction,
    ) -> Result<Option<Txid>, ExploreError> {
        for input in transaction.inputs() {
            if let Some(by) = self.spender_of(input.prevout).await? {
                return Ok(Some(by));
            }
        }
        Ok(None)
    }

    pub(super) async fn spender_of(
        &mut self,
        coin: OutPoint,
    ) -> Result<Option<Txid>, ExploreError> {
        if let Some((by, _)) = self.pool.spender(&coin) {
            return Ok(Some(by));
        }
        let Some(number) = self.reader.number_of(coin.txid).await? else {
            return Ok(None);
        };
        let spenders = self.reader.spenders(&[number]).await?;
        Ok(spenders
            .get(&(number, coin.vout))
            .map(|spender| spender.txid))
    }
}
