//! The consensus engine and its health, which every page shows.

use super::html::{self, Html};
use super::texts::Texts;
use crate::consensus_health::{ConsensusHealth, Halt};

/// The badge in the header, and the banner below it.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    /// Such as "BFT, halted"; `None` until the node has named its engine.
    pub(crate) summary: Option<Html>,
    /// The color of both.
    pub(crate) class: &'static str,
    pub(crate) notice: Option<Html>,
    pub(crate) is_halted: bool,
}

impl Status {
    pub(crate) fn new(engine: Option<&str>, health: ConsensusHealth, t: &Texts) -> Self {
        let text = |text| Some(html::text(text));
        let (class, state, cause) = match health {
            ConsensusHealth::Unknown
            | ConsensusHealth::NodeUnreachable
            | ConsensusHealth::NodePruned => ("quiet", t.health_unknown, None),
            ConsensusHealth::Indexing | ConsensusHealth::Syncing => {
                ("quiet", t.health_syncing, None)
            }
            ConsensusHealth::Running => ("ok", t.health_running, None),
            ConsensusHealth::Idle => ("quiet", t.health_idle, None),
            ConsensusHealth::Warning => ("pending", t.health_warning, None),
            ConsensusHealth::Isolated => ("pending", t.health_isolated, text(t.cause_isolated)),
            ConsensusHealth::FinalityLag => ("pending", t.health_lag, text(t.cause_lag)),
            ConsensusHealth::Halted(halt) => ("stale", t.health_halted, Some(halt_cause(halt, t))),
            ConsensusHealth::NeedsCheckpoint => {
                ("stale", t.health_stopped, text(t.cause_checkpoint))
            }
            ConsensusHealth::Abandoned => ("stale", t.health_abandoned, text(t.cause_abandoned)),
            ConsensusHealth::Conflict => ("stale", t.health_conflict, text(t.cause_conflict)),
        };
        let summary = engine.map(|engine| {
            let values = [
                ("engine", html::text(engine_name(engine))),
                ("state", html::text(state)),
            ];
            html::sentence(t.health_summary, &values)
        });
        let notice = match health {
            ConsensusHealth::NodeUnreachable => text(t.node_unreachable),
            ConsensusHealth::NodePruned => text(t.node_pruned),
            ConsensusHealth::Indexing => text(t.indexing),
            _ => summary.clone().zip(cause).map(|(summary, cause)| {
                html::sentence(t.health_notice, &[("summary", summary), ("cause", cause)])
            }),
        };
        Self {
            summary,
            class,
            notice,
            is_halted: health.is_halted(),
        }
    }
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

fn halt_cause(halt: Halt, t: &Texts) -> Html {
    match halt {
        Halt::Miners => html::text(t.cause_miners),
        Halt::Validators => html::text(t.cause_validators),
        Halt::Members => html::text(t.cause_members),
        Halt::NoQuorum {
            reachable,
            members,
            quorum,
        } => {
            let counts = [
                ("reachable", reachable),
                ("members", members),
                ("quorum", quorum),
            ];
            let counts = counts.map(|(name, count)| (name, html::text(&count.to_string())));
            html::sentence(t.cause_no_quorum, &counts)
        }
    }
}
