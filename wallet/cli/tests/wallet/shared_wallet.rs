//! A wallet that three people share: each with keys in a folder of their own, two have to sign.

use std::{fs, path::PathBuf};

use assert_cmd::Command;
use serde_json::{Value, json};
use synod_wallet_core::bitcoin::Address;

use crate::mock_explorer::MockExplorer;
use crate::support::{ELSEWHERE, address};

const PEOPLE: [&str; 3] = ["alice", "bob", "carol"];

/// Folders of several people, and a mock explorer.
struct Group {
    directory: tempfile::TempDir,
    mock: MockExplorer,
}

impl Group {
    /// Everyone makes a wallet and exports a key; then everyone makes the shared wallet.
    fn with_shared(kind: &str) -> Self {
        let directory = tempfile::tempdir().expect("temporary directory");
        let group = Self {
            directory,
            mock: MockExplorer::start(),
        };
        for name in PEOPLE {
            fs::write(group.path(&format!("{name}.password")), name).expect("file");
            group.ok(name, &["create", name]);
            let file = format!("{name}.key");
            group.ok(name, &["export", "key", "--type", kind, "-o", &file]);
        }
        let mut made: Vec<Value> = Vec::new();
        for (turn, name) in PEOPLE.iter().enumerate() {
            let mut words = vec!["create", "shared", "--type", kind, "--multisig", "2"];
            let mut keys = ["alice.key", "bob.key", "carol.key"];
            keys.rotate_left(turn);
            words.extend(keys.iter().flat_map(|key| ["--key", key]));
            made.push(group.ok(name, &words));
        }
        assert_eq!(made[0]["multisig"], json!({"required": 2, "signers": 3}));
        for field in ["first_address", "checksum", "external"] {
            assert!(made.iter().all(|it| it[field] == made[0][field]), "{field}");
        }
        group
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn run(&self, person: &str, words: &[&str]) -> (i32, Value) {
        let mut command = Command::cargo_bin("synod-wallet").expect("built");
        command
            .env_clear()
            .current_dir(self.directory.path())
            .env("SYNOD_EXPLORER", self.mock.url())
            .env("SYNOD_WALLET_DIR", self.path(&format!("{person}-wallets")))
            .env(
                "SYNOD_WALLET_PASSWORD_FILE",
                self.path(&format!("{person}.password")),
            );
        let output = command.args(words).arg("--json").output().expect("runs");
        let text = String::from_utf8_lossy(&output.stdout);
        let envelope = serde_json::from_str(&text).expect("one JSON document");
        (output.status.code().expect("it ended"), envelope)
    }

    fn ok(&self, person: &str, words: &[&str]) -> Value {
        let (exit, envelope) = self.run(person, words);
        assert_eq!(exit, 0, "{person} {words:?}: {envelope}");
        envelope["data"].clone()
    }

    fn fails(&self, person: &str, words: &[&str]) -> (i32, String) {
        let (exit, envelope) = self.run(person, words);
        let code = envelope["error"]["code"].as_str();
        (exit, code.expect("an error").to_owned())
    }

    fn new_address(&self, person: &str) -> Address {
        let data = self.ok(person, &["-w", "shared", "address", "new"]);
        address(data["address"].as_str().expect("an address"))
    }
}

#[test]
fn two_of_three_people_pay_from_their_shared_wallet() {
    for kind in ["wsh", "tr"] {
        let group = Group::with_shared(kind);
        group.mock.fund(&group.new_address("alice"), &[1_000_000]);
        let balance = group.ok("carol", &["-w", "shared", "balance"]);
        assert_eq!(balance["spendable_sat"], 1_000_000);
        let to = format!("{ELSEWHERE}:300000");
        let send = ["-w", "shared", "send", "--to", &to, "--fee-rate", "2"];
        assert_eq!(
            group.fails("alice", &send),
            (9, "signers-missing".to_owned())
        );
        let make = ["-w", "shared", "psbt", "create", "--to", &to, "-o", "pay"];
        group.ok("alice", &make);
        // Which wallet it is for shows in the PSBT.
        let first = group.ok("alice", &["psbt", "sign", "pay", "-o", "a"]);
        assert_eq!(first["signed_by"], json!(["alice"]));
        assert_eq!(
            (&first["missing_signatures"], &first["is_complete"]),
            (&json!(1), &json!(false))
        );
        assert_eq!(
            group.fails("alice", &["psbt", "finalize", "a"]),
            (9, "psbt-incomplete".to_owned())
        );
        group.ok("carol", &["-w", "carol", "psbt", "sign", "pay", "-o", "c"]);
        group.ok("bob", &["psbt", "combine", "c", "a", "-o", "whole"]);
        let shown = group.ok("bob", &["psbt", "inspect", "whole"]);
        assert_eq!(
            (&shown["wallet"], &shown["missing_signatures"]),
            (&json!("shared"), &json!(0))
        );
        let paid = group.ok("bob", &["tx", "broadcast", "whole"]);
        assert_eq!(paid["txid"], shown["txid"]);
        group.mock.mine();
        let history = group.ok("bob", &["-w", "shared", "history"]);
        assert_eq!(history[0]["txid"], shown["txid"], "{history}");
    }
}

#[test]
fn a_shared_wallet_pays_at_once_where_enough_keys_are() {
    let group = Group::with_shared("wsh");
    group.mock.fund(&group.new_address("alice"), &[1_000_000]);
    let words = group.ok("bob", &["-w", "bob", "seed"])["seed_words"].clone();
    fs::write(group.path("words"), words.as_str().expect("words")).expect("file");
    group.ok(
        "alice",
        &["create", "from-bob", "--recover", "--seed-file", "words"],
    );
    let to = format!("{ELSEWHERE}:300000");
    let send = ["-w", "shared", "send", "--to", &to, "--fee-rate", "2"];
    let paid = group.ok("alice", &send);
    assert_eq!(paid["state"], "pending");
    let bump = ["-w", "shared", "bump", paid["txid"].as_str().expect("id")];
    let bumped = group.ok("alice", &[&bump[..], &["--fee-rate", "9"]].concat());
    assert_ne!(bumped["txid"], paid["txid"]);
    assert_eq!(group.mock.chain().posted.len(), 2);
}

#[test]
fn what_was_signed_for_is_remembered_by_each_signer() {
    let group = Group::with_shared("wsh");
    group.mock.fund(&group.new_address("alice"), &[1_000_000]);
    for (name, sat) in [("one", 300_000), ("two", 400_000)] {
        let to = format!("{ELSEWHERE}:{sat}");
        let made = group.ok(
            "alice",
            &["-w", "shared", "psbt", "create", "--to", &to, "-o", name],
        );
        let payment = made["payment"].to_string();
        group.ok("alice", &["-w", "shared", "utxo", "release", &payment]);
    }
    group.ok("bob", &["psbt", "sign", "one", "-o", "one.signed"]);
    assert_eq!(
        group.fails("bob", &["psbt", "sign", "two"]),
        (5, "conflicts-with-signed".to_owned())
    );
}

#[test]
fn the_definition_reaches_others_as_a_file_and_stake_is_refused() {
    let group = Group::with_shared("wsh");
    let file = ["-w", "shared", "export", "watch-only", "-o", "shared.json"];
    group.ok("alice", &file);
    let written = fs::read_to_string(group.path("shared.json")).expect("file");
    assert!(written.contains("\"version\": 2"), "{written}");
    let copy = group.ok("bob", &["create", "copy", "--watch-only", "shared.json"]);
    let info = group.ok("alice", &["info", "shared"]);
    assert_eq!(copy["checksum"], info["checksum"]);
    assert_eq!(
        group.fails("alice", &["-w", "shared", "stake", "status"]),
        (5, "several-signers".to_owned())
    );
    assert_eq!(
        group.fails("alice", &["create", "x", "--type", "wsh"]),
        (2, "script-kind".to_owned())
    );
}

#[test]
fn ten_thousand_coins_are_counted_and_spent() {
    let group = Group::with_shared("wsh");
    let address = group.new_address("alice");
    for _ in 0..100 {
        group.mock.fund(&address, &[10_000; 100]);
    }
    let balance = group.ok("bob", &["-w", "shared", "balance"]);
    assert_eq!(balance["spendable_sat"], 100_000_000);
    let to = format!("{ELSEWHERE}:300000");
    let make = ["-w", "shared", "psbt", "create", "--to", &to, "-o", "pay"];
    group.ok("bob", &make);
    group.ok("bob", &["psbt", "sign", "pay", "-o", "b"]);
    let whole = group.ok("alice", &["psbt", "sign", "b"]);
    assert_eq!(whole["is_complete"], true);
}

#[test]
fn a_cosigner_without_the_shared_wallet_is_told_to_import_it() {
    for kind in ["wsh", "tr"] {
        let group = Group::with_shared(kind);
        group.ok("bob", &["delete", "shared", "--yes"]);
        group.mock.fund(&group.new_address("alice"), &[1_000_000]);
        let to = format!("{ELSEWHERE}:300000");
        group.ok(
            "alice",
            &["-w", "shared", "psbt", "create", "--to", &to, "-o", "psbt"],
        );
        let (exit, result) = group.run("bob", &["psbt", "sign", "psbt"]);
        let error = result["error"].to_string();
        assert!(
            exit == 5
                && error.contains("create NAME --watch-only FILE")
                && !error.contains("--allow"),
            "{error}"
        );
        group.ok(
            "alice",
            &["-w", "shared", "export", "watch-only", "-o", "setup"],
        );
        group.ok("bob", &["create", "shared", "--watch-only", "setup"]);
        assert_eq!(
            group.ok("bob", &["psbt", "sign", "psbt"])["missing_signatures"],
            1
        );
    }
}

#[test]
fn two_of_three_sign_a_batch_in_turn() {
    let group = Group::with_shared("wsh");
    let own = group.ok("alice", &["address", "new", "-w", "shared"]);
    group.mock.fund(
        &address(own["address"].as_str().expect("text")),
        &[1_000_000; 2],
    );
    let psbts = ["100000", "200000"].map(|sat| {
        group.ok(
            "alice",
            &[
                "psbt",
                "create",
                "-w",
                "shared",
                "--to",
                &format!("{ELSEWHERE}:{sat}"),
            ],
        )
    });
    fs::write(group.path("batch"), json!({"psbts": psbts}).to_string()).expect("file");
    for (person, is_complete) in [("bob", false), ("carol", true)] {
        let signed = group.ok(person, &["psbt", "sign", "batch", "-o", "batch", "--force"]);
        assert_eq!(signed["is_complete"], is_complete);
    }
    let sent = group.ok("alice", &["tx", "broadcast", "batch"]);
    assert_eq!(sent["txids"], json!([psbts[0]["txid"], psbts[1]["txid"]]));
}
