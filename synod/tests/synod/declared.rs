//! Networks that one file or a few options describe: miners, wallets, faults; nodes and load that come later.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use synod_api::wallet::{PaymentRequest, Recipient};

use crate::support::cli::{REFUSED, USAGE, ask, refused, type_in};
use crate::support::{Network, TIMEOUT, amount};

const SOMEBODY: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
/// What the file and three payments lead to, on every machine.
const BLOCK_103: &str = "2b10c03da9a2a18505affacf304c23712398b1da63c6a89bab745924d1f8794f";
const FILE: &str = r#"
preset = "regtest"
nodes = 3
miners = 2
mine = "manual"
seed = "shop"
time = 2026-02-01

[wallets]
shop = "1btc"
buyer = "50000sat"

[faults]
partition = "node-3"
delay.node-2 = "20ms"
stopped = ["node-3"]
"#;

fn start(here: &Path, arguments: &[&str]) -> Network {
    Network::start(&here.join(".synod"), arguments)
}

/// Starts the network of a file, as an editor on Windows saves it.
fn start_file(here: &Path) -> Network {
    let file = here.join("network.toml");
    let text = format!("\u{feff}{}", FILE.replace('\n', "\r\n"));
    let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(&file, bytes).expect("written");
    start(here, &["--config", file.to_str().expect("text")])
}

async fn confirmed(network: &Network, wallet: &str) -> u64 {
    let balance = network.wallets().balance(wallet).await;
    balance.expect("it answers").confirmed_sat.to_sat()
}

fn service(status: &Value, name: &str) -> Value {
    let mut all = status["services"].as_array().expect("a list").iter();
    all.find(|it| it["name"] == name).expect(name).clone()
}

#[tokio::test]
async fn a_config_file_gives_a_deterministic_network_and_funds_its_wallets_once() {
    let folders = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let (here, there) = (folders[0].path(), folders[1].path());
    let (network, other) = (start_file(here), start_file(there));
    for place in [here, there] {
        for amount in ["1btc", "2btc", "3btc"] {
            ask(place, &format!("faucet {SOMEBODY} {amount}"));
        }
        assert_eq!(ask(place, "mine")["blocks"][0], BLOCK_103);
    }
    other.stop();
    assert_eq!(confirmed(&network, "shop").await, 100_000_000);
    assert_eq!(service(&ask(here, "status"), "miner-2")["policy"], "manual");
    let nodes = &ask(here, "node list")["nodes"];
    assert_eq!(nodes[1]["delay_ms"], 20);
    assert_ne!(nodes[2]["side"], nodes[0]["side"]);
    assert_eq!(nodes[2]["state"], "stopped");
    network.stop();

    let network = start_file(here);
    assert_eq!(confirmed(&network, "buyer").await, 50_000);
    network.stop();

    // Restarted without the file, the network keeps its miners and wallets.
    let network = start(here, &["--mine=on-tx"]);
    assert_eq!(network.endpoints.other_miners[0].name, "miner-2");
    let payment = PaymentRequest {
        recipients: vec![Recipient {
            address: SOMEBODY.to_owned(),
            amount_sat: amount(20_000),
        }],
        ..PaymentRequest::default()
    };
    let paid = network
        .wallets()
        .send_payment("buyer", &payment, None)
        .await;
    ask(
        here,
        &format!("wait --tx {} --timeout 2m", paid.expect("it pays").txid),
    );
    network.stop();
}

#[test]
fn detached_startup_errors_are_also_reported_as_json() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    fs::write(here.join("typo.toml"), "nodes = 2\nengin = \"pos\"").expect("written");
    fs::write(here.join("fault.toml"), "faults.paused = [\"node-9\"]").expect("written");
    let (code, text) = refused(here, "up --config typo.toml");
    assert!(code == USAGE && text.contains("no option engin"), "{text}");
    for (options, part) in [
        ("--engine raft --mine on-tx --data a", "has no miners"),
        ("--preset regtest --wallet faucet=1btc", "network's own"),
        (
            "--preset regtest --wallet rich=15000btc",
            "faucet cannot fund",
        ),
        ("--preset regtest --config fault.toml", "no node node-9"),
    ] {
        let line = format!("up --detach --ports auto --nodes 1 {options}");
        let (_, text) = refused(here, &line);
        assert!(text.contains(part), "{line}: {text}");
    }
    let up = ask(here, "up --detach --ports auto");
    let down = ask(here, "down");
    assert_eq!(up["nodes"][0]["name"], "node-1", "{down}");
}

#[test]
fn an_added_node_syncs_and_is_removed_by_reverting_to_an_earlier_snapshot() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, &["--preset=regtest", "--nodes=1", "--mine=manual"]);
    ask(here, "snapshot save alone");
    let tip = ask(here, "mine 3")["blocks"][2].clone();
    assert_eq!(ask(here, "node add")["nodes"][1]["name"], "node-2");
    assert_eq!(
        service(&ask(here, "status"), "node-2")["best_block_hash"],
        tip
    );
    let mined = ask(here, "mine --node node-2");
    assert_eq!(ask(here, "wait --synced")["hash"], mined["blocks"][0]);
    ask(here, "snapshot save two");
    for (snapshot, nodes) in [("alone", 1), ("two", 2)] {
        ask(here, &format!("snapshot revert {snapshot}"));
        let listed = ask(here, "node list");
        assert_eq!(listed["nodes"].as_array().map(Vec::len), Some(nodes));
    }
    network.stop();
}

#[test]
fn an_added_node_syncs_under_pos_and_raft() {
    for engine in [&["--engine=pos", "--slot-time=1s"][..], &["--engine=raft"]] {
        let folder = tempfile::tempdir().expect("a folder");
        let here = folder.path();
        let network = start(
            here,
            &[engine, &["--nodes=1", "--wallet=shop=1btc"]].concat(),
        );
        ask(here, "node add");
        let load = ask(here, "load --tps 10 --duration 500ms");
        assert_eq!(load["refused"], json!({}), "{engine:?}");
        let paid = ask(here, &format!("faucet {SOMEBODY} 1btc"));
        let txid = paid["txid"].as_str().expect("an id");
        ask(here, &format!("wait --tx {txid}"));
        network.stop();
    }
}

#[test]
fn a_load_test_needs_no_blocks_and_reports_refused_payments() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here, &["--preset=regtest", "--nodes=2", "--mine=manual"]);
    let height = || service(&ask(here, "status"), "node-1")["height"].clone();
    let before = height();
    // More payments than the mempool's limit of 25 chained transactions.
    let load = ask(here, "load --tps 10 --duration 6s");
    assert_eq!((&load["wanted"], &load["blocks"]), (&json!(60), &json!(0)));
    assert_eq!(load["refused"], json!({}));
    assert_eq!((&load["accepted"], height()), (&json!(60), before));
    // The faucet pays once for 24 payments.
    let sent = 60 + 3;
    let block = tokio::runtime::Runtime::new()
        .expect("a runtime")
        .block_on(async {
            // Some payments reach the miner's node from the other one.
            let (first, started) = (&network.nodes()[0], Instant::now());
            while first.mempool().await.expect("it answers").transactions != sent {
                assert!(started.elapsed() < TIMEOUT, "{load}");
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            ask(here, "mine");
            let node = &network.nodes()[1];
            let tip = node.chain().await.expect("it answers").best_block_hash;
            node.block_raw(tip).await.expect("it has it")
        });
    // The number of transactions follows the header; one is the coinbase.
    assert_eq!(u64::from(block[80] - 1), sent);

    let (code, text) = refused(here, "load --tps 20000 --duration 1d");
    assert!(code == USAGE && text.contains("3000000"), "{text}");
    let output = std::thread::scope(|scope| {
        let loading = scope.spawn(|| type_in(here, "load --tps 20 --duration 6s --json"));
        while service(&ask(here, "status"), "node-2")["mempool"].as_u64() < Some(5 + 3) {
            assert!(!loading.is_finished());
        }
        ask(here, "node kill node-2");
        loading.join().expect("it ends")
    });
    let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(output.status.code(), Some(REFUSED), "{answer}");
    assert!(
        answer["data"]["refused"]["unreachable"].as_u64() > Some(0),
        "{answer}"
    );
    network.stop();
}
