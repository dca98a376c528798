//! Recovery, labels, history, renaming and deleting, as a user sees them.

use std::{collections::BTreeSet, fs};

use serde_json::Value;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::Address,
    keys::{AccountKeys, ScriptKind},
    keystore::Keystore,
    mnemonic::SeedWords,
};
use synod_wallet_hot::{clock::Clock, hot::HotWallet};

use crate::{hot_program::HotProgram, mock_explorer::MockExplorer};

const WORDS: &str =
    "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

fn address_of(kind: ScriptKind, account: u32, index: u32) -> Address {
    let seed = SeedWords::parse(WORDS).expect("words").seed();
    let keys = AccountKeys::from_seed(&seed[..], kind, account).expect("keys");
    let address = keys.descriptors().address_at(KeychainKind::External, index);
    address.expect("address")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("text")
}

#[test]
fn recovery_finds_far_addresses_of_every_type_and_account() {
    let program = HotProgram::new();
    fs::write(program.path("words"), WORDS).expect("file");
    program
        .mock
        .fund(&address_of(ScriptKind::Tr, 3, 120), &[700_000]);
    program
        .mock
        .fund(&address_of(ScriptKind::Wpkh, 0, 4), &[1000]);
    let recover = ["--recover", "--seed-file", "words"];
    let made = program
        .command(&["create", "found", "--json"])
        .args(recover)
        .output()
        .expect("runs");
    let (said, data) = (
        text(&made.stderr),
        serde_json::from_slice::<Value>(&made.stdout).expect("JSON"),
    );
    assert_eq!(data["data"]["type"], "tr", "{said}");
    assert!(
        said.contains("accounts 0 to 9") && said.contains("gap limit of 500"),
        "{said}"
    );
    let other = data["warnings"][0].as_str().expect("a warning");
    assert!(other.contains("--type wpkh --account 0"), "{other}");
    assert_eq!(
        program.ok(&["balance", "-w", "found", "--offline"])["total_sat"],
        700_000
    );
    for (name, more) in [
        ("named", ["--type", "wpkh"]),
        ("offline", ["--offline", "--yes"]),
    ] {
        let mut create = program.command(&["create", name, "--json"]);
        let made = create.args(recover).args(more).output().expect("runs");
        assert_eq!(text(&made.stderr), "", "nothing is looked for");
        assert!(text(&made.stdout).contains("wpkh(["));
    }
    assert_eq!(program.ok(&["balance", "-w", "named"])["total_sat"], 1000);
}

#[test]
fn recovery_searches_a_plain_explorer_and_is_refused_if_the_search_fails() {
    let mut program = HotProgram::new();
    fs::write(program.path("words"), WORDS).expect("file");
    program.mock = MockExplorer::start_plain();
    program
        .mock
        .fund(&address_of(ScriptKind::ShWpkh, 1, 30), &[5000]);
    let recover = ["--recover", "--seed-file", "words"];
    let found = program.ok(&[&["create", "found"], &recover[..]].concat());
    assert_eq!(
        (&found["type"], &found["search"]["reach"]["accounts"]),
        (&"sh-wpkh".into(), &3.into())
    );
    program.mock.chain().broken = Some(404);
    let create = |name, more: &[&'static str]| [&["create", name], &recover[..], more].concat();
    let code = program.fails(&create("blind", &[]), 7);
    assert_eq!(code, "explorer-unreachable");
    // The name is still free.
    program.ok(&create("blind", &["--offline"]));
    assert_eq!(
        program.ok(&create("typed", &["--type", "tr"]))["type"],
        "tr"
    );
    program.ok(&create("numbered", &["--account", "1"]));
}

#[test]
fn an_address_past_the_gap_of_other_wallets_is_warned_about() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let warned = |_| {
        let output = program.command(&["address", "new"]).output().expect("runs");
        text(&output.stderr).contains("addresses in a row are unused")
    };
    let warned: Vec<bool> = (0..21).map(warned).collect();
    // The first address is skipped, so the 20th that is issued has index 20.
    assert_eq!(warned.iter().position(|it| *it), Some(19));
}

#[test]
fn the_unused_address_is_no_issued_one_and_stays_until_it_is_paid() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let index = |command| program.ok(&["address", command])["index"].clone();
    let indexes = ["new", "unused", "new", "unused"].map(index);
    assert_eq!(indexes, [1, 2, 3, 2]);
    let spare = program.ok(&["address", "unused"]);
    let spare = crate::support::address(spare["address"].as_str().expect("text"));
    program.mock.fund(&spare, &[50_000]);
    assert_eq!(index("unused"), 4);
}

#[test]
fn labels_are_shown_in_address_utxo_and_history_listings() {
    let program = HotProgram::funded(&[1_000_000]);
    let address = program.ok(&["address", "list"])[1]["address"]
        .as_str()
        .expect("text")
        .to_owned();
    program.ok(&["label", "set", &address.to_uppercase(), "Rent, \"May\""]);
    assert_eq!(
        program.ok(&["address", "list"])[1]["label"],
        "Rent, \"May\""
    );
    let coin = program.ok(&["utxo", "list"])[0].clone();
    assert_eq!(coin["label"], "Rent, \"May\"");
    let (coin, txid) = (
        coin["outpoint"].as_str().expect("text"),
        program.ok(&["history"])[0].clone(),
    );
    assert_eq!(
        txid["label"], "Rent, \"May\"",
        "a payment has its address's name"
    );
    let txid = txid["txid"].as_str().expect("text");
    program.ok(&["label", "set", txid, "=1+1"]);
    program.ok(&["label", "set", coin, "the coin"]);
    assert_eq!(program.ok(&["history"])[0]["label"], "=1+1");
    assert_eq!(program.ok(&["utxo", "list"])[0]["label"], "the coin");
    let table = program
        .command(&["history", "--csv"])
        .output()
        .expect("runs");
    assert!(
        text(&table.stdout).ends_with(",\"'=1+1\"\r\n"),
        "{}",
        text(&table.stdout)
    );
    program.ok(&["label", "set", txid]);
    assert_eq!(
        program
            .ok(&["label", "list"])
            .as_object()
            .expect("labels")
            .len(),
        2
    );
}

#[test]
fn labels_move_to_another_wallet_of_the_same_keys_and_foreign_ones_are_counted() {
    let program = HotProgram::funded(&[1_000_000, 2_000_000]);
    let coin = program.ok(&["utxo", "list"])[0]["outpoint"]
        .as_str()
        .expect("text")
        .to_owned();
    let address = program.ok(&["address", "list"])[1]["address"]
        .as_str()
        .expect("text")
        .to_owned();
    let file = format!(
        "\u{feff}{{\"type\":\"output\",\"ref\":\"{coin}\",\"label\":\"Miete\",\"spendable\":false}}\r\nno label\r\n\
         {{\"type\":\"addr\",\"ref\":\"{address}\",\"label\":\"till\"}}\r\n\
         {{\"type\":\"addr\",\"ref\":\"bc1q34aq5drpuwy3wgl9lhup9892qp6svr8ldzyy7c\",\"label\":\"x\"}}\r\n"
    );
    let utf16: Vec<u8> = file.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(program.path("labels.jsonl"), utf16).expect("file");
    let done = program.ok(&["label", "import", "labels.jsonl"]);
    assert_eq!(
        (&done["imported"], &done["foreign"], &done["frozen"]),
        (&2.into(), &1.into(), &1.into())
    );
    assert_eq!(done["broken_lines"], serde_json::json!([2]));
    program.ok(&["label", "export", "-o", "out.jsonl"]);
    program.ok(&["export", "watch-only", "-o", "watch.json"]);
    program.ok(&["create", "view", "--watch-only", "watch.json"]);
    let again = program.ok(&["label", "import", "out.jsonl", "-w", "view"]);
    assert_eq!(
        (&again["imported"], &again["frozen"]),
        (&2.into(), &1.into())
    );
    let export = |wallet| {
        text(
            &program
                .command(&["label", "export", "-w", wallet])
                .output()
                .expect("runs")
                .stdout,
        )
    };
    assert_eq!(export("shop"), export("view"));
    fs::write(program.path("table.csv"), "name,label\n").expect("file");
    assert_eq!(
        program.fails(&["label", "import", "table.csv", "-w", "view"], 10),
        "labels-unreadable"
    );
}

#[test]
fn labels_of_older_keystores_are_migrated_once() {
    let program = HotProgram::new();
    program.ok(&["create", "shop", "--type", "tr"]);
    let path = program.path("wallets/shop.wallet");
    let mut keystore = Keystore::open(&path, "right").expect("opened");
    keystore
        .payload_mut()
        .set_label("bcrt1qold", "old")
        .expect("set");
    keystore
        .payload_mut()
        .set_label("bcrt1qnew", "old")
        .expect("set");
    keystore.save().expect("saved");
    drop(keystore);
    program.ok(&["label", "set", "bcrt1qnew", "newer"]);
    let shown = program.command(&["seed"]).output().expect("runs");
    assert!(text(&shown.stderr).contains("2 labels migrated"));
    let labels = program.ok(&["label", "list"]);
    assert_eq!(
        (&labels["bcrt1qold"], &labels["bcrt1qnew"]),
        (&"old".into(), &"newer".into())
    );
    program.ok(&["label", "set", "bcrt1qold", ""]);
    program.ok(&["label", "import", "--sealed"]);
    assert!(
        program.ok(&["label", "list"])["bcrt1qold"].is_null(),
        "a removed label stays away"
    );
}

#[test]
fn history_has_dates_and_can_be_sorted_and_filtered_by_date() {
    let program = HotProgram::funded(&[1_000_000]);
    program.mock.fund(&program.new_address("shop"), &[5]);
    let amounts = |words: &[&str]| {
        let rows = program.ok(&[&["history"], words].concat());
        let rows = rows.as_array().expect("list").iter();
        rows.map(|row| row["net_sat"].as_i64().expect("number"))
            .collect::<Vec<_>>()
    };
    // The mock's blocks are one second apart.
    assert_eq!(program.ok(&["history"])[0]["date"], "2023-11-14T22:13:22Z");
    assert_eq!(amounts(&[]), [5, 1_000_000]);
    assert_eq!(amounts(&["--order", "oldest"]), [1_000_000, 5]);
    assert_eq!(amounts(&["--order", "oldest", "--limit", "1"]), [1_000_000]);
    assert_eq!(amounts(&["--since", "2023-11-14T22:13:22"]), [5]);
    assert_eq!(amounts(&["--until", "2023-11-14 22:13:21"]), [1_000_000]);
    assert_eq!(
        amounts(&["--since", "2023-11", "--until", "2023"]),
        [5, 1_000_000]
    );
    assert_eq!(amounts(&["--since", "2023-11-15"]), [0i64; 0]);
    assert_eq!(
        program.fails(&["history", "--since", "14/11/2023"], 2),
        "usage"
    );
    program.ok(&["history", "--csv", "-o", "history.csv"]);
    let table = fs::read_to_string(program.path("history.csv")).expect("a file");
    let rows: Vec<Vec<&str>> = table.lines().map(|row| row.split(',').collect()).collect();
    assert_eq!(
        (rows[0][5], rows[1][5], rows[2][5]),
        ("amount_sat", "5", "1000000")
    );
}

#[test]
fn renaming_a_wallet_keeps_its_state_and_deleting_requires_confirmation() {
    let program = HotProgram::funded(&[1_000_000]);
    program.ok(&["balance"]);
    program.ok(&["create", "other"]);
    assert_eq!(
        program.fails(&["rename", "shop", "other"], 5),
        "wallet-exists"
    );
    program.ok(&["rename", "shop", "till"]);
    assert_eq!(
        program.ok(&["balance", "-w", "till", "--offline"])["total_sat"],
        1_000_000
    );
    let refused = program.command(&["delete", "till"]).output().expect("runs");
    let said = text(&refused.stderr);
    assert_eq!(refused.status.code(), Some(5));
    assert!(
        said.contains("its keys") && said.contains("0.01") && said.contains("--yes"),
        "{said}"
    );
    program.ok(&["delete", "till", "--yes"]);
    let left = fs::read_dir(program.path("wallets")).expect("directory");
    let left = left.map(|entry| {
        entry
            .expect("entry")
            .file_name()
            .into_string()
            .expect("text")
    });
    let left: BTreeSet<String> = left.filter(|file| file != ".gitignore").collect();
    assert!(left.iter().all(|file| file.contains("other")), "{left:?}");
}

#[tokio::test]
async fn a_wallet_that_another_program_has_open_is_not_moved() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let header = Keystore::read_header(&program.path("wallets/shop.wallet")).expect("a keystore");
    let descriptors = header.descriptors().expect("descriptors");
    let open = HotWallet::open(
        &program.path("wallets"),
        "shop",
        &descriptors,
        0,
        Clock::system(),
    )
    .await
    .expect("opened");
    assert_eq!(
        program.fails(&["rename", "shop", "till"], 5),
        "wallet-in-use"
    );
    assert_eq!(
        program.fails(&["delete", "shop", "--yes"], 5),
        "wallet-in-use"
    );
    open.new_address().await.expect("still the same wallet");
    open.close().await;
    program.ok(&["rename", "shop", "till"]);
}

#[test]
fn commands_that_need_no_private_key_work_with_a_wrong_password() {
    let program = HotProgram::funded(&[1_000_000]);
    fs::write(program.path("password"), "wrong").expect("file");
    let address = program.new_address("shop").to_string();
    for words in [
        &["balance"][..],
        &["history"],
        &["history", "--csv"],
        &["utxo", "list"],
        &["sync"],
        &["info"],
        &["list"],
        &["address", "unused"],
        &["address", "list"],
        &["address", "verify", &address],
        &["address", "qr", &address],
        &["label", "set", &address, "till"],
        &["label", "list"],
        &["label", "export", "-o", "labels"],
        &["label", "import", "labels"],
        &["export", "descriptors"],
        &["export", "watch-only"],
        &[
            "psbt",
            "create",
            "--to",
            &format!("{address}:5000"),
            "-o",
            "pay.psbt",
        ],
        &["psbt", "inspect", "pay.psbt"],
        &["utxo", "release", "1"],
        &["rename", "shop", "till"],
        &["delete", "till", "--yes"],
    ] {
        program.ok(words);
    }
}

/// Returns the help of a command and of all below it.
fn helps(program: &HotProgram, path: &[String], out: &mut Vec<(String, String)>) {
    let mut command = program.command(&[]);
    let output = command.args(path).arg("--help").output().expect("runs");
    let help = text(&output.stdout);
    let commands = help.split("\nCommands:\n").nth(1).unwrap_or_default();
    let lines = commands.lines().take_while(|line| !line.is_empty());
    let names = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    for name in names.filter(|name| !name.is_empty() && *name != "help") {
        helps(program, &[path, &[name.to_owned()]].concat(), out);
    }
    out.push((path.join(" "), help));
}

#[test]
fn help_shows_a_commands_own_options_first() {
    let (program, mut found) = (HotProgram::new(), Vec::new());
    helps(&program, &[], &mut found);
    assert!(found.len() > 40, "{}", found.len());
    for (path, help) in found {
        let (own, global) = help.split_once("\nGlobal options:\n").expect(&path);
        for option in [
            "--dir",
            "--wallet",
            "--password-file",
            "--json",
            "--yes",
            "--explorer",
            "--offline",
        ] {
            assert!(
                !own.contains(&format!(" {option} ")) && global.contains(option),
                "{path}: {option}"
            );
        }
        assert!(own.contains("--help"), "{path}");
    }
}
