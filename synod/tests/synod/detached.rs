//! Networks in the background: `synod up --detach`, `synod logs`, `synod time`, `synod down`.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Stdio;

use synod_api::endpoints::EndpointsFile;
use synod_api::{ControlClient, NodeClient};

use crate::support::cli::{NOT_RUNNING, REFUSED, StopAtEnd, ask, command, refused, type_in};

const UP: &str = "up --detach --ci --ports auto --nodes 1 --block-time 86400s --preset regtest";

/// Brings up a network; what it prints ends when the command does.
fn up(here: &Path) -> NodeClient {
    let output = type_in(here, UP);
    assert!(output.status.success(), "{output:?}");
    let line = String::from_utf8(output.stdout).expect("text");
    let endpoints = EndpointsFile::parse("the ready line", &line).expect("it is ready");
    NodeClient::new(&endpoints.nodes[0].url).expect("a root")
}

/// The control plane of the network in a folder.
fn control(here: &Path) -> ControlClient {
    let file = std::fs::read_to_string(here.join(".synod/endpoints.json")).expect("written");
    let endpoints = EndpointsFile::parse("endpoints.json", &file).expect("it is ready");
    let control = endpoints.control.expect("a control plane");
    let client = ControlClient::new(&control.url).expect("a root");
    client.with_token(&control.token).expect("a token")
}

#[test]
fn synod_wallet_uses_the_network_of_its_directory() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    up(here);
    std::fs::write(here.join("pass"), "a long passphrase").expect("written");
    let wallet = |line: &str| format!("wallet --dir wallets --password-file pass {line}");
    ask(here, &wallet("create alice"));
    let new = ask(here, &wallet("address new"));
    let address = new["address"].as_str().expect("an address");
    ask(here, &format!("faucet {address} 0.5btc"));
    let balance = || {
        let sums = ask(here, &format!("balance {address}"));
        ["confirmed_sat", "unconfirmed_sat", "total_sat"].map(|name| sums[name].clone())
    };
    assert_eq!(balance(), [0, 50_000_000, 50_000_000]);
    ask(here, "mine");
    assert_eq!(ask(here, &wallet("balance"))["confirmed_sat"], 50_000_000);
    let sent = type_in(
        here,
        &wallet("send --data .synod --to bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk:0.1btc"),
    );
    let review = String::from_utf8_lossy(&sent.stderr);
    assert!(review.contains("(pow network in .synod)"), "{review}");
    assert_eq!(balance(), [50_000_000, -50_000_000, 0]);
    let missing = type_in(here, &wallet("-w bob balance"));
    let hint = String::from_utf8_lossy(&missing.stderr);
    assert!(hint.contains("`synod wallet list --dir wallets"), "{hint}");
    let help = type_in(here, "wallet send --help");
    let help = String::from_utf8_lossy(&help.stdout);
    assert!(help.contains("Usage: synod wallet send"), "{help}");
}

#[test]
fn the_banner_names_the_engine() {
    let folder = tempfile::tempdir().expect("a folder");
    let _end = StopAtEnd(folder.path());
    let output = type_in(
        folder.path(),
        "up --detach --test --ports auto --engine raft",
    );
    assert!(
        String::from_utf8_lossy(&output.stdout).contains("raft network is up"),
        "{output:?}"
    );
}

#[tokio::test]
async fn a_detached_network_keeps_running_logs_to_its_directory_and_stops_cleanly() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let node = up(here);
    let height = node.chain().await.expect("it answers").height;
    // A second one would need the same files.
    let (code, text) = refused_text(here, UP);
    assert!(code == 1 && text.contains("in use"), "{text}");

    let mut following = command(here, "logs miner --follow")
        .stdout(Stdio::piped())
        .spawn()
        .expect("synod starts");
    let mut lines = BufReader::new(following.stdout.take().expect("it is piped")).lines();
    let hash = ask(here, "mine")["blocks"][0].clone();
    let hash = hash.as_str().expect("a hash");
    // It waits for the line of the block.
    let found = lines
        .by_ref()
        .any(|line| line.expect("text").contains(hash));
    assert!(found, "{hash}");
    let log = control(here).logs(Some("miner"), 1).await.expect("lines");
    assert_eq!(log.lines.len(), 1);
    assert_eq!(log.lines[0].service.as_deref(), Some("miner"));
    assert!(control(here).logs(None, 1001).await.is_err());
    let stopped = ask(here, "down");
    let names = serde_json::json!(["node-1", "miner", "explorer", "wallet"]);
    assert_eq!(stopped["services"], names);
    assert!(lines.all(|line| line.expect("text").starts_with("miner ")));
    assert!(following.wait().expect("it ends").success());

    assert!(node.chain().await.is_err(), "nothing is left that answers");
    assert_eq!(refused(here, "down").0, NOT_RUNNING);
    let log = type_in(here, "logs");
    assert!(String::from_utf8_lossy(&log.stdout).contains(hash));
    let node = up(here);
    assert_eq!(node.chain().await.expect("it answers").height, height + 1);
}

#[tokio::test]
async fn mock_time_applies_to_blocks_and_survives_a_restart() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let node = up(here);
    assert_eq!(ask(here, "time show")["is_fixed"], false);
    let (code, text) = refused(here, "time set 2020-01-01");
    assert!(
        code == REFUSED && text.contains("no block could follow"),
        "{text}"
    );
    let set = ask(here, "time set 2040-01-01T00:00:00Z");
    assert_eq!(set["unix"], 2_208_988_800_u32);
    let later = ask(here, "time advance 2h");
    assert_eq!(later["utc"], "2040-01-01T02:00:00Z");
    ask(here, "mine");
    let tip = node.chain().await.expect("it answers");
    // The miner counts the seconds that pass while it works.
    assert!(
        (2_208_996_000..2_208_996_060).contains(&tip.time),
        "{}",
        tip.time
    );
    ask(here, "down");
    let node = up(here);
    assert_eq!(ask(here, "time show"), later);
    // The median time past limits how far the clock can go back.
    ask(here, "mine 11");
    let (code, text) = refused(here, "time reset");
    assert!(code == REFUSED && text.contains("2040-01-01"), "{text}");
    assert!(node.chain().await.expect("it answers").median_time > 2_208_988_800);
}

#[test]
fn the_foreground_command_reports_a_failed_background_start() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let data = here.join(".synod");
    std::fs::create_dir(&data).expect("made");
    std::fs::write(data.join("network.toml"), "version = 9\n").expect("written");
    let (code, text) = refused_text(here, UP);
    assert!(code == 1 && text.contains("has version 9"), "{text}");
    let (code, text) = refused(here, "logs --follow");
    assert!(
        code == NOT_RUNNING && text.contains("no network is running"),
        "{text}"
    );
}

/// The exit code and the only line on standard error of a command without `--json`.
fn refused_text(here: &Path, line: &str) -> (i32, String) {
    let output = type_in(here, line);
    let text = String::from_utf8(output.stderr).expect("text");
    assert_eq!(text.trim().lines().count(), 1, "{text}");
    (output.status.code().expect("it ends by itself"), text)
}
