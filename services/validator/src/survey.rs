//! Compares the nodes with each other. A node that is cut off from the network still responds and offers duties.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use synod_api::{HashHex, NodeClient};
use tokio::time::{sleep, timeout};

use crate::state::State;

/// The time between two surveys, and the timeout of one.
const INTERVAL: Duration = Duration::from_secs(2);

/// Why other nodes are preferred to one that responds; the lesser defect first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub(crate) enum Defect {
    #[error("it has no peers")]
    NoPeers,
    #[error("its chain is behind that of another node")]
    Behind,
}

/// What a node has reported.
#[derive(Clone, Copy)]
struct Sample {
    /// The heights of its final block and of its tip.
    position: (u32, u32),
    has_peers: bool,
}

/// Keeps the nodes' defects in the state up to date.
pub(crate) async fn run(
    nodes: &[NodeClient],
    first_node_only: &AtomicBool,
    state: &State,
) -> Infallible {
    let chain_id = state.status().chain_id;
    let mut previous = Vec::new();
    loop {
        sleep(INTERVAL).await;
        let current = if nodes.len() < 2 || first_node_only.load(Ordering::Relaxed) {
            Vec::new()
        } else {
            join_all(nodes.iter().map(|node| sample(node, chain_id))).await
        };
        state.progress().defects = defects(&previous, &current);
        previous = current;
    }
}

async fn sample(node: &NodeClient, chain_id: HashHex) -> Option<Sample> {
    let chain = timeout(INTERVAL, node.chain()).await.ok()?.ok()?;
    (chain.chain_id == chain_id && !chain.initial_sync).then_some(Sample {
        position: (
            chain.finalized.map_or(0, |block| block.height),
            chain.height,
        ),
        has_peers: chain.peer_count > 0,
    })
}

/// Compares each node with what another has had in both surveys, so that a block in transit is no defect.
fn defects(previous: &[Option<Sample>], current: &[Option<Sample>]) -> Vec<Option<Defect>> {
    let pairs = || {
        previous
            .iter()
            .zip(current)
            .filter_map(|(then, now)| then.zip(*now))
    };
    let best = pairs()
        .map(|(then, now)| then.position.min(now.position))
        .max();
    let is_any_connected = pairs().any(|(then, now)| then.has_peers && now.has_peers);
    let defect = |sample: Sample| {
        if Some(sample.position) < best {
            Some(Defect::Behind)
        } else {
            (is_any_connected && !sample.has_peers).then_some(Defect::NoPeers)
        }
    };
    current
        .iter()
        .map(|sample| sample.and_then(defect))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn survey(positions: [(u32, u32); 2]) -> [Option<Sample>; 2] {
        positions.map(|position| {
            Some(Sample {
                position,
                has_peers: true,
            })
        })
    }

    #[test]
    fn a_block_in_transit_or_a_shared_rollback_does_not_mark_a_node_unhealthy() {
        let previous = survey([(5, 9), (5, 10)]);
        assert_eq!(
            defects(&previous, &survey([(5, 10), (8, 11)])),
            [None, None]
        );
        assert_eq!(defects(&previous, &survey([(5, 7), (5, 7)])), [None, None]);
    }

    #[test]
    fn nodes_are_ranked_by_finalized_height_before_tip_height() {
        let samples = survey([(5, 30), (8, 12)]);
        assert_eq!(defects(&samples, &samples), [Some(Defect::Behind), None]);
    }

    #[test]
    fn a_node_needs_peers_only_if_another_has_some() {
        let [connected, _] = survey([(5, 9); 2]);
        let alone = connected.map(|sample| Sample {
            has_peers: false,
            ..sample
        });
        assert_eq!(defects(&[alone; 2], &[alone; 2]), [None, None]);
        assert_eq!(
            defects(&[connected; 2], &[alone, connected]),
            [Some(Defect::NoPeers), None]
        );
    }
}
