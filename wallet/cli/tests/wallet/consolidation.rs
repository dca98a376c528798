//! Merging coins.

use std::{collections::BTreeSet, fs};

use serde_json::{Value, json};
use synod_wallet_core::{bitcoin::Psbt, psbt::MAX_PSBT_BYTES};

use crate::{
    hot_program::{HotProgram, text},
    running::Running,
    support::ELSEWHERE,
};

/// Sends a request about the wallet `faucet`; with a body, a POST.
pub(crate) async fn call(running: &Running, path: &str, body: Option<Value>) -> (u16, Value) {
    let (client, url) = (
        synod_service_testing::http_client(),
        format!("{}/v1/wallets/faucet/{path}", running.url),
    );
    let request = match body {
        Some(body) => client.post(url).json(&body),
        None => client.get(url),
    };
    let response = request
        .bearer_auth(running.token())
        .send()
        .await
        .expect("a response");
    (
        response.status().as_u16(),
        response.json().await.expect("JSON"),
    )
}

fn sizes(transactions: &Value) -> Vec<u64> {
    transactions
        .as_array()
        .expect("a list")
        .iter()
        .map(|it| it["coins"].as_u64().expect("a count"))
        .collect()
}

#[test]
fn only_available_coins_are_merged_and_a_repeat_does_nothing() {
    let program = HotProgram::funded(&[50_000; 7]);
    let address = program.new_address("shop");
    // Frozen, reserved, not worth its fee, at the limit of --below; then immature and unconfirmed.
    let kept = program.mock.fund(&address, &[60_000, 61_000, 100, 90_000]);
    program.mock.reward(&address, 62_000);
    program.mock.pay(&address, &[63_000]);
    program.ok(&["utxo", "freeze", &format!("{kept}:0")]);
    program.ok(&[
        "psbt",
        "create",
        "--max",
        "--to",
        ELSEWHERE,
        "--from",
        &format!("{kept}:1"),
    ]);

    let command = [
        "consolidate",
        "--max-inputs=4",
        "--below=90000",
        "--fee-rate=3",
    ];
    let plan = program.ok(&[&command[..], &["--dry-run"]].concat());
    assert_eq!(plan["remaining_coins"], 7);
    assert_eq!(sizes(&program.ok(&command)["transactions"]), [4, 3]);
    assert_eq!(program.ok(&command)["transactions"], json!([]));

    let posted = program.mock.chain().posted.clone();
    let (fee, size) = program.mock.package(&posted);
    assert_eq!(plan["remaining_fee_sat"], fee);
    assert!(
        (3 * size..3 * (size + 7)).contains(&fee),
        "{fee} for {size}"
    );
    let outputs = posted
        .iter()
        .flat_map(|txid| program.mock.transaction(*txid).output);
    assert_eq!(
        outputs.map(|it| it.value.to_sat()).sum::<u64>() + fee,
        350_000
    );
    program.ok(&["bump", &posted[0].to_string(), "--fee-rate=9", "--yes"]);
}

#[test]
fn a_run_that_a_full_mempool_or_an_outage_stops_continues_without_conflicts() {
    let program = HotProgram::funded(&[50_000; 8]);
    let command = ["consolidate", "--max-inputs=2"];
    program.mock.chain().chain_limit = Some(1);
    assert_ne!(program.run(program.command(&command)).0, 0);
    assert_eq!(program.mock.chain().posted.len(), 1);
    program.mock.chain().chain_limit = None;
    program.mock.chain().has_no_node = true;
    let (_, stopped) = program.run(program.command(&command));
    assert_eq!(stopped["error"]["code"], "payment-unsent", "{stopped}");
    program.mock.chain().has_no_node = false;
    assert_eq!(sizes(&program.ok(&command)["transactions"]), [2, 2]);
    let posted = program.mock.chain().posted.clone();
    let inputs = posted
        .iter()
        .flat_map(|txid| program.mock.transaction(*txid).input);
    assert_eq!(
        (
            posted.len(),
            BTreeSet::from_iter(inputs.map(|it| it.previous_output)).len()
        ),
        (4, 8)
    );
}

#[test]
fn the_fee_limit_applies_to_the_sum() {
    // Four transactions of 0.03 BTC each.
    let program = HotProgram::funded(&[100_000_000; 16]);
    let command = ["consolidate", "--max-inputs=4", "--fee-rate=9000"];
    assert_eq!(program.run(program.command(&command)).0, 5);
    assert!(program.mock.chain().posted.is_empty());
    let allowed = program.ok(&[&command[..], &["--allow-high-fee"]].concat());
    assert_eq!(sizes(&allowed["transactions"]), [4; 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_stops_at_the_fee_limit() {
    let running = Running::start().await;
    running.faucet(&[100_000_000; 16]).await;
    let body = json!({"max_inputs": 4, "fee_rate_sat_vb": 9000});
    let (_, sent) = call(&running, "coins/consolidate", Some(body)).await;
    assert_eq!(sent["remaining_coins"], 4, "{sent}");
    running.stop().await;
}

#[test]
fn small_coins_neither_block_a_run_nor_are_spent_on_fees() {
    // One fee above 10,000 sat, or two below.
    for max_inputs in ["--max-inputs=4", "--max-inputs=2"] {
        let program = HotProgram::funded(&[6000; 4]);
        let address = program.new_address("shop");
        program.mock.fund(&address, &[900_000; 2]);
        let command = ["consolidate", max_inputs, "--fee-rate=50"];
        assert_eq!(sizes(&program.ok(&command)["transactions"]), [2]);
        let allowed = program.ok(&[&command[..], &["--allow-high-fee"]].concat());
        assert_eq!(sizes(&allowed["transactions"]).iter().sum::<u64>(), 4);
    }
}

#[test]
fn psbts_are_split_by_size_and_reserve_their_coins() {
    // Each input carries the 62 kB of this transaction.
    let program = HotProgram::funded(&[&[50_000; 55][..], &[1; 1945]].concat());
    program.write("taken", "other data");
    let (_, refused) =
        program.run(program.command(&["consolidate", "--max-inputs=2", "-o", "taken"]));
    assert_eq!(refused["error"]["code"], "file-exists");
    let written = program.ok(&["consolidate", "-o", "merge.psbts"]);
    assert_eq!(sizes(&written["psbts"]).iter().sum::<u64>(), 55);
    assert_eq!(program.ok(&["consolidate"])["transactions"], json!([]));
    let file = fs::read_to_string(program.path("merge.psbts")).unwrap();
    let lines = Vec::from_iter(file.lines());
    assert!(lines.len() == 2 && lines[0].len() < MAX_PSBT_BYTES);
    program.write("last", lines[1]);
    program.ok(&["psbt", "sign", "last", "-o", "signed", "--yes"]);
    program.ok(&["tx", "broadcast", "signed"]);
    assert_eq!(
        program.mock.chain().posted[0].to_string(),
        text(&written["psbts"][1]["txid"])
    );
}

#[test]
fn psbts_on_standard_output_pay_within_the_gap_limit() {
    let program = HotProgram::funded(&[50_000; 60]);
    let mut command = program.command(&["consolidate", "--max-inputs=2", "-o", "-"]);
    let printed = String::from_utf8(command.output().unwrap().stdout).unwrap();
    assert!(!program.path("-").exists());
    assert_eq!(printed.lines().count(), 30);
    for line in printed.lines() {
        let psbt: Psbt = line.parse().unwrap();
        let (_, path) = psbt.outputs[0].bip32_derivation.values().next().unwrap();
        // BIP44's limit: a recovery must find any one of them, even if no other is sent.
        assert!(u32::from(path[4]) < 20, "{path}");
    }
}

#[test]
fn legacy_inputs_are_split_by_the_size_that_nodes_relay() {
    let program = HotProgram::new();
    program.ok(&["create", "shop", "--type", "pkh"]);
    // 700 inputs of 148 bytes exceed 100,000.
    program
        .mock
        .fund(&program.new_address("shop"), &[50_000; 700]);
    assert_eq!(
        program.ok(&["consolidate", "--dry-run"])["remaining_transactions"],
        2
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consolidation_over_rest_is_neither_deposit_nor_withdrawal() {
    let running = Running::start().await;
    running.faucet(&[50_000; 25]).await;
    let merge = |body| call(&running, "coins/consolidate", Some(body));
    for max_inputs in [1, 1001] {
        assert_eq!(merge(json!({"max_inputs": max_inputs})).await.0, 422);
    }
    let (_, drafted) = merge(json!({"psbt": true, "max_inputs": 2})).await;
    assert_eq!(sizes(&drafted["psbts"]), [2; 10]);
    assert_eq!(drafted["remaining_coins"], 4);
    let (_, sent) = merge(json!({})).await;
    assert_eq!(sizes(&sent["transactions"]), [5]);
    running.mock.mine();
    for (list, count) in [("deposits", 25), ("withdrawals", 0)] {
        let (_, page) = call(&running, list, None).await;
        assert_eq!(
            page["items"].as_array().map(Vec::len),
            Some(count),
            "{page}"
        );
    }
    running.stop().await;
}

#[test]
fn one_command_abandons_all_psbts_of_a_consolidation_and_no_other() {
    let program = HotProgram::funded(&[50_000; 7]);
    program.ok(&["psbt", "create", "--to", &format!("{ELSEWHERE}:10000")]);
    program.ok(&["consolidate", "--max-inputs=2", "-o", "merge.psbts"]);
    assert_eq!(
        program.ok(&["utxo", "release", "--consolidation"])["payments"],
        json!([2, 3, 4])
    );
    assert_eq!(program.ok(&["balance"])["held_sat"], 50_000);
}
