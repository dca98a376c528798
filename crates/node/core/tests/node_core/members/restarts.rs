//! Members that restart: after a crash, or from an old copy of their data.

use synod_engine::{Input, Millis};
use synod_engine_members::SignedMessage;
use synod_primitives::PeerId;
use synod_testkit::{member_signer, member_spec};

use crate::members::world::{Links, World};

fn equivocations(world: &World, at: u32) -> u32 {
    let members = world.overview(at).members;
    members.iter().map(|it| it.contradictions).sum()
}

/// Starts four bft members and stops two; returns the next proposer, the other running member, and the two.
fn without_quorum() -> (World, [u32; 4]) {
    let mut world = World::idle("bft", 4);
    world.request_block(3_000);
    let nodes = [0, 1, 2, 3].map(|it| (world.leader() + it) % 4);
    world.stop(nodes[2]);
    world.stop(nodes[3]);
    (world, nodes)
}

#[test]
fn a_bft_member_that_crashes_after_voting_repeats_its_vote() {
    let (mut world, [proposer, witness, third, _]) = without_quorum();
    let before = world.best();
    world.request_block(3_000);
    world.stop(proposer);
    world.start(proposer);
    world.start(third);
    world.request_block(10_000);
    assert!(world.best() > before);
    assert_eq!(equivocations(&world, witness), 0);
}

#[test]
fn a_bft_member_whose_backup_lacks_a_vote_abstains_from_that_block() {
    let (mut world, [proposer, witness, third, fourth]) = without_quorum();
    let (before, old) = (world.best(), world.backup(proposer));
    world.request_block(3_000);
    world.restore(proposer, old);
    world.start(proposer);
    world.start(third);
    world.request_block(10_000);
    assert!(world.overview(proposer).has_lost_memory);
    assert_eq!(world.best(), before);

    // It remembers the loss when the only witness does not.
    for at in [proposer, witness] {
        world.stop(at);
    }
    for at in [proposer, witness] {
        world.start(at);
    }
    world.request_block(3_000);
    assert!(world.overview(proposer).has_lost_memory);

    world.start(fourth);
    world.request_block(20_000);
    world.request_block(10_000);
    assert_eq!(equivocations(&world, witness), 0);
    assert!(!world.overview(proposer).has_lost_memory);
    world.stop(fourth);
    let before = world.best();
    world.request_block(10_000);
    assert!(world.best() > before, "its vote counts again");
}

#[test]
fn two_bft_members_restored_from_old_backups_do_not_decide_a_conflicting_block() {
    let mut world = World::idle("bft", 4);
    world.request_block(3_000);
    let old = [2, 3].map(|at| (at, world.backup(at)));
    world.request_block(3_000);
    world.request_block(3_000);
    world.stop(1);
    world.request_block(10_000);
    assert_eq!(world.height(0), world.best());
    world.stop(0);
    for (at, backup) in old {
        world.restore(at, backup);
    }
    for at in 1..4 {
        world.start(at);
    }
    world.run(1_000);
    world.request_block(20_000);
    assert!(world.agrees());
    let has_lost = |at| world.overview(at).has_lost_memory;
    // Member 1 has restarted, so it has only certificates; each holds the signature of one of the two at least.
    assert!(!has_lost(1) && (has_lost(2) || has_lost(3)));
}

#[test]
fn a_member_that_is_only_behind_votes_at_once() {
    for engine in ["bft", "raft", "paxos"] {
        let mut world = World::idle(engine, 4);
        world.request_block(3_000);
        world.stop(3);
        for _ in 0..5 {
            world.request_block(5_000);
        }
        world.stop(0);
        world.start(3);
        world.run(1_000);
        let before = world.best();
        world.request_block(10_000);
        assert!(world.best() > before, "{engine}");
        assert!(!world.overview(3).has_lost_memory, "{engine}");
    }
}

#[test]
fn a_bft_member_does_not_vote_until_a_quorum_has_answered_its_rollback_check() {
    let mut world = World::idle("bft", 4);
    let chain_id = member_spec("bft", &[1, 2, 3, 4], 3_600).chain_id().0;
    for at in 0..4 {
        world.stop(at);
    }
    world.start(0);
    // Two members send a prevote of a past height each second, and answer nothing.
    let payload = [&[2][..], &[0; 105]].concat();
    for second in 1..=30 {
        for seed in [2, 3] {
            let sent = (Millis(world.now()), &payload[..]);
            let bytes = SignedMessage::seal(&member_signer(seed), &chain_id, None, sent);
            let from = PeerId(seed.into());
            world.input(0, Input::Message { from, bytes });
        }
        world.run(1_000);
        assert_eq!(world.overview(0).leader, None, "after {second} s");
    }

    // The members that suffice for a block suffice for the check.
    world.start(1);
    world.start(2);
    let before = world.best();
    world.request_block(20_000);
    assert!(world.best() > before);
}

#[test]
fn a_decided_block_outlives_a_restart_of_all_members() {
    for engine in ["raft", "paxos", "bft"] {
        // At every stage of the decision.
        for microseconds in (0..3_000).step_by(300) {
            let mut world = World::idle(engine, 4);
            world.request_block(0);
            world.run_micros(microseconds);
            world.cut_power();
            for at in 0..4 {
                world.start(at);
            }
            world.run(3_000);
            let before = world.best();
            world.request_block(10_000);
            assert!(world.agrees(), "{engine}, {microseconds}");
            assert!(world.best() > before, "{engine}, {microseconds}");
            assert_eq!(equivocations(&world, 0), 0, "{engine}, {microseconds}");
        }
    }
}

/// Under bft the others are locked on the block; under raft and paxos a new leader adopts it.
#[test]
fn a_block_that_is_final_at_one_member_is_decided_again_by_the_others_after_a_power_cut() {
    for engine in ["bft", "raft", "paxos"] {
        for links in [Links::GOOD, Links::BAD] {
            let mut world = World::idle(engine, 4);
            world.request_block(3_000);
            let before = world.best();
            world.request_block(0);
            assert!(world.run_while(10_000, |it| it.best() == before));
            let others: Vec<u32> = (0..4).filter(|at| world.height(*at) == before).collect();
            assert_eq!(others.len(), 3, "{engine}");
            world.cut_power();
            world.run(3_000);
            world.set_links(links);
            for at in &others {
                world.start(*at);
            }
            world.request_block(20_000);
            assert!(
                others.iter().any(|at| world.height(*at) > before),
                "{engine}"
            );
            assert!(world.agrees(), "{engine}");
        }
    }
}

#[test]
fn restarted_bft_members_prove_their_last_block_to_one_that_missed_it() {
    let mut world = World::idle("bft", 4);
    world.stop(3);
    world.request_block(10_000);
    assert_eq!(world.height(0), world.best());
    world.cut_power();
    for at in 0..4 {
        world.start(at);
    }
    world.run(1_000);
    assert_eq!(world.height(3), world.best());
}

#[test]
fn a_restarted_network_keeps_its_leader_and_decides_before_an_election_timeout() {
    for (engine, members) in [("raft", 3), ("raft", 4), ("paxos", 3), ("paxos", 4)] {
        let mut world = World::idle(engine, members);
        world.request_block(3_000);
        let leader = world.leader();
        for _ in 0..3 {
            let before = world.best();
            (0..members).for_each(|at| world.close(at.into()));
            (0..members).for_each(|at| world.start(at.into()));
            world.request_block(240);
            assert!(world.best() > before, "{engine}, {members}");
            world.run(2_000);
            assert_eq!(world.leader(), leader, "{engine}, {members}");
        }
    }
}

#[test]
fn a_restarted_leader_does_not_depose_its_successor() {
    for engine in ["raft", "paxos"] {
        let mut world = World::idle(engine, 3);
        for _ in 0..3 {
            let former = world.leader();
            world.stop(former);
            world.run(3_000);
            let before = world.overview((former + 1) % 3);
            world.start(former);
            world.run(3_000);
            let after = world.overview(former);
            assert_eq!(
                (after.leader, after.term),
                (before.leader, before.term),
                "{engine}"
            );
        }
    }
}
