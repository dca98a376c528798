//! Keeping the engine's state at a final block, so that a start replays only the blocks above it.
//!
//! Stored as one value: the block's height in 4 bytes, little-endian, its hash, and the engine's
//! own bytes. It is derived: without it, or with one that cannot be used, the engine is given
//! the whole active chain again.

use bytes::Bytes;
use synod_engine::{FinalBlock, Record, STATE_RECORD};
use synod_primitives::{BlockHash, Height, Reader};
use synod_storage::StorageError;

use super::Consensus;
use super::records::EngineRecords;
use crate::chain::Chain;

/// What a new node needs for its engine to start at a final block, without the blocks up to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EngineStart {
    /// The block; a node that starts from it trusts it without validation.
    pub block: FinalBlock,
    /// The engine's state at it.
    pub state: Bytes,
}

impl EngineStart {
    /// Returns what the first [`Batch`](crate::Batch) of a new store has as `engine_records` and
    /// as `engine_state`.
    #[must_use]
    pub fn to_stored(&self) -> (Bytes, Bytes) {
        let mut records = EngineRecords::default();
        records.finality = Some((self.block, Bytes::new()));
        (records.encode(), encode(&self.block, &self.state))
    }
}

fn encode(block: &FinalBlock, state: &[u8]) -> Bytes {
    let mut out = Vec::with_capacity(36 + state.len());
    out.extend_from_slice(&block.height.0.to_le_bytes());
    out.extend_from_slice(block.hash.as_bytes());
    out.extend_from_slice(state);
    out.into()
}

fn decode(bytes: &Bytes) -> Option<(FinalBlock, Bytes)> {
    let mut reader = Reader::new(bytes);
    let block = FinalBlock {
        height: Height(reader.read_u32().ok()?),
        hash: BlockHash::from_bytes(reader.read_array().ok()?),
    };
    let state = reader.read_bytes(reader.remaining()).ok()?;
    Some((block, state))
}

impl Consensus {
    /// Returns the state to commit, once finality has advanced by `state_interval` blocks.
    pub(super) fn take_due_state(&mut self) -> Option<Bytes> {
        let last = self.finality()?.0.height;
        let is_due = last.0 >= self.state_height.0.saturating_add(self.state_interval);
        if is_due { self.take_state() } else { None }
    }

    /// Takes the state for a commit, if it is newer than the last.
    pub(in crate::chain) fn take_state(&mut self) -> Option<Bytes> {
        let last = self.finality()?.0.height;
        if last <= self.state_height {
            return None;
        }
        let (block, state) = self.engine.state_at_final()?;
        self.state_height = block.height;
        Some(encode(&block, &state))
    }

    /// Returns the lowest height that a restart replays to the engine; `None` if the engine needs no replay.
    pub(in crate::chain) fn needs_blocks_from(&self) -> Option<Height> {
        self.engine.last_connected()?;
        Some(self.state_height.next())
    }
}

impl Chain {
    /// Returns the stored engine state as a restart record, if its block is on the active chain.
    pub(super) fn stored_engine_state(
        &mut self,
        stored: Option<&Bytes>,
    ) -> Result<Option<Record>, StorageError> {
        let Some((block, value)) = stored.and_then(decode) else {
            return Ok(None);
        };
        if self.active_hash(block.height)? != Some(block.hash) {
            return Ok(None);
        }
        self.consensus.state_height = block.height;
        Ok(Some(Record {
            key: STATE_RECORD,
            value,
        }))
    }

    /// Returns what a new node needs to start at the last final block; `None` before there is one, or
    /// where nothing ever is final.
    #[must_use]
    pub fn engine_start(&self) -> Option<EngineStart> {
        let (block, state) = self.engine().state_at_final()?;
        Some(EngineStart { block, state })
    }
}
