//! Blocks made by hand.

use synod_chainspec::genesis_block;
use synod_fixtures::BlockBuilder;
use synod_ledger::Rules;
use synod_primitives::{Block, Height, Script, Transaction, TxIn, Witness};

pub(crate) use synod_fixtures::{free, output};

/// Spends an output with this unlocking script, all of it to a free one.
pub(crate) fn spend(transaction: &Transaction, vout: u32, script_sig: &[u8]) -> Transaction {
    let value = transaction.outputs()[vout as usize].value.sat();
    let input = TxIn {
        prevout: transaction.outpoint(vout),
        script_sig: Script::new(script_sig.to_vec()),
        sequence: u32::MAX,
        witness: Witness::EMPTY,
    };
    Transaction::new(1, vec![input], vec![output(value, free())], 0)
}

/// A chain of empty blocks from the genesis block on, which is at index 0.
pub(crate) fn chain(length: u32, branch: u8) -> Vec<Block> {
    extend(vec![genesis_block()], length, branch)
}

/// Puts empty blocks on top of a chain.
pub(crate) fn extend(mut chain: Vec<Block>, more: u32, branch: u8) -> Vec<Block> {
    for _ in 0..more {
        let block = next(&chain, branch).mine();
        chain.push(block);
    }
    chain
}

/// Starts an empty block without witness commitment on a chain that begins with the genesis block.
/// `branch` makes branches differ.
pub(crate) fn next(chain: &[Block], branch: u8) -> BlockBuilder {
    let parent = chain.last().expect("the genesis block");
    let height = Height(u32::try_from(chain.len()).expect("a short chain"));
    let subsidy = Rules::regtest().subsidy(height).sat();
    let mut builder = BlockBuilder::new(parent.hash(), height, parent.header().time + 600, subsidy);
    builder.coinbase_script.push(branch);
    builder.coinbase_witness.clear();
    builder
}
