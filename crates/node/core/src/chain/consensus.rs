//! The chain's consensus engine, with its records and pending outputs.
//!
//! Correctness: the engine's records are written in the same transaction as the blocks that it was
//! notified of. Its outputs are held until [`Consensus::commit`] has written that transaction, and
//! nothing else releases them. So no vote is sent before it is durable.

mod notify;
mod records;
mod stake;
mod start;
mod state;

use bytes::Bytes;
use synod_engine::{Engine, FinalBlock, Input, Millis, Output};
use synod_primitives::Height;
use synod_storage::{Batch, Durability, StorageError};

use self::records::EngineRecords;
pub use self::state::EngineStart;
use super::buffered_storage::BufferedStorage;

/// The maximum number of pending engine outputs.
pub const MAX_WAITING_OUTPUTS: usize = 4096;

/// An engine with what passes between it and the chain.
pub(super) struct Consensus {
    engine: Box<dyn Engine>,
    /// The node's clock as it was with the last call from outside.
    now: Millis,
    /// The engine's pending outputs, oldest first.
    outputs: Vec<Output>,
    /// How many of them precede the last successful commit.
    released: usize,
    records: EngineRecords,
    /// The block whose state storage has, or is about to have.
    state_height: Height,
    /// How many blocks become final before the state is written again.
    state_interval: u32,
    /// The records are not as storage has them.
    has_unwritten_records: bool,
    /// What was written since the last synced commit was promised to be on the disk.
    must_sync: bool,
    /// The engine has requested a new fork choice.
    wants_tip_update: bool,
    /// Blocks that became final since they were last taken.
    finalized: Vec<FinalBlock>,
}

impl Consensus {
    pub(super) fn new(engine: Box<dyn Engine>, state_interval: u32) -> Self {
        Self {
            engine,
            now: Millis::default(),
            outputs: Vec::new(),
            released: 0,
            records: EngineRecords::default(),
            state_height: Height::default(),
            state_interval,
            has_unwritten_records: false,
            must_sync: false,
            wants_tip_update: false,
            finalized: Vec::new(),
        }
    }

    pub(super) fn engine(&self) -> &dyn Engine {
        &*self.engine
    }

    /// Notes the time of a call from outside.
    pub(super) fn set_clock(&mut self, now: Millis) {
        self.now = now;
    }

    /// Passes an input to the engine and queues its outputs. While this node's keys must not sign, signing requests are
    /// dropped.
    fn handle(&mut self, input: Input, may_sign: bool) {
        for output in self.engine.handle(self.now, input) {
            match output {
                Output::Persist { records, barrier } => {
                    self.records.update(records);
                    self.has_unwritten_records = true;
                    self.must_sync |= barrier;
                }
                // The engine has no record of a snapshot's final block, so after a rebuild it can lag behind.
                Output::Final { block, .. }
                    if self
                        .finality()
                        .is_some_and(|(last, _)| block.height < last.height) => {}
                Output::Final { block, proof } => {
                    self.records.finality = Some((block, proof));
                    self.has_unwritten_records = true;
                    self.must_sync = true;
                    self.finalized.push(block);
                }
                Output::Connect(_) | Output::Disconnect(_) => self.wants_tip_update = true,
                Output::BuildBlock(_) | Output::SignVote { .. } if !may_sign => {}
                for_others => self.outputs.push(for_others),
            }
        }
        // The oldest go: what is sent may get lost, and what is late is of no use to a signer.
        let surplus = self.outputs.len().saturating_sub(MAX_WAITING_OUTPUTS);
        self.outputs.drain(..surplus);
        self.released = self.released.saturating_sub(surplus);
    }

    /// Returns, once, whether the engine has requested a new fork choice.
    fn take_tip_update(&mut self) -> bool {
        std::mem::take(&mut self.wants_tip_update)
    }

    /// Writes a batch together with the engine's records, and then releases the pending outputs.
    pub(super) fn commit(
        &mut self,
        storage: &mut BufferedStorage,
        mut batch: Batch,
    ) -> Result<(), StorageError> {
        batch.engine_records = self.has_unwritten_records.then(|| self.records.encode());
        batch.engine_state = self.take_due_state();
        if self.must_sync {
            batch.durability = Durability::Synced;
        }
        // Without content a synced batch still brings deferred ones before it to the disk.
        if !batch.is_empty() || batch.durability == Durability::Synced {
            storage.commit(batch)?;
        }
        (self.has_unwritten_records, self.must_sync) = (false, false);
        self.released = self.outputs.len();
        Ok(())
    }

    /// Takes the outputs that a commit has released, oldest first.
    fn take_outputs(&mut self) -> Vec<Output> {
        let released = std::mem::take(&mut self.released);
        self.outputs.drain(..released).collect()
    }

    fn has_outputs(&self) -> bool {
        self.released > 0
    }

    /// Returns the last final block, and what convinces others of it.
    fn finality(&self) -> Option<&(FinalBlock, Bytes)> {
        self.records.finality.as_ref()
    }
}
