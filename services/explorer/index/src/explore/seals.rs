//! The proposers of the latest blocks, read from their coinbases.

use synod_primitives::Transaction;
use synod_seal::{Mode, Seal, find_seal};

use super::ExploreError;
use crate::snapshot::Snapshot;
use crate::store::TxNumber;

impl Snapshot {
    /// Reads the coinbases of the last blocks with their heights, the oldest first, without that of block 0.
    pub async fn coinbases(&mut self, count: u32) -> Result<Vec<(u32, Transaction)>, ExploreError> {
        self.coinbases_up_to(self.tip.height, count).await
    }

    /// The same for the blocks that end at height `last`.
    pub async fn coinbases_up_to(
        &mut self,
        last: u32,
        count: u32,
    ) -> Result<Vec<(u32, Transaction)>, ExploreError> {
        let heights = (last + 1).saturating_sub(count).max(1)..=last;
        let numbers: Vec<TxNumber> = heights.map(|height| TxNumber::new(height, 0)).collect();
        let coinbases = self.reader.raw_transactions(&numbers).await?;
        let decode = |(number, raw): (TxNumber, bytes::Bytes)| {
            Some((number.height(), Transaction::decode(&raw).ok()?))
        };
        Ok(coinbases.into_iter().filter_map(decode).collect())
    }

    /// Reads the seals of the last blocks with their heights, the oldest first; those of the network's own key are left
    /// out, and blocks that are mined have none.
    pub async fn seals(&mut self, count: u32) -> Result<Vec<(u32, Seal)>, ExploreError> {
        let seal = |(height, coinbase): (u32, Transaction)| {
            let seal = find_seal(&coinbase).ok()?;
            (seal.mode != Mode::Bootstrap).then_some((height, seal))
        };
        let coinbases = self.coinbases(count).await?;
        Ok(coinbases.into_iter().filter_map(seal).collect())
    }
}
