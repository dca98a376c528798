//! An in-process handle through which `synod up` accesses the miner. It stays valid when the miner
//! is restarted for a snapshot.

use std::sync::{Arc, Weak};

use synod_api::Payout;
use synod_api::miner::{MinedBlock, MinerStatus};
use tokio::sync::watch;

use crate::metrics::MinerMetrics;
use crate::state::State;

/// Access to the current run of a miner in this process. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct MinerHandle(watch::Sender<Weak<Run>>);

/// The state and metrics of one run of the miner.
pub(crate) struct Run {
    state: State,
    metrics: MinerMetrics,
}

impl MinerHandle {
    /// Gives the handle access to a run, until the result is dropped.
    pub(crate) fn attach(&self, state: State, metrics: MinerMetrics) -> Arc<Run> {
        let run = Arc::new(Run { state, metrics });
        self.0.send_replace(Arc::downgrade(&run));
        run
    }

    /// Returns the response of `GET /v1/status`, if the service runs.
    #[must_use]
    pub fn status(&self) -> Option<MinerStatus> {
        let run = self.0.borrow().upgrade()?;
        Some(run.state.status())
    }

    /// Returns the addresses that blocks pay, if the service runs.
    #[must_use]
    pub fn payout(&self) -> Option<Payout> {
        let run = self.0.borrow().upgrade()?;
        let controls = run.state.controls.borrow();
        Some(controls.payout.clone())
    }

    /// Adds blocks that the node mined on this miner's behalf to the miner's statistics, and logs the last one.
    pub fn count_found(&self, blocks: u32, last: MinedBlock) {
        let Some(run) = self.0.borrow().upgrade() else {
            return;
        };
        tracing::info!(height = last.height, hash = %last.hash, blocks, "the node has mined for this miner");
        for _ in 0..blocks {
            run.metrics.count("found");
        }
        let mut progress = run.state.progress();
        progress.found += u64::from(blocks);
        progress.last_block = Some(last);
    }
}
