//! `synod up --ephemeral` and `synod up --test`.

use std::fs;
use std::path::Path;

use synod_api::endpoints::EndpointsFile;
use synod_api::miner::MiningPolicy;
use synod_api::{MinerClient, NodeClient};

use crate::support::Network;
use crate::support::cli::{FAILED, NOT_RUNNING, StopAtEnd, ask, refused, type_in};

/// The folder with the files of an ephemeral network, wherever it is.
fn storage(data: &Path) -> std::path::PathBuf {
    let folder = data.join("ephemeral-network").canonicalize();
    folder.expect("the network has a folder")
}

#[tokio::test]
async fn a_test_network_keeps_its_defaults_beside_other_options_and_leaves_nothing() {
    let folder = tempfile::tempdir().expect("a folder");
    let (here, data) = (folder.path(), folder.path().join(".synod"));
    let _end = StopAtEnd(here);
    ask(here, "up --detach --test --nodes 1 --wallet shop=1btc");
    let file = fs::read_to_string(data.join("endpoints.json")).expect("where clients look");
    let endpoints = EndpointsFile::parse("endpoints.json", &file).expect("it is ready");
    let token = fs::read_to_string(data.join("control.token")).expect("where scripts look");
    assert_eq!(
        token.trim(),
        endpoints.control.expect("a control plane").token
    );
    let conf = fs::read_to_string(data.join("bitcoin.conf")).expect("where bitcoin-cli looks");
    assert!(conf.contains("rpcport="));
    assert_eq!(endpoints.network, "regtest");
    assert!(!endpoints.nodes[0].url.ends_with(":9330"));
    let miner = MinerClient::new(&endpoints.miner.expect("a miner").url).expect("a root");
    assert_eq!(
        miner.status().await.expect("it runs").policy,
        MiningPolicy::Manual
    );

    let node = NodeClient::new(&endpoints.nodes[0].url).expect("a root");
    let saved = ask(here, "snapshot save before")["height"].clone();
    assert_eq!(saved, 102);
    // A database that was still open has left its write-ahead log in the copy.
    let mut copies = vec![storage(&data).join("snapshots/before/wallet")];
    while let Some(copy) = copies.pop() {
        assert!(!copy.to_string_lossy().ends_with("-wal"), "{copy:?}");
        let entries = fs::read_dir(&copy).into_iter().flatten();
        copies.extend(entries.map(|it| it.expect("an entry").path()));
    }
    ask(here, "mine 20");
    assert_eq!(node.chain().await.expect("it runs").height, 122);
    ask(here, "snapshot revert before");
    assert_eq!(ask(here, "wait --synced")["height"], saved);
    let log = type_in(here, "logs explorer").stdout;
    assert!(String::from_utf8_lossy(&log).contains("caught up"));

    let storage = storage(&data);
    assert_eq!(ask(here, "down")["network"], "regtest");
    assert!(!storage.exists());
    assert_eq!(fs::read_dir(here).expect("listed").count(), 0);
}

#[tokio::test]
async fn nothing_of_a_killed_ephemeral_network_is_resumed_and_a_durable_one_is_never_replaced() {
    let folder = tempfile::tempdir().expect("a folder");
    let (here, data) = (folder.path(), folder.path().join(".synod"));
    let options = ["--test", "--nodes", "1", "--mine", "on-tx"];
    let killed = Network::start(&data, &options);
    let policy = killed.miner().status().await.expect("it runs").policy;
    assert_eq!(policy, MiningPolicy::OnTx);
    ask(here, "mine");
    let seed = fs::read(data.join("faucet.seed")).expect("written");
    let abandoned = storage(&data);
    killed.kill();
    assert_eq!(refused(here, "status").0, NOT_RUNNING);

    let durable = Network::start(&data, &[&options[..], &["--no-ephemeral"]].concat());
    assert_eq!(
        durable.nodes()[0].chain().await.expect("it runs").height,
        101
    );
    durable.stop();
    let kept = fs::read(data.join("faucet.seed")).expect("it is durable");
    assert_ne!(kept, seed);
    let (code, text) = refused(here, "up --test");
    assert!(
        code == FAILED && text.contains("holds a durable network"),
        "{text}"
    );
    assert_eq!(fs::read(data.join("faucet.seed")).expect("kept"), kept);
    assert!(data.join("nodes/1/node.sqlite").exists());

    // Any ephemeral network frees the memory. Validators start without key files, so without key stretching.
    let other = here.join("other");
    let options = [
        "--ephemeral",
        "--nodes",
        "1",
        "--engine",
        "pos",
        "--validators",
        "1",
    ];
    let staked = Network::start(&other, &options);
    assert!(!abandoned.exists());
    assert!(!storage(&other).join("validators/1/keys").exists());
    ask(here, "snapshot save restart --data other");
    let abandoned = storage(&other);
    staked.kill();
    ask(here, "down --delete --data other");
    assert!(!other.exists() && !abandoned.exists());
}

#[tokio::test]
async fn bulk_mining_produces_the_same_blocks_as_the_miner() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let options = [
        "--test",
        "--nodes",
        "1",
        "--seed",
        "1",
        "--time",
        "2026-02-01",
    ];
    let network = Network::start(&here.join(".synod"), &options);
    ask(
        here,
        "faucet bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk 1btc",
    );
    ask(here, "snapshot save paid");
    let by_the_miner = network.miner().mine(12).await.expect("it mines").blocks[11].to_string();
    ask(here, "snapshot revert paid");
    assert_eq!(ask(here, "mine 12")["blocks"][11], by_the_miner);
    let status = network.miner().status().await.expect("it runs");
    assert_eq!(status.blocks_found, 0, "the node has mined them");
    // The explorer reads them together, and ZMQ has no subscriber to read them for.
    let metrics =
        synod_service_testing::http_get(format!("{}/metrics", network.nodes()[0].root())).await;
    let metrics = metrics.expect("it runs").text().await.expect("metrics");
    let is_read = |route: &str| metrics.contains(&format!("route=\"{route}\""));
    assert!(
        is_read("/v1/chain/blocks") && !is_read("/v1/blocks/{hash}/raw"),
        "{metrics}"
    );
    network.stop();
}
