//! What strangers and lying members send.

use bytes::Bytes;
use synod_engine::{Input, Millis, Record, RecordKey};
use synod_engine_members::SignedMessage;
use synod_primitives::{Block, Header, PeerId};
use synod_testkit::{
    Author, MEMBERS_BOOTSTRAP, MEMBERS_START, member_signer, member_spec, open_in_memory,
};

use crate::members::world::World;

const ENGINES: [(&str, u8); 3] = [("bft", 4), ("raft", 3), ("paxos", 3)];

fn world(engine: &str, members: u8, block_time_s: u32) -> World {
    let seeds: Vec<u8> = (1..=members).collect();
    World::new(member_spec(engine, &seeds, block_time_s), &seeds, 31)
}

fn stranger(bytes: &Bytes) -> Input {
    Input::Message {
        from: PeerId(1_000),
        bytes: bytes.clone(),
    }
}

fn held(world: &World, at: u32) -> usize {
    world.node(at).chain().engine().held_items()
}

#[test]
fn b13_replayed_tampered_and_wrong_chain_messages_do_not_disrupt_consensus() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 10);
        world.run(2_000);
        let old = world.tapped();
        let mut other = self::world(engine, members, 11);
        other.run(1_000);
        let foreign = other.tapped();
        world.run(1_000);
        let limit = held(&world, 0) + world.node(0).chain().engine().max_held_items();
        for (number, bytes) in old.iter().enumerate() {
            let mut changed = bytes.to_vec();
            let at = number * 31 % changed.len();
            changed[at] ^= 1;
            world.input(0, stranger(bytes));
            world.input(0, stranger(&changed.into()));
        }
        for bytes in &foreign {
            world.input(0, stranger(bytes));
        }
        assert!(world.punished() > 0, "{engine}: strangers pay for it");
        assert!(held(&world, 0) <= limit, "{engine}");
        let before = world.best();
        world.run(3_000);
        assert!(world.best() > before + 5, "{engine} goes on");
        assert!(world.agrees(), "{engine}");
    }
}

#[test]
fn b14_votes_for_arbitrary_heights_and_rounds_use_bounded_memory() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 10);
        world.run(1_000);
        let signer = member_signer(2);
        let chain_id = member_spec(engine, &(1..=members).collect::<Vec<u8>>(), 10)
            .chain_id()
            .0;
        let limit = held(&world, 0) + world.node(0).chain().engine().max_held_items();
        for number in 0..3_000_u32 {
            // A vote as `bft` has it; the others have to bear any bytes.
            let height = MEMBERS_BOOTSTRAP + 1 + number % 50;
            let mut payload = vec![2, 0];
            payload.extend_from_slice(&height.to_le_bytes());
            payload.extend_from_slice(&number.wrapping_mul(0x9e37_79b9).to_le_bytes());
            payload.extend_from_slice(&[7; 96]);
            let now = Millis(world.now() + u64::from(number));
            let bytes = SignedMessage::seal(&signer, &chain_id, None, (now, &payload));
            world.input(0, stranger(&bytes));
            assert!(held(&world, 0) <= limit, "{engine}");
        }
        let before = world.best();
        world.run(5_000);
        assert!(world.best() > before + 2, "{engine} goes on");
    }
}

#[test]
fn b12_test_block_rejects_an_invalid_proposal_without_changing_the_chain() {
    let spec = member_spec("bft", &[1, 2, 3, 4], 10);
    let now = u64::from(MEMBERS_START + MEMBERS_BOOTSTRAP) + 10;
    let mut node = open_in_memory(&spec, now);
    let author = Author::new(spec, &[]);
    author.bootstrap(&mut node);
    let before = node.view();
    let unsealed = author.template(&node, None, now);
    let refused = node
        .test_block(&unsealed, now)
        .expect("memory does not fail");
    assert!(
        refused
            .expect_err("it has no seal")
            .code
            .starts_with("bad-seal")
    );
    let header = Header {
        previous_block_hash: synod_primitives::BlockHash::ZERO,
        ..*unsealed.header()
    };
    let elsewhere = Block::new(header, unsealed.transactions().to_vec());
    let refused = node
        .test_block(&elsewhere, now)
        .expect("memory does not fail");
    assert_eq!(
        refused.expect_err("not on the tip").code,
        "inconclusive-not-best-prevblk"
    );
    assert_eq!(node.view(), before, "nothing has changed");
}

#[test]
fn b05_a_wiped_member_catches_up_and_reports_lost_state_except_under_bft() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 10);
        world.run(5_000);
        world.wipe(1);
        world.start(1);
        world.run(5_000);
        assert!(world.best() - world.height(1) <= 1, "{engine}: it follows");
        let engine_of = world.node(1).chain().engine();
        let overview = engine_of.members(Millis(world.now())).expect("members");
        // One vote at a time is forgotten under bft: it takes part from the next block on.
        assert_eq!(overview.has_lost_memory, engine != "bft", "{engine}");
        assert!(world.agrees(), "{engine}");
    }
}

#[test]
fn forged_messages_do_not_make_a_member_respond_to_replays() {
    for (engine, members) in ENGINES {
        let mut world = world(engine, members, 10);
        world.run(2_000);
        let old = world.tapped();
        let replay = |world: &mut World| {
            let before = world.messages();
            for bytes in old.clone() {
                // The simulator sends no response to a stranger.
                let from = PeerId(1);
                world.input(0, Input::Message { from, bytes });
            }
            world.messages() - before
        };
        replay(&mut world);
        let signer = member_signer(2);
        for number in 0..2_000 {
            let forged = SignedMessage::seal(&signer, &[0; 32], None, (Millis(number), &[2]));
            world.input(0, stranger(&forged));
        }
        assert_eq!(replay(&mut world), 0, "{engine}");
    }
}

#[test]
fn a_member_whose_log_does_not_decode_stops_voting() {
    for engine in ["raft", "paxos"] {
        let mut world = world(engine, 3, 10);
        // The log of the first member set, cut off after one byte.
        let records = vec![Record {
            key: RecordKey(1),
            value: Bytes::from_static(&[0, 0, 0, 0, 1]),
        }];
        world.input(1, Input::Restart { records });
        world.run(5_000);
        assert!(world.overview(1).has_lost_memory, "{engine}");
        assert!(
            world.best() > MEMBERS_BOOTSTRAP,
            "{engine}: the others go on"
        );
        world.stop(2);
        world.run(1_000);
        let before = world.best();
        world.run(5_000);
        assert_eq!(world.best(), before, "{engine}: its vote is missing");
    }
}
