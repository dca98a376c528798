//! A `pos` or `dpos` chain that one node builds slot by slot, on storage that can be reopened.

use synod_mempool::Options;
use synod_node_core::{Admission, Node, SubmittedTransaction};
use synod_primitives::{Block, OutPoint, PeerId, Script, Transaction, TxOut};
use synod_testkit::Author;

use crate::chain::kit::{Disk, open_spec};

pub(crate) struct Chain {
    pub(crate) author: Author,
    pub(crate) disk: Disk,
    pub(crate) node: Node,
    pub(crate) slot: u64,
    /// All blocks but the genesis block, in order.
    pub(crate) blocks: Vec<Block>,
    /// The bootstrap blocks whose coinbases have not funded a transaction.
    pub(crate) bootstrap: Vec<Block>,
}

impl Chain {
    pub(crate) fn start(author: Author) -> Self {
        let disk = Disk::default();
        let mut node = open_spec(&author.spec, &disk);
        let bootstrap = author.bootstrap(&mut node);
        Self {
            author,
            disk,
            node,
            slot: 0,
            blocks: bootstrap.clone(),
            bootstrap,
        }
    }

    pub(crate) fn next(&mut self) -> Vec<Block> {
        self.slot += 1;
        let blocks = self.author.run_slot(&mut self.node, self.slot);
        self.blocks.extend(blocks.iter().cloned());
        blocks
    }

    pub(crate) fn run(&mut self, slots: u64) -> Vec<Block> {
        (0..slots).flat_map(|_| self.next()).collect()
    }

    pub(crate) fn now(&self) -> u64 {
        self.author.slot_time(self.slot)
    }

    pub(crate) fn offer(&mut self, transaction: &Transaction) -> Result<(), String> {
        let offer = SubmittedTransaction {
            transaction: transaction.clone(),
            options: Options::default(),
            from: PeerId(0),
        };
        let now = self.now();
        let admissions = self.node.submit_transactions(&[offer], now);
        match admissions.expect("storage works").remove(0) {
            Admission::Accepted(_) => Ok(()),
            Admission::Held(rejected) | Admission::Rejected(rejected) => {
                Err(rejected.code().to_owned())
            }
        }
    }

    pub(crate) fn initial_bond(&self, key: u8) -> (OutPoint, TxOut) {
        let coinbase = &self.bootstrap[usize::from(key) - 1].transactions()[0];
        (coinbase.outpoint(1), coinbase.outputs()[1].clone())
    }
}

pub(crate) fn output(script: Script, sat: i64) -> TxOut {
    synod_fixtures::output(sat, script)
}
