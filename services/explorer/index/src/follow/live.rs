//! The explorer's own events, for pages and other subscribers.

use serde::Serialize;
use synod_service::EventLog;
use utoipa::ToSchema;

/// Events that a slow listener may lag behind before it gets a `resync` event.
const BACKLOG: usize = 256;

/// A change that pages may need to show.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LiveEvent {
    /// The index has a new tip.
    Tip {
        /// Its height.
        height: u32,
        /// Its hash.
        hash: String,
    },
    /// The active chain was reorganized; sent before the resulting `tip` event.
    Reorg {
        /// The height of the last common block.
        fork_height: u32,
        /// Blocks that left the active chain.
        depth: u32,
    },
    /// Transactions joined or left the mempool.
    Mempool {
        /// Transactions in it.
        count: usize,
        /// Their virtual bytes.
        vsize: u64,
    },
    /// The health of consensus or of the connection to the node, finality or the network's clock has changed.
    Health,
    /// This subscriber missed events and should reload its state.
    Resync,
}

impl LiveEvent {
    /// The name in the stream's `event:` field, which is the JSON's `type`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Tip { .. } => "tip",
            Self::Reorg { .. } => "reorg",
            Self::Mempool { .. } => "mempool",
            Self::Health => "health",
            Self::Resync => "resync",
        }
    }
}

/// Where events are announced.
#[derive(Clone, Debug)]
pub struct Live {
    log: EventLog,
}

impl Default for Live {
    /// Starts without listeners.
    fn default() -> Self {
        Self {
            log: EventLog::new(BACKLOG),
        }
    }
}

impl Live {
    /// Notifies all subscribers.
    pub fn announce(&self, event: LiveEvent) {
        // The only failure is a value that is not JSON, which these are not.
        let _ = self.log.publish("live", event.name(), |_| event);
    }

    /// Returns the log that subscribers read.
    pub fn log(&self) -> &EventLog {
        &self.log
    }
}
