//! The program as a user runs it: exit codes, JSON, files, a payment from start to confirmation.

use std::{fs, os::unix::fs::PermissionsExt};

use serde_json::Value;

use crate::hot_program::HotProgram;
use crate::mock_explorer::MockExplorer;
use crate::support::ELSEWHERE;

#[test]
fn in_the_directory_of_a_network_its_explorer_is_found() {
    let program = HotProgram::funded(&[1_000_000]);
    let endpoints = serde_json::json!({
        "network": "devnet", "engine": "pow", "chain_id": "00".repeat(32), "nodes": [],
        "explorer": {"url": "", "api": program.mock.url(), "esplora_root": ""},
        "wallet": {"url": "", "token": ""}, "ready_ms": 1,
    });
    program.write("endpoints.json", endpoints.to_string());
    let private = fs::Permissions::from_mode(0o600);
    fs::set_permissions(program.path("endpoints.json"), private).expect("private");
    let mut command = program.command(&["balance"]);
    command.env_remove("SYNOD_EXPLORER");
    let (exit, answer) = program.run(command);
    assert_eq!(
        (exit, &answer["data"]["spendable_sat"]),
        (0, &1_000_000.into())
    );
}

#[test]
fn the_network_is_selected_by_options_then_variables_then_the_nearest_directory() {
    let program = HotProgram::funded(&[1_000_000]);
    let other = MockExplorer::start();
    let txid = program
        .mock
        .pay(&program.new_address("shop"), &[5_000])
        .to_string();
    for (data, mock) in [(".", &other), ("shop/.synod", &program.mock)] {
        let endpoints = serde_json::json!({
            "network": "sealed", "engine": "bft", "chain_id": "00".repeat(32), "nodes": [],
            "explorer": {"url": "", "api": mock.url(), "esplora_root": ""},
            "wallet": {"url": "", "token": ""}, "ready_ms": 1,
        });
        fs::create_dir_all(program.path(data)).expect("created");
        program.write(&format!("{data}/faucet.seed"), "");
        let file = format!("{data}/endpoints.json");
        program.write(&file, endpoints.to_string());
        fs::set_permissions(program.path(&file), fs::Permissions::from_mode(0o600))
            .expect("private");
    }
    fs::create_dir(program.path("shop/src")).expect("created");
    let (data, explorer) = (
        ("SYNOD_DATA", "shop/.synod"),
        ("SYNOD_EXPLORER", other.url()),
    );
    for (here, variables, options, exit) in [
        (".", &[][..], &[][..], 3),
        ("shop/src", &[], &[], 0),
        (".", &[data], &[], 0),
        (".", &[data, explorer], &[], 3),
        (".", &[explorer], &["--data", data.1], 0),
        (".", &[], &["--data", data.1, "--explorer", other.url()], 3),
        ("shop", &[], &["--data", "mistyped"], 7),
    ] {
        let mut command = program.command(&["tx", "status", &txid]);
        command
            .env_remove("SYNOD_EXPLORER")
            .envs(variables.iter().copied())
            .args(options)
            .current_dir(program.path(here));
        assert_eq!(
            program.run(command).0,
            exit,
            "{here} {variables:?} {options:?}"
        );
    }
}

#[test]
fn a_payment_from_creation_to_confirmation() {
    let program = HotProgram::funded(&[1_000_000]);
    assert_eq!(program.ok(&["balance"])["spendable_sat"], 1_000_000);
    let to = format!("{ELSEWHERE}:0.003btc");
    let shown = program.ok(&["send", "--to", &to, "--dry-run"]);
    assert_eq!(shown["sent_sat"], 300_000);
    assert!(
        program.mock.chain().posted.is_empty(),
        "a dry run sends nothing"
    );
    let sent = program.ok(&["send", "--to", &to, "--fee-rate", "1.5"]);
    let txid = sent["txid"].as_str().expect("txid").to_owned();
    assert_eq!(program.ok(&["tx", "status", &txid])["confirmed"], false);
    program.ok(&["tx", "wait", &txid, "--conf", "0", "--timeout", "5"]);
    assert_eq!(
        program.fails(&["tx", "wait", &txid, "--timeout", "1"], 8),
        "wait-timeout"
    );
    program.mock.mine();
    assert_eq!(
        program.ok(&["tx", "wait", &txid, "--timeout", "5"])["confirmations"],
        1
    );
    assert_eq!(program.ok(&["tx", "status", &txid])["final"], false);
    program.mock.chain().final_height = Some(u32::MAX);
    assert_eq!(program.ok(&["tx", "status", &txid])["final"], true);
    assert_eq!(program.ok(&["history"])[0]["final"], true);
    let fee = sent["fee_sat"].as_u64().expect("fee");
    assert_eq!(program.ok(&["balance"])["confirmed_sat"], 700_000 - fee);
    let history = program.ok(&["history"]);
    assert_eq!(
        (
            history.as_array().expect("list").len(),
            history[0]["txid"].as_str()
        ),
        (2, Some(txid.as_str()))
    );
    assert_eq!(
        program
            .ok(&["utxo", "list"])
            .as_array()
            .expect("list")
            .len(),
        1
    );
}

#[test]
fn the_cold_round_trip_in_four_lines() {
    let program = HotProgram::new();
    program.ok(&["create", "vault", "--type", "tr"]);
    program.ok(&["export", "watch-only", "-w", "vault", "-o", "watch.json"]);
    program.ok(&["create", "shop", "--watch-only", "watch.json"]);
    program.mock.fund(&program.new_address("shop"), &[500_000]);
    let to = format!("{ELSEWHERE}:200000");
    program.ok(&[
        "psbt", "create", "-w", "shop", "--to", &to, "-o", "pay.psbt",
    ]);
    program.ok(&["psbt", "inspect", "-w", "vault", "pay.psbt"]);
    program.ok(&[
        "psbt",
        "sign",
        "-w",
        "vault",
        "pay.psbt",
        "-o",
        "signed.psbt",
        "--encoding",
        "binary",
    ]);
    program.ok(&[
        "psbt",
        "verify",
        "signed.psbt",
        "--against",
        "pay.psbt",
        "--require-complete",
    ]);
    let hex = program
        .command(&["psbt", "finalize", "signed.psbt"])
        .output()
        .expect("runs")
        .stdout;
    let sent = program
        .command(&["tx", "broadcast", "-"])
        .write_stdin(hex)
        .output()
        .expect("runs");
    assert_eq!(sent.status.code(), Some(0));
    program.mock.mine();
    let txid = String::from_utf8(sent.stdout)
        .expect("text")
        .trim()
        .to_owned();
    assert_eq!(
        program.ok(&["history", "-w", "shop"])[0]["txid"].as_str(),
        Some(txid.as_str())
    );
    assert_eq!(
        program.fails(&["send", "-w", "shop", "--to", &to], 5),
        "watch-only"
    );
    assert_eq!(
        program.fails(&["psbt", "sign", "-w", "shop", "pay.psbt"], 5),
        "watch-only"
    );
}

#[test]
fn a_psbt_without_previous_transactions_is_signed_once_the_explorer_has_told_them() {
    let program = HotProgram::funded(&[500_000]);
    let to = format!("{ELSEWHERE}:200000");
    program.ok(&["psbt", "create", "--to", &to, "-o", "pay.psbt"]);
    let text = fs::read(program.path("pay.psbt")).expect("file");
    let mut psbt = synod_wallet_core::psbt::decode(&text).expect("PSBT");
    psbt.inputs[0].non_witness_utxo = None;
    fs::write(program.path("short.psbt"), psbt.to_string()).expect("file");

    // Another directory with the same words has not seen the coin yet.
    let words = program.command(&["seed"]).output().expect("runs").stdout;
    fs::write(program.path("words"), words).expect("file");
    let again = ["--dir", "again"];
    let recover = [
        "create",
        "shop",
        "--recover",
        "--seed-file",
        "words",
        "--offline",
    ];
    program.ok(&[&again[..], &recover[..]].concat());
    let sign = ["psbt", "sign", "short.psbt", "--require-complete"];
    let offline = [&again[..], &sign[..], &["--offline"]].concat();
    assert_eq!(program.fails(&offline, 5), "missing-previous-transaction");
    assert_eq!(
        program.ok(&[&again[..], &sign[..]].concat())["is_complete"],
        true
    );
}

#[test]
fn a_watch_only_wallet_is_made_of_one_descriptor() {
    let program = HotProgram::new();
    let made = program.ok(&["create", "vault"]);
    let external = made["external"]
        .as_str()
        .expect("descriptor")
        .split('#')
        .next()
        .expect("text")
        .to_owned();
    let watched = program.ok(&[
        "create",
        "shop",
        "--watch-only",
        &external.replace("/0/*", "/<0;1>/*"),
    ]);
    assert_eq!(watched["first_address"], made["first_address"]);
    assert_eq!(program.ok(&["info", "shop"])["watch_only"], true);
    assert_eq!(
        program.fails(&["create", "x", "--watch-only", "wpkh(xyz)"], 10),
        "descriptor-malformed"
    );
    assert_eq!(
        program.fails(&["create", "shop", "--watch-only", "none.json"], 5),
        "wallet-exists"
    );
}

#[test]
fn every_kind_of_failure_has_its_exit_code() {
    let program = HotProgram::funded(&[100_000]);
    let pay = |sat: u64| format!("{ELSEWHERE}:{sat}");
    assert_eq!(program.fails(&["send"], 2), "usage");
    assert_eq!(
        program.fails(&["send", "--to", ELSEWHERE], 2),
        "recipient-malformed"
    );
    assert_eq!(
        program.fails(&["send", "--to", &format!("{ELSEWHERE}:1.5")], 2),
        "amount-too-precise"
    );
    assert_eq!(
        program.fails(&["balance", "-w", "none"], 3),
        "wallet-not-found"
    );
    assert_eq!(
        program.fails(&["tx", "status", &"00".repeat(32)], 3),
        "tx-unknown"
    );
    assert_eq!(
        program.fails(&["send", "--to", &pay(50_000), "--fee-rate", "200"], 5),
        "fee-share-too-high"
    );
    assert_eq!(program.fails(&["send", "--to", &pay(100)], 5), "dust");
    assert_eq!(
        program.fails(&["send", "--to", &pay(200_000)], 6),
        "insufficient-funds"
    );
    assert_eq!(
        program.fails(
            &[
                "send",
                "--to",
                "bc1qar0srrr7xfkvy5l643lydnw9re59gtzzwf5mdq:5000"
            ],
            10
        ),
        "wrong-network"
    );
    assert_eq!(
        program.fails(&["send", "--to", "bcrt1qnothing:5000"], 10),
        "address-invalid"
    );
    fs::write(program.path("password"), "wrong").expect("file");
    assert_eq!(
        program.fails(&["send", "--to", &pay(50_000)], 4),
        "bad-password"
    );
    program.mock.chain().broken = Some(404);
    assert_eq!(program.fails(&["balance"], 7), "explorer-unreachable");
    assert_eq!(
        program.fails(&["balance", "--explorer", "http://127.0.0.1:1"], 7),
        "explorer-unreachable"
    );
    assert_eq!(
        program.fails(&["balance", "--explorer", "ftp://x"], 2),
        "explorer-url"
    );
    assert_eq!(
        program.ok(&["balance", "--offline"])["spendable_sat"],
        100_000,
        "what is stored can still be seen"
    );
}

#[test]
fn everything_is_sent_with_max() {
    let program = HotProgram::funded(&[100_000, 200_000]);
    let sent = program.ok(&["send", "--to", ELSEWHERE, "--max"]);
    let balance = program.ok(&["balance"]);
    assert_eq!(balance["total_sat"], 0);
    assert!(sent["fee_sat"].as_u64().expect("fee") < 1000);
}

#[test]
fn a_fee_is_raised() {
    let program = HotProgram::funded(&[1_000_000]);
    let sent = program.ok(&[
        "send",
        "--to",
        &format!("{ELSEWHERE}:300000"),
        "--fee-rate",
        "1",
    ]);
    let txid = sent["txid"].as_str().expect("txid");
    assert_eq!(
        program.fails(&["bump", txid, "--fee-rate", "1"], 5),
        "fee-too-low"
    );
    let bumped = program.ok(&["bump", txid, "--fee-rate", "5"]);
    assert_ne!(bumped["txid"].as_str(), Some(txid));
    assert_eq!(program.ok(&["tx", "status", txid])["txid"], bumped["txid"]);
}

#[test]
fn a_signed_payment_that_was_not_sent_has_its_own_exit_code() {
    let program = HotProgram::funded(&[1_000_000]);
    program.ok(&["sync"]);
    let to = format!("{ELSEWHERE}:300000");
    let send = ["--offline", "send", "--to", &to];
    let output = program.command(&send).arg("--json").output().expect("runs");
    assert_eq!(output.status.code(), Some(11));
    let envelope: Value = serde_json::from_slice(&output.stdout).expect("one JSON document");
    assert_eq!(envelope["error"]["code"], "payment-unsent");
    let txid = envelope["data"]["txid"].as_str().expect("txid").to_owned();
    assert!(program.mock.chain().posted.is_empty());
    let history = program.ok(&["--offline", "history"]);
    assert_eq!(
        (&history[0]["txid"], &history[0]["state"]),
        (&txid.as_str().into(), &"unsent".into())
    );
    assert_eq!(program.ok(&["--offline", "balance"])["spendable_sat"], 0);
    assert_eq!(
        program.fails(&["--offline", "tx", "drop", &txid], 5),
        "payment-maybe-sent"
    );
    program.ok(&["tx", "drop", &txid]);
    assert_eq!(program.ok(&["balance"])["spendable_sat"], 1_000_000);
    // As text, the id alone stands on standard output.
    let output = program.command(&send).output().expect("runs");
    let text = String::from_utf8(output.stdout).expect("text");
    program.ok(&["sync"]);
    assert_eq!(program.mock.chain().posted[0].to_string(), text.trim());
}

#[test]
fn a_bump_is_shown_first_and_cancels_nothing_unasked() {
    let program = HotProgram::funded(&[1_000_000]);
    let to = format!("{ELSEWHERE}:100000");
    let pay = || program.ok(&["send", "--to", &to, "--fee-rate", "2"])["txid"].clone();
    let (first, second) = (pay(), pay());
    let first = first.as_str().expect("txid");
    let bump = ["bump", first, "--fee-rate", "20"];
    assert_eq!(program.fails(&bump, 5), "later-payments");
    let dry = program.ok(&[
        "bump",
        first,
        "--fee-rate",
        "20",
        "--cancel-later",
        "--dry-run",
    ]);
    assert_eq!(dry["sent_sat"], 100_000);
    assert_eq!(
        program.mock.chain().posted.len(),
        2,
        "a dry run sends nothing"
    );
    program.ok(&["bump", first, "--fee-rate", "20", "--cancel-later"]);
    let second = second.as_str().expect("txid");
    assert_eq!(program.fails(&["tx", "status", second], 3), "tx-unknown");
}

#[test]
fn a_request_id_is_paid_once() {
    let program = HotProgram::funded(&[1_000_000, 1_000_000]);
    let words = [
        "send",
        "--to",
        &format!("{ELSEWHERE}:300000"),
        "--request-id",
        "order-7",
    ];
    let (first, second) = (program.ok(&words), program.ok(&words));
    assert_eq!(first["txid"], second["txid"]);
    assert_eq!(
        (&first["is_repeat"], &second["is_repeat"]),
        (&Value::from(false), &Value::from(true))
    );
    assert_eq!(program.mock.chain().posted.len(), 1);
}

#[test]
fn text_answers_are_the_result_only() {
    let program = HotProgram::funded(&[1_000_000]);
    let output = program
        .command(&["send", "--to", &format!("{ELSEWHERE}:300000")])
        .output()
        .expect("runs");
    let text = String::from_utf8(output.stdout).expect("text");
    assert_eq!(text.trim().len(), 64);
    assert_eq!(text.lines().count(), 1);
    let shown = program.command(&["exit-codes"]).output().expect("runs");
    assert_eq!(
        String::from_utf8(shown.stdout)
            .expect("text")
            .lines()
            .count(),
        13
    );
}

#[test]
fn an_explorer_is_found_with_and_without_api_in_its_address() {
    let program = HotProgram::funded(&[100_000]);
    let api = program.mock.url().to_owned();
    let root = api.trim_end_matches("/api").to_owned();
    for is_below in [true, false] {
        program.mock.chain().is_below = is_below;
        for address in [&api, &root, &format!("{root}/")] {
            let balance = program.ok(&["balance", "--explorer", address]);
            assert_eq!(balance["spendable_sat"], 100_000, "{address}");
        }
    }
    program.mock.chain().is_below = true;
    let elsewhere = format!("{root}/other");
    let code = program.fails(&["balance", "--explorer", &elsewhere], 7);
    assert_eq!(code, "explorer-unreachable");
}
