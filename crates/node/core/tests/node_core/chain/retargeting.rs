//! A restart does not change the difficulty.

use std::collections::BTreeSet;

use crate::chain::kit::{Disk, NOW, mine, open_spec};

#[test]
fn a_node_that_restarts_before_each_block_mines_the_same_chain() {
    let start = NOW - 10_000;
    for rule in ["interval = 20", "half_life_s = 600"] {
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
