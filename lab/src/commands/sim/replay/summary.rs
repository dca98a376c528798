//! The summary of a replayed run: its figures, why payments still wait, and what became of members and stake.

use serde_json::json;
use synod_engine::ValidatorStatus;

use crate::commands::Output;
use crate::{Case, Network, Report, Step};

/// The most violations that are shown.
const MAX_VIOLATIONS: usize = 10;

pub(super) fn summarize(case: &Case, network: &Network, timeline: &str, report: &Report) -> Output {
    let paid = report.payments.iter().filter(|it| it.final_at.is_some());
    let paid = paid.count();
    let mut text = format!(
        "{case}\n\n{timeline}\n{paid} of {} payments are final; {} blocks, {} messages; digest {}",
        report.payments.len(),
        report.active,
        report.traffic.votes + report.traffic.blocks,
        report.digest,
    );
    let mut notes = waiting(network, report, |at| {
        network.node(at).and_then(|_| network.obstacle(at))
    });
    for note in &notes {
        text += &format!("\n{note}");
    }
    let mut details = waiting(network, report, |at| {
        let is_down = network.node(at).is_none();
        is_down.then(|| format!("node {at} went down before it saw them final"))
    });
    details.extend(final_roster(case, network));
    let mut broken = Vec::new();
    for (at, violation) in report.broken.iter().take(MAX_VIOLATIONS) {
        let name = violation.name();
        text += &format!("\n{:.3} s  {name}: {violation}", *at as f64 / 1e6);
        broken.push(json!({"at_ms": at / 1_000, "name": name, "message": violation.to_string()}));
    }
    if let Some(excess) = network.exceeded_tolerance().filter(|_| !broken.is_empty()) {
        let note = format!("This is beyond what the protocol promises: {excess}.");
        text += &format!("\n{note}");
        notes.push(note);
    }
    let data = json!({
        "run": case.to_string(),
        "payments": report.payments.len(),
        "final_payments": paid,
        "blocks": report.active,
        "digest": report.digest.to_string(),
        "broken": broken,
        "notes": notes,
        // Only a terminal adds these to the text, since scripts read the figures from its last line.
        "details": details,
    });
    Output { data, text }
}

/// Explains the payments that are not final, for each node for which `cause` gives a reason.
fn waiting(
    network: &Network,
    report: &Report,
    cause: impl Fn(u32) -> Option<String>,
) -> Vec<String> {
    let note = |at: u32| {
        let own = report.payments.iter().filter(|it| it.sender == at);
        let open = own.filter(|it| it.final_at.is_none()).count();
        let cause = cause(at).filter(|_| open > 0)?;
        Some(format!("{open} not final, as expected: {cause}."))
    };
    (0..network.count()).filter_map(note).collect()
}

/// Lists the members or the stake at the end, if a step has tried to change them.
fn final_roster(case: &Case, network: &Network) -> Option<String> {
    let is_change = |step: &Step| matches!(step, Step::Add(_) | Step::Remove(_) | Step::Stake(..));
    if !case.plan.0.iter().any(|(_, step)| is_change(step)) {
        return None;
    }
    let viewer = network.highest_node()?;
    if let Some(members) = network.member_nodes(viewer) {
        let members = Vec::from_iter(members.iter().map(u32::to_string));
        return Some(format!("Members at the end: {}.", members.join(",")));
    }
    let validators = network.validator_overview(viewer)?.validators;
    let mut stakes = Vec::from_iter(validators.iter().filter_map(|it| {
        let state = match it.state {
            ValidatorStatus::Jailed(_) => "jailed".to_owned(),
            state => format!("{state:?}").to_lowercase(),
        };
        Some((network.node_of(it.delegate)?, it.amount_sat, state))
    }));
    stakes.sort();
    let stakes = stakes.iter();
    let stakes = stakes.map(|(at, sat, state)| format!("node {at} has {sat} sat ({state})"));
    let stakes = Vec::from_iter(stakes).join(", ");
    let stakes = if stakes.is_empty() { "none" } else { &stakes };
    Some(format!("Stake at the end: {stakes}."))
}
