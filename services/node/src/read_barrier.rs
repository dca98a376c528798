//! Runs rounds of the engine's read barrier, one at a time, and shares them among concurrent requests.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Result, anyhow};
use synod_engine::{BarrierNonce, Input, Millis};
use synod_primitives::Height;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::chain::ChainHandle;
use crate::clock;

/// The time after which a round's request is repeated, since messages may get lost.
const REPEAT: Duration = Duration::from_millis(200);

/// The rounds of one node, numbered from 1.
#[derive(Default)]
pub(crate) struct ReadBarrier {
    /// The number of the last round that has begun.
    begun: AtomicU64,
    rounds: Mutex<Rounds>,
}

#[derive(Default)]
struct Rounds {
    /// The round in progress. It outlives a request that times out, or else a queue of requests that are about
    /// to time out would never complete one.
    open: Option<BarrierNonce>,
    /// The number of the last completed round, and the height that passed it.
    completed: (u64, Height),
}

impl ReadBarrier {
    /// Waits until readers see every block that was decided before this call; without a quorum, for ever.
    ///
    /// # Errors
    /// The node is stopping, or the system provides no randomness.
    pub(crate) async fn wait(&self, chain: &ChainHandle) -> Result<()> {
        // Correctness: a round that began before this call may miss a block that was decided in between.
        let too_old = self.begun.load(Ordering::SeqCst);
        let mut rounds = self.rounds.lock().await;
        while rounds.completed.0 <= too_old {
            let nonce = match rounds.open {
                Some(nonce) => nonce,
                None => *rounds.open.insert(self.begin()?),
            };
            if let Ok(height) = timeout(REPEAT, request(chain, nonce)).await {
                rounds.completed = (self.begun.load(Ordering::SeqCst), height?);
                rounds.open = None;
            }
        }
        let height = rounds.completed.1;
        drop(rounds);
        // During a bulk import the engine is ahead of what readers see.
        let mut tips = chain.tip_changes();
        while chain.view().height < height {
            tips.changed().await?;
        }
        Ok(())
    }

    fn begin(&self) -> Result<BarrierNonce> {
        let mut nonce = [0; 16];
        getrandom::fill(&mut nonce).map_err(|error| anyhow!("no randomness: {error}"))?;
        self.begun.fetch_add(1, Ordering::SeqCst);
        Ok(BarrierNonce(nonce))
    }
}

/// Queries the members once, and waits until the round is passed.
async fn request(chain: &ChainHandle, nonce: BarrierNonce) -> Result<Height> {
    // A full queue counts as a lost message.
    let _ = chain.post(move |node, _| {
        node.notify_engine(Millis(clock::now_ms()), Input::ReadBarrier(nonce))
    });
    let mut passed = chain.passed_barrier();
    loop {
        let last = *passed.borrow_and_update();
        if let Some((_, height)) = last.filter(|(round, _)| *round == nonce) {
            return Ok(height);
        }
        passed.changed().await?;
    }
}
