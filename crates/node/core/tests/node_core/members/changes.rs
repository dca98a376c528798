//! Members join and leave while the chain goes on.

use synod_engine::{Input, Millis};
use synod_seal::MemberChange;
use synod_testkit::{member_key, member_spec};

use crate::members::world::World;

#[test]
fn members_are_added_removed_and_replaced_by_decided_blocks() {
    for (engine, members) in [("bft", 4), ("raft", 3), ("paxos", 3)] {
        let seeds: Vec<u8> = (1..=members).collect();
        let mut all = seeds.clone();
        // Two who are no members yet.
        all.extend([20, 21]);
        let mut world = World::new(member_spec(engine, &seeds, 10), &all, 23);
        world.run(1_000);
        let joins = |seed: u8| Some(member_key(seed));
        let changes = [(joins(20), None), (None, joins(1)), (joins(21), joins(2))];
        for (number, (joins, leaves)) in (0..).zip(changes) {
            let change = MemberChange {
                joins,
                leaves,
                number,
            };
            // One approval alone does nothing.
            world.input(u32::from(members) - 1, Input::Approve(change));
            world.run(1_500);
            assert_eq!(changes_of(&world), number, "{engine}");
            for at in 0..all.len() as u32 {
                world.input(at, Input::Approve(change));
            }
            world.run(4_000);
            assert_eq!(changes_of(&world), number + 1, "{engine}");
            let before = world.best();
            world.run(3_000);
            assert!(world.best() > before + 2, "{engine} after change {number}");
        }
        assert!(world.agrees(), "{engine}");
        // Those who have left are not needed any more.
        world.stop(0);
        world.stop(1);
        let before = world.best();
        world.run(5_000);
        assert!(world.best() > before + 2, "{engine} without those who left");
    }
}

fn restart_all(world: &mut World) {
    world.cut_power();
    for at in 0..4 {
        world.start(at);
    }
}

#[test]
fn approvals_and_withdrawals_survive_a_power_cut() {
    for engine in ["bft", "raft", "paxos"] {
        let mut world = World::idle(engine, 4);
        // Before the second change is restored, the first is replayed.
        for (number, joins, leaves) in [(0, 20, 4), (1, 4, 20)] {
            let change = MemberChange {
                joins: Some(member_key(joins)),
                leaves: Some(member_key(leaves)),
                number,
            };
            world.input(0, Input::Approve(change));
            world.input(1, Input::Approve(change));
            world.run(1_000);
            world.stop(2);
            world.input(1, Input::WithdrawApproval);
            world.run(1_000);
            restart_all(&mut world);
            let pending = [(change, vec![member_key(1)])];
            for at in [0, 1] {
                assert_eq!(world.overview(at).proposed, pending, "{engine}");
            }
            world.run(5_000);
            assert_eq!(world.overview(2).proposed, pending, "{engine}");

            world.input(1, Input::Approve(change));
            world.input(2, Input::Approve(change));
            world.run(20_000);
            assert_eq!(changes_of(&world), number + 1, "{engine}");
            world.close(0);
            restart_all(&mut world);
            assert_eq!(world.overview(0).proposed, [], "{engine}");
            world.run(5_000);
        }
    }
}

fn changes_of(world: &World) -> u32 {
    let engine = world.node(2).chain().engine();
    let overview = engine.members(Millis(world.now()));
    overview.expect("known members").changes
}
