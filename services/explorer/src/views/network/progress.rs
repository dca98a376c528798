//! The progress of a side of the network, in words.

use crate::state::consensus_health::Halt;
use crate::state::monitor::{Progress, Quorum};
use crate::texts::Texts;

/// The progress of a side in words.
pub(crate) struct ProgressLabel {
    pub(crate) class: &'static str,
    pub(crate) state: &'static str,
    pub(crate) cause: String,
}

impl ProgressLabel {
    pub(crate) fn new(progress: Progress, t: &Texts) -> Self {
        let n = &t.network_page;
        let (class, state, cause) = match progress {
            Progress::Unknown => ("quiet", n.unknown, n.cause_unknown.to_owned()),
            Progress::Stalled(halt) => ("stale", n.stalled, halt_cause(halt, t)),
            Progress::Electing => ("pending", n.electing, n.cause_electing.to_owned()),
            Progress::Mining { miners, total } => (
                "ok",
                n.producing,
                counted(n.cause_mining, [("count", miners), ("total", total)]),
            ),
            Progress::MiningOnRequest => ("ok", n.on_request, n.cause_on_request.to_owned()),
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

fn voting_power(quorum: Quorum, t: &Texts) -> String {
    let n = &t.network_page;
    match quorum {
        Quorum::AllValidators => n.cause_all_validators.to_owned(),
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

fn counted<const N: usize>(pattern: &str, counts: [(&str, impl ToString); N]) -> String {
    fill(
        pattern,
        counts.map(|(name, count)| (name, count.to_string())),
    )
}

pub(super) fn halt_cause(halt: Halt, t: &Texts) -> String {
    match halt {
        Halt::NoNode => t.network_page.cause_no_node.to_owned(),
        Halt::NoMiner => t.network_page.cause_no_miner.to_owned(),
        Halt::NoValidator => t.network_page.cause_no_validator.to_owned(),
        Halt::Overdue => t.network_page.cause_overdue.to_owned(),
        Halt::Miners => t.cause_miners.to_owned(),
        Halt::Validators => t.cause_validators.to_owned(),
        Halt::Members => t.cause_members.to_owned(),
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

/// Replaces each `{name}` of a pattern.
pub(super) fn fill<const N: usize>(pattern: &str, values: [(&str, String); N]) -> String {
    let values = values.into_iter();
    values.fold(pattern.to_owned(), |text, (name, value)| {
        text.replace(&format!("{{{name}}}"), &value)
    })
}
