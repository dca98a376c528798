//! The first blocks, which give a new network mature coins at once.

use anyhow::{Context, Result};
use bytes::Bytes;
use synod_node::chain::ChainHandle;
use synod_node::mining;
use synod_node::mining::payout_script;
use synod_node::stake::seal_bootstrap;
use synod_primitives::{Amount, Block, MerkleRoot, Script, Transaction, TxOut};

use crate::up::network::Network;

/// The height that a regtest network starts with: the first coinbase is mature then.
const REGTEST_HEIGHT: u32 = 101;
/// The blocks of a new regtest network whose rewards can be spent from the start.
const MATURE_BLOCKS: u32 = 2;
/// The coins that each of them pays. Mempools accept 25 unconfirmed descendants of a coin, so the faucet can make
/// 1,600 payments without a block.
const COINS_PER_REWARD: u8 = 32;
/// Blocks that all nodes are given together.
const BLOCKS_PER_BATCH: usize = 200;

/// Makes the first blocks on one node and gives them to all.
///
/// Blocks pay to `address`. A node whose chain is already longer is skipped.
///
/// # Errors
/// A node refuses a block, which would be a bug, or storage failed.
pub(in crate::up) async fn run(
    network: &Network,
    nodes: &[ChainHandle],
    address: &str,
) -> Result<()> {
    let Some((first, others)) = nodes.split_first() else {
        return Ok(());
    };
    let script =
        payout_script(address).map_err(|error| anyhow::anyhow!("{}", error.problem().detail))?;
    let made = make(network, first, script).await?;
    if made.is_empty() {
        return Ok(());
    }
    for node in others {
        for batch in made.chunks(BLOCKS_PER_BATCH) {
            let batch = batch.to_vec();
            node.run(move |node, now| mining::submit_blocks(node, &batch, now))
                .await?
                .context("the first blocks")?;
        }
    }
    Ok(())
}

async fn make(network: &Network, node: &ChainHandle, script: Script) -> Result<Vec<Bytes>> {
    let spec_height = network.spec.bootstrap_height().0;
    if let Some(sealing) = &network.sealing {
        let (key, mut sign) = sealing.bootstrap_signer();
        let made = node.run(move |node, now| seal_bootstrap(node, key, &script, &mut sign, now));
        return made.await?.context("the first blocks");
    }
    let height = if spec_height == 0 {
        REGTEST_HEIGHT
    } else {
        spec_height
    };
    let start = network.start_time - height;
    let split_up_to = if spec_height == 0 && !network.is_reproducible {
        MATURE_BLOCKS
    } else {
        0
    };
    let shape = move |block: Block, height: u32| match height <= split_up_to {
        true => with_split_reward(&block),
        false => block,
    };
    let made = node.run(move |node, now| {
        mining::mine_shaped_up_to(node, &script, height, (start, now), &shape)
    });
    made.await?.context("the first blocks")
}

/// Returns an empty regtest block with its reward in [`COINS_PER_REWARD`] equal outputs.
fn with_split_reward(block: &Block) -> Block {
    let coinbase = &block.transactions()[0];
    let outputs = coinbase.outputs().iter().flat_map(|output| {
        let count = if output.value.sat() > 0 {
            COINS_PER_REWARD
        } else {
            1
        };
        let part = TxOut {
            value: Amount::from_sat(output.value.sat() / i64::from(count)),
            ..output.clone()
        };
        std::iter::repeat_n(part, count.into())
    });
    let inputs = coinbase.inputs().to_vec();
    let coinbase = Transaction::new(
        coinbase.version(),
        inputs,
        outputs.collect(),
        coinbase.lock_time(),
    );
    let mut header = *block.header();
    header.merkle_root = MerkleRoot::from_bytes(coinbase.txid().to_bytes());
    // Every second nonce meets regtest's target.
    let target = header.bits.to_target().expect("the block has met it");
    while !target.is_met_by(header.block_hash()) {
        header.nonce += 1;
    }
    Block::new(header, vec![coinbase])
}
