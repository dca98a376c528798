//! A sealed chain that is built in memory, for nodes to import.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use synod_node_core::Node;
use synod_primitives::{Block, Header};
use synod_testkit::{Author, Bond, SealedSpec, open_in_memory};

/// Blocks of the bootstrap.
pub(crate) const BOOTSTRAP: u32 = 3;

pub(crate) fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.expect("after 1970").as_secs()
}

/// A chain of one validator whose slots began some seconds ago, built in memory.
pub(crate) struct SealedChain {
    pub(crate) author: Author,
    pub(crate) spec: SealedSpec,
    pub(crate) node: Node,
    pub(crate) blocks: Vec<Block>,
}

impl SealedChain {
    pub(crate) fn new(engine: &'static str, settings: &str, seconds_ago: u64) -> Self {
        let time = u32::try_from(now() - seconds_ago).expect("before 2106");
        let spec = SealedSpec {
            engine,
            rules: String::new(),
            settings: settings.to_owned(),
            time,
            blocks: BOOTSTRAP,
            bonds: vec![Bond {
                seed: 1,
                amount_sat: 5_000_000_000,
            }],
        };
        let author = Author::new(spec.spec(), &[1]);
        let mut node = open_in_memory(&author.spec, time.into());
        let blocks = author.bootstrap(&mut node);
        Self {
            author,
            spec,
            node,
            blocks,
        }
    }

    pub(crate) fn pos(seconds_ago: u64) -> Self {
        Self::new("pos", "epoch_slots = 4", seconds_ago)
    }

    pub(crate) fn run(&mut self, slots: std::ops::RangeInclusive<u64>) {
        for slot in slots {
            self.blocks
                .extend(self.author.run_slot(&mut self.node, slot));
        }
    }

    pub(crate) fn network(&self, directory: &Path) -> String {
        let path = directory.join("spec.toml");
        std::fs::write(&path, self.spec.text()).expect("the spec is written");
        path.to_str().expect("text").to_owned()
    }

    pub(crate) fn page(&self, blocks: &[Block]) -> Vec<(Header, Bytes)> {
        let engine = self.node.chain().engine();
        let pair = |block: &Block| (*block.header(), engine.proof_of(block));
        blocks.iter().map(pair).collect()
    }
}
