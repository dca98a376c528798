//! Hash rates, difficulties and rewards over time.

use serde_json::{Value, json};
use synod_explorer::{ExplorerConfig, Retarget};
use synod_primitives::CompactTarget;
use synod_script::{Address, Network};

use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start, start_with};

/// A chain of 195 blocks, ten minutes apart, whose difficulty doubles with block 190.
async fn network() -> (FakeNode, Running) {
    let mut chain = Chain::genesis();
    chain.mine_many(189, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 4_999_999_000)]);
    chain.bits = CompactTarget(0x203f_ffff);
    chain.mine(p2wpkh(1), vec![payment]);
    chain.mine_many(5, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let data = tempfile::tempdir().expect("a folder");
    let config = ExplorerConfig {
        retarget: Some(Retarget {
            interval: 10,
            spacing_s: 600,
        }),
        ..ExplorerConfig::new(node.url(), data.path())
    };
    let mut explorer = start_with(config).await;
    explorer.keep(data);
    explorer.wait_ready().await;
    (node, explorer)
}

fn near(value: &Value, expected: f64) -> bool {
    value
        .as_f64()
        .is_some_and(|value| (value / expected - 1.0).abs() < 0.01)
}

#[tokio::test]
async fn hash_rates_follow_the_difficulty() {
    let (node, explorer) = network().await;
    let whole = explorer.json("/api/v1/mining/hashrate/all").await;
    assert_eq!(explorer.json("/api/v1/mining/hashrate").await, whole);
    assert_eq!(
        explorer.json("/api/v1/mining/hashrate/undefined").await,
        whole
    );
    let rates = whole["hashrates"].as_array().expect("rates");
    assert_eq!(rates.len(), 100);
    // Two hashes find a block of the easiest target, four one of half of it.
    assert!(
        near(&rates[12]["avgHashrate"], 2.0 / 600.0),
        "{}",
        rates[12]
    );
    assert!(
        rates
            .windows(2)
            .all(|pair| pair[0]["timestamp"].as_u64() < pair[1]["timestamp"].as_u64())
    );
    let tip = node.chain().tip().header().bits.difficulty();
    assert!(near(&whole["currentDifficulty"], tip));
    let difficulty = whole["difficulty"].as_array().expect("difficulties");
    let heights: Vec<_> = difficulty.iter().map(|it| &it["height"]).collect();
    assert_eq!(
        (heights.len(), heights[0], heights[19]),
        (20, &json!(0), &json!(190))
    );
    assert!(near(&difficulty[1]["adjustment"], 1.0) && near(&difficulty[19]["adjustment"], 2.0));
    // Of the last 144 blocks, and the few whose median time counts.
    let rows = explorer
        .json("/api/v1/mining/difficulty-adjustments/24h")
        .await;
    let heights: Vec<_> = rows
        .as_array()
        .expect("rows")
        .iter()
        .map(|row| &row[1])
        .collect();
    assert_eq!(
        (heights.len(), heights[0], heights[13]),
        (14, &json!(190), &json!(60))
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn rewards_and_moments_lead_to_blocks() {
    let (node, explorer) = network().await;
    let stats = explorer.json("/api/v1/mining/reward-stats/6").await;
    assert_eq!(
        stats,
        json!({ "startBlock": 190, "endBlock": 195, "totalReward": "30000000000", "totalFee": "1000", "totalTx": "7" })
    );
    assert_eq!(
        explorer.json("/api/v1/mining/reward-stats/1000").await["startBlock"],
        0
    );
    assert_eq!(
        explorer.refusal("/api/v1/mining/reward-stats/0").await.0,
        400
    );
    let chain = node.chain();
    let time = |height: u32| chain.blocks[height as usize].header().time;
    for (moment, height) in [
        (0, 0),
        (time(7), 7),
        (time(8) - 1, 7),
        (time(195), 195),
        (u32::MAX, 195),
    ] {
        let found = explorer
            .json(&format!("/api/v1/mining/blocks/timestamp/{moment}"))
            .await;
        assert_eq!(found["height"], height, "{moment}");
        assert_eq!(found["hash"], chain.hash(height).to_string());
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_hash_rate_of_a_miner_is_its_part_of_each_stretch() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    // Its blocks are the third, the fifth and the sixth.
    for miner in [2, 1, 2, 2] {
        chain.mine_many(1, &p2wpkh(miner));
    }
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let address = Address::from_script(p2wpkh(2).as_bytes()).expect("an address");
    let slug = address.format(Network::Regtest);
    let path = format!("/api/v1/mining/pool/{slug}/hashrate");
    let rates = explorer.json(&path).await;
    let rates = rates.as_array().expect("a list");
    let shares: Vec<_> = rates.iter().map(|it| it["share"].as_f64()).collect();
    assert_eq!(shares, [1.0, 0.0, 1.0, 1.0].map(Some));
    assert!(near(&rates[0]["avgHashrate"], 2.0 / 600.0), "{}", rates[0]);
    assert_eq!(rates[0]["poolName"], slug);
    let unknown = path.replace(&slug, "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080");
    assert_eq!(explorer.refusal(&unknown).await.0, 404);
    explorer.stop().await.expect("a clean stop");
}
