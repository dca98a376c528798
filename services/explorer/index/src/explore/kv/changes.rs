//! The changes of a store since a position in the chain, for watches.

use std::fmt;
use std::str::FromStr;

use synod_api::records::RecordChanges;
use synod_primitives::BlockHash;
use synod_records::MAX_CHANGES;

use super::versions::{PAGE_BYTES, Version};
use super::{OpenStore, Read, end_of};
use crate::snapshot::Snapshot;
use crate::store::{KeyRange, StoreError, TxNumber};

/// The most stale blocks that are walked back to a fork point; a position deeper in a stale branch counts as unknown.
const MAX_STALE_DEPTH: usize = 10_000;

/// Up to where a watcher has seen the chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WatchPosition {
    /// Nothing yet.
    Start,
    /// A whole block.
    After(BlockHash),
    /// The transactions of a block that precede this position in it.
    Within(BlockHash, u16),
}

impl fmt::Display for WatchPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start => f.write_str("0"),
            Self::After(block) => write!(f, "{block}"),
            Self::Within(block, position) => write!(f, "{block}-{position}"),
        }
    }
}

impl FromStr for WatchPosition {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Ok(match text.split_once('-') {
            None if text == "0" => Self::Start,
            None => Self::After(text.parse().map_err(drop)?),
            Some((block, position)) => Self::Within(
                block.parse().map_err(drop)?,
                position.parse().map_err(drop)?,
            ),
        })
    }
}

impl Snapshot {
    /// Lists the confirmed changes of keys with a prefix after a position; `None` if its block is unknown. The changes of one
    /// transaction are never split.
    ///
    /// # Errors
    /// The database failed.
    pub fn kv_changes<'s>(
        &'s mut self,
        store: &'s str,
        prefix: &'s str,
        after: WatchPosition,
    ) -> Read<'s, Option<RecordChanges>> {
        Box::pin(async move {
            let Some((first, reverted_to)) = self.resume_at(after).await? else {
                return Ok(None);
            };
            let keys = KeyRange::new(prefix, None);
            let mut rows = self
                .reader
                .kv_changes((store, &keys), first, MAX_CHANGES + 1)
                .await?;
            // The transaction of the extra row may be incomplete, and it cannot be the first one.
            let mut rest = rows.get(MAX_CHANGES).map(|it| it.number);
            rows.retain(|it| Some(it.number) != rest);
            let (mut changes, mut bytes, mut last) = (Vec::new(), 0, None);
            for row in rows {
                if last.replace(row.number) != Some(row.number) && bytes > PAGE_BYTES {
                    rest = Some(row.number);
                    break;
                }
                let record = self.record(store, Version::Confirmed(row)).await?;
                bytes += record.value.as_ref().map_or(0, String::len);
                changes.push(record);
            }
            let position = match rest {
                Some(number) => self.position_before(number).await?,
                None => WatchPosition::After(self.tip.hash),
            };
            Ok(Some(RecordChanges {
                reverted_to,
                changes,
                position: position.to_string(),
            }))
        })
    }

    /// Returns the position after the last block that reads of a store include.
    ///
    /// # Errors
    /// The database failed.
    pub fn kv_position<'s>(&'s mut self, store: &'s OpenStore) -> Read<'s, WatchPosition> {
        Box::pin(async move {
            if store.height >= self.tip.height {
                return Ok(WatchPosition::After(self.tip.hash));
            }
            self.reader
                .block_at(store.height)
                .await?
                .map(|block| WatchPosition::After(block.hash))
                .ok_or_else(|| StoreError::bad_row("blocks", "height", store.height))
        })
    }

    async fn position_before(&mut self, number: TxNumber) -> Result<WatchPosition, StoreError> {
        let block = self.reader.block_at(number.height()).await?;
        let found = block.zip(u16::try_from(number.position()).ok());
        let found = found.map(|(block, position)| WatchPosition::Within(block.hash, position));
        found.ok_or_else(|| StoreError::bad_row("kv_versions", "tx_id", number.column()))
    }

    /// Returns the first transaction that a watcher has not seen, and the fork point if its block is stale.
    async fn resume_at(
        &mut self,
        after: WatchPosition,
    ) -> Result<Option<(TxNumber, Option<u32>)>, StoreError> {
        let (mut hash, position) = match after {
            WatchPosition::Start => return Ok(Some((TxNumber::new(0, 0), None))),
            WatchPosition::After(block) => (block, None),
            WatchPosition::Within(block, position) => (block, Some(u32::from(position))),
        };
        for depth in 0..=MAX_STALE_DEPTH {
            let Some(block) = self.reader.block(hash).await? else {
                break;
            };
            if block.stale.is_none() {
                let first = match position.filter(|_| depth == 0) {
                    Some(position) => TxNumber::new(block.height, position),
                    None => end_of(block.height),
                };
                return Ok(Some((first, (depth > 0).then_some(block.height))));
            }
            hash = block.header.previous_block_hash;
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_read_back_and_no_damaged_text_reads_as_the_original() {
        for seed in 0..=u8::MAX {
            let block = BlockHash::from_bytes(synod_primitives::sha256(&[seed]));
            let within = WatchPosition::Within(block, u16::from(seed) * 257);
            for position in [WatchPosition::Start, WatchPosition::After(block), within] {
                let mut text = position.to_string();
                assert_eq!(text.parse(), Ok(position));
                text.insert(
                    usize::from(seed) % text.len(),
                    ['-', 'é', '1'][usize::from(seed % 3)],
                );
                assert_ne!(text.parse(), Ok(position), "{text}");
            }
        }
    }
}
