//! Faults after which final blocks have to stay final, and payments have to become final again.

use std::sync::Arc;

use synod_engine::MemberOverview;
use synod_lab::{BaseChain, Case, Network, Plan, Profile, Setup, Step};

const SECOND: u64 = 1_000_000;

/// Plays a run as `synod sim replay` does; it must violate no invariant.
#[track_caller]
pub(crate) fn replay(run: &str) -> Network {
    let mut network = run.parse::<Case>().expect("a run").start();
    assert_eq!(network.finish().broken, [], "{run}");
    network
}

/// Starts three members with coins to pay, and lets them decide on a payment.
fn three_members(engine: &str) -> Network {
    let engine = synod_registry::find(engine).expect("an engine");
    let mut setup = Setup::new(3, 1);
    setup.has_handshakes = true;
    let mut network = Network::new(&Arc::new(BaseChain::new(engine, 3, 20)), setup);
    play(&mut network, &["pay 0"]);
    assert_eq!(network.report().times_to_final().len(), 1);
    network
}

fn overview(network: &Network, at: u32) -> MemberOverview {
    let engine = network.node(at).expect("it runs").chain().engine();
    engine.members(network.clock(at)).expect("members")
}

/// Applies steps, each followed by three seconds.
fn play(network: &mut Network, steps: &[&str]) {
    for step in steps {
        network.apply(&step.parse::<Step>().expect("a step"));
        network.run_until(network.now() + 3 * SECOND);
    }
}

#[test]
fn a_member_that_is_elected_after_a_snapshot_builds_on_the_last_decided_block() {
    replay("raft nodes=3 seed=1 profile=wan: 0s kill 2; 40s start 2; 40100ms kill 0; 60s start 0");
    // Whichever member leads, and whenever the snapshot arrives; the blocks do not.
    for (behind, killed) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
        for ms in [20_100, 20_150, 20_200, 20_300] {
            replay(&format!(
                "raft nodes=3 profile=wan: 0s kill {behind}; 20s start {behind}; {ms}ms kill {killed}; \
                 21s pay {behind}; 25s start {killed}"
            ));
        }
    }
}

#[test]
fn a_leader_whose_clock_is_hours_off_neither_forks_nor_stops_the_chain() {
    for engine in ["raft", "paxos"] {
        for (node, by) in (0..3).flat_map(|it| [(it, "10800s"), (it, "-10800s")]) {
            let run =
                format!("{engine} nodes=3: 16s clock {node} {by}; 17s pay 0,1,2; 35s pay 0,1,2");
            let mut network = run.parse::<Case>().expect("a run").start();
            network.run_until(22 * SECOND);
            let mut others = network.payments().filter(|(_, it)| it.sender != node);
            assert!(others.all(|(_, it)| it.final_at.is_some()), "{run}");
            drop(others);
            let steps = [
                &format!("kill {node}"),
                "kill 0,1,2",
                "clock 0,1,2 0s",
                "start 0,1,2",
            ];
            play(&mut network, &steps);
            assert_eq!(network.finish().broken, [], "{run}");
        }
    }
}

#[test]
fn a_block_that_no_follower_can_store_is_not_final_at_the_leader() {
    for engine in ["raft", "paxos"] {
        let mut network = three_members(engine);
        let leads = |at: &u32| {
            let overview = overview(&network, *at);
            overview
                .members
                .iter()
                .any(|it| it.is_self && overview.leader == Some(it.key))
        };
        let leader = (0..3).find(leads).expect("a leader");
        let followers = format!("{},{}", (leader + 1) % 3, (leader + 2) % 3);
        // The leader has seen the followers' clocks as far ahead as its own, and then they are corrected.
        play(&mut network, &["clock 0,1,2 10800s"]);
        let height = network.height(leader);
        network.apply(&format!("clock {followers} 0s").parse().expect("a step"));
        network.apply(&Step::Pay(vec![leader]));
        network.run_until(network.now() + SECOND / 10);
        assert_eq!(network.height(leader), height, "{engine}");
        play(&mut network, &["clock 0,1,2 0s", "pay 0,1,2"]);
        assert_eq!(network.finish().broken, [], "{engine}");
    }
}

#[test]
fn bft_decides_after_any_number_of_failed_rounds() {
    replay("bft nodes=4 seed=1 profile=lan: 0s slow 0,1,2,3 4000ms; 300s heal");
}

#[test]
fn bft_recovers_from_lost_messages_with_one_member_down() {
    for seed in 1..=12 {
        replay(&format!(
            "bft nodes=4 seed={seed} profile=wan: 0s kill 3; 0s lose 20%; 20s heal"
        ));
    }
}

#[test]
fn a_raft_follower_whose_snapshot_was_lost_gets_another() {
    for (behind, killed) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
        for seed in 1..=3 {
            replay(&format!(
                "raft nodes=3 seed={seed}: 0s kill {behind}; 16s lose 30%; 16s start {behind}; 18s heal; \
                 19s kill {killed}; 20s pay {behind}"
            ));
        }
    }
}

#[test]
fn every_engine_makes_progress_after_a_clock_is_corrected() {
    for engine in synod_registry::ALL {
        for by in ["1000s", "-1000s"] {
            replay(&format!(
                "{}: 6s kill 3; 7s clock 2 {by}; 9s clock 2 0s",
                engine.name
            ));
        }
    }
}

#[test]
fn a_delegate_seals_again_after_a_signed_block_was_lost() {
    // When the block arrives at last, the final block is above it.
    replay("dpos: 10s lose-signatures 1; 60s heal; 60s kill 3; 61s pay 0");
    replay("dpos: 10s lose-signatures 0,1,2,3; 30s heal; 31s pay 0");
}

#[test]
fn a_long_outage_of_most_delegates_does_not_leave_all_seats_to_the_rest() {
    let network = replay("dpos: 0s kill 1,2,3; 200s start 1,2,3; 202s kill 0; 260s pay 1");
    let payment = network.payments().last().expect("a payment").1;
    // Had they been jailed, even an immediate renewal would bring them back only after 24 rounds of 8 seconds.
    assert!(payment.final_at < Some((200 + 24 * 8) * SECOND));
}

#[test]
fn a_jailed_delegate_that_is_renewed_restores_the_quorum() {
    let network = replay("dpos: 0s kill 1; 200s start 1; 200s kill 0; 201s pay 2");
    let payment = network.payments().last().expect("a payment").1;
    // It was jailed after 12 rounds of 8 seconds, for 24 more.
    assert!(payment.final_at > Some(36 * 8 * SECOND));
}

#[test]
fn a_validator_that_was_started_with_its_clock_ahead_takes_part_again() {
    for engine in ["pos", "dpos"] {
        replay(&format!(
            "{engine}: 5s kill 1; 6s clock 1 3600s; 7s start 1; 20s clock 1 0s; 21s kill 3; 22s pay 1"
        ));
    }
}

#[test]
fn a_node_accepts_many_rounds_of_blocks_in_reverse_order() {
    for name in ["pos", "dpos"] {
        let engine = synod_registry::find(name).expect("an engine");
        let mut setup = Setup::new(4, 1);
        setup.keys.push(Vec::new());
        setup.plan = "0s split 0,1,2,3/4".parse().expect("a plan");
        let mut network = Network::new(&Arc::new(BaseChain::new(engine, 4, 0)), setup);
        network.run_until(101 * SECOND);
        let blocks: Vec<_> = network.blocks(0).into_iter().cloned().collect();
        for block in blocks.iter().rev() {
            network.submit_block(4, block).expect(name);
        }
        assert_eq!(network.tip(4), network.tip(0), "{name}");
    }
}

#[test]
fn a_member_that_cannot_download_blocks_does_not_build_on_its_old_tip() {
    for engine in ["raft", "paxos"] {
        for (behind, killed) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
            replay(&format!(
                "{engine} nodes=3: 0s kill {behind}; 20s lose-blocks {behind}; 20s start {behind}; \
                 21s kill {killed}; 22s pay {behind}; 30s heal"
            ));
        }
    }
}

#[test]
fn members_with_a_round_trip_of_a_second_decide() {
    for engine in ["raft", "paxos", "bft"] {
        for delay in ["75ms", "250ms"] {
            let network = replay(&format!("{engine} nodes=4: 0s slow 0,1,2,3 {delay}"));
            let slowest = network.report().times_to_final().into_iter().max();
            assert!(
                slowest < Some(10 * SECOND),
                "{engine}, {delay}: {slowest:?}"
            );
        }
    }
}

#[test]
fn a_payment_through_a_follower_of_any_one_member_is_final_within_100_ms() {
    for engine in ["raft", "paxos", "bft"].map(synod_registry::find) {
        for member in 0..4 {
            let mut setup = Setup::new(4, 1);
            setup.keys.push(Vec::new());
            let others: Vec<u32> = (0..4).filter(|it| *it != member).collect();
            setup.plan = Plan(vec![
                (0, Step::Cut(others.clone(), vec![4])),
                (0, Step::Cut(vec![4], others)),
                (5 * SECOND, Step::Pay(vec![4])),
            ]);
            let base = Arc::new(BaseChain::new(engine.expect("an engine"), 4, 1));
            let mut network = Network::new(&base, setup);
            network.run_until(5 * SECOND + SECOND / 10);
            assert_eq!(
                network.report().times_to_final().len(),
                1,
                "{engine:?}, {member}"
            );
        }
    }
}

#[test]
fn a_member_that_is_restored_from_an_old_copy_stops_voting() {
    for engine in ["raft", "paxos"] {
        let mut network = three_members(engine);
        let old = network.backup(2);
        play(
            &mut network,
            &["pay 0", "pay 1", "kill 1", "pay 0", "kill 0"],
        );
        network.restore(2, old);
        play(&mut network, &["start 1,2", "pay 1", "kill 2", "start 2"]);
        assert!(overview(&network, 2).has_lost_memory, "{engine}");
        assert!(!overview(&network, 1).has_lost_memory, "{engine}");
        play(&mut network, &["start 0"]);
        assert_eq!(network.finish().broken, [], "{engine}");
    }
}

#[test]
fn members_with_different_final_blocks_report_the_conflict() {
    for (name, liars) in [("raft", 1), ("paxos", 1), ("bft", 2)] {
        let engine = synod_registry::find(name).expect("an engine");
        let nodes = 2 + liars as u8;
        let base = Arc::new(BaseChain::new(engine, nodes, 10));
        let mut network = Network::new(&base, synod_lab::divided(nodes, liars, 1));
        network.run_until(20 * SECOND);
        assert_eq!(overview(&network, 0).conflict, None, "{name}");
        play(&mut network, &["heal"]);
        for (at, other) in [(0, 1), (1, 0)] {
            let conflict = overview(&network, at).conflict.expect(name);
            let has = |node, hash| network.blocks(node).iter().any(|it| it.hash() == hash);
            assert!(
                has(at, conflict.own.hash) && has(other, conflict.other),
                "{name}"
            );
        }
    }
}

#[test]
fn a_leader_and_its_followers_exchange_a_linear_number_of_messages_for_a_block() {
    for name in ["raft", "paxos"] {
        for members in [4, 7, 13] {
            let engine = synod_registry::find(name).expect("an engine");
            let mut setup = Setup::new(members, 1);
            setup.profile = Profile::Constant(1_000);
            // Between two rounds of heartbeats.
            setup.plan = Plan(vec![(4_015_000, Step::Pay(vec![0]))]);
            let mut network = Network::new(&Arc::new(BaseChain::new(engine, members, 1)), setup);
            network.run_until(4_014_000);
            let before = network.report().traffic;
            network.run_until(4_045_000);
            let report = network.report();
            let sent = report.traffic.votes - before.votes;
            println!(
                "{name}, {members} members: {sent} messages of the engine, {} with blocks",
                report.traffic.blocks - before.blocks
            );
            assert_eq!(report.times_to_final().len(), 1);
            // The block, the decision and the certificate, and a response to each of the first two; Raft also
            // acknowledges the decision.
            assert!(
                sent <= 6 * u64::from(members - 1),
                "{name}, {members}: {sent}"
            );
        }
    }
}

#[test]
fn a_wiped_member_whose_pings_are_lost_does_not_vote_with_a_stale_one() {
    for engine in ["raft", "paxos"] {
        for seed in 3118..3128 {
            replay(&format!(
                "{engine} nodes=3 seed={seed} profile=wan: 3232ms kill 2; 6817ms kill 1; 17248ms cut-power 0; \
                 20195ms start 2; 20299ms lose 19.5%; 20299ms pay 2; 22053ms wipe 1; 24524ms start 1; \
                 25929ms slow 0 474ms; 26266ms lose 50%; 33s start 0; 33s heal; 34s pay 0,2"
            ));
        }
    }
    replay(
        "paxos nodes=3 seed=3147 profile=wan: 4108ms kill 0; 7321ms wipe 1; 13687ms remove 1; 14334ms kill 2; \
         14956ms lose 17.2%; 17141ms start 1; 27876ms lose-blocks 0; 27876ms start 0; 27959ms pay 0; \
         28658ms kill 0; 33s start 0,2; 33s heal; 34s pay 0,2",
    );
}

#[test]
fn a_delegate_whose_clock_is_corrected_in_its_slot_builds_on_no_other_tip() {
    replay(
        "dpos nodes=4 seed=2479 profile=wan: 15676ms clock 3 -12073ms; 28027ms clock 3 0s; 31s pay 0,2,3",
    );
}

#[test]
fn votes_that_finalize_two_epochs_between_two_blocks_reach_a_node_that_was_down() {
    replay(
        "pos nodes=4 liars=1 seed=4426 profile=wan: 14390ms kill 1; 29976ms lose-signatures 0; 129873ms start 1; \
         130707ms kill 0; 138200ms heal; 163182ms clock 1 -5694507ms; 192021ms clock 1 0s; \
         199779ms clock 0,1,2,3,4 0s; 199779ms start 0,1,2,3,4; 199779ms heal; 200779ms pay 0,1,2,3,4",
    );
}
