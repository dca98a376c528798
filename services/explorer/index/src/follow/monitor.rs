//! Compares the served height with the node's, and follows the node's clock.
//!
//! It is a task of its own, so that it notices a follower that hangs.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::handle::{Lag, Shared};
use super::live::{Live, LiveEvent};
use crate::clock::Clock;
use crate::node::Node;
use crate::snapshot::Snapshots;

const POLL: Duration = Duration::from_secs(1);
/// The consecutive polls in which a block may be missing, or the node silent, before that is reported.
const WINDOW: usize = 6;

pub(super) async fn run(
    node: Node,
    snapshots: Snapshots,
    shared: Arc<Shared>,
    clock: Clock,
    live: Live,
) {
    let mut heights = VecDeque::from([Some(0); WINDOW]);
    let mut announced = clock.setting();
    let mut polls_behind = 0;
    loop {
        let served = snapshots.pool().tip.map_or(0, |tip| tip.height);
        tokio::time::sleep(POLL).await;
        heights.pop_front();
        heights.push_back(node.chain_or_timeout().await.map(|chain| chain.tip.height));
        if heights.iter().all(Option::is_none) {
            shared.report_unreachable();
            continue;
        }
        let lag = lag(snapshots.pool().tip.map_or(0, |tip| tip.height), &heights);
        let is_held = shared.progress.borrow().held_at.is_some();
        let lag = lag.filter(|_| !is_held);
        let is_behind = is_held || heights[WINDOW - 1].is_some_and(|height| height < served);
        polls_behind = if is_behind { polls_behind + 1 } else { 0 };
        shared.progress.send_if_modified(|progress| {
            let before = *progress;
            (progress.lag, progress.is_node_behind) = (lag, polls_behind >= WINDOW);
            *progress != before
        });
        if lag.is_some() {
            // The event stream may have stalled.
            shared.recheck.notify_one();
        }
        clock.sync(&node).await;
        if clock.setting() != announced {
            announced = clock.setting();
            live.announce(LiveEvent::Health);
        }
    }
}

/// Reports a lag if the node has been above the served height for the whole window.
fn lag(served: u32, heights: &VecDeque<Option<u32>>) -> Option<Lag> {
    let node = *heights.iter().flatten().next_back()?;
    let mut known = heights.iter().flatten();
    known
        .all(|height| *height > served)
        .then_some(Lag { served, node })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_is_reported_only_if_a_block_is_missing_for_the_whole_window() {
        let heights = VecDeque::from([Some(5), Some(6), Some(9), None]);
        assert_eq!(lag(4, &heights), Some(Lag { served: 4, node: 9 }));
        assert_eq!(lag(5, &heights), None);
        assert_eq!(lag(20, &heights), None);
    }
}
