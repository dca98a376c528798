//! `synod scenario run` executes a file's steps and checks their results.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::support::cli::{ask, refused, type_in};

const REFUSED: i32 = 5;
const USAGE: i32 = 2;

/// Partitions the network, delays one node, kills another, and heals. With a fixed seed and time the blocks are
/// always the same.
const FAULTS: &str = r#"
name = "the longer branch wins"
network.options = "--nodes 3 --preset regtest --block-time 86400s --seed fixed --time 2026-02-01"

[[step]]
run = "net partition node-1/node-2,node-3"
[[step]]
run = "net delay node-2 50ms"
[[step]]
run = "mine 1 --node node-1 --to bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk"
[[step]]
run = "mine 2 --node node-2"
[[step]]
run = "node kill node-3"
[[step]]
run = "net heal"
[[step]]
run = "node start node-3"
[[step]]
name = "everybody has the longer branch"
run = "wait --height 104"
expect = { height = 104 }
"#;

fn write(here: &Path, text: &str) {
    fs::write(here.join("steps.toml"), text).expect("written");
}

#[test]
fn a_partition_a_delay_and_a_killed_node_give_the_same_blocks_each_time() {
    let here = tempfile::tempdir().expect("a folder");
    write(here.path(), FAULTS);
    let tip = || {
        let answer = ask(here.path(), "scenario run steps.toml");
        let last = answer["steps"].as_array().expect("steps").last().cloned();
        last.expect("a step")["answer"]["hash"].clone()
    };
    let first = tip();
    assert!(first.is_string());
    assert_eq!((tip(), tip()), (first.clone(), first));
}

#[test]
fn a_scenario_tracks_a_payment_and_stops_at_the_first_failed_step() {
    let here = tempfile::tempdir().expect("a folder");
    let text = r#"
[wallets]
shop = "0.1btc"
[[step]]
run = "faucet {shop} 50000sat"
save = "payment"
[[step]]
run = "mine"
[[step]]
run = "wait --tx {payment.txid}"
expect = { confirmations = 1, txid = "{payment.txid}" }
[[step]]
run = "faucet nobody 1btc"
fails = "bad-address"
[[step]]
name = "there are <two> blocks"
run = "wait --tx {payment.txid}"
expect = { confirmations = 2 }
[[step]]
run = "mine"
"#;
    write(here.path(), text);
    let output = type_in(here.path(), "scenario run steps.toml --junit report.xml");
    assert_eq!(output.status.code(), Some(REFUSED));
    let said = String::from_utf8(output.stderr).expect("text");
    assert!(said.contains("confirmations is 1 instead of 2"), "{said}");
    let report = fs::read_to_string(here.path().join("report.xml")).expect("a report");
    assert!(report.contains("tests=\"5\" failures=\"1\""), "{report}");
    assert!(report.contains("there are &lt;two&gt; blocks"), "{report}");
}

#[test]
fn a_wrong_file_is_refused_before_anything_starts() {
    let here = tempfile::tempdir().expect("a folder");
    write(here.path(), "[[step]]\nrun = \"mine\"\nexpects = 1");
    let output = type_in(here.path(), "scenario run steps.toml --json");
    assert_eq!(output.status.code(), Some(USAGE));
    let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(answer["error"]["code"], "bad-scenario");
    let (code, text) = refused(here.path(), "scenario run nowhere.toml");
    assert_eq!((code, text.contains("nowhere.toml")), (USAGE, true));
}
