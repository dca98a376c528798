//! Logs and counts the reorganizations of the active chain.

use std::sync::atomic::{AtomicU64, Ordering};

use synod_chainspec::ChainSpec;
use synod_node_core::Event;

use crate::clock;

/// The confirmations at which a deposit is settled under proof of work.
const SETTLED_DEPTH: usize = 6;

/// The reorganizations since the start.
pub(crate) struct Reorganizations {
    /// Whether depth alone settles a deposit. Otherwise finality does, which no reorganization undoes.
    is_mined: bool,
    count: AtomicU64,
    /// When the last one was that can have undone a settled deposit, in Unix seconds; 0 if none.
    last_deep_s: AtomicU64,
}

impl Reorganizations {
    pub(crate) fn new(spec: &ChainSpec) -> Self {
        Self {
            is_mined: !spec.consensus.engine.kind().is_sealed(),
            count: AtomicU64::new(0),
            last_deep_s: AtomicU64::new(0),
        }
    }

    /// Logs and counts an event if it is a reorganization.
    pub(crate) fn observe(&self, event: &Event) {
        let Event::Reorganized {
            fork_height,
            disconnected,
            connected,
        } = event
        else {
            return;
        };
        let (depth, fork_height, connected) = (disconnected.len(), fork_height.0, connected.len());
        let old_tip = disconnected.first().map(tracing::field::display);
        if self.is_mined && depth >= SETTLED_DEPTH {
            let text = "the chain was reorganized deeply, which can undo settled deposits";
            tracing::warn!(depth, fork_height, connected, old_tip, "{text}");
            self.last_deep_s.store(clock::now(), Ordering::Relaxed);
        } else {
            let text = "the chain was reorganized";
            tracing::info!(depth, fork_height, connected, old_tip, "{text}");
        }
        self.count.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    pub(crate) fn last_deep_s(&self) -> u64 {
        self.last_deep_s.load(Ordering::Relaxed)
    }
}
