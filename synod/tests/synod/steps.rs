//! The steps of a test as commands, and what they refuse.

use std::fs;

use futures_util::future::try_join_all;
use serde_json::json;
use synod_api::control::{ReplaceBlocks, RunScenario, StopNetwork};

use crate::support::Network;
use crate::support::cli::{NOT_RUNNING, REFUSED, StopAtEnd, USAGE, ask, refused, type_in};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
const THIEF: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

#[tokio::test]
async fn transaction_fee_and_load_controls_work_as_commands_or_scenario_steps() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = Network::start(&here.join(".synod"), &["--test", "--nodes=1"]);
    let node = &network.nodes()[0];
    let pay = || {
        let paid = ask(here, &format!("faucet {SHOP} 1btc"));
        paid["txid"].as_str().expect("an id").to_owned()
    };
    let spent = ask(here, &format!("tx double-spend {} --to {THIEF}", pay()));
    let conflict = spent["replaced_by"].as_str().expect("an id");
    let found = node.transaction(conflict.parse().expect("an id")).await;
    let outputs = found.expect("it is pending").outputs;
    assert_eq!(outputs[0].address.as_deref(), Some(THIEF));
    assert_eq!((outputs.len(), &spent["wallet"]), (1, &json!("faucet")));

    ask(here, "mine");
    let unknown = "11".repeat(32);
    for (line, exit, part) in [
        (format!("tx drop {conflict}"), REFUSED, "no mempool"),
        (format!("tx double-spend {unknown}"), REFUSED, "no block"),
        (
            format!("tx double-spend {conflict} --to x"),
            REFUSED,
            "not an address",
        ),
        ("fees set 0.5".to_owned(), USAGE, "1 to 900"),
        ("fees set NaN".to_owned(), USAGE, "1 to 900"),
        ("mempool fill --fee-rate 901".to_owned(), USAGE, "1 to 900"),
        ("mempool fill --blocks 4".to_owned(), USAGE, "1 to 3"),
        (
            "load --tps 5000 --duration 1s".to_owned(),
            REFUSED,
            "synod mine",
        ),
    ] {
        let (code, text) = refused(here, &line);
        assert!(code == exit && text.contains(part), "{line}: {text}");
    }

    let height = node.chain().await.expect("a chain").height;
    ask(here, "load --tps 50 --duration 100ms --fee-rate 40");
    assert_eq!(node.chain().await.expect("a chain").height, height);
    let entries = node.mempool_entries(None, 100).await.expect("a page").items;
    assert_eq!(entries.len(), 1 + 5);
    for entry in entries {
        assert_eq!(entry.fee_sat.to_sat() / u64::from(entry.vsize - 1), 40);
    }

    let drop = format!("tx drop {}", pay());
    let steps = [&drop, "fees set 12.5", "snapshot save dear", "fees clear"];
    let steps = json!({"steps": steps.map(|run| json!({"run": run}))});
    let steps: RunScenario = serde_json::from_value(steps).expect("a scenario");
    let report = network.control().scenario(&steps).await.expect("it runs");
    assert!(report.steps.iter().all(|it| it.ok), "{report:?}");
    assert_eq!(node.fees().await.expect("estimates").estimates[&6], 1.0);
    ask(here, "snapshot revert dear");
    let node = &network.nodes()[0];
    assert_eq!(node.fees().await.expect("estimates").estimates[&6], 12.5);
    network.stop();
}

#[test]
fn clock_driven_validators_seal_on_request_and_the_time_offset_survives_a_restart() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _end = StopAtEnd(here);
    let up = "up --detach --ports auto --engine pos --nodes 1 --validators 1 --slot-time 1h";
    ask(here, up);
    let start = ask(here, "time show")["unix"].as_u64().expect("a time");
    assert_eq!(
        ask(here, "mine 3")["blocks"].as_array().map(Vec::len),
        Some(3)
    );
    for (line, part) in [("time freeze", "running clock"), ("time reset", "forward")] {
        let (code, text) = refused(here, line);
        assert!(code == REFUSED && text.contains(part), "{line}: {text}");
    }
    ask(here, "down");
    ask(here, up);
    let time = ask(here, "time show");
    assert!(time["unix"].as_u64() > Some(start + 2 * 3600), "{time}");
    assert_eq!(time["is_fixed"], false);
}

#[test]
fn a_reorg_that_no_delegate_may_seal_leaves_the_chain_as_it_was() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let options = ["--test", "--engine=dpos", "--nodes=1"];
    let network = Network::start(&here.join(".synod"), &options);
    let tip = || ask(here, "wait --synced")["height"].clone();
    ask(here, "mine 4");
    // Each branch needs another of the four delegates for its first block.
    let refusal = (1..=5).find_map(|depth| {
        let before = tip();
        let output = type_in(here, &format!("reorg --depth {depth}"));
        (!output.status.success()).then_some((before, output))
    });
    let (before, output) = refusal.expect("a refusal");
    assert_eq!(
        (output.status.code(), tip()),
        (Some(REFUSED), before),
        "{output:?}"
    );
    ask(here, "mine 2");
    network.stop();
}

#[tokio::test]
async fn concurrent_reorganizations_are_serialized() {
    let folder = tempfile::tempdir().expect("a folder");
    let network = Network::start(&folder.path().join(".synod"), &["--test", "--nodes=1"]);
    let (control, node) = (network.control(), network.nodes().remove(0));
    let before = node.chain().await.expect("the chain").height;
    let blocks = ReplaceBlocks {
        depth: 1,
        drop: Vec::new(),
        keep_mempool: false,
    };
    let reorgs = try_join_all((0..4).map(|_| control.reorg(&blocks))).await;
    let mut forks: Vec<u32> = reorgs
        .expect("done")
        .iter()
        .map(|it| it.fork_height)
        .collect();
    forks.sort_unstable();
    assert_eq!(forks, Vec::from_iter(before - 1..before + 3));
    network.stop();
}

#[test]
fn down_with_delete_keeps_the_users_files_in_folders_of_the_same_names() {
    let folder = tempfile::tempdir().expect("a folder");
    let (here, data) = (folder.path(), folder.path().join(".synod"));
    let _end = StopAtEnd(here);
    let own =
        ["wallet/notes", "nodes/src/a.js", "lightning", "snapshots/a"].map(|it| data.join(it));
    for file in &own {
        fs::create_dir_all(file.parent().expect("a folder")).expect("made");
        fs::write(file, "mine").expect("written");
    }
    for down in ["down", "down --delete"] {
        ask(here, "up --detach --test --no-ephemeral --nodes 1");
        ask(here, down);
    }
    assert!(own.iter().all(|it| it.exists()));
    let entries = |name| fs::read_dir(data.join(name)).expect("it stays").count();
    assert_eq!(["", "wallet", "nodes"].map(entries), [4, 1, 1]);
}

#[tokio::test]
async fn down_with_delete_removes_the_network_and_nothing_else() {
    let folder = tempfile::tempdir().expect("a folder");
    let (here, data) = (folder.path(), folder.path().join(".synod"));
    let _end = StopAtEnd(here);
    let up = "up --detach --test --no-ephemeral --nodes 1";
    ask(here, up);
    ask(here, "snapshot save one");
    assert_eq!(ask(here, "down --delete")["deleted"], true);
    assert!(!data.exists());

    ask(here, up);
    ask(here, "down");
    fs::write(data.join("notes"), "mine").expect("written");
    ask(here, "down --delete");
    assert_eq!(fs::read_dir(&data).expect("it stays").count(), 2);
    assert!(data.join("notes").exists() && data.join(".gitignore").exists());
    fs::create_dir(data.join("wallet")).expect("made");
    assert_eq!(refused(here, "down --delete --data .synod").0, NOT_RUNNING);
    assert!(data.join("wallet").exists());

    let other = here.join("other");
    let network = Network::start(&other, &["--preset=regtest", "--nodes=1"]);
    let stopping = network.control().stop(StopNetwork { delete: true }).await;
    stopping.expect("it stops");
    network.wait();
    assert!(!other.exists());
}

#[tokio::test]
async fn a_resuming_stream_continues_after_a_snapshot() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = Network::start(&here.join(".synod"), &["--test", "--nodes=1"]);
    let mut events = network.nodes()[0].events(&[], None).resuming();
    events.connect().await.expect("connected");
    ask(here, "snapshot save one");
    let mined = ask(here, "mine");
    let event = serde_json::json!(events.next().await.expect("an event"));
    assert_eq!(event["hash"], mined["blocks"][0]);
    network.stop();
}
