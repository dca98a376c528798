//! `synod sim replay`, from its command line: steps that name the leader, traces and pages.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use clap::Parser;
use serde_json::Value;
use synod_lab::commands::sim::{self, SimCommand};
use synod_lab::commands::{CommandError, Output};

#[derive(Parser)]
struct Cli {
    #[command(subcommand)]
    command: SimCommand,
}

pub(crate) fn replay(run: &str, options: &[&str]) -> Result<Output, CommandError> {
    let words = [&["sim", "replay", run], options].concat();
    sim::run(&Cli::try_parse_from(words).expect("valid arguments").command)
}

/// Returns the events of a run's trace.
fn trace(run: &str, options: &[&str]) -> Vec<Value> {
    let output = replay(run, &[&["--trace"], options].concat()).expect("no violation");
    events(&output).to_vec()
}

pub(crate) fn events(output: &Output) -> &[Value] {
    output.data["trace"]["events"].as_array().expect("events")
}

/// Splits a trace at its first step.
fn around_step(events: &[Value]) -> (&[Value], &[Value]) {
    events.split_at(
        events
            .iter()
            .position(|it| it["type"] == "step")
            .expect("a step"),
    )
}

/// Asserts that messages of these types are first sent in this order.
#[track_caller]
fn assert_order(events: &[Value], names: &[&str]) {
    let first = |name: &&str| events.iter().position(|it| it["name"] == *name);
    let firsts: Option<Vec<usize>> = names.iter().map(first).collect();
    assert!(
        firsts.as_ref().is_some_and(|it| it.is_sorted()),
        "{names:?}: {firsts:?}"
    );
}

/// The breakdown in the notes of `synod compare`.
#[test]
fn a_block_of_seven_bft_members_takes_158_messages() {
    // The regular payments are over by then.
    let events = trace(
        "bft nodes=7 profile=lan: 50s pay 0; 51s heal",
        &["--from", "50s", "--until", "50500ms"],
    );
    let counts = ["proposal", "prevote", "precommit", "certificate", "block"]
        .map(|name| events.iter().filter(|event| event["name"] == name).count());
    assert_eq!(counts, [6, 42, 42, 12 + 14, 42]);
}

#[test]
fn competing_paxos_proposers_have_distinct_ballots() {
    let events = trace("paxos nodes=5: 10s kill leader", &["--from", "10s"]);
    let mut proposers = BTreeMap::new();
    for prepare in events.iter().filter(|event| event["name"] == "prepare") {
        let first = proposers
            .entry(prepare["detail"].to_string())
            .or_insert(&prepare["from"]);
        assert_eq!(**first, prepare["from"], "{prepare}");
    }
    assert!(proposers.len() > 1, "no proposers competed");
}

#[test]
fn the_leader_of_a_step_is_resolved_when_the_step_runs() {
    for (engine, role) in [
        ("raft", "leader"),
        ("paxos", "leader"),
        ("bft", "proposer"),
        ("pos", "proposer"),
        ("dpos", "proposer"),
    ] {
        // What the run without the step shows at that time; a slot begins at 10 s.
        let undisturbed = trace(engine, &["--from", "10001ms", "--until", "10001ms"]);
        let leader = undisturbed.iter().find(|it| it["role"] == role);
        let leader = &leader.expect("a leader")["node"];
        let at = if engine.ends_with("pos") {
            "10s"
        } else {
            "10001ms"
        };
        let by_name = replay(&format!("{engine}: {at} kill leader; 14s start all"), &[]);
        let by_number = replay(
            &format!("{engine}: {at} kill {leader}; 14s start {leader}"),
            &[],
        );
        let [by_name, by_number] = [by_name, by_number].map(|it| it.expect("no violation"));
        assert_eq!(by_name.data["digest"], by_number.data["digest"], "{engine}");
        let step = format!("kill leader (kill {leader})");
        assert!(by_name.text.contains(&step), "{}", by_name.text);
    }
}

#[test]
fn a_step_that_finds_no_leader_is_refused() {
    let refused = replay("raft: 3s kill leader; 3001ms kill leader", &[]);
    let Err(CommandError::Usage(message)) = refused else {
        panic!("{refused:?}");
    };
    let expected = "step `3001ms kill leader` would do nothing: no running node leads";
    assert!(message.starts_with(expected), "{message}");
}

/// Release 0.2.0 drew steps without regard to the state of the nodes, and ended each run with three of its own.
#[test]
fn a_run_that_a_search_printed_is_replayed_with_its_idle_steps_marked() {
    let run = "bft nodes=4 liars=1 seed=3 profile=wan: 1200ms start 2; 2s split 0,1,2,3,4; 3s kill 4; \
               4s kill 4; 5s slow 1 0s; 6s lose 0%; 7s clock 3 3599s; 8s clock 0,1,2,3,4 0s; \
               8s start 0,1,2,3,4; 8s heal";
    let text = replay(run, &[]).expect("no violation").text;
    assert!(text.starts_with(run), "{text}");
    for line in [
        "  start 2 (no effect, already running)\n",
        "  kill 4\n",
        "  kill 4 (no effect, already down)\n",
        "  start 0,1,2,3,4\n",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

#[test]
fn tracing_does_not_change_a_run_and_names_every_message() {
    let plan = "6s lose 10%; 7s split 0,1/others; 9s heal; 10s cut-power 1; 11s withhold 2; 12s start 1; 13s heal";
    for engine in synod_registry::ALL {
        let run = format!("{} profile=wan: {plan}", engine.name);
        let plain = replay(&run, &[]).expect("no violation");
        let traced = replay(&run, &["--trace"]).expect("no violation");
        assert!(traced.text.ends_with(&plain.text), "{run}");
        let events = events(&traced);
        assert!(events.is_sorted_by_key(|it| it["at_us"].as_u64()), "{run}");
        assert!(events.iter().all(|it| it["name"] != "malformed"), "{run}");
    }
}

#[test]
fn an_election_is_traced_with_the_messages_of_its_paper() {
    let raft = [
        "PreVote",
        "RequestVote",
        "RequestVote reply",
        "AppendEntries",
        "AppendEntries reply",
    ];
    let paxos = ["prepare", "promise", "accept sync", "accepted", "decide"];
    for (engine, names) in [("raft", raft), ("paxos", paxos)] {
        let events = trace(&format!("{engine} nodes=3: 3s kill leader"), &[]);
        let (before, after) = around_step(&events);
        assert_order(after, &names);
        let old = before
            .iter()
            .rfind(|it| it["role"] == "leader")
            .expect("a leader");
        let elected = after
            .iter()
            .position(|it| it["role"] == "leader")
            .expect("a new leader");
        let (election, new) = (&after[..elected], &after[elected]);
        assert!(new["term"].as_u64() > old["term"].as_u64(), "{engine}");
        let last_status = election.iter().rfind(|it| it["node"] == new["node"]);
        assert_eq!(last_status.expect("a status")["role"], "candidate");
        let votes = ["RequestVote reply", "promise"].map(Value::from);
        assert!(
            election.iter().any(|it| votes.contains(&it["name"])),
            "{engine}"
        );
        let to_old = after.iter().filter(|it| it["to"] == old["node"]);
        let causes: BTreeSet<_> = to_old.filter_map(|it| it["lost"].as_str()).collect();
        assert_eq!(causes, ["the receiver is down"].into());
    }
}

#[test]
fn a_candidate_that_votes_for_a_rival_is_a_follower() {
    let mut roles = BTreeMap::new();
    let mut voters = BTreeSet::new();
    // In this run a second node times out just before the first asks for its vote.
    for it in trace(
        "raft nodes=5 profile=wan: 3s kill leader",
        &["--until", "5s"],
    ) {
        let is_granted = it["detail"]
            .as_str()
            .is_some_and(|it| it.ends_with("granted"));
        if it["type"] == "node" {
            roles.insert(it["node"].as_u64(), it["role"].to_string());
        } else if it["name"] == "RequestVote reply" && is_granted {
            voters.insert(roles[&it["from"].as_u64()].clone());
        }
    }
    assert_eq!(voters, [r#""follower""#.to_owned()].into());
}

#[test]
fn a_round_without_its_proposer_ends_in_nil_votes() {
    let events = trace("bft: 4s kill leader", &[]);
    let after = around_step(&events).1;
    assert_order(
        after,
        &[
            "prevote nil",
            "precommit nil",
            "proposal",
            "prevote",
            "precommit",
        ],
    );
    let proposal = after
        .iter()
        .find(|it| it["name"] == "proposal")
        .expect("a proposal");
    let proposer = after
        .iter()
        .find(|it| it["role"] == "proposer")
        .expect("a proposer");
    assert_eq!(
        (&proposer["node"], &proposer["term"]),
        (&proposal["from"], &1.into())
    );
    assert!(
        proposal["detail"]
            .as_str()
            .is_some_and(|it| it.contains("round 1"))
    );
}

#[test]
fn a_partition_loses_the_messages_across_it_and_ends_in_a_reorganization() {
    let events = trace("pow: 1s split 0,1/others; 40s heal", &[]);
    let during = events.iter().filter(|it| {
        let at = it["at_us"].as_u64().expect("a time");
        it["type"] == "message" && (1_000_000..39_990_000).contains(&at)
    });
    let fates: BTreeSet<_> = during
        .map(|it| {
            let [from, to] = ["from", "to"].map(|end| it[end].as_u64() < Some(2));
            (from == to, it["lost"].as_str())
        })
        .collect();
    assert_eq!(
        fates,
        [(true, None), (false, Some("the link is cut"))].into()
    );
    let reverting = events.iter().filter(|it| it["reverted"].as_u64() > Some(0));
    let sides: BTreeSet<_> = reverting.map(|it| it["node"].as_u64() < Some(2)).collect();
    assert_eq!(sides.len(), 1, "one side gives up its blocks");
}

#[test]
fn the_text_trace_covers_the_chosen_period_and_shows_heartbeats_on_request() {
    let text = |options: &[&str]| {
        let options = [&["--trace", "--from", "3s", "--until", "4s"], options].concat();
        replay("raft nodes=3: 3500ms silence leader; 4s heal", &options)
            .expect("no violation")
            .text
    };
    let (short, long) = (text(&[]), text(&["--all-messages"]));
    assert!(short.starts_with("   3.000000 s  node 0: "), "{short}");
    assert!(
        short.contains("   3.500000 s  STEP silence leader (silence "),
        "{short}"
    );
    assert!(
        !short.contains("heartbeat") && !short.contains("AppendEntries (term 1"),
        "{short}"
    );
    assert!(
        long.contains("heartbeat (term 1)  LOST: the sender is silenced"),
        "{long}"
    );
    for options in [&["--from", "2s", "--until", "1s"][..], &["--from", "1h"]] {
        let refused = replay("bft", &[&["--trace"], options].concat());
        assert!(
            matches!(refused, Err(CommandError::Usage(_))),
            "{options:?}"
        );
    }
}

#[test]
fn the_html_page_embeds_the_trace_of_a_failing_run_and_loads_no_external_resources() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("run.html");
    let options = ["--trace", "--html", path.to_str().expect("UTF-8")];
    let run = "bft nodes=4 byzantine=2: 0s split 0,2,3/1,4,5; 20s heal";
    let Err(CommandError::Violation(_, output)) = replay(run, &options) else {
        panic!("two Byzantine members of four fork the chain");
    };
    assert!(output.text.contains("VIOLATION two-final-blocks: "));
    let page = fs::read_to_string(&path).expect("a page");
    let (_, data) = page.split_once("application/json\">").expect("data");
    let (data, _) = data.split_once("</script>").expect("its end");
    let data: Value = serde_json::from_str(data).expect("JSON");
    assert_eq!(data["trace"], output.data["trace"]);
    for request in ["http:", "https:", "src=", "href=", "@import", "url("] {
        assert!(!page.contains(request), "{request}");
    }
    let unwritable = replay("bft", &["--html", folder.path().to_str().expect("UTF-8")]);
    assert!(matches!(unwritable, Err(CommandError::NotWritten(..))));
}

/// Presses "Whole run", chooses the moment at which the new leader is elected, and names what the diagram shows.
const VISITOR: &str = r##"<script type="module">
const moments = document.getElementById("moments");
document.getElementById("whole").click();
moments.selectedIndex = [...moments.options].findIndex((it) => it.text.endsWith("leader · term 2"));
moments.dispatchEvent(new Event("change"));
document.body.textContent = [...document.querySelectorAll("#diagram text")].map((it) => it.textContent).join("|");
</script></body>"##;

#[test]
fn a_browser_draws_the_election_and_jumps_to_its_end() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("run.html");
    let options = [
        "--from",
        "2900ms",
        "--until",
        "4900ms",
        "--html",
        path.to_str().expect("UTF-8"),
    ];
    replay("raft nodes=3: 3s kill leader", &options).expect("no violation");
    let page = fs::read_to_string(&path).expect("a page");
    fs::write(&path, page.replace("</body>", VISITOR)).expect("written");
    let program = std::env::var_os("SYNOD_CHROMIUM").unwrap_or("chromium-headless-shell".into());
    let shown = Command::new(program)
        .args([
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-background-networking",
        ])
        .args(["--window-size=1280,800", "--dump-dom"])
        .arg(format!(
            "--user-data-dir={}",
            folder.path().join("profile").display()
        ))
        .arg(format!("file://{}", path.display()))
        .output();
    let Ok(shown) = shown else {
        return synod_prerequisites::skip(
            "chromium-headless-shell is not installed, nor named in SYNOD_CHROMIUM",
        );
    };
    let dom = String::from_utf8_lossy(&shown.stdout);
    let (_, texts) = dom
        .split_once("<body>")
        .unwrap_or_else(|| panic!("{shown:?}"));
    // The last ones are the name and role of a node, beside its lane.
    for text in [
        "|kill leader (kill ",
        "|RequestVote|",
        "|AppendEntries|",
        "|leader · term 2|height 3",
        "|down",
    ] {
        assert!(texts.contains(text), "{text}: {texts}");
    }
}
