//! What commands report and services do with a stopped node, in a partition and without a quorum.

use std::path::Path;
use std::time::{Duration, Instant};

use reqwest::StatusCode;
use serde_json::{Value, json};
use synod_api::NodeClient;

use crate::support::cli::{FAILED, REFUSED, ask, refused, type_in};
use crate::support::{Network, TIMEOUT, amount};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
const MANUAL: &str = "--preset=regtest --mine=manual";

fn start(here: &Path, options: &str) -> Network {
    let options: Vec<&str> = options.split(' ').collect();
    Network::start(&here.join(".synod"), &options)
}

/// What a command that succeeds prints on both streams.
fn printed(here: &Path, line: &str) -> String {
    let output = type_in(here, line);
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
}

async fn tip(node: &NodeClient) -> Value {
    json!(node.chain().await.expect("it responds").best_block_hash)
}

#[tokio::test]
async fn faucet_miner_and_explorer_fail_over_while_their_node_is_down() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, MANUAL);
    for (leave, comeback) in [("stop", "start"), ("pause", "resume"), ("kill", "start")] {
        ask(here, &format!("node {leave} node-1"));
        let paid = network.explorer().faucet(SHOP, amount(10_000)).await;
        let txid = paid.expect("it pays").txid;
        let second = &network.nodes()[1];
        assert!(second.transaction(txid).await.is_ok(), "{leave}");
        ask(here, "mine");
        assert!(network.explorer().is_confirmed(txid).await.expect("shown"));
        ask(here, &format!("node {comeback} node-1"));
        // The node that has just returned does not mine on the chain that it left with.
        let mined = ask(here, &format!("mine --to {SHOP}"));
        assert_eq!(tip(second).await, mined["blocks"][0], "{leave}");
    }
    // In a partition the services are on the side that commands address.
    ask(here, "node stop node-1");
    ask(here, "net partition node-1");
    let miner = network.miner();
    let before = tip(&network.nodes()[1]).await;
    let mined = miner.mine(1).await.expect("it mines").blocks[0];
    assert_ne!(json!(mined), before);
    assert_eq!(tip(&network.nodes()[1]).await, json!(mined));
    ask(here, "node start node-1");
    let node = miner.status().await.expect("a status").node;
    assert_eq!(node, network.endpoints.nodes[0].url);
    network.stop();
}

#[test]
fn payments_are_confirmed_without_the_first_node_under_signed_engines() {
    for options in [
        "--engine=pos --slot-time=1s --validators=2",
        "--engine=dpos --slot-time=1s --validators=2",
        "--engine=bft",
        "--engine=raft",
        "--engine=paxos",
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let network = start(here, options);
        ask(here, "node stop node-1");
        ask(here, &format!("faucet {SHOP} 1btc --wait --timeout 2m"));
        network.stop();
    }
}

#[tokio::test]
async fn commands_report_that_no_node_is_running_and_nothing_is_paid() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, &format!("{MANUAL} --nodes=1"));
    ask(here, "node stop node-1");
    let faucet = format!("faucet {SHOP} 1btc");
    let wait = format!("wait --tx {} --conf 0", "00".repeat(32));
    for line in [
        &faucet,
        &wait,
        "wait --synced",
        "mine",
        "load --tps 1",
        "node add",
    ] {
        let (code, text) = refused(here, line);
        let wanted = if line == faucet { FAILED } else { REFUSED };
        assert!(
            code == wanted && text.contains("synod node start"),
            "{line}: {text}"
        );
    }
    let url = &network.endpoints.explorer.url;
    let (_, text) = refused(here, &format!("{faucet} --explorer {url}"));
    assert!(text.contains("No node is reachable"), "{text}");
    assert!(printed(here, "status").contains("no node of the network is running"));
    let balance = network
        .wallets()
        .balance("faucet")
        .await
        .expect("a balance");
    assert_eq!(
        balance.trusted_pending_sat.to_sat() + balance.held_sat.to_sat(),
        0
    );
    ask(here, "node start node-1");
    ask(here, &faucet);
    network.stop();
}

#[tokio::test]
async fn wait_names_the_nodes_that_it_left_out() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, MANUAL);
    let all = "all nodes and the explorer are at height 101\n";
    assert_eq!(printed(here, "wait --synced"), all);
    ask(here, "node stop node-1");
    ask(here, "net partition node-3");
    ask(here, "mine");
    assert_eq!(
        printed(here, "wait --synced"),
        "left out: node-1 (stopped), node-3 (on another side of the partition); \
         node-2 and the explorer are at height 102\n"
    );
    let control = network.endpoints.control.as_ref().expect("a control plane");
    let request =
        synod_service_testing::http_client().post(format!("{}/control/v1/wait", control.url));
    let response = request.bearer_auth(&control.token).json(&json!({})).send();
    let body: Value = response
        .await
        .expect("a response")
        .json()
        .await
        .expect("JSON");
    assert_eq!(body["left_out"], json!(["node-1", "node-3"]));

    // A node that loses every message is as good as partitioned.
    ask(here, "net heal");
    ask(here, "net drop node-3 100%");
    ask(here, "mine");
    let synced = ask(here, "wait --synced");
    assert_eq!(synced["left_out"], json!(["node-1", "node-3"]));
    network.stop();
}

#[test]
fn without_a_quorum_commands_report_the_reachable_and_required_member_counts() {
    for (engine, fault, numbers) in [
        (
            "bft",
            "node stop node-3; node pause node-4",
            "2 of 4 members are reachable, 3 are needed",
        ),
        (
            "raft",
            "node stop node-1; node kill node-2",
            "1 of 3 members is reachable, 2 are needed",
        ),
        (
            "paxos",
            "net partition node-1",
            "1 of 3 members is reachable, 2 are needed",
        ),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let network = start(here, &format!("--engine={engine}"));
        let member = ask(here, "members")["members"][0]["key"].clone();
        for line in fault.split(';') {
            ask(here, line);
        }
        let faucet = format!("faucet {SHOP} 1btc");
        for line in [
            "mine",
            "load --tps 5 --duration 1s",
            &format!("{faucet} --wait"),
            &format!("members remove {}", member.as_str().expect("a key")),
            "wait --height 9999 --timeout 1s",
        ] {
            let (_, text) = refused(here, line);
            assert!(text.contains(numbers), "{engine}, {line}: {text}");
        }
        for line in ["status", "members", &faucet] {
            let text = printed(here, line);
            assert!(text.contains(numbers), "{engine}, {line}: {text}");
        }
        if engine == "paxos" {
            ask(here, "mine --node node-2");
        }
        network.stop();
    }
}

#[test]
fn a_forced_membership_change_halts_the_network_and_status_reports_why() {
    // The x coordinate of the generator: a valid key that no node has.
    let absent = "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, "--engine=raft --block-time=1s");
    ask(here, "mine");
    let status = ask(here, "status");
    let nodes = &status["services"].as_array().expect("services")[..3];
    assert!(
        nodes.iter().all(|it| it["peers"] == 1 || it["peers"] == 2),
        "{status}"
    );

    ask(here, "node stop node-3");
    let (_, text) = refused(here, &format!("members add {absent}"));
    assert!(text.contains("--force"), "{text}");
    let changed = ask(here, &format!("members add {absent} --force"));
    assert_eq!(changed["members"].as_array().map(Vec::len), Some(4));
    let started = Instant::now();
    while !printed(here, "status").contains("2 of 4 members are reachable, this one included") {
        assert!(started.elapsed() < TIMEOUT, "no warning");
        std::thread::sleep(Duration::from_millis(500));
    }
    // A node that reports the halt can still be paused and resumed.
    for line in [
        "node pause node-2",
        "node resume node-2",
        "node start node-3",
        "mine",
    ] {
        ask(here, line);
    }
    network.stop();
}

#[tokio::test]
async fn blocks_differ_across_a_partition_and_after_invalidate_with_a_frozen_clock() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(
        here,
        &format!("{MANUAL} --nodes=2 --seed=s --time=2026-02-01"),
    );
    ask(here, "net partition node-1");
    let (one, other) = (ask(here, "mine"), ask(here, "mine --node node-2"));
    assert_ne!(one["blocks"], other["blocks"]);
    network.stop();

    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(
        here,
        &format!("{MANUAL} --nodes=1 --seed=s --time=2026-02-01"),
    );
    let node = &network.nodes()[0];
    // The node mines for an address, the miner otherwise.
    for line in [&format!("mine --to {SHOP}"), "mine"] {
        let first = ask(here, line)["blocks"][0].clone();
        let hash = serde_json::from_value(first.clone()).expect("a hash");
        node.dev_invalidate(hash).await.expect("invalidated");
        let second = ask(here, line)["blocks"][0].clone();
        assert_ne!(first, second, "{line}");
        assert_eq!(tip(node).await, second, "{line}");
    }
    network.stop();
}

#[tokio::test]
async fn under_bft_and_pos_setting_time_is_refused_and_invalidation_requires_the_token() {
    for options in [
        "--engine=bft --nodes=1",
        "--engine=pos --nodes=1 --validators=1",
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let network = start(here, options);
        let node = &network.nodes()[0];
        let set = node.dev_time(Some(2_000_000_000)).await.expect_err(options);
        assert_eq!(set.status(), Some(StatusCode::METHOD_NOT_ALLOWED.as_u16()));
        assert_eq!(ask(here, "time show")["is_fixed"], false);
        let hash = node.chain().await.expect("a chain").best_block_hash;
        for marked in [
            node.dev_invalidate(hash).await,
            node.dev_reconsider(hash).await,
        ] {
            assert_eq!(marked.expect_err(options).status(), Some(401));
        }
        network.stop();
    }
}
