//! The timeline in words.

use synod_api::HashHex;
use synod_api::control::NodeState;
use synod_explorer_index::text;

use crate::pages::frame::html::{self, Html};
use crate::state::monitor::{Entry, Event};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::network::progress::ProgressLabel;

pub(super) struct TimelineRow {
    pub(super) when: Html,
    pub(super) class: &'static str,
    pub(super) title: &'static str,
    pub(super) detail: Html,
}

pub(super) fn rows(entries: &[Entry], explorer: &Views, t: &Texts) -> Vec<TimelineRow> {
    let now = explorer.clock.now();
    let has_ballots = explorer
        .network()
        .is_some_and(|network| network.engine == "paxos");
    let mut rows = Vec::new();
    for entry in entries {
        let (class, title, pattern) = wording(&entry.event, has_ballots, t);
        rows.push(TimelineRow {
            when: html::age(entry.time, now, t),
            class,
            title,
            detail: html::sentence(pattern, &values(&entry.event, t)),
        });
    }
    rows
}

/// Returns the color class, the title and the pattern of the explanation.
fn wording(
    event: &Event,
    has_ballots: bool,
    t: &Texts,
) -> (&'static str, &'static str, &'static str) {
    let n = &t.network_page;
    match event {
        Event::Partitioned(_) => ("stale", n.partition, n.partitioned_text),
        Event::Healed => ("ok", n.healed, n.healed_text),
        Event::Service(_, NodeState::Stopped) => ("stale", n.node_stopped, "{nodes}"),
        Event::Service(_, NodeState::Paused) => ("pending", n.node_paused, "{nodes}"),
        Event::Service(_, NodeState::Running) => ("ok", n.started, "{nodes}"),
        Event::Followed(_) => ("quiet", n.explorer_moved, n.view_text),
        Event::Progress(_, progress) => {
            let label = ProgressLabel::new(*progress, t);
            (label.class, label.state, n.progress_text)
        }
        Event::Elected { .. } if has_ballots => ("ok", n.election, n.ballot_text),
        Event::Elected { .. } => ("ok", n.election, n.term_text),
        Event::CompetingTips => ("pending", n.competing_tips, n.competing_text),
        Event::Reorganized { .. } => ("pending", t.reorg, n.reorganized_text),
        Event::Tied(_) => ("pending", n.tied, n.tied_text),
        Event::Converged(_) => ("ok", n.converged, n.converged_text),
        Event::Finalized { .. } => ("ok", n.finality, n.finality_text),
        Event::Reverted => ("quiet", n.snapshot, n.reverted_text),
        Event::DoubleSpent { .. } => ("stale", n.double_spent, n.double_spent_text),
        Event::DoubleSpendFailed(_) => ("ok", n.double_spend_failed, n.double_spend_failed_text),
    }
}

fn values(event: &Event, t: &Texts) -> Vec<(&'static str, Html)> {
    let named = |nodes: &str| ("nodes", html::text(nodes));
    let number = |number: u64| ("number", html::text(&text::grouped(number)));
    let link = |txid: &HashHex| html::link("tx", &txid.to_string());
    match event {
        Event::Healed | Event::CompetingTips | Event::Reverted => Vec::new(),
        Event::Partitioned(sides) => vec![named(&sides.join(" | "))],
        Event::Service(name, _) | Event::Followed(name) => vec![named(name)],
        Event::Progress(nodes, progress) => vec![
            named(nodes.as_deref().unwrap_or(t.network_page.whole_network)),
            ("cause", html::text(&ProgressLabel::new(*progress, t).cause)),
        ],
        Event::Elected { node, term } => vec![named(node), number(*term)],
        Event::Reorganized { nodes, height } => {
            let names: Vec<&str> = nodes.values().map(String::as_str).collect();
            vec![named(&names.join(", ")), number(u64::from(*height))]
        }
        Event::Finalized { nodes, height } => {
            vec![named(nodes), number(u64::from(*height))]
        }
        Event::Tied(height) | Event::Converged(height) => vec![number(u64::from(*height))],
        Event::DoubleSpent { payment, conflict } => {
            vec![("payment", link(payment)), ("conflict", link(conflict))]
        }
        Event::DoubleSpendFailed(payment) => vec![("payment", link(payment))],
    }
}
