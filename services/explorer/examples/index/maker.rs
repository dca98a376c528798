//! A chain of payments, always the same.

use synod_explorer_index::index::Index;
use synod_primitives::{
    Amount, Block, BlockHash, CompactTarget, Header, MerkleRoot, OutPoint, Script, Transaction,
    TxIn, TxOut, Witness,
};

/// Payments of a block.
const PAYMENTS: usize = 2_000;
/// Coins that may still be spent; others are lost, as it happens to coins.
const COINS: usize = 200_000;
/// Scripts that are paid again and again, and the one that is paid most: in 1.7 million transactions about 110,000 times.
const BUSY_SCRIPTS: usize = 5_000;
const BUSIEST: u64 = 0;

/// The script that most payments go to.
pub(crate) fn busiest_script() -> Script {
    script(BUSIEST)
}

fn script(number: u64) -> Script {
    let mut script = vec![0, 20];
    script.extend_from_slice(&synod_primitives::sha256(&number.to_le_bytes())[..20]);
    Script::new(script)
}

/// Makes blocks in which wallets pay each other.
pub(crate) struct Maker {
    parent: BlockHash,
    height: u32,
    coins: Vec<(OutPoint, i64)>,
    scripts: u64,
    dice: u64,
}

impl Maker {
    pub(crate) fn new() -> Self {
        Self {
            parent: BlockHash::ZERO,
            height: 0,
            coins: Vec::new(),
            scripts: 0,
            dice: 1,
        }
    }

    fn roll(&mut self, sides: usize) -> usize {
        self.dice = self
            .dice
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.dice >> 33) as usize % sides
    }

    /// Makes as many blocks as are added at once, or as are still wanted.
    pub(crate) fn batch(&mut self, transactions: usize) -> Vec<Block> {
        let (mut blocks, mut bytes, mut count) = (Vec::new(), 0, 0);
        while bytes < Index::BATCH_BYTES && count < transactions {
            let block = self.block();
            bytes += block.size();
            count += block.transactions().len();
            blocks.push(block);
        }
        blocks
    }

    fn block(&mut self) -> Block {
        let mut transactions = vec![self.coinbase()];
        for _ in 0..PAYMENTS {
            let payment = self.payment();
            transactions.push(payment);
        }
        let header = Header {
            version: 0x2000_0000,
            previous_block_hash: self.parent,
            // The index takes it from the node that blocks are valid.
            merkle_root: MerkleRoot::from_bytes([0; 32]),
            time: 1_300_000_000 + self.height * 600,
            bits: CompactTarget(0x207f_ffff),
            nonce: 0,
        };
        let block = Block::new(header, transactions);
        self.parent = block.hash();
        self.height += 1;
        block
    }

    /// Makes new coins, enough for a block of payments.
    fn coinbase(&mut self) -> Transaction {
        let input = TxIn {
            prevout: OutPoint::NULL,
            script_sig: Script::new(self.height.to_le_bytes().to_vec()),
            sequence: u32::MAX,
            witness: Witness::EMPTY,
        };
        let count = if self.coins.len() < PAYMENTS {
            PAYMENTS
        } else {
            1
        };
        let outputs = (0..count).map(|_| self.output(5_000_000_000)).collect();
        let transaction = Transaction::new(2, vec![input], outputs, 0);
        self.keep(&transaction);
        transaction
    }

    /// Spends one or two coins, mostly young ones, for a payment and the change.
    fn payment(&mut self) -> Transaction {
        let (mut inputs, mut sat) = (Vec::new(), 0);
        for _ in 0..1 + self.roll(4) / 3 {
            let count = self.coins.len();
            let among = if self.roll(4) > 0 {
                count.min(4 * PAYMENTS)
            } else {
                count
            };
            let index = count - 1 - self.roll(among);
            let (prevout, value) = self.coins.swap_remove(index);
            sat += value;
            inputs.push(TxIn {
                prevout,
                script_sig: Script::default(),
                sequence: u32::MAX,
                witness: Witness::from_items(&[&[1u8; 71][..], &[2u8; 33][..]]),
            });
        }
        let outputs = vec![self.output(sat / 3), self.output(sat - sat / 3)];
        let transaction = Transaction::new(2, inputs, outputs, 0);
        self.keep(&transaction);
        transaction
    }

    /// Pays to a new script, or one time in five to one that is paid often, of which the busiest gets a sixth.
    fn output(&mut self, sat: i64) -> TxOut {
        let number = if self.roll(5) > 0 {
            self.scripts += 1;
            self.scripts + BUSY_SCRIPTS as u64
        } else if self.roll(6) == 0 {
            BUSIEST
        } else {
            self.roll(BUSY_SCRIPTS) as u64
        };
        TxOut {
            value: Amount::from_sat(sat),
            script_pubkey: script(number),
        }
    }

    fn keep(&mut self, transaction: &Transaction) {
        for (vout, output) in (0..).zip(transaction.outputs()) {
            if self.coins.len() >= COINS {
                let lost = self.roll(COINS);
                self.coins.swap_remove(lost);
            }
            let coin = (transaction.outpoint(vout), output.value.sat());
            self.coins.push(coin);
        }
    }
}
