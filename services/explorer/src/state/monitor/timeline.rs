//! Faults and their consequences, derived from the differences between samples.

use std::collections::{BTreeMap, VecDeque};
use std::mem::discriminant;

use synod_api::HashHex;
use synod_api::control::NodeState;

use super::progress::Progress;
use super::sample::{NodeSample, Sample};

/// The entries that are kept; the oldest is dropped for a new one.
const MAX_ENTRIES: usize = 50;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Event {
    /// With the names on each side.
    Partitioned(Vec<String>),
    Healed,
    /// A node, miner or validator was stopped, paused or started.
    Service(String, NodeState),
    Followed(String),
    /// The progress of a side has changed; `None` means the whole network.
    Progress(Option<String>, Progress),
    Elected {
        node: String,
        term: u64,
    },
    CompetingTips,
    /// Nodes have left a branch whose tip had this height.
    Reorganized {
        /// Their names by index.
        nodes: BTreeMap<usize, String>,
        height: u32,
    },
    /// After a partition, mined branches of this height have equal work.
    Tied(u32),
    /// All running nodes have the same tip after a partition.
    Converged(u32),
    /// A block that was produced after the last fault or repair is final.
    Finalized {
        nodes: String,
        height: u32,
    },
    Reverted,
    DoubleSpent {
        payment: HashHex,
        conflict: HashHex,
    },
    DoubleSpendFailed(HashHex),
}

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// Unix seconds on the network's clock.
    pub(crate) time: i64,
    pub(crate) event: Event,
}

#[derive(Debug, Default)]
pub(super) struct Timeline {
    entries: VecDeque<Entry>,
    /// The last election that was reported, as [`Sample::leader`] returns it.
    leader: Option<(u64, usize)>,
    /// Competing tips were reported for the current partition.
    has_fork: bool,
    awaits_convergence: bool,
    /// The height of the last tie that was reported since the partition.
    tie: Option<u32>,
    /// The greatest height at the last fault or repair, until a later block is final.
    awaits_finality: Option<u32>,
}

impl Timeline {
    pub(super) fn entries(&self) -> Vec<Entry> {
        self.entries.iter().cloned().collect()
    }

    pub(super) fn push(&mut self, time: i64, mut event: Event) {
        // Nodes may leave the same branch in consecutive samples.
        if let Event::Reorganized { nodes, height } = &mut event
            && let Some(Event::Reorganized {
                nodes: earlier,
                height: earlier_height,
            }) = self.entries.front().map(|entry| &entry.event)
            && height == earlier_height
        {
            nodes.extend(earlier.clone());
            self.entries.pop_front();
        }
        self.entries.push_front(Entry { time, event });
        self.entries.truncate(MAX_ENTRIES);
    }

    /// Adds what happened between two samples, causes before their effects.
    pub(super) fn update(
        &mut self,
        time: i64,
        before: &Sample,
        now: &Sample,
        branches: Vec<Event>,
    ) {
        let mut events = service_changes(before, now);
        let is_rewired =
            (0..before.nodes.len()).any(|node| before.side_index(node) != now.side_index(node));
        if is_rewired {
            self.has_fork = false;
            self.tie = None;
            self.awaits_convergence = !now.is_partitioned();
            events.push(if now.is_partitioned() {
                Event::Partitioned(now.sides.iter().map(|side| side.names.clone()).collect())
            } else {
                Event::Healed
            });
        }
        if !events.is_empty() {
            self.awaits_finality = now
                .nodes
                .iter()
                .filter_map(NodeSample::tip)
                .map(|tip| tip.height)
                .max();
        }
        if before.followed != now.followed {
            events.push(Event::Followed(now.name(now.followed).to_owned()));
        }
        events.extend(self.election(now));
        events.extend(progress_changes(before, now, is_rewired));
        for event in branches {
            if event != Event::CompetingTips || !std::mem::replace(&mut self.has_fork, true) {
                events.push(event);
            }
        }
        events.extend(self.new_tie(now));
        events.extend(self.convergence(now));
        events.extend(self.finality(now));
        for event in events {
            self.push(time, event);
        }
    }

    fn election(&mut self, now: &Sample) -> Option<Event> {
        // A deposed leader that is cut off may still claim its old term.
        let is_new = |claim: &(u64, usize)| {
            self.leader
                .is_none_or(|known| known != *claim && known.0 <= claim.0)
        };
        let (term, node) = now.leader().filter(is_new)?;
        self.leader = Some((term, node));
        Some(Event::Elected {
            node: now.name(node).to_owned(),
            term,
        })
    }

    fn new_tie(&mut self, now: &Sample) -> Option<Event> {
        let mut chains = now.nodes.iter().filter_map(|node| node.chain.as_ref());
        let first = chains.next().filter(|chain| chain.is_mined())?;
        let has_rival = chains
            .clone()
            .any(|chain| chain.best_block_hash != first.best_block_hash);
        let is_level = chains.all(|chain| chain.chainwork == first.chainwork);
        let is_tied = self.awaits_convergence && has_rival && is_level;
        (is_tied && self.tie.replace(first.height) != Some(first.height))
            .then_some(Event::Tied(first.height))
    }

    fn convergence(&mut self, now: &Sample) -> Option<Event> {
        let mut tips = now
            .nodes
            .iter()
            .filter(|node| node.is_running())
            .map(NodeSample::tip);
        let first = tips.next()??;
        let has_converged = tips.all(|tip| tip == Some(first));
        (has_converged && std::mem::take(&mut self.awaits_convergence))
            .then_some(Event::Converged(first.height))
    }

    fn finality(&mut self, now: &Sample) -> Option<Event> {
        let finalizing: Vec<usize> = (0..now.nodes.len())
            .filter(|node| matches!(now.side(*node).progress, Progress::Finalizing(_)))
            .collect();
        let height = now.highest(&finalizing)?.final_height()?;
        self.awaits_finality.take_if(|since| height > *since)?;
        let has_it = |node: &usize| now.nodes[*node].final_height() >= Some(height);
        let nodes: Vec<usize> = finalizing.into_iter().filter(has_it).collect();
        Some(Event::Finalized {
            nodes: now.names(&nodes),
            height,
        })
    }
}

fn service_changes(before: &Sample, now: &Sample) -> Vec<Event> {
    let mut events = Vec::new();
    for (index, node) in now.nodes.iter().enumerate() {
        if before.nodes.get(index).map(|old| old.listed.state) != Some(node.listed.state) {
            events.push(Event::Service(node.listed.name.clone(), node.listed.state));
        }
    }
    for (old, new) in before.producers.iter().zip(&now.producers) {
        if old.is_running != new.is_running {
            let state = if new.is_running {
                NodeState::Running
            } else {
                NodeState::Stopped
            };
            events.push(Event::Service(new.name.clone(), state));
        }
    }
    events
}

fn progress_changes(before: &Sample, now: &Sample, is_rewired: bool) -> Vec<Event> {
    let mut events = Vec::new();
    for side in &now.sides {
        let old = before.side(side.nodes[0]).progress;
        let has_changed = is_rewired || discriminant(&old) != discriminant(&side.progress);
        if has_changed && side.progress != Progress::Unknown {
            let names = now.is_partitioned().then(|| side.names.clone());
            events.push(Event::Progress(names, side.progress));
        }
    }
    events
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_that_leave_one_branch_share_an_entry() {
        let left = |nodes: &[usize], height| Event::Reorganized {
            nodes: nodes.iter().map(|node| (*node, node.to_string())).collect(),
            height,
        };
        let mut timeline = Timeline::default();
        for event in [left(&[2], 7), left(&[0, 1], 7), left(&[0], 9)] {
            timeline.push(0, event);
        }
        let events: Vec<_> = timeline
            .entries()
            .into_iter()
            .map(|entry| entry.event)
            .collect();
        assert_eq!(events, [left(&[0], 9), left(&[0, 1, 2], 7)]);
    }

    #[test]
    fn a_full_timeline_drops_its_oldest_entry() {
        let mut timeline = Timeline::default();
        for time in (0..).take(MAX_ENTRIES + 1) {
            timeline.push(time, Event::Healed);
        }
        let entries = timeline.entries();
        assert_eq!(entries.len(), MAX_ENTRIES);
        assert_eq!(entries[MAX_ENTRIES - 1].time, 1);
    }
}
