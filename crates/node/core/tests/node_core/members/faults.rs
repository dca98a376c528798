//! Members that are down, cut off, wrong about the time, or lying.

use synod_testkit::{MEMBERS_BOOTSTRAP, member_spec};

use crate::members::world::{Links, World};

const ENGINES: [(&str, u8); 3] = [("bft", 4), ("raft", 3), ("paxos", 3)];

fn world(engine: &str, members: u8, random: u64) -> World {
    let seeds: Vec<u8> = (1..=members).collect();
    World::new(member_spec(engine, &seeds, 10), &seeds, random)
}

/// Runs until the chain is higher by some blocks; returns the milliseconds that it took.
fn grow(world: &mut World, blocks: u32, limit_ms: u64) -> Option<u64> {
    let (start, goal) = (world.now(), world.best() + blocks);
    let has_grown = world.run_while(limit_ms, |world| world.best() < goal);
    has_grown.then(|| world.now() - start)
}

#[test]
fn consensus_tolerates_one_crashed_member() {
    for (engine, members) in ENGINES {
        for down in 0..2 {
            let mut world = world(engine, members, 3);
            world.run(2_000);
            world.stop(down);
            let took = grow(&mut world, 10, 30_000).expect(engine);
            println!("{engine} without member {down}: 10 blocks in {took} ms");
            assert!(world.agrees(), "{engine}");
        }
    }
}

#[test]
fn the_next_proposer_is_reported_between_blocks() {
    let mut world = world("bft", 4, 1);
    grow(&mut world, 1, 10_000).expect("a block");
    for _ in 0..20 {
        world.run(137);
        let now = synod_engine::Millis(world.now());
        let overview = world.node(0).chain().engine().members(now);
        assert!(overview.expect("members").leader.is_some());
    }
}

#[test]
fn a_crashed_leader_is_replaced_within_1500_ms() {
    for engine in ["raft", "paxos"] {
        let mut slowest = 0;
        for seed in 1..=8 {
            let mut world = world(engine, 3, seed);
            world.run(3_000);
            let overview = world
                .node(0)
                .chain()
                .engine()
                .members(synod_engine::Millis(world.now()));
            let leader = overview.and_then(|it| it.leader).expect("a leader");
            let at = (0..3)
                .find(|at| synod_testkit::member_key(*at + 1) == leader)
                .expect("a member");
            world.stop(at.into());
            slowest = slowest.max(grow(&mut world, 1, 10_000).expect(engine));
        }
        println!("{engine}: {slowest} ms at most");
        assert!(slowest <= 1_500, "{engine}: {slowest} ms");
    }
}

#[test]
fn consensus_halts_without_a_quorum_and_resumes_when_members_return() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 5);
        world.run(2_000);
        for at in 0..2 {
            world.stop(at);
        }
        world.run(200);
        let before = world.best();
        world.run(10_000);
        assert_eq!(world.best(), before, "{engine}");
        for at in 0..2 {
            world.start(at);
        }
        let took = grow(&mut world, 5, 60_000).expect(engine);
        println!("{engine}: 5 blocks {took} ms after the return");
        assert!(world.agrees(), "{engine}");
    }
}

#[test]
fn a_partitioned_minority_decides_nothing_and_catches_up_after_healing() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 9);
        world.run(2_000);
        world.cut_off(0);
        world.run(100);
        let alone = world.height(0);
        grow(&mut world, 10, 30_000).expect(engine);
        assert_eq!(world.height(0), alone, "{engine}");
        world.heal();
        world.run(5_000);
        assert!(world.best() - world.height(0) <= 1, "{engine}");
        assert!(world.agrees(), "{engine}");
    }
}

/// Kills and starts members again at any moment, on bad links.
#[test]
fn repeated_member_crashes_never_cause_conflicting_decisions() {
    for (engine, members) in ENGINES {
        for seed in synod_harness::sweep_seeds("SYNOD_MEMBER_KILLS", 1..3) {
            let mut world = world(engine, members, seed);
            world.set_links(Links::BAD);
            for round in 0..30_u64 {
                let at = u32::try_from((seed * 7 + round * 5) % u64::from(members)).expect("small");
                world.run(20 + (seed * 37 + round * 91) % 700);
                world.stop(at);
                world.run((seed * 53 + round * 17) % 300);
                world.start(at);
            }
            world.set_links(Links::GOOD);
            grow(&mut world, 5, 60_000).unwrap_or_else(|| panic!("{engine}, seed {seed}"));
            assert!(world.agrees(), "{engine}, seed {seed}");
        }
    }
}

#[test]
fn stopping_all_members_at_once_loses_no_decided_block() {
    for (engine, members) in ENGINES {
        for seed in 1..=3 {
            let mut world = world(engine, members, seed);
            world.run(1_500 + seed * 13);
            for at in 0..members.into() {
                if seed == 1 {
                    world.close(at);
                } else {
                    world.stop(at);
                }
            }
            for at in 0..members.into() {
                world.start(at);
            }
            grow(&mut world, 5, 60_000).unwrap_or_else(|| panic!("{engine}, seed {seed}"));
            assert!(world.agrees(), "{engine}, seed {seed}");
        }
    }
}

/// A lying member: two nodes with one key, each for one half of the others.
fn with_a_liar(engine: &str, honest: u8, seed: u64) -> World {
    let members: Vec<u8> = (1..=honest + 1).collect();
    let mut seeds = members.clone();
    seeds.push(honest + 1);
    let mut world = World::new(member_spec(engine, &members, 10), &seeds, seed);
    let half = honest.div_ceil(2);
    let second = (half..honest).chain([honest + 1]);
    world.split(second.map(u32::from).collect());
    world
}

#[test]
fn bft_stays_safe_with_one_byzantine_member_of_four() {
    for seed in 1..=3 {
        let mut world = with_a_liar("bft", 3, seed);
        world.run(20_000);
        world.heal();
        world.run(20_000);
        assert!(world.agrees(), "seed {seed}");
        assert!(world.best() > MEMBERS_BOOTSTRAP, "seed {seed}: it goes on");
    }
}

#[test]
fn one_byzantine_member_breaks_raft_and_paxos_safety() {
    for engine in ["raft", "paxos"] {
        let is_broken = (1..=5).any(|seed| {
            let mut world = with_a_liar(engine, 2, seed);
            world.run(10_000);
            !world.agrees()
        });
        assert!(is_broken, "{engine} only expects members to stop");
    }
}

#[test]
fn a_member_whose_clock_is_wrong_does_not_stop_the_others() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 13);
        world.set_clock_ahead(1, 3_600_000);
        grow(&mut world, 20, 90_000).expect(engine);
        assert!(world.agrees(), "{engine}");
    }
}

#[test]
fn a_node_without_a_key_follows_what_the_members_decide() {
    for (engine, members) in ENGINES {
        let seeds: Vec<u8> = (1..=members).collect();
        let spec = member_spec(engine, &seeds, 10);
        let mut world = World::new(spec, &[&seeds[..], &[0]].concat(), 17);
        world.run(5_000);
        let follower = u32::from(members);
        assert!(world.best() - world.height(follower) <= 1, "{engine}");
        assert!(world.height(follower) > MEMBERS_BOOTSTRAP + 5, "{engine}");
        // After an absence it reads the chain from its peers.
        world.stop(follower);
        world.run(5_000);
        world.start(follower);
        world.run(1_000);
        assert!(world.best() - world.height(follower) <= 1, "{engine}");
    }
}
