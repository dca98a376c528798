//! The plans of the manual with one step changed: a report agrees with its trace, shows what each step did, and names a
//! violation only where the protocol promises otherwise.

use serde_json::Value;
use synod_lab::Case;
use synod_lab::commands::CommandError;

use crate::replay::{events, replay};
use crate::varied_exercises::check_sample;

const MANUAL: &str = include_str!("../../../docs/consensus.md");

fn text(run: &str) -> String {
    replay(run, &[])
        .unwrap_or_else(|error| panic!("{run}: {error:?}"))
        .text
}

/// Returns a run under each engine and with a node more or less, and with each step left out, late, or on other nodes.
fn variations(run: &str) -> Vec<String> {
    let (head, plan) = run.split_once(": ").expect("a plan");
    let (_, options) = head.split_once(' ').expect("options");
    let engines = synod_registry::ALL.iter();
    let mut runs = Vec::from_iter(engines.map(|it| format!("{} {options}: {plan}", it.name)));
    runs.extend([2, 3, 4, 6].map(|nodes| format!("{head} nodes={nodes}: {plan}")));
    let steps: Vec<&str> = plan.split("; ").collect();
    for (index, timed) in steps.iter().enumerate() {
        let (at, step) = timed.split_once(' ').expect("a time");
        let name = step.split(' ').next().expect("a name");
        let others = ["0,1", "all"].map(|nodes| format!("{at} {name} {nodes}"));
        for changed in [String::new(), format!("40s {step}")].iter().chain(&others) {
            let mut steps = steps.clone();
            steps[index] = changed;
            runs.push(format!("{head}: {}", steps.join("; ")));
        }
    }
    runs
}

/// Returns a run for each step of the manual's table under each engine, during the payments and after them.
fn single_steps() -> Vec<String> {
    let (_, table) = MANUAL
        .split_once("| step | effect |\n|---|---|\n")
        .expect("the table");
    let rows = table.lines().map_while(|it| it.split('|').nth(1));
    let mut runs = Vec::new();
    for step in rows.flat_map(|it| it.split('`').skip(1).step_by(2)) {
        for engine in synod_registry::ALL {
            let rules = if engine.name.ends_with("pos") {
                " rules=3"
            } else {
                ""
            };
            runs.extend(["8s", "90s"].map(|at| format!("{}{rules}: {at} {step}", engine.name)));
        }
    }
    runs
}

fn check(run: &str) {
    let output = match replay(run, &["--trace"]) {
        Ok(output) => output,
        Err(CommandError::Usage(why)) if why.contains("no running node leads") => return,
        Err(CommandError::Violation(name, output)) => {
            let (_, summary) = output.text.rsplit_once("  end\n").expect("a timeline");
            panic!("{run}: {name}: {summary}")
        }
        Err(error) => panic!("{run}: {error}"),
    };
    let (data, events) = (&output.data, events(&output));
    let count = |value: &Value| value.as_u64().expect("a count");
    let notes = ["notes", "details"].map(|it| data[it].as_array().expect("a list"));
    let notes = notes.into_iter().flatten();
    let explained =
        notes.filter_map(|it| it.as_str()?.split_once(" not final")?.0.parse::<u64>().ok());
    let accounted = count(&data["final_payments"]) + explained.sum::<u64>();
    assert_eq!(accounted, count(&data["payments"]), "{run}");
    if !data["trace"]["truncated"].is_null() {
        return;
    }
    let steps = Vec::from_iter(events.iter().filter(|it| it["type"] == "step"));
    let timeline = Vec::from_iter(output.text.lines().filter(|it| it.contains(" s  heights ")));
    assert_eq!(steps.len() + 1, timeline.len(), "{run}");
    for (step, line) in steps.iter().zip(&timeline) {
        assert!(
            line.ends_with(step["text"].as_str().expect("a text")),
            "{run}: {line}"
        );
        assert!(
            count(&step["at_us"]) < count(&data["trace"]["until_us"]),
            "{run}: {line}"
        );
    }
    // The trace has both arrivals of a duplicated message.
    if !run.contains("lose ") {
        let messages = events.iter().filter(|it| it["type"] == "message");
        let sent = messages
            .filter(|it| it["name"] != "transaction" && it["lost"] != "the sender is silenced");
        let figure = format!(" blocks, {} messages;", sent.count());
        assert!(output.text.contains(&figure), "{run}: {figure}");
    }
    let heights = Vec::from_iter(events.iter().filter_map(|it| it["height"].as_u64()));
    let first = heights
        .iter()
        .find(|it| **it > 0)
        .expect("a node that runs");
    let added = heights.iter().max().expect("a height") - first;
    assert_eq!(count(&data["blocks"]), added, "{run}");
}

#[test]
fn the_report_of_a_varied_plan_agrees_with_its_trace() {
    let plans = MANUAL.split("synod sim replay '").skip(1);
    let plans = plans.map(|it| it.split_once('\'').expect("a quote").0);
    let mut runs: Vec<String> = plans.flat_map(variations).chain(single_steps()).collect();
    runs.retain(|it| it.parse::<Case>().is_ok());
    check_sample(&runs, check);
}

#[test]
fn payments_that_wait_for_a_quorum_violate_nothing() {
    for (run, cause) in [
        ("raft nodes=4: 8s kill 0,1", "have 2 of 4 votes, and need 3"),
        (
            "paxos nodes=3: 8s split 0/others",
            "have 1 of 3 votes, and need 2",
        ),
        (
            "dpos nodes=3: 8s silence 0",
            "node 0 has a fault (silenced)",
        ),
        ("pos nodes=3: 8s kill 0", "sat of stake, and need"),
        ("pos rules=1: 8s retire all", "all validators have unbonded"),
        (
            "raft nodes=2: 8s wipe all; 9s start all",
            "lost their disks",
        ),
        (
            "raft nodes=3: 8s wipe 0,1; 9s start all",
            "and need 2 (a member that has lost its disk does not vote)",
        ),
    ] {
        let text = text(run);
        assert!(text.contains(cause), "{text}");
    }
}

#[test]
fn payments_that_wait_in_a_sound_network_are_a_violation() {
    let run = "pos rules=1: 20s retire all; 100s bond 2 100%; 160s pay all";
    let result = replay(run, &[]);
    assert!(
        matches!(result, Err(CommandError::Violation("stuck", _))),
        "{result:?}"
    );
}

#[test]
fn a_fork_by_too_many_byzantine_members_is_called_beyond_the_promise() {
    let run = "bft nodes=4 byzantine=2: 0s split 0,2,3/1,4,5; 20s heal";
    let Err(CommandError::Violation(_, output)) = replay(run, &[]) else {
        panic!("two Byzantine members of four fork the chain");
    };
    let note = "2 of 4 nodes equivocated, and bft tolerates 1";
    assert!(output.text.contains(note), "{}", output.text);
}

#[test]
fn a_step_after_the_last_payment_shows_its_effect() {
    let output = replay(
        "raft nodes=3: 40s kill leader",
        &["--trace", "--from", "40s"],
    );
    let output = output.expect("no violation");
    let is_elected = |it: &Value| it["role"] == "leader" && it["term"] == 2;
    assert!(events(&output).iter().any(is_elected), "{}", output.text);
    for (run, effect) in [
        ("bft: 40s remove 1", "Members at the end: 0,2,3."),
        (
            "pos rules=3: 90s delegate 1 200%",
            "node 1 has 36000 sat (active)",
        ),
    ] {
        let details = replay(run, &[]).expect("no violation").data["details"].to_string();
        assert!(details.contains(effect), "{details}");
    }
}

#[test]
fn a_step_without_an_effect_says_so() {
    for (run, mark) in [
        ("raft: 6s kill 1; 7s pay 0,1", "pay 0,1 (no effect on 1: "),
        ("raft: 6s add 1", "add 1 (no effect, already a member)"),
        (
            "raft: 6s remove 1; 9s remove 1",
            "remove 1 (no effect, not a member)",
        ),
        ("pos rules=3: 6s unbond 1", "unbond 1 (no effect on 1: "),
    ] {
        let text = text(run);
        assert!(text.contains(mark), "{text}");
    }
}
