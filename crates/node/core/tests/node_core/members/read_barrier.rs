//! The read barrier never passes a chain that lacks a decided block, and passes whenever a quorum is reachable.

use synod_engine::{BarrierNonce, Input, Millis};
use synod_engine_members::SignedMessage;
use synod_primitives::PeerId;
use synod_seal::MemberChange;
use synod_testkit::{member_key, member_signer, member_spec};

use crate::members::world::{Links, World};

const ENGINES: [(&str, u8); 3] = [("bft", 4), ("raft", 3), ("paxos", 3)];

fn passed(world: &World, at: u32, round: u8) -> Option<u32> {
    let (nonce, height) = world.node(at).chain().engine().passed_barrier()?;
    (nonce.0 == [round; 16]).then_some(height.0)
}

/// Runs a round as the node does; returns the first height that passes it.
fn read(world: &mut World, at: u32, round: u8, seconds: u32) -> Option<u32> {
    (0..seconds * 5).find_map(|_| {
        world.input(at, Input::ReadBarrier(BarrierNonce([round; 16])));
        world.run_while(200, |it| passed(it, at, round).is_none());
        passed(world, at, round)
    })
}

#[test]
fn a_read_barrier_needs_a_quorum_but_no_new_block() {
    for (engine, members) in ENGINES {
        let mut world = World::idle(engine, members);
        world.request_block(1_000);
        let tip = world.best();
        assert_eq!(read(&mut world, 0, 1, 2), Some(tip), "{engine}");
        world.cut_off(0);
        assert_eq!(read(&mut world, 0, 2, 2), None, "{engine}");
        assert_eq!(read(&mut world, 1, 3, 2), Some(tip), "{engine}");
        world.request_block(3_000);
        world.heal();
        assert_eq!(read(&mut world, 0, 4, 10), Some(tip + 1), "{engine}");
        assert_eq!((world.best(), world.punished()), (tip + 1, 0), "{engine}");
    }
}

/// The others have voted for the block, but none of them has it in its chain, also after their restart.
#[test]
fn a_read_barrier_waits_for_a_block_that_only_an_unreachable_member_has_connected() {
    for (engine, members) in ENGINES {
        for restarts in [false, true] {
            let mut world = World::idle(engine, members);
            world.request_block(1_000);
            let tip = world.best();
            world.set_links(Links::BAD);
            world.request_block(0);
            assert!(world.run_while(60_000, |it| it.best() == tip), "{engine}");
            let (first, others): (Vec<u32>, Vec<u32>) =
                (0..members.into()).partition(|at| world.height(*at) > tip);
            world.stop(first[0]);
            for at in others.iter().filter(|_| restarts) {
                world.stop(*at);
                world.start(*at);
            }
            let height = read(&mut world, others[0], 1, 60);
            assert!(height > Some(tip), "{engine}, {restarts}: {height:?}");
        }
    }
}

#[test]
fn a_read_barrier_is_never_stale_on_lossy_links_during_a_membership_change() {
    for (engine, members) in ENGINES {
        for seed in 0..2 {
            let seeds: Vec<u8> = (1..=members).collect();
            let all = [&seeds[..], &[20]].concat();
            let mut world = World::new(member_spec(engine, &seeds, 10), &all, seed);
            world.set_links(Links::BAD);
            let change = MemberChange {
                joins: Some(member_key(20)),
                leaves: Some(member_key(1)),
                number: 0,
            };
            for round in 0..=u8::MAX {
                let before = world.best();
                assert!(world.run_while(60_000, |it| it.best() == before));
                let (decided, at) = (world.best(), u32::from(1 + round % (members - 1)));
                let height = read(&mut world, at, round, 60);
                assert!(height >= Some(decided), "{engine}, seed {seed}: {height:?}");
                if round == 2 {
                    (0..members.into()).for_each(|at| world.input(at, Input::Approve(change)));
                }
                if round >= 8 && world.overview(at).changes == 1 {
                    break;
                }
            }
            world.stop(0);
            let decided = world.best();
            let height = read(&mut world, members.into(), 0, 60);
            assert!(height >= Some(decided), "{engine}, seed {seed}: {height:?}");
        }
    }
}

/// Gives node 0 a response that the holder of a key has signed.
fn respond(world: &mut World, seed: u8, round: u8, height: u32) {
    let chain_id = member_spec("bft", &[1, 2, 3, 4], 3_600).chain_id().0;
    let payload = [&[0xff; 4][..], &[4], &[round; 16], &height.to_le_bytes()].concat();
    let (to, sent) = (Some(member_key(1)), Millis(world.now()));
    let bytes = SignedMessage::seal(&member_signer(seed), &chain_id, to, (sent, &payload));
    let from = PeerId(1_000);
    world.input(0, Input::Message { from, bytes });
}

#[test]
fn a_byzantine_member_can_neither_block_it_nor_pass_a_stale_chain() {
    let mut world = World::idle("bft", 4);
    world.request_block(1_000);
    let tip = world.best();
    world.stop(3);
    world.input(0, Input::ReadBarrier(BarrierNonce([1; 16])));
    respond(&mut world, 4, 1, u32::MAX);
    assert_eq!(read(&mut world, 0, 1, 2), Some(tip));

    world.start(3);
    world.cut_off(0);
    world.request_block(10_000);
    assert!(world.best() > tip);
    world.input(0, Input::ReadBarrier(BarrierNonce([2; 16])));
    // Its own responses, one that an honest member gave in the earlier round, and one of a stranger.
    for (seed, round, height) in [(4, 2, tip), (4, 2, 0), (2, 1, tip), (20, 2, tip)] {
        respond(&mut world, seed, round, height);
    }
    assert_eq!(read(&mut world, 0, 2, 2), None);
    // A second Byzantine member is one too many.
    respond(&mut world, 3, 2, tip);
    assert_eq!(passed(&world, 0, 2), Some(tip));
}
