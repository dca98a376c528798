//! The health of consensus, as the followed node sees it. Under `synod up` the state of its side takes precedence.
//!
//! It is polled, because a halted chain emits no events. The node's warnings are classified and never shown verbatim:
//! they are in English only, and some name the addresses of its peers.

use std::time::Duration;

use synod_api::HashHex;
use synod_api::node::{ChainStatus, MemberRole, MemberStatus, WarningCode};
use synod_explorer_index::follow::{LiveEvent, NodeFault};
use tokio::time::{Instant, sleep, timeout};

use super::Explorer;
use super::monitor::Progress;

const POLL: Duration = Duration::from_secs(1);
/// How long to wait for the node's view of members or validators.
pub(crate) const NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// Target intervals without a block after which mining counts as idle or halted. At the expected hash rate, one block in
/// 160,000 takes that long.
const MAX_IDLE_INTERVALS: u64 = 12;

/// What pages report about the chain's progress.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) enum ConsensusHealth {
    /// The last poll failed, or there was none yet.
    #[default]
    Unknown,
    /// The index cannot follow the node.
    NodeUnreachable,
    /// The node has pruned blocks that the index needs.
    NodePruned,
    /// The index is behind the node.
    Indexing,
    /// The node is behind its peers.
    Syncing,
    Running,
    /// No block was mined for a long time, but no transaction has waited that long: miners may work on demand.
    Idle,
    /// The node has a warning that no other variant describes.
    Warning,
    /// The node's peers relay or seal by other settings, so a payment in its mempool may stay there.
    SettingsDiffer,
    /// The node has lost all its peers.
    Isolated,
    /// Blocks arrive but do not become final.
    FinalityLag,
    Halted(Halt),
    /// The node's last final block is too old to sync from.
    NeedsCheckpoint,
    /// The node lacks a recovery that its peers have.
    Abandoned,
    /// Two blocks are final at one height.
    Conflict,
}

/// Why no blocks arrive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Halt {
    Miners,
    Validators,
    /// A block of a permissioned network is overdue, and the cause is unknown.
    Members,
    NoNode,
    NoMiner,
    NoValidator,
    /// A quorum is connected, and still no block arrives.
    Overdue,
    NoQuorum {
        reachable: usize,
        members: usize,
        quorum: usize,
    },
}

impl ConsensusHealth {
    /// Returns whether it only describes the flow of blocks, which the state of a side explains better.
    pub(crate) fn is_about_progress(self) -> bool {
        matches!(
            self,
            Self::Running
                | Self::Idle
                | Self::Warning
                | Self::SettingsDiffer
                | Self::Isolated
                | Self::FinalityLag
                | Self::Halted(_)
        )
    }

    fn with_progress(self, progress: Progress) -> Self {
        match progress {
            _ if !self.is_about_progress() => self,
            Progress::Stalled(halt) => Self::Halted(halt),
            Progress::Producing(_) => Self::FinalityLag,
            // The followed node cannot know that blocks are mined only on request.
            Progress::MiningOnRequest if self.is_halted() => Self::Idle,
            // The poll is older than the sample, or was of another node.
            Progress::Finalizing(_) if self.is_halted() => Self::Running,
            _ => self,
        }
    }

    /// Returns whether pages must not promise a next block.
    pub(crate) fn is_halted(self) -> bool {
        matches!(
            self,
            Self::Halted(_) | Self::NeedsCheckpoint | Self::Abandoned | Self::Conflict
        )
    }
}

impl Explorer {
    /// Returns the health as of the last poll, unless the index does not follow the node.
    pub(crate) fn consensus_health(&self) -> ConsensusHealth {
        let progress = *self.follower.progress().borrow();
        if progress.fault == Some(NodeFault::Pruned) {
            ConsensusHealth::NodePruned
        } else if !progress.is_connected {
            ConsensusHealth::NodeUnreachable
        } else if !progress.has_caught_up || progress.lag.is_some() {
            ConsensusHealth::Indexing
        } else {
            let polled = *self.polled_health.borrow();
            self.monitor.latest().map_or(polled, |sample| {
                polled.with_progress(sample.side(sample.followed).progress)
            })
        }
    }
}

/// How long the node has been without a block, by this process's clock: block timestamps may be far from it.
struct Pace {
    tip: Option<HashHex>,
    tip_since: Instant,
    /// When the tip last changed or the mempool was last empty.
    waiting_since: Instant,
}

impl Pace {
    fn new() -> Self {
        Self {
            tip: None,
            tip_since: Instant::now(),
            waiting_since: Instant::now(),
        }
    }

    fn update(&mut self, status: &ChainStatus) {
        if self.tip != Some(status.best_block_hash) {
            *self = Self::new();
            self.tip = Some(status.best_block_hash);
        } else if status.mempool_count == 0 {
            self.waiting_since = Instant::now();
        }
    }
}

/// Polls the node until shutdown, and notifies open pages of each change.
pub(crate) async fn watch(explorer: Explorer) {
    let watching = async {
        let mut announced = explorer.consensus_health();
        let mut pace = Pace::new();
        let mut announced_sides = None;
        loop {
            let mut polled = ConsensusHealth::Unknown;
            if let Some(chain) = explorer.node.chain_or_timeout().await {
                pace.update(&chain.status);
                polled = classify(&explorer, &chain.status, &pace).await;
            }
            let has_changed = explorer.polled_health.send_replace(polled) != polled;
            let sides = explorer
                .sample_network()
                .await
                .map(|sample| (sample.followed, sample.sides.clone()));
            let has_changed = has_changed || sides != announced_sides;
            announced_sides = sides;
            let health = explorer.consensus_health();
            if std::mem::replace(&mut announced, health) != health || has_changed {
                explorer.live.announce(LiveEvent::Health);
            }
            sleep(POLL).await;
        }
    };
    tokio::select! {
        () = explorer.shutdown.stopping() => {}
        () = watching => {}
    }
}

/// Classifies the most severe of a node's warnings about its progress.
pub(crate) fn reported_health(status: &ChainStatus) -> Option<ConsensusHealth> {
    let halt = if status.is_mined() {
        Halt::Miners
    } else if status.stake.is_some() {
        Halt::Validators
    } else {
        Halt::Members
    };
    let by_severity = [
        (WarningCode::Conflict, ConsensusHealth::Conflict),
        (WarningCode::MissingRecovery, ConsensusHealth::Abandoned),
        (WarningCode::Halted, ConsensusHealth::Halted(halt)),
        (WarningCode::FinalityLag, ConsensusHealth::FinalityLag),
        (WarningCode::Isolated, ConsensusHealth::Isolated),
    ];
    let found = by_severity.into_iter().find(|(code, _)| has(status, *code));
    found.map(|(_, health)| health)
}

fn has(status: &ChainStatus, code: WarningCode) -> bool {
    status
        .coded_warnings
        .iter()
        .any(|warning| warning.code == code)
}

async fn classify(explorer: &Explorer, status: &ChainStatus, pace: &Pace) -> ConsensusHealth {
    // A node reports no halt under proof of work. Without retargeting, blocks are mined on demand.
    let spacing_s = explorer.retarget().map(|it| u64::from(it.spacing_s));
    let is_long_ago =
        |at: Instant| spacing_s.is_some_and(|it| at.elapsed().as_secs() > it * MAX_IDLE_INTERVALS);
    match reported_health(status) {
        Some(ConsensusHealth::Halted(Halt::Members)) => {
            ConsensusHealth::Halted(missing_quorum(explorer).await.unwrap_or(Halt::Members))
        }
        Some(health) => health,
        None if status.needs_trust.is_some() => ConsensusHealth::NeedsCheckpoint,
        None if status.initial_sync => ConsensusHealth::Syncing,
        None if is_long_ago(pace.waiting_since) => ConsensusHealth::Halted(Halt::Miners),
        None if has(status, WarningCode::SettingMismatch) => ConsensusHealth::SettingsDiffer,
        None if !status.warnings.is_empty() => ConsensusHealth::Warning,
        None if is_long_ago(pace.tip_since) => ConsensusHealth::Idle,
        None => ConsensusHealth::Running,
    }
}

/// Counts the reachable members if they are too few.
async fn missing_quorum(explorer: &Explorer) -> Option<Halt> {
    let status = timeout(NODE_TIMEOUT, explorer.node.members()).await;
    let status = status.ok()?.ok()?;
    let (reachable, quorum) = (reachable_members(&status)?, status.quorum as usize);
    (reachable < quorum).then_some(Halt::NoQuorum {
        reachable,
        members: status.members.len(),
        quorum,
    })
}

/// Counts the members that the node reaches; `None` unless it is one, since only members receive their messages.
pub(crate) fn reachable_members(status: &MemberStatus) -> Option<usize> {
    let members = status.members.iter();
    let is_member = members.clone().any(|it| it.is_self);
    is_member.then(|| members.filter(|it| it.role != MemberRole::Silent).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_that_is_mined_on_request_is_idle_and_not_halted() {
        let on_request = |health: ConsensusHealth| health.with_progress(Progress::MiningOnRequest);
        // The explorer's own timer gives the first, and the node's warning the second.
        for halt in [Halt::Miners, Halt::Validators] {
            assert_eq!(
                on_request(ConsensusHealth::Halted(halt)),
                ConsensusHealth::Idle
            );
        }
        for health in [ConsensusHealth::Running, ConsensusHealth::Abandoned] {
            assert_eq!(on_request(health), health);
        }
    }
}
