//! The digest of the coins over a restart.

use serde_json::Value;
use synod_node::app::identity_of;
use synod_node::coin_stats::CoinStatsIndex;
use synod_primitives::{BlockHash, Height};
use synod_sqlite::{Options, Store};

use super::{SUBSIDY, spend};
use crate::process::support::{OTHER_PAYOUT, Process};

#[tokio::test(flavor = "multi_thread")]
async fn the_utxo_set_digest_is_unchanged_by_a_kill_a_restart_or_a_corrupt_digest_file() {
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let coins = node.mature_coins(3).await;
    let mut states: Vec<Value> = Vec::new();
    for coin in coins {
        node.submit(&spend(&[coin], &[SUBSIDY / 2, 1_000_000]))
            .await;
        node.mine(1).await;
        states.push(node.json("/v1/state").await);
    }
    assert_eq!(states[2]["height"], 106);
    node.kill();

    // Killed, it has at most an old file; it comes to the same by another way.
    let node = Process::start_parallel(data.path());
    for _ in 0..2 {
        assert_eq!(node.json("/v1/state").await, states[2]);
    }
    node.mine(1).await;
    let tip = node.json("/v1/state").await;
    assert_eq!(tip["height"], 107);
    assert_eq!(node.json("/v1/state?height=106").await, states[2]);
    assert_eq!(node.json("/v1/state?height=107").await, tip);
    let above = node.json("/v1/state?height=108").await;
    assert_eq!(above["code"], "state-not-kept");
    node.stop();

    let digest = data.path().join("coins.digest");
    let mut bytes = std::fs::read(&digest).expect("saved at the stop");
    let node = Process::start_parallel(data.path());
    assert_eq!(node.json("/v1/state").await, tip);
    node.stop();
    bytes[20] ^= 1;
    std::fs::write(&digest, bytes).expect("written");
    let node = Process::start_parallel(data.path());
    assert_eq!(node.json("/v1/state").await, tip);
    node.stop();
}

/// The database is ahead of the published tip during a sync, and on another branch during a reorganization.
#[tokio::test]
async fn the_statistics_are_those_of_the_published_tip_wherever_the_database_is() {
    let data = tempfile::tempdir().expect("a directory");
    let node = Process::start(data.path());
    node.mine(2).await;
    let below = node.client.state().await.expect("the state");
    let left = node.mine(2).await;
    let stale = node.client.state().await.expect("the state");
    node.client.dev_invalidate(left[0]).await.expect("marked");
    node.client.dev_mine(3, OTHER_PAYOUT).await.expect("mined");
    node.stop();

    let identity = identity_of(&synod_registry::preset("regtest").expect("a preset"));
    let store = Store::open(data.path(), &identity, &Options::default())
        .await
        .expect("opened");
    std::fs::remove_file(data.path().join("coins.digest")).expect("removed");
    let index = CoinStatsIndex::new(store.reader.clone(), data.path());
    for shown in [below, stale] {
        let tip = (
            Height(shown.height),
            BlockHash::from_bytes(shown.best_block_hash.to_internal()),
        );
        let stats = index.at_tip(tip).await.expect("the statistics");
        assert_eq!((stats.height, stats.hash), tip);
        assert_eq!(stats.muhash, shown.muhash.to_internal());
        assert_eq!(
            index.at_height(tip.0, tip).await.expect("read"),
            Some(stats)
        );
        assert_eq!(index.at_height(Height(5), tip).await.expect("read"), None);
    }
}
