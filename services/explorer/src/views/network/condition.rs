//! The consensus engine and its health, which every page and `/v1/network/condition` show.

use super::progress::{ProgressLabel, fill, halt_cause};
use crate::state::consensus_health::ConsensusHealth;
use crate::state::monitor::Sample;
use crate::texts::Texts;
use crate::views::Views;

/// Whether blocks arrive and become final, and if not, why.
pub(crate) struct Condition {
    /// Such as "BFT, halted"; `None` until the node has named its engine.
    pub(crate) summary: Option<String>,
    /// `ok`, `quiet`, `pending` or `stale`.
    pub(crate) class: &'static str,
    /// What is wrong, as the followed node sees it.
    pub(crate) notice: Option<String>,
    /// The nodes and the state of each other side of a partition, which continue the notice.
    pub(crate) other_sides: Vec<(String, String)>,
    pub(crate) health: ConsensusHealth,
    pub(crate) is_partitioned: bool,
}

impl Condition {
    pub(crate) fn of(explorer: &Views, t: &Texts) -> Self {
        let (health, sample) = (explorer.consensus_health(), explorer.state.monitor.latest());
        let sample = sample.as_deref();
        let (mut class, mut state, cause) = describe(health, t);
        let partition =
            sample.filter(|sample| sample.is_partitioned() && health.is_about_progress());
        if partition
            .is_some_and(|sample| !sample.sides.iter().all(|side| side.progress.is_stalled()))
        {
            (class, state) = ("pending", t.network_page.partitioned);
        }
        let summary = explorer.network().map(|network| {
            let engine = engine_name(&network.engine).to_owned();
            fill(
                t.health_summary,
                [("engine", engine), ("state", state.to_owned())],
            )
        });
        let notice = match health {
            ConsensusHealth::NodeUnreachable => Some(t.node_unreachable.to_owned()),
            ConsensusHealth::NodePruned => Some(t.node_pruned.to_owned()),
            ConsensusHealth::Indexing => Some(t.indexing.to_owned()),
            _ => summary.clone().zip(cause).map(|(summary, cause)| {
                fill(t.health_notice, [("summary", summary), ("cause", cause)])
            }),
        };
        let mut condition = Self {
            summary: summary.map(|summary| with_view(summary, sample, t)),
            class,
            notice: partition.map(|sample| own_side(sample, t)).or(notice),
            other_sides: partition.map_or_else(Vec::new, |sample| other_sides(sample, t)),
            health,
            is_partitioned: sample.is_some_and(Sample::is_partitioned),
        };
        if explorer
            .state
            .follower
            .progress()
            .borrow()
            .held_at
            .is_some()
        {
            condition.note_node_behind(t);
        }
        condition
    }

    /// Adds to the notice that the index has final blocks which the node lacks.
    fn note_node_behind(&mut self, t: &Texts) {
        let rest = self.notice.take().unwrap_or_default();
        self.notice = Some(format!("{} {rest}", t.node_behind));
        if self.class == "ok" {
            self.class = "pending";
        }
    }

    /// Returns the notice with the other sides.
    pub(crate) fn whole_notice(&self, t: &Texts) -> Option<String> {
        let sides = self.other_sides.iter().cloned();
        Some(sides.fold(self.notice.clone()?, |before, (nodes, state)| {
            let values = [("before", before), ("nodes", nodes), ("state", state)];
            fill(t.network_page.other_side, values)
        }))
    }
}

/// Returns the color class, the state and its cause.
fn describe(health: ConsensusHealth, t: &Texts) -> (&'static str, &'static str, Option<String>) {
    let text = |text: &str| Some(text.to_owned());
    match health {
        ConsensusHealth::Unknown
        | ConsensusHealth::NodeUnreachable
        | ConsensusHealth::NodePruned => ("quiet", t.health_unknown, None),
        ConsensusHealth::Indexing | ConsensusHealth::Syncing => ("quiet", t.health_syncing, None),
        ConsensusHealth::Running => ("ok", t.health_running, None),
        ConsensusHealth::Idle => ("quiet", t.health_idle, None),
        ConsensusHealth::Warning => ("pending", t.health_warning, None),
        ConsensusHealth::SettingsDiffer => ("pending", t.health_warning, text(t.cause_settings)),
        ConsensusHealth::Isolated => ("pending", t.health_isolated, text(t.cause_isolated)),
        ConsensusHealth::FinalityLag => ("pending", t.health_lag, text(t.cause_lag)),
        ConsensusHealth::Halted(halt) => ("stale", t.health_halted, Some(halt_cause(halt, t))),
        ConsensusHealth::NeedsCheckpoint => ("stale", t.health_stopped, text(t.cause_checkpoint)),
        ConsensusHealth::Abandoned => ("stale", t.health_abandoned, text(t.cause_abandoned)),
        ConsensusHealth::Conflict => ("stale", t.health_conflict, text(t.cause_conflict)),
    }
}

/// Names the followed node, unless it is the usual one.
fn with_view(summary: String, sample: Option<&Sample>, t: &Texts) -> String {
    let Some(sample) = sample.filter(|sample| sample.followed > 0) else {
        return summary;
    };
    let node = sample.name(sample.followed).to_owned();
    fill(
        t.network_page.view_of,
        [("summary", summary), ("node", node)],
    )
}

/// Says whose view the pages show, and what its side does.
fn own_side(sample: &Sample, t: &Texts) -> String {
    let label = ProgressLabel::new(sample.side(sample.followed).progress, t);
    let values = [
        ("node", sample.name(sample.followed).to_owned()),
        ("state", label.state.to_owned()),
        ("cause", label.cause),
    ];
    fill(t.network_page.side_notice, values)
}

fn other_sides(sample: &Sample, t: &Texts) -> Vec<(String, String)> {
    let own = sample.side(sample.followed);
    let others = sample.sides.iter().filter(|side| *side != own);
    others
        .map(|side| {
            let state = ProgressLabel::new(side.progress, t).state;
            (side.names.clone(), state.to_lowercase())
        })
        .collect()
}

fn engine_name(engine: &str) -> &str {
    match engine {
        "pow" => "PoW",
        "pos" => "PoS",
        "dpos" => "DPoS",
        "bft" => "BFT",
        "raft" => "Raft",
        "paxos" => "Paxos",
        other => other,
    }
}
