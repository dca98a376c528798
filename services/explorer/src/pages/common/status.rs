//! The consensus engine and its health, which every page shows.

use super::html::{self, Html};
use crate::state::consensus_health::{ConsensusHealth, Halt};
use crate::state::monitor::{Progress, Quorum, Sample};
use crate::texts::Texts;

/// The badge in the header, and the banner below it.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    /// Such as "BFT, halted"; `None` until the node has named its engine.
    pub(crate) summary: Option<Html>,
    /// The color of both.
    pub(crate) class: &'static str,
    pub(crate) notice: Option<Html>,
    pub(crate) health: ConsensusHealth,
    pub(crate) is_halted: bool,
    pub(crate) is_partitioned: bool,
}

impl Status {
    pub(crate) fn new(
        engine: Option<&str>,
        health: ConsensusHealth,
        sample: Option<&Sample>,
        t: &Texts,
    ) -> Self {
        let text = |text| Some(html::text(text));
        let (mut class, mut state, cause) = describe(health, t);
        let partition =
            sample.filter(|sample| sample.is_partitioned() && health.is_about_progress());
        if partition
            .is_some_and(|sample| !sample.sides.iter().all(|side| side.progress.is_stalled()))
        {
            (class, state) = ("pending", t.network_page.partitioned);
        }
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
            summary: summary.map(|summary| with_view(summary, sample, t)),
            class,
            notice: partition
                .map(|sample| partition_notice(sample, t))
                .or(notice),
            is_partitioned: sample.is_some_and(Sample::is_partitioned),
            health,
            is_halted: health.is_halted(),
        }
    }

    /// Adds to the banner that the pages show final blocks which the node lacks.
    pub(crate) fn note_node_behind(&mut self, t: &Texts) {
        self.notice = Some(html::labeled(
            t.node_behind,
            self.notice.take().unwrap_or_default(),
        ));
        if self.class == "ok" {
            self.class = "pending";
        }
    }
}

/// Returns the color class, the state and its cause.
fn describe(health: ConsensusHealth, t: &Texts) -> (&'static str, &'static str, Option<Html>) {
    let text = |text| Some(html::text(text));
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
fn with_view(summary: Html, sample: Option<&Sample>, t: &Texts) -> Html {
    let Some(sample) = sample.filter(|sample| sample.followed > 0) else {
        return summary;
    };
    let node = html::text(sample.name(sample.followed));
    html::sentence(
        t.network_page.view_of,
        &[("summary", summary), ("node", node)],
    )
}

/// Says whose view the pages show, and what each side does.
fn partition_notice(sample: &Sample, t: &Texts) -> Html {
    let own = sample.side(sample.followed);
    let label = ProgressLabel::new(own.progress, t);
    let values = [
        ("node", html::text(sample.name(sample.followed))),
        ("state", html::text(label.state)),
        ("cause", label.cause),
    ];
    let mut notice = html::sentence(t.network_page.side_notice, &values);
    for side in sample.sides.iter().filter(|side| *side != own) {
        let state = ProgressLabel::new(side.progress, t).state.to_lowercase();
        let values = [
            ("before", notice),
            ("nodes", html::linked("/network", html::text(&side.names))),
            ("state", html::text(&state)),
        ];
        notice = html::sentence(t.network_page.other_side, &values);
    }
    notice
}

/// The progress of a side in words.
pub(crate) struct ProgressLabel {
    pub(crate) class: &'static str,
    pub(crate) state: &'static str,
    pub(crate) cause: Html,
}

impl ProgressLabel {
    pub(crate) fn new(progress: Progress, t: &Texts) -> Self {
        let n = &t.network_page;
        let (class, state, cause) = match progress {
            Progress::Unknown => ("quiet", n.unknown, html::text(n.cause_unknown)),
            Progress::Stalled(halt) => ("stale", n.stalled, halt_cause(halt, t)),
            Progress::Electing => ("pending", n.electing, html::text(n.cause_electing)),
            Progress::Mining { miners, total } => (
                "ok",
                n.producing,
                counted(n.cause_mining, [("count", miners), ("total", total)]),
            ),
            Progress::MiningOnRequest => ("ok", n.on_request, html::text(n.cause_on_request)),
            Progress::Producing(quorum) => ("pending", n.not_finalizing, voting_power(quorum, t)),
            Progress::Finalizing(quorum) => ("ok", n.finalizing, voting_power(quorum, t)),
        };
        Self {
            class,
            state,
            cause,
        }
    }
}

fn voting_power(quorum: Quorum, t: &Texts) -> Html {
    let n = &t.network_page;
    match quorum {
        Quorum::AllValidators => html::text(n.cause_all_validators),
        Quorum::AllVoters { absent } => counted(n.cause_all_voters, [("count", absent)]),
        Quorum::AllSeated { sidelined } => counted(n.cause_all_seated, [("count", sidelined)]),
        Quorum::Stake { permille } => counted(n.cause_stake, [("count", permille as f64 / 10.0)]),
        Quorum::Delegates { online, total } => counted(
            n.cause_delegates,
            [
                ("count", online),
                ("total", total),
                ("quorum", total * 2 / 3 + 1),
            ],
        ),
        Quorum::Members {
            reachable,
            members,
            quorum,
        } => counted(
            t.cause_no_quorum,
            [
                ("reachable", reachable),
                ("members", members),
                ("quorum", quorum),
            ],
        ),
    }
}

fn counted<const N: usize>(pattern: &str, counts: [(&str, impl ToString); N]) -> Html {
    let values = counts.map(|(name, count)| (name, html::text(&count.to_string())));
    html::sentence(pattern, &values)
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
        Halt::NoNode => html::text(t.network_page.cause_no_node),
        Halt::NoMiner => html::text(t.network_page.cause_no_miner),
        Halt::NoValidator => html::text(t.network_page.cause_no_validator),
        Halt::Overdue => html::text(t.network_page.cause_overdue),
        Halt::Miners => html::text(t.cause_miners),
        Halt::Validators => html::text(t.cause_validators),
        Halt::Members => html::text(t.cause_members),
        Halt::NoQuorum {
            reachable,
            members,
            quorum,
        } => voting_power(
            Quorum::Members {
                reachable,
                members,
                quorum,
            },
            t,
        ),
    }
}
