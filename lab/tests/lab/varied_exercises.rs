//! The exercises of docs/agreement.md with one value changed, as a student would: each report agrees with itself and with
//! the theory.

use serde_json::Value;

use crate::exercises::{ENGLISH, parse, run};

/// The values that are tried in place of an option's. A command that lacks the option, or refuses the value, is left out.
const VALUES: [(&str, &[&str]); 13] = [
    ("--engine", &["pow", "pos", "dpos", "bft", "raft", "paxos"]),
    ("--nodes", &["3", "4", "5", "7"]),
    ("--first", &["1", "2", "4"]),
    ("--byzantine", &["0", "1", "2", "3"]),
    ("--power", &["0.05", "0.45", "0.9"]),
    ("--confirmations", &["1", "7"]),
    ("--attempts", &["1", "29"]),
    ("--gamma", &["0.5"]),
    ("--blocks", &["20", "101"]),
    ("--seconds", &["10", "90"]),
    ("--keys", &["2", "3", "20"]),
    ("--stake", &["0.01", "0.5"]),
    ("--bursts", &["1"]),
];

/// Checks an even sample of the cases, and names all that fail: a tenth by default, all in the sweep `varied-exercises`.
pub(crate) fn check_sample(cases: &[String], check: fn(&str)) {
    let percent: u64 = synod_harness::sweep_size("SYNOD_VARIED_PERCENT", 10);
    let numbered = (0..).zip(cases);
    let sample = numbered.filter(|(number, _)| number * percent % 100 < percent);
    let sample = Vec::from_iter(sample.map(|(_, case)| case));
    println!("{} of {} variations", sample.len(), cases.len());
    assert!(cases.len() > 100, "the manual has lost its commands");
    let fails = |case: &&String| std::panic::catch_unwind(|| check(case)).is_err();
    let failed = Vec::from_iter(sample.into_iter().filter(fails));
    assert!(failed.is_empty(), "{failed:#?}");
}

fn variations(command: &str) -> Vec<String> {
    let words: Vec<&str> = command.split(' ').collect();
    let options = VALUES.into_iter().chain([("--seed", &["2"][..])]);
    let varied = options.flat_map(|(option, values)| values.iter().map(move |it| (option, *it)));
    let replace = |(option, value)| {
        let mut words = words.clone();
        match words.iter().position(|it| *it == option) {
            Some(at) => words[at + 1] = value,
            None => words.extend([option, value]),
        }
        words.join(" ")
    };
    varied.map(replace).collect()
}

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a count")
}

fn check_partition(command: &str, result: &Value) {
    let has = |engines: &[&str]| engines.iter().any(|it| command.contains(it));
    let (is_mined, has_members) = (has(&["pow"]), has(&["bft", "raft", "paxos"]));
    let nodes = number(&result["sides"][0]) + number(&result["sides"][1]);
    let quorum = 1 + match has(&["raft", "paxos"]) {
        true => nodes / 2,
        false => nodes * 2 / 3,
    };
    let mut has_lost_settled_blocks = false;
    for side in 0..2 {
        let [size, added, settled, reverted] =
            ["sides", "added", "settled", "reverted"].map(|it| number(&result[it][side]));
        assert!(settled <= added && reverted <= added, "{command}: {result}");
        has_lost_settled_blocks |= settled + reverted > added;
        assert!(
            is_mined || (settled > 0) == (size >= quorum),
            "{command}: {result}"
        );
        assert!(!has_members || settled == added, "{command}: {result}");
    }
    assert!(is_mined || !has_lost_settled_blocks, "{command}: {result}");
    assert_eq!(
        number(&result["undone"]) > 0,
        has_lost_settled_blocks,
        "{command}: {result}"
    );
    assert_eq!(result["agrees"], true, "{command}: {result}");
}

fn check_equivocation(command: &str, data: &Value) {
    let result = &data["measured"];
    let [nodes, byzantine, accusers, accused, bonded, slashed] = [
        "nodes",
        "liars",
        "accusers",
        "accused",
        "bonded_sat",
        "slashed_sat",
    ]
    .map(|it| number(&result[it]));
    assert!(
        accused <= byzantine && accusers <= nodes - byzantine,
        "{command}: {result}"
    );
    assert!(
        slashed * byzantine <= bonded * accused,
        "{command}: {result}"
    );
    let is_tolerated = byzantine <= number(&data["published"]["tolerated"]);
    assert!(
        !is_tolerated || result["contradiction"].is_null(),
        "{command}: {result}"
    );
}

fn check(command: &str, data: &Value) {
    let result = &data["measured"];
    let at_most = |part: &str, whole: &str| number(&result[part]) <= number(&result[whole]);
    let holds = match command.split(' ').nth(2).expect("an attack") {
        "partition" => return check_partition(command, result),
        "equivocate" | "lying-member" => return check_equivocation(command, data),
        "double-spend" => {
            number(&result["succeeded"]) + number(&result["abandoned"])
                <= number(&result["attempts"])
                && at_most("succeeded", "reverted")
        }
        "selfish-mining" => at_most("own", "blocks"),
        "sybil" => at_most("own_with_one_key", "blocks") && at_most("own_with_many_keys", "blocks"),
        "coin-age" => at_most("own", "burst_blocks") && at_most("burst_blocks", "blocks"),
        "delay-leader" => result["contradiction"].is_null() && !result["recovered_ms"].is_null(),
        "long-range" => result["fooled_old_node"] == false && at_most("finals", "blocks"),
        other => panic!("{other} has no check"),
    };
    assert!(holds, "{command}: {result}");
}

#[test]
fn a_side_with_a_quorum_loses_no_final_payment() {
    for options in ["pos --nodes 4 --first 3", "dpos --nodes 4 --first 1"] {
        let command = format!("synod attack partition --engine {options}");
        let result = &run(&command).expect("a run").data["measured"];
        assert_eq!(result["undone"], 0, "{command}");
        check_partition(&command, result);
    }
}

/// In this run a block is on its way when the partition begins.
#[test]
fn a_side_reverts_no_more_blocks_than_it_has_added() {
    let command = "synod attack partition --engine pos --nodes 2";
    check(command, &run(command).expect("a run").data);
}

#[test]
fn the_figures_of_a_varied_exercise_agree_with_each_other() {
    let commands = ENGLISH
        .split('`')
        .filter(|it| it.starts_with("synod attack "));
    let mut cases: Vec<String> = commands.flat_map(variations).collect();
    cases.sort();
    cases.dedup();
    cases.retain(|it| parse(it).is_ok());
    check_sample(&cases, |command| match run(command) {
        Ok(output) => check(command, &output.data),
        // Such as `--first 4` of four nodes.
        Err(refusal) => assert!(refusal.contains("must be"), "{command}: {refusal}"),
    });
}
