//! A restart does not change the difficulty.

use std::collections::BTreeSet;

use crate::chain::kit::{Disk, NOW, mine, open_spec};

#[test]
fn a_node_that_restarts_before_each_block_mines_the_same_chain() {
    let start = NOW - 10_000;
    for rule in [
        "interval = 20",
        "half_life_s = 600",
        "half_life_s = 600\n[[amendments]]\nheight = 50\nhalf_life_s = 900\nmax_gap_s = 360",
    ] {
        let text = format!(
            "base = \"devnet\"\n[pow]\nstart_bits = \"2000ffff\"\nspacing_s = 60\n{rule}\n[bootstrap]\nblocks = 19\ntime = {start}"
        );
        let spec = synod_registry::parse_spec(&text).expect("a valid spec");
        let (mut running, disk) = (open_spec(&spec, &Disk::default()), Disk::default());
        let mut targets = BTreeSet::new();
        for now in (start..).step_by(50).take(90) {
            let block = mine(&mut open_spec(&spec, &disk), 0, now);
            assert_eq!(block.hash(), mine(&mut running, 0, now).hash(), "{rule}");
            targets.insert(block.header().bits.0);
        }
        assert!(targets.len() > 2, "{rule}");
    }
}

#[test]
fn an_amended_network_mines_and_accepts_no_block_that_is_older_than_its_parent() {
    let text = format!(
        "base = 'devnet'\n[pow]\nstart_bits = '207fffff'\nspacing_s = 60\nhalf_life_s = 600\n[bootstrap]\nblocks = 0\ntime = {}",
        NOW - 1000
    );
    let [mut former, mut amended] =
        ["", "[[amendments]]\nheight = 1\nmax_gap_s = 360"].map(|amendment| {
            let spec =
                synod_registry::parse_spec(&format!("{text}\n{amendment}")).expect("a valid spec");
            let mut node = open_spec(&spec, &Disk::default());
            for now in [NOW - 900, NOW - 600, NOW - 300, NOW] {
                mine(&mut node, 0, now);
            }
            node
        });
    let older = mine(&mut former, 0, NOW - 1);
    let refusal = synod_testkit::submit(&mut amended, &older, NOW).expect_err("too old");
    assert_eq!(refusal.code, "time-too-old");
    assert_eq!(u64::from(mine(&mut amended, 0, NOW - 1).header().time), NOW);
}
