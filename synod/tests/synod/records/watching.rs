//! `record watch`.

use synod_harness::{Process, until};

use super::*;
use crate::support::cli::command;

#[tokio::test]
async fn a_watch_continues_after_a_list_and_across_a_restart() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _stop = StopAtEnd(here);
    let up = "up --detach --ports auto --preset regtest --nodes 1 --mine manual";
    ask(here, up);
    std::fs::write(here.join("pass"), "a long passphrase").expect("written");
    let wallet = |line: &str| format!("wallet --dir wallets --password-file pass {line}");
    let confirm = |line: &str| {
        ask(here, line);
        ask(here, "mine");
    };
    ask(here, &wallet("create ann"));
    let writer = ask(here, &wallet("record writer"));
    confirm(&format!(
        "faucet {} 1btc",
        writer["address"].as_str().expect("an address")
    ));
    ask(here, &wallet("record create s"));
    confirm(&wallet("record put s listed v"));
    let listing = ask(here, &wallet("record list s --print-position"));
    assert_eq!(listing["items"][0]["key"], "listed");
    confirm(&wallet("record put s before v"));

    let watch_after = |line: &Value, count: u32| {
        let position = line["position"].as_str().expect("a position");
        let line = wallet(&format!(
            "record watch s --json --after {position} --count {count}"
        ));
        Process::spawn(&mut command(here, &line)).expect("started")
    };
    let first_change = |watch: &Process| -> Value {
        serde_json::from_str(&watch.first_output_line().expect("a change")).expect("JSON")
    };
    let mut watch = watch_after(&listing, 2);
    let change = first_change(&watch);
    assert_eq!(change["key"], "before");
    ask(here, "down");
    ask(here, up);
    assert!(watch.is_running(), "it ended or repeated a change");
    confirm(&wallet("record put s after v"));
    until("the second change", || {
        std::future::ready(!watch.is_running())
    })
    .await;
    assert!(watch.wait().success());
    assert_eq!(first_change(&watch_after(&change, 1))["key"], "after");
}
