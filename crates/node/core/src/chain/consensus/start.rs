//! Starts the consensus engine from stored data.

use std::sync::Arc;

use bytes::Bytes;
use synod_engine::{FinalBlock, Input};
use synod_storage::{Durability, StorageError};

use super::records::EngineRecords;
use crate::chain::Chain;

fn decode_records(bytes: &Bytes) -> Result<EngineRecords, StorageError> {
    EngineRecords::decode(bytes)
        .ok_or_else(|| StorageError::Corrupt("the engine's records".to_owned()))
}

impl Chain {
    /// Reads the last final block from the engine records of a database that is not open as a chain.
    #[must_use]
    pub fn recorded_final_block(records: &Bytes) -> Option<FinalBlock> {
        Some(EngineRecords::decode(records)?.finality?.0)
    }

    /// Stores the voting state from the engine records of the database that this one replaces. The engine reads
    /// it when the chain is opened again.
    ///
    /// # Errors
    /// The records are malformed, or storage failed.
    pub fn import_voting_state(&mut self, records: &Bytes) -> Result<(), StorageError> {
        let consensus = &mut self.consensus;
        let is_voting = |key| consensus.engine.is_voting_record(key);
        consensus
            .records
            .replace(decode_records(records)?, is_voting);
        consensus.has_unwritten_records = true;
        self.commit(Durability::Synced).map(drop)
    }

    /// Stores the final block from the engine records of the database that this one replaces, if it is active and no later
    /// block is final. The blocks alone may not prove it: its votes can be in discarded blocks, or in none. The engine
    /// reads it when the chain is opened again.
    ///
    /// # Errors
    /// The records are malformed, or storage failed.
    pub fn import_finality(&mut self, records: &Bytes) -> Result<(), StorageError> {
        let former = decode_records(records)?;
        if let Some((block, _)) = former.finality
            && self.active_hash(block.height)? == Some(block.hash)
            && !self.is_final_height(block.height.next())
        {
            self.consensus.records.update(former.to_vec());
            self.consensus.records.finality = former.finality;
            self.consensus.has_unwritten_records = true;
            self.commit(Durability::Synced)?;
        }
        Ok(())
    }

    /// Starts the engine with its records and its state at a final block.
    pub(in crate::chain) fn start_engine(
        &mut self,
        records: Option<&Bytes>,
        state: Option<&Bytes>,
    ) -> Result<(), StorageError> {
        if let Some(bytes) = records {
            self.consensus.records = decode_records(bytes)?;
        }
        let mut records = self.consensus.records.to_vec();
        records.extend(self.stored_engine_state(state)?);
        self.notify_engine(Input::Restart { records });
        Ok(())
    }

    /// Notifies a started engine of the blocks that storage has: every stored block and the active
    /// chain above the engine's last connected block.
    pub(in crate::chain) fn replay_to_engine(&mut self) -> Result<(), StorageError> {
        let Some(last_connected) = self.engine().last_connected() else {
            return Ok(());
        };
        for id in self.tree.ids() {
            let record = &self.tree.entry(id).record;
            if record.status.has_block() && record.height > last_connected.height {
                let block = self.block(record.hash)?;
                self.notify_stored(id, &block);
            }
        }
        let mut height = last_connected.height.next();
        while let Some(id) = self.tree.active_at(height) {
            let hash = self.tree.entry(id).record.hash;
            let block = self.block(hash)?;
            let undo = self.storage.undo(hash)?;
            let stake = self.stake_change(&block, &undo, height);
            if let Some(stored) = self.stored_block(id, &block) {
                self.notify_connected(Arc::new(stored), stake);
            }
            height = height.next();
        }
        Ok(())
    }
}
