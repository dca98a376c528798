//! The digest of the coins over a restart.

use serde_json::Value;

use super::{SUBSIDY, spend};
use crate::process::support::Process;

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
