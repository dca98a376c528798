//! How much room a pruned node takes.

use bytes::Bytes;
use reqwest::StatusCode;
use synod_chainspec::genesis_block;
use synod_fixtures::{BlockBuilder, output};
use synod_harness::until;
use synod_ledger::Rules;
use synod_primitives::{Block, BlockHash, Height, Script};

use crate::process::support::{Data, Process};

/// The bytes of an output that nobody can spend, so that it is no coin.
const BALLAST: usize = 30_000;

/// A block whose size is that of its ballast.
fn heavy(parent: BlockHash, time: u32, height: u32) -> Block {
    let ballast = Script::new([vec![0x6a], vec![0; BALLAST]].concat());
    let subsidy = Rules::regtest().subsidy(Height(height));
    let builder = BlockBuilder {
        coinbase_outputs: vec![output(0, ballast)],
        coinbase_witness: Vec::new(),
        ..BlockBuilder::new(parent, Height(height), time, subsidy.sat())
    };
    builder.mine()
}

/// A chain of so many heavy blocks.
fn chain(count: u32) -> Vec<Bytes> {
    let (mut parent, mut time) = (genesis_block().hash(), genesis_block().header().time);
    let next = |height| {
        time += 600;
        let block = heavy(parent, time, height);
        parent = block.hash();
        block.raw().clone()
    };
    (1..=count).map(next).collect()
}

#[tokio::test]
async fn pruning_bounds_the_database_size() {
    let data = Data::new();
    // 12 MB hold 400 of these blocks; unpruned, 1,000 of them take 30 MB.
    let node = Process::start_with(&data.path(), &["--prune", "12"]);
    let blocks = chain(1_000);
    let size = || {
        let database = std::fs::metadata(data.path().join("node.sqlite"));
        database.expect("a database").len()
    };
    let pruned_below = async || {
        let chain = node.client.chain().await.expect("the chain");
        chain.prune_height.unwrap_or_default()
    };
    let (mut largest, mut most_kept) = (0, 0);
    for part in blocks.chunks(100) {
        for raw in part {
            let answer = node.post("/v1/blocks", raw.clone()).await;
            assert_eq!(answer.status, StatusCode::OK, "{answer:?}");
        }
        // It looks every 50 blocks, and forgets 200 at a time.
        until("pruning", async || {
            pruned_below().await + 600 >= node.height().await
        })
        .await;
        largest = largest.max(size());
        most_kept = most_kept.max(node.height().await - pruned_below().await);
    }
    let pruned_below = pruned_below().await;
    // It keeps the last 288 blocks, and more while there is room.
    assert!((400..=713).contains(&pruned_below), "{pruned_below}");
    assert!(most_kept > 288 + 50, "{most_kept}");
    assert!(largest < 22_000_000, "{largest}");
    assert_eq!(node.height().await, 1_000);
    node.stop();
}

#[tokio::test]
async fn pruning_keeps_the_blocks_of_two_days_or_of_the_given_time() {
    let data = Data::new();
    let spec = data.beside("spec.toml");
    let text = "base = \"devnet\"\n[pow]\nretarget = false\n[bootstrap]\ntime = 1700000000\n";
    std::fs::write(&spec, text).expect("written");
    let network = ["--network", spec.to_str().expect("UTF-8")];
    let node = Process::start_with(&data.path(), &network);
    // The 143 bootstrap blocks are years old, and the others are new.
    node.mine(600).await;
    node.stop();
    for (keep, expected) in [(&[][..], 144), (&["--prune-keep", "0"], 601 - 288)] {
        let node = Process::start_with(&data.path(), &[keep, &network, &["--prune", "0"]].concat());
        let chain = node.wait_for("/v1/chain", |it| {
            it["prune_height"].as_u64() >= Some(expected)
        });
        assert_eq!(chain.await["prune_height"], expected);
        node.stop();
    }
}
