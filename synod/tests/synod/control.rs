//! The commands that control a running network, as people and scripts type them.

use std::path::Path;
use std::process::Stdio;

use serde_json::Value;
use synod_api::node::BlockTransactions;

use crate::support::Network;
use crate::support::cli::{FAILED, NOT_RUNNING, REFUSED, TIMEOUT, ask, command, refused, type_in};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
/// Blocks come only when a test asks for them.
const QUIET: [&str; 2] = ["--preset=regtest", "--block-time=86400s"];

#[tokio::test]
async fn faucet_mine_and_wait_work_from_a_subdirectory() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path().join("src");
    std::fs::create_dir(&here).expect("made");
    let mut arguments = vec!["--nodes=2"];
    arguments.extend(QUIET);
    let network = Network::start(&folder.path().join(".synod"), &arguments);

    let paid = ask(&here, &format!("faucet {SHOP} 10000sat"));
    assert_eq!(paid["amount_sat"], 10_000);
    let txid = paid["txid"].as_str().expect("an id");
    let waiting = ask(&here, &format!("wait --tx {txid} --conf 0"));
    assert_eq!(waiting["confirmations"], 0);
    let next_two = command(&here, &format!("wait --tx {txid} --conf 2"))
        .stdout(Stdio::piped())
        .spawn()
        .expect("synod starts");
    let mined = ask(&here, "mine 2");
    assert_eq!(mined["blocks"].as_array().map(Vec::len), Some(2));
    let output = next_two.wait_with_output().expect("it ends");
    assert!(output.status.success(), "{output:?}");
    let confirmed = ask(&here, &format!("wait --tx {txid}"));
    assert_eq!(confirmed["block_hash"], mined["blocks"][0]);

    let height = ask(&here, "wait --synced")["height"]
        .as_u64()
        .expect("a height");
    let mined = ask(&here, &format!("mine --to {SHOP}"));
    let tip = ask(&here, &format!("wait --height {}", height + 1));
    assert_eq!(tip["hash"], mined["blocks"][0]);
    let hash = tip["hash"]
        .as_str()
        .expect("a hash")
        .parse()
        .expect("a hash");
    let block = network.nodes()[1].block_full(hash).await.expect("known");
    let BlockTransactions::Full(transactions) = block.transactions else {
        panic!("whole transactions were asked for");
    };
    assert_eq!(transactions[0].outputs[0].address.as_deref(), Some(SHOP));

    let status = ask(&here, "status");
    let services = status["services"].as_array().expect("services");
    for (service, name) in services
        .iter()
        .zip(["node-1", "node-2", "miner", "explorer"])
    {
        assert_eq!(service["name"], name);
        assert!(service["error"].is_null(), "{service}");
        let heights = [&Value::Null, &tip["height"]];
        assert!(heights.contains(&&service["height"]), "{service}");
    }
    network.stop();
}

#[test]
fn failed_commands_return_their_exit_code_and_an_error_message() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let txid = "00".repeat(32);
    let (code, text) = refused(here, "status");
    assert_eq!(code, NOT_RUNNING);
    assert!(text.contains("start one with `synod up`"), "{text}");
    let network = Network::start(&here.join(".synod"), &QUIET);
    for (line, wanted, part) in [
        (format!("faucet {SHOP} 11btc"), FAILED, "1000000000"),
        ("faucet bc1qnonsense 1btc".to_owned(), FAILED, "address"),
        ("mine --to nonsense".to_owned(), REFUSED, "address"),
        ("wait --final".to_owned(), REFUSED, "--conf"),
        (
            "wait --height 4000000000 --timeout 50ms".to_owned(),
            TIMEOUT,
            "node-1 is at height",
        ),
        (
            format!("wait --tx {txid} --timeout 50ms"),
            TIMEOUT,
            "has not seen",
        ),
    ] {
        // A short timeout may expire before the command has connected to the network, so retry.
        let mut tries = (0..100).map(|_| refused(here, &line));
        let found = tries.find(|(_, text)| !text.contains("the network is starting"));
        let (code, text) = found.expect("the network is found in time");
        assert_eq!(code, wanted, "{line}: {text}");
        assert!(text.contains(part), "{line}: {text}");
    }
    for line in [
        "mine 0",
        "mine 10001",
        "mine -1",
        "wait",
        "wait --synced --height 1",
        "wait --tx 12",
        "wait --synced --conf 1",
        "wait --synced --timeout 0",
        "faucet",
    ] {
        assert_eq!(type_in(here, line).status.code(), Some(2), "{line}");
    }
    // `wait` fails as soon as the network stops.
    let waiting = command(here, "wait --height 4000000000")
        .stderr(Stdio::piped())
        .spawn()
        .expect("synod starts");
    network.kill();
    let output = waiting.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(NOT_RUNNING), "{output:?}");
    // The files of a killed process are not mistaken for a running network.
    let (code, text) = refused(here, "mine");
    assert_eq!(code, NOT_RUNNING);
    assert!(text.contains("no network is running"), "{text}");
    Network::start(&here.join(".synod"), &[]).stop();
}

#[test]
fn the_network_is_selected_by_flag_then_environment_then_nearest_directory() {
    let folder = tempfile::tempdir().expect("a folder");
    let (one, two) = (folder.path().join("one"), folder.path().join("two"));
    let networks = [&one, &two].map(|place| {
        let mut arguments = vec!["--nodes=1"];
        arguments.extend(QUIET);
        Network::start(&place.join(".synod"), &arguments)
    });
    let url = |here: &Path, line: &str, variable: Option<&Path>| {
        let mut command = command(here, &format!("status --json {line}"));
        command.envs(variable.map(|it| ("SYNOD_DATA", it)));
        let output = command.output().expect("synod starts");
        let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
        answer["data"]["services"][0]["url"].clone()
    };
    let [first, second] = networks
        .each_ref()
        .map(|it| it.endpoints.nodes[0].url.clone());
    let data = two.join(".synod");
    assert_eq!(url(&one, "", None), first);
    assert_eq!(url(&one, "", Some(&data)), second);
    let named = format!("--data {}", data.display());
    assert_eq!(url(&one, &named, Some(&one.join(".synod"))), second);
    for network in networks {
        network.stop();
    }
}
