//! The figures of `synod compare`, beside the thresholds and message counts of the protocols' papers.

use std::time::Duration;

use clap::{Args, Command, FromArgMatches};
use serde_json::Value;
use synod_chainspec::EngineKind;
use synod_lab::commands::compare::{CompareArgs, run};
use synod_lab::{Comparison, Strategy, Tolerance, tolerance};

/// One size for each remainder of a division by three, odd and even.
const SIZES: [u32; 3] = [4, 5, 6];

fn engine(name: &str) -> &'static EngineKind {
    synod_registry::find(name).expect("an engine")
}

fn tolerance_of(name: &str, nodes: u32) -> Tolerance {
    tolerance(engine(name), &Comparison::new(nodes as u8, 1), &|_| {})
}

/// Runs the command; returns its JSON document or its error.
fn compare(options: &str) -> Result<Value, String> {
    let command = CompareArgs::augment_args(Command::new("compare").no_binary_name(true));
    let matches = command.try_get_matches_from(options.split(' '));
    let args = matches.and_then(|it| CompareArgs::from_arg_matches(&it));
    let output = run(&args.map_err(|it| it.to_string())?);
    output.map(|it| it.data).map_err(|it| it.to_string())
}

fn number(document: &Value, pointer: &str) -> f64 {
    let value = document.pointer(pointer).and_then(Value::as_f64);
    value.expect(pointer)
}

/// Two quorums of more than two thirds share 2q - n nodes, and n - q nodes can be missing from one.
fn check_two_thirds(name: &str) {
    for nodes in SIZES {
        let found = tolerance_of(name, nodes);
        let (quorum, third) = (2 * nodes / 3 + 1, (nodes - 1) / 3);
        let producing = if name == "bft" { third } else { nodes - 1 };
        let thresholds = [found.safety, found.liveness].map(|it| it.expect("finality").nodes);
        assert_eq!(
            thresholds,
            [2 * quorum - nodes - 1, nodes - quorum],
            "{nodes}: {found:?}"
        );
        assert_eq!(
            (found.producing, found.silent, found.lying),
            (producing, third, third),
            "{nodes}"
        );
    }
}

#[test]
fn bft_tolerates_fewer_than_a_third() {
    check_two_thirds("bft");
}

#[test]
fn pos_finalizes_with_fewer_than_a_third_faulty_and_produces_with_one_validator() {
    check_two_thirds("pos");
}

#[test]
fn dpos_finalizes_with_fewer_than_a_third_faulty_and_produces_with_one_delegate() {
    check_two_thirds("dpos");
}

#[test]
fn raft_and_paxos_tolerate_a_crashed_minority_and_no_byzantine_leader() {
    for name in ["raft", "paxos"] {
        for nodes in SIZES {
            let found = tolerance_of(name, nodes);
            let minority = (nodes - 1) / 2;
            assert_eq!(
                (found.producing, found.silent, found.lying),
                (minority, minority, 0),
                "{name} {nodes}"
            );
            let [safety, liveness] = [found.safety, found.liveness].map(|it| it.expect("finality"));
            assert_eq!((safety.nodes, liveness.nodes), (0, 0), "{name} {nodes}");
            assert_eq!(liveness.broken_by, Some(Strategy::Withholding));
            // One twin cannot give both halves of an even number a majority.
            if nodes % 2 == 0 {
                assert_eq!(safety.broken_by, Some(Strategy::Equivocation));
            }
        }
    }
}

#[test]
fn pow_tolerates_less_than_half_of_the_hash_power() {
    for nodes in SIZES {
        let found = tolerance_of("pow", nodes);
        let minority = (nodes - 1) / 2;
        assert_eq!(
            (found.producing, found.silent, found.lying),
            (nodes - 1, nodes - 1, minority)
        );
        let share = found.hash_power.expect("miners").share;
        assert_eq!(share, f64::from(minority) / f64::from(nodes));
    }
}

#[test]
fn fault_thresholds_are_weighted_by_shares_only_under_pow_and_pos() {
    let what = Comparison {
        shares: vec![40, 10, 30, 20],
        block_time: Some(Duration::from_secs(1)),
        ..Comparison::new(4, 1)
    };
    let [pow, pos, dpos] = ["pow", "pos", "dpos"].map(|it| tolerance(engine(it), &what, &|_| {}));
    assert_eq!(pow.hash_power.map(|it| it.share), Some(0.4));
    // 60 % are no quorum, and 40 % with half of the others are one.
    assert_eq!((pos.silent, pos.safety.map(|it| it.nodes)), (0, Some(0)));
    assert_eq!((dpos.silent, dpos.lying), (1, 1));
}

#[test]
fn heartbeats_do_not_count_as_messages_of_a_block() {
    let found = compare("--nodes 3 --seeds 1 --engine paxos").expect("a table");
    let paxos = &found["engines"][0];
    assert!(number(paxos, "/idle_messages_per_s") > 10.0, "{paxos}");
    // For each follower: accept, accepted and decide, then its signature, the certificate and the announcement.
    let expected = |nodes: f64| 6.0 * (nodes - 1.0);
    assert_eq!(number(paxos, "/messages/median").round(), expected(3.0));
    assert_eq!(number(paxos, "/messages_of_twice").round(), expected(6.0));
    for place in 0..4 {
        let [nodes, messages] =
            ["sizes", "messages"].map(|it| number(paxos, &format!("/growth/{it}/{place}")));
        assert_eq!(messages.round(), expected(nodes));
    }
    assert_eq!(number(paxos, "/growth/messages_exponent").round(), 1.0);
    let bases = [0, 1, 2].map(|it| &found["table"][it]["basis"]);
    assert_eq!(bases, ["descriptive", "measured", "derived"]);
}

#[test]
fn small_blocks_delay_payments_and_block_time_sets_their_pace() {
    let options = "--nodes 3 --seeds 1 --engine dpos --block-time 3s --block-size 2";
    let found = compare(options).expect("a table");
    let dpos = &found["engines"][0];
    assert_eq!(number(dpos, "/payments_per_s"), 2.0 / 3.0);
    // The 39th of 40 payments is made at 24 s, and is in the twentieth block from the slot at 6 s on.
    let last_s = number(dpos, "/in_block_ms/1/median") / 1_000.0;
    assert!((last_s - (6.0 + 19.0 * 3.0 - 24.0)).abs() < 0.1, "{last_s}");
    assert_eq!(dpos["failures"], 0);
}

#[test]
fn the_mining_energy_estimate_assumes_one_cpu_core_per_node() {
    let found = compare("--seeds 1 --engine pow --shares 2,1,1").expect("a table");
    let pow = &found["engines"][0];
    assert_eq!(found["nodes"], 3);
    // Three cores of 10 W for half a second.
    assert!((number(pow, "/joules/median") - 15.0).abs() < 0.01, "{pow}");
    assert_eq!(pow["survives"]["lying"], 0, "half is too much");
    let devnet = synod_registry::preset("devnet").expect("the preset of `synod up`");
    let spacing = format!("spacing_s = {}\n", number(pow, "/block_time_s"));
    assert!(devnet.format().contains(&spacing));
}

#[test]
fn contradictory_options_are_rejected() {
    for (options, why) in [
        ("--nodes 4 --shares 1,2,3", "each of 4 nodes, but has 3"),
        ("--shares 1,2", "each of 3 to 50 nodes, but has 2"),
        ("--shares 1,2,0", "1..=100"),
        (
            "--shares 1,2,3 --engine raft",
            "--shares is for --engine pow and pos",
        ),
        ("--block-time 500ms", "whole seconds under pos"),
        ("--block-size 0", "1..=9123"),
    ] {
        let error = compare(options).expect_err(options);
        assert!(error.contains(why), "{error}");
    }
}
