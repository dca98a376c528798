//! Permissioned networks with full and slow disks, full blocks, and members that leave.

use synod_lab::Case;
use synod_testkit::member_key;

use crate::recovery::replay;

const SECOND: u64 = 1_000_000;

#[test]
fn a_vote_that_a_full_disk_did_not_store_is_not_sent() {
    for engine in ["raft", "paxos"] {
        for (full, other) in [(0, 1), (1, 0)] {
            replay(&format!(
                "{engine} nodes=3: 16s kill 2; 19s fill-disk {full}; 19s pay {other}; 21s kill 0,1; \
                 22s start {full},2; 23s pay 2"
            ));
        }
    }
}

#[test]
fn a_needed_member_halts_the_chain_only_while_its_disk_is_full() {
    for engine in ["bft", "raft", "paxos"] {
        for full in 0..3 {
            let run = format!(
                "{engine} nodes=4: 16s kill 3; 19s fill-disk {full}; 19s pay {}; 25s heal",
                (full + 1) % 3
            );
            let network = replay(&run);
            let (_, payment) = network.payments().last().expect("a payment");
            assert!(payment.final_at >= Some(25 * SECOND), "{run}");
        }
    }
}

#[test]
fn a_block_waits_for_the_disks_of_proposer_and_voters() {
    for engine in ["bft", "raft", "paxos"] {
        let network = replay(&format!("{engine}: 16s slow-disk all 100ms; 17s pay 0"));
        let (_, payment) = network.payments().last().expect("a payment");
        assert!(payment.final_at >= Some(17 * SECOND + 200_000), "{engine}");
    }
}

#[test]
fn the_others_continue_when_the_last_messages_of_a_removed_member_are_lost() {
    let mut halted = Vec::new();
    for (engine, nodes) in [("raft", 4), ("paxos", 4), ("bft", 5)] {
        for (leaving, seed) in (1..nodes).flat_map(|node| [(node, 1), (node, 2), (node, 3)]) {
            let run = format!("{engine} nodes={nodes} seed={seed}: 0s kill 0; 3s remove {leaving}");
            let mut network = run.parse::<Case>().expect("a run").start();
            let height = network.height(leaving);
            network.run_while(30 * SECOND, |network| network.height(leaving) == height);
            network.apply(&format!("split {leaving}/others").parse().expect("a step"));
            network.run_until(network.now() + SECOND);
            // Unlike `heal`, this makes no peer reconnect.
            network.apply(&"split all".parse().expect("a step"));
            if network.run_while(40 * SECOND, |network| network.finals().len() < 2) {
                halted.push(run);
            }
        }
    }
    assert!(halted.is_empty(), "{halted:#?}");
}

#[test]
fn a_second_approval_replaces_the_first_without_a_message_storm() {
    for engine in ["bft", "raft", "paxos"] {
        // Without a quorum, neither change is decided.
        let run = format!("{engine} nodes=8: 2s kill 4,5,6,7; 3s remove 6; 3001ms remove 7");
        let mut network = run.parse::<Case>().expect("a run").start();
        let mut steps = 0..50_000;
        assert!(
            network.run_while(10 * SECOND, |_| steps.next().is_some()),
            "{run}"
        );
        for node in 0..4 {
            let chain = network.node(node).expect("it runs").chain();
            let overview = chain.engine().members(network.time()).expect("members");
            let proposed: Vec<_> = overview
                .proposed
                .iter()
                .map(|(change, keys)| (change.leaves, keys.len()))
                .collect();
            // Key seeds count from 1.
            assert_eq!(proposed, [(Some(member_key(8)), 4)], "{run}");
        }
    }
}

#[test]
fn a_member_catches_up_across_two_full_blocks() {
    for engine in ["paxos", "raft"] {
        for (stays, leaves) in [(0, 1), (1, 0)] {
            let network = replay(&format!(
                "{engine} nodes=3: 16s kill 2; 19s fill-block; 21s kill {leaves}; 21s start 2; 21s fill-block; \
                 30s pay {stays}"
            ));
            let blocks = network.blocks(stays);
            let full = blocks.iter().filter(|block| block.size() > 3_700_000);
            assert_eq!(full.count(), 2, "{engine}");
        }
    }
}

#[test]
fn a_new_network_makes_more_than_six_blocks_a_second() {
    let payments: Vec<String> = (0..40)
        .map(|index| format!("{}ms pay 0", 17_000 + 25 * index))
        .collect();
    for engine in ["bft", "raft", "paxos"] {
        let network = replay(&format!("{engine}: {}", payments.join("; ")));
        let (_, payment) = network.payments().last().expect("a payment");
        let blocks = network.blocks(0);
        let seconds = blocks.chunk_by(|a, b| a.header().time == b.header().time);
        assert!(seconds.map(<[_]>::len).max() > Some(20), "{engine}");
        assert!(payment.final_at.is_some(), "{engine}");
    }
}
