//! What holds under every engine of known members.

use crate::members::world::{Links, World};
use synod_testkit::{MEMBERS_BOOTSTRAP, member_spec};

const ENGINES: [&str; 3] = ["bft", "raft", "paxos"];

fn world(engine: &str, members: u8, random: u64) -> World {
    let seeds: Vec<u8> = (1..=members).collect();
    World::new(member_spec(engine, &seeds, 10), &seeds, random)
}

/// The members that make up one engine's smallest network that can lose one.
fn size(engine: &str) -> u8 {
    if engine == "bft" { 4 } else { 3 }
}

#[test]
fn members_decide_the_same_blocks_and_runs_are_deterministic() {
    for engine in ENGINES {
        let play = || {
            let mut world = world(engine, size(engine), 7);
            world.run(10_000);
            assert!(world.agrees(), "{engine}");
            let heights: Vec<u32> = (0..u32::from(size(engine)))
                .map(|at| world.height(at))
                .collect();
            (world.decided(), heights, world.messages())
        };
        let (decided, heights, messages) = play();
        let best = decided.keys().last().copied().unwrap_or(0);
        println!("{engine}: {best} blocks in 10 s, {messages} messages, {heights:?}");
        assert!(best > MEMBERS_BOOTSTRAP + 20, "{engine}: {best}");
        assert!(
            heights.iter().all(|it| best - it <= 1),
            "{engine}: {heights:?}"
        );
        assert_eq!(
            play(),
            (decided, heights, messages),
            "{engine}: another run"
        );
    }
}

#[test]
fn consensus_tolerates_lost_duplicated_and_delayed_messages() {
    for engine in ENGINES {
        let mut world = world(engine, size(engine), 11);
        world.set_links(Links::BAD);
        world.run(60_000);
        let best = world.best();
        println!("{engine}: {best} blocks in 60 s");
        assert!(world.agrees(), "{engine}");
        assert!(best > MEMBERS_BOOTSTRAP + 20, "{engine}: {best}");
    }
}
