//! Mining a chain in regtest's form: real hashes, roots and witnesses commitments left out where
//! nothing needs them.

use synod_fixtures::{BlockBuilder, output, solve};
use synod_primitives::{
    Block, BlockHash, CompactTarget, Header, Height, OutPoint, Script, Transaction, TxIn, TxOut,
    Txid, Witness,
};
use synod_seal::Seal;

/// New coins in every block.
pub(crate) const SUBSIDY: i64 = 50 * 100_000_000;

/// The blocks of a node: a tree of which one branch is active.
#[derive(Clone)]
pub(crate) struct Chain {
    pub(crate) blocks: Vec<Block>,
    /// The target of the blocks to come.
    pub(crate) bits: CompactTarget,
    /// The seconds between them.
    pub(crate) spacing_s: u32,
}

/// A script that pays to a witness key hash made of one byte.
pub(crate) fn p2wpkh(tag: u8) -> Script {
    let mut script = vec![0, 20];
    script.extend([tag; 20]);
    Script::new(script)
}

/// A transaction that spends outputs and pays scripts.
pub(crate) fn pay(inputs: &[OutPoint], outputs: &[(Script, i64)]) -> Transaction {
    let inputs = inputs
        .iter()
        .map(|&prevout| TxIn {
            prevout,
            script_sig: Script::default(),
            sequence: 0xffff_fffd,
            witness: Witness::from_items(&[&[1u8; 71][..], &[2u8; 33][..]]),
        })
        .collect();
    let outputs = outputs
        .iter()
        .map(|(script, sat)| output(*sat, script.clone()))
        .collect();
    Transaction::new(2, inputs, outputs, 0)
}

impl Chain {
    /// Block 0 alone.
    pub(crate) fn genesis() -> Self {
        Self {
            blocks: vec![synod_chainspec::genesis_block()],
            bits: CompactTarget(0x207f_ffff),
            spacing_s: 600,
        }
    }

    pub(crate) fn tip(&self) -> &Block {
        self.blocks.last().expect("block 0")
    }

    pub(crate) fn height(&self) -> u32 {
        u32::try_from(self.blocks.len() - 1).expect("a short chain")
    }

    pub(crate) fn hash(&self, height: u32) -> BlockHash {
        self.blocks[height as usize].hash()
    }

    pub(crate) fn coinbase(&self, height: u32) -> &Transaction {
        &self.blocks[height as usize].transactions()[0]
    }

    /// The output of a block's coinbase.
    pub(crate) fn coin(&self, height: u32) -> OutPoint {
        self.coinbase(height).outpoint(0)
    }

    /// Mines a block whose coinbase pays `script`.
    pub(crate) fn mine(&mut self, script: Script, transactions: Vec<Transaction>) -> BlockHash {
        self.mine_with(script, transactions, b"test")
    }

    /// Mines a block with a note in its coinbase.
    pub(crate) fn mine_with(
        &mut self,
        script: Script,
        transactions: Vec<Transaction>,
        note: &[u8],
    ) -> BlockHash {
        let builder = self.next_block(script, note).with_all(transactions);
        self.append(&builder)
    }

    /// Mines a block with a seal where sealed networks have it.
    pub(crate) fn mine_sealed(&mut self, seal: &Seal) -> BlockHash {
        self.mine_sealed_with(seal, Vec::new(), Vec::new())
    }

    /// The same with more coinbase outputs, and with transactions.
    pub(crate) fn mine_sealed_with(
        &mut self,
        seal: &Seal,
        outputs: Vec<TxOut>,
        transactions: Vec<Transaction>,
    ) -> BlockHash {
        let seal = seal.encode();
        let mut commitment = vec![0x6a, 0x24, 0xaa, 0x21, 0xa9, 0xed];
        commitment.extend([0; 32]);
        let length = u16::try_from(seal.len()).expect("a short seal");
        commitment.extend(match length.to_le_bytes() {
            [low, 0] => vec![0x4c, low],
            [low, high] => vec![0x4d, low, high],
        });
        commitment.extend(seal);
        let mut builder = self.next_block(p2wpkh(1), b"sealed").with_all(transactions);
        builder.coinbase_outputs = outputs;
        builder
            .coinbase_outputs
            .push(output(0, Script::new(commitment)));
        self.append(&builder)
    }

    fn next_block(&self, reward_script: Script, note: &[u8]) -> BlockBuilder {
        let height = self.height() + 1;
        let time = self.tip().header().time + self.spacing_s;
        let mut coinbase_script = vec![4];
        coinbase_script.extend_from_slice(&height.to_le_bytes());
        coinbase_script.push(u8::try_from(note.len()).expect("a short note"));
        coinbase_script.extend_from_slice(note);
        BlockBuilder {
            version: 0x2000_0000,
            reward_script,
            coinbase_script,
            coinbase_witness: vec![vec![0; 32]],
            ..BlockBuilder::new(self.tip().hash(), Height(height), time, SUBSIDY)
        }
    }

    fn append(&mut self, builder: &BlockBuilder) -> BlockHash {
        let unsolved = builder.build_without_commitment();
        let header = Header {
            bits: self.bits,
            ..*unsolved.header()
        };
        let block = solve(header, unsolved.transactions().to_vec());
        let hash = block.hash();
        self.blocks.push(block);
        hash
    }

    /// Mines empty blocks.
    pub(crate) fn mine_many(&mut self, count: u32, script: &Script) {
        for _ in 0..count {
            self.mine(script.clone(), Vec::new());
        }
    }

    /// A copy that ends at a height, to grow another branch.
    pub(crate) fn fork_at(&self, height: u32) -> Self {
        Self {
            blocks: self.blocks[..=height as usize].to_vec(),
            ..*self
        }
    }

    pub(crate) fn find(&self, txid: Txid) -> Option<&Transaction> {
        self.blocks
            .iter()
            .flat_map(Block::transactions)
            .find(|tx| tx.txid() == txid)
    }
}
