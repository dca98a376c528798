//! Reorganizations below the headers that a proof-of-work node keeps in memory.

use crate::process::support::{Data, Process, assert_succeeds};

#[tokio::test]
async fn a_node_follows_a_peer_from_below_its_window_and_returns_to_a_trusted_branch() {
    let data = Data::new();
    let config = data.beside("node.toml");
    std::fs::write(&config, "final_window = 16").expect("written");
    let small = ["--config", config.to_str().expect("UTF-8")];
    let start = |more: &[&str]| Process::start_with(&data.path(), &[&small[..], more].concat());
    let node = start(&[]);
    let own = node.mine(400).await;
    node.stop();
    let peer = Process::start_with(&data.beside("peer"), &small);
    for _ in 0..4 {
        peer.mine(200).await;
    }
    assert_ne!(peer.hash_at(1).await, own[0]);

    let node = start(&["--peer", &peer.url]);
    node.until_height(800).await;
    node.stop();
    let node = start(&["--reindex"]);
    assert_eq!(node.hash_at(800).await, peer.hash_at(800).await);
    node.stop();
    let node = start(&["--trust-checkpoint", &format!("400:{}", own[399])]);
    assert_eq!(node.hash_at(400).await, own[399]);
    node.stop();
    assert_succeeds(&data.path(), &["verify"]);
}
