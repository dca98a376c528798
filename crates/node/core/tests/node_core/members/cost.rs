//! What a block costs under Raft and Paxos.

use crate::members::world::World;

const ENGINES: [&str; 2] = ["raft", "paxos"];

#[test]
fn all_messages_of_a_block_and_its_heartbeats_are_linear_in_the_members() {
    const BLOCKS: u32 = 12;
    for engine in ENGINES {
        let mut per_follower = Vec::new();
        for members in [4, 7, 13] {
            let mut world = World::idle(engine, members);
            world.run(4_000);
            let (height, start) = (world.best(), world.all_messages());
            world.run(u64::from(BLOCKS) * 500);
            let idle = world.all_messages() - start;
            for _ in 0..BLOCKS {
                world.request_block(500);
            }
            assert_eq!(
                world.best(),
                height.max(synod_testkit::MEMBERS_BOOTSTRAP) + BLOCKS
            );
            let busy = world.all_messages() - start - idle;
            let (total, heartbeats) = (busy / u64::from(BLOCKS), idle / u64::from(BLOCKS));
            println!(
                "{engine}, {members} members: {total} a block, {heartbeats} of them heartbeats"
            );
            per_follower.push(busy / u64::from(members - 1));
        }
        // Were the messages quadratic, three times the members would triple the share of each.
        let is_flat = per_follower
            .iter()
            .all(|it| it * 10 <= per_follower[0] * 12);
        assert!(is_flat, "{engine}: {per_follower:?}");
    }
}

#[test]
fn a_member_that_the_leader_cannot_reach_gets_its_blocks_from_the_others() {
    for engine in ENGINES {
        let mut world = World::idle(engine, 5);
        let leader = world.leader();
        let apart = (leader + 1) % 5;
        world.cut(leader, apart);
        for _ in 0..3 {
            world.request_block(100);
        }
        world.run(3_000);
        assert_eq!(world.height(apart), world.height(leader), "{engine}");
        assert_eq!(world.height(apart), world.best(), "{engine}");
    }
}
