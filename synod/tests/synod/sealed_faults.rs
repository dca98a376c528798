//! Partitions and snapshots where validators seal the blocks.

use std::path::Path;
use std::time::{Duration, Instant};

use synod_api::node::ChainStatus;
use synod_api::{NodeClient, ValidatorClient};
use synod_node::NodeConfig;
use synod_service::Shutdown;
use tokio::net::TcpListener;

use crate::support::cli::{REFUSED, ask, refused};
use crate::support::{Network, TIMEOUT};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn start(here: &Path, options: &str) -> Network {
    let options = format!("--nodes=2 --validators=2 --slot-time=1s {options}");
    Network::start(
        &here.join(".synod"),
        &options.split(' ').collect::<Vec<_>>(),
    )
}

async fn chain(node: &NodeClient) -> ChainStatus {
    node.chain().await.expect("it answers")
}

/// Waits until a node has some blocks more.
async fn grow(node: &NodeClient, blocks: u32) -> ChainStatus {
    let (started, wanted) = (Instant::now(), chain(node).await.height + blocks);
    loop {
        let now = chain(node).await;
        if now.height >= wanted {
            return now;
        }
        assert!(started.elapsed() < TIMEOUT, "no blocks come");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn assert_nobody_was_caught(network: &Network) {
    for node in network.nodes() {
        let evidence = node.evidence().await.expect("it answers");
        assert_eq!(evidence.evidence, []);
    }
}

#[tokio::test]
async fn validators_seal_on_both_sides_of_a_partition_and_finalize_after_it_heals() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--engine=pos --epoch-slots=2");
    let nodes = network.nodes();
    ask(here, "net partition node-1");
    let (one, other) = tokio::join!(grow(&nodes[0], 2), grow(&nodes[1], 2));
    assert!(nodes[0].block(other.best_block_hash).await.is_err());
    assert!(nodes[1].block(one.best_block_hash).await.is_err());
    ask(here, "net heal");
    ask(here, "wait --final");
    assert_nobody_was_caught(&network).await;
    network.stop();
}

#[tokio::test]
async fn after_a_revert_validators_seal_and_finalize_again() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--engine=pos --epoch-slots=2");
    let saved = ask(here, "snapshot save before");
    let paid = ask(here, &format!("faucet {SHOP} 1btc"));
    ask(
        here,
        &format!("wait --tx {}", paid["txid"].as_str().expect("an id")),
    );
    ask(here, "wait --final");
    let discarded = chain(&network.nodes()[0]).await.best_block_hash;

    assert_eq!(ask(here, "snapshot revert before"), saved);
    let node = &network.nodes()[0];
    assert!(node.block(discarded).await.is_err());
    let paid = ask(here, &format!("faucet {SHOP} 2btc"));
    ask(
        here,
        &format!("wait --tx {}", paid["txid"].as_str().expect("an id")),
    );
    let validator = ValidatorClient::new(&network.endpoints.validators[0].url).expect("a root");
    ask(here, "wait --final");
    assert_eq!(validator.status().await.expect("it answers").refused, 0);
    assert_nobody_was_caught(&network).await;
    network.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_mine_and_time_advance_are_refused_with_an_external_peer() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--engine=dpos --mine=manual");
    ask(here, "snapshot save one");
    let mut config = NodeConfig::new(here.join("outside"));
    config.network = here.join(".synod/network.toml").display().to_string();
    config.peer = vec![network.endpoints.nodes[0].url.clone()];
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let outside = NodeClient::new(&format!("http://{}", listener.local_addr().expect("bound")));
    let (opened, stop) = (synod_node::open(&config).await, Shutdown::new());
    let running = synod_node::run(config, opened.expect("a node"), listener, stop.clone());
    let running = tokio::spawn(running);
    let (outside, started) = (outside.expect("a root"), Instant::now());
    while chain(&outside).await.height == 0 {
        assert!(started.elapsed() < TIMEOUT, "it does not sync");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    for line in ["snapshot revert one", "mine", "time advance 1h"] {
        let (code, text) = refused(here, line);
        assert!(code == REFUSED && text.contains("outside peer"), "{text}");
    }
    stop.begin();
    running.await.expect("it ends").expect("cleanly");
    network.stop();
}
