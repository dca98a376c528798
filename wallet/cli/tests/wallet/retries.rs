//! What REST and the command line return for repeated and failed requests, and for pages of changing lists.

use std::time::Duration;

use serde_json::{Value, json};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, PrivateKey, key::Secp256k1},
};

use crate::{
    hot_program::{HotProgram, text},
    paying::{payment, txid},
    replacing::call,
    running::Running,
    served::Served,
    support::{ELSEWHERE, address},
};

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_returns_a_psbt_fee_bump_from_a_locked_wallet_without_its_explorer() {
    let program = HotProgram::funded(&[900_000]);
    let paid = program.ok(&[
        "send",
        "--request-id",
        "order",
        "--to",
        &format!("{ELSEWHERE}:50000"),
    ]);
    program.ok(&[
        "bump",
        &text(&paid["txid"]),
        "--fee-rate",
        "5",
        "-o",
        "bump",
    ]);
    program.ok(&[
        "psbt",
        "sign",
        "bump",
        "-o",
        "signed",
        "--allow-replacement",
    ]);
    let bumped = program.ok(&["tx", "broadcast", "signed"]);
    assert_eq!(program.ok(&["tx", "list"])[0]["request_id"], "order");
    let mut service = Served::start(&program, &[]);
    let client = service.client(&program).await.expect("it serves");
    program.mock.chain().broken = Some(502);
    let repeated = client
        .send_payment("shop", &payment(50_000), Some("order"))
        .await
        .expect("repeated");
    assert_eq!(bumped["txid"], repeated.txid.to_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idempotency_key_reused_with_other_options_or_another_kind_of_spend_gets_409() {
    let running = Running::start().await;
    running.faucet(&[900_000]).await;
    let order = json!(payment(50_000));
    assert_eq!(
        call(&running, "faucet/payments", "key", Some(order.clone()))
            .await
            .0,
        201
    );
    let coins = json!([format!("{}:0", "ab".repeat(32))]);
    for (field, value) in [
        ("label", json!("other")),
        ("fee_from_amount", json!(true)),
        ("from", coins),
    ] {
        let mut changed = order.clone();
        changed[field] = value;
        assert_eq!(
            call(&running, "faucet/payments", "key", Some(changed))
                .await
                .0,
            409,
            "{field}"
        );
    }
    let sweep = json!({"keys": PrivateKey::from_slice(&[7; 32], NETWORK).expect("a key").to_wif()});
    assert_eq!(
        call(&running, "faucet/sweep", "key", Some(sweep)).await.0,
        409
    );
    running.stop().await;
}

#[test]
fn sweeps_and_unbondings_are_sent_again_after_a_reorganization() {
    let program = HotProgram::funded(&[5_000_000]);
    program.mock.chain().has_stake = true;
    let (delegate, anchor) = ("07".repeat(20), "ab".repeat(32));
    let bond = program.ok(&[
        "stake",
        "bond",
        "2000000",
        "--delegate",
        &delegate,
        "--anchor",
        &anchor,
        "--yes",
    ]);
    let key = PrivateKey::from_slice(&[7; 32], NETWORK).expect("a key");
    program.write("keys", key.to_wif());
    program.mock.fund(
        &Address::p2pkh(key.public_key(&Secp256k1::new()), NETWORK),
        &[100_000],
    );
    let spends = [
        program.ok(&["stake", "unbond", &format!("{}:1", txid(&bond)), "--yes"]),
        program.ok(&["sweep", "--key-file", "keys"]),
    ];
    program.mock.mine();
    program.ok(&["sync"]);
    program.mock.reorganize(1);
    program.mock.lose_mempool();
    program.ok(&["sync"]);
    assert_eq!(
        spends.map(|spend| program.mock.chain().has(txid(&spend))),
        [true; 2]
    );
}

#[test]
fn a_failed_psbt_reserves_no_coins_and_insufficient_funds_reports_reservations() {
    let program = HotProgram::funded(&[900_000]);
    let to = format!("{ELSEWHERE}:50000");
    program.write("old.psbt", "yesterday");
    assert_ne!(
        program
            .run(program.command(&["psbt", "create", "--to", &to, "-o", "old.psbt"]))
            .0,
        0
    );
    program.ok(&["psbt", "create", "--to", &to]);
    let (exit, refused) = program.run(program.command(&["send", "--to", &to]));
    assert_eq!(exit, 6);
    assert!(text(&refused["error"]["message"]).contains("900000 sat are reserved"));
    program.follow(&refused["error"]["hint"], "utxo release");
    program.ok(&["send", "--to", &to]);
}

/// Reads a list one item at a time, and changes the wallet after the first page.
async fn read_pages(running: &Running, list: &str, change: impl Future) -> Vec<Value> {
    let (client, path) = (running.client(), ["wallets", "faucet", list]);
    let (first, mut cursor) = client.page::<Value>(&path, 1, None).await.expect("a page");
    let mut items = vec![first["items"][0].clone()];
    change.await;
    while cursor.is_some() {
        let (page, next) = client
            .page::<Value>(&path, 1, cursor.as_deref())
            .await
            .expect("a page");
        items.push(page["items"][0].clone());
        cursor = next;
    }
    items
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_skip_no_entry_when_blocks_reorder_the_transactions() {
    for list in ["history", "coins", "transactions"] {
        let running = Running::start().await;
        running.faucet(&[1_000]).await;
        let own = running
            .client()
            .new_address("faucet", None)
            .await
            .expect("an address");
        for _ in 0..11 {
            running.mock.fund(&address(&own.address), &[1_000]);
        }
        let merge_blocks = async {
            running.mock.reorganize(12);
            running.mock.mine();
        };
        assert_eq!(
            read_pages(&running, list, merge_blocks).await.len(),
            12,
            "{list}"
        );
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pages_of_outputs_add_up_to_one_balance() {
    let running = Running::start().await;
    running.faucet(&[900_000, 2_000, 1_000]).await;
    let pay = async {
        running
            .client()
            .send_payment("faucet", &payment(50_000), None)
            .await
            .expect("paid")
    };
    let outputs = read_pages(&running, "outputs", pay).await;
    assert_eq!(
        outputs
            .iter()
            .filter_map(|output| output["amount_sat"].as_u64())
            .sum::<u64>(),
        903_000
    );
    running.stop().await;
}

#[test]
fn a_sweep_whose_source_has_left_the_network_is_not_in_the_balance() {
    for has_child in [false, true] {
        let program = HotProgram::funded(&[1_000]);
        let key = PrivateKey::from_slice(&[7; 32], NETWORK).expect("a key");
        program.write("keys", key.to_wif());
        let source = program.mock.fund(
            &Address::p2pkh(key.public_key(&Secp256k1::new()), NETWORK),
            &[900_000],
        );
        let source = program.mock.transaction(source);
        let mut last = program.ok(&["sweep", "--key-file", "keys"]);
        program.mock.mine();
        if has_child {
            let (coin, to) = (format!("{}:0", txid(&last)), format!("{ELSEWHERE}:50000"));
            last = program.ok(&["send", "--from", &coin, "--to", &to]);
        }
        program.mock.reorganize(2);
        program.mock.lose_mempool();
        assert_eq!(program.ok(&["balance"])["total_sat"], 1_000);
        program.mock.chain().accept(source).expect("accepted");
        program.ok(&["sync"]);
        assert!(program.mock.chain().has(txid(&last)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_started_service_delivers_payments_without_a_request_for_their_wallet() {
    let program = HotProgram::funded(&[900_000]);
    let paid = txid(&program.ok(&["send", "--to", &format!("{ELSEWHERE}:50000")]));
    program.mock.lose_mempool();
    let _service = Served::start(&program, &[]);
    let delivered = async {
        while !program.mock.chain().has(paid) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(50), delivered)
        .await
        .expect("delivered");
}

#[test]
fn a_psbt_that_the_mempool_loses_before_any_sync_is_sent_again() {
    let program = HotProgram::funded(&[900_000]);
    program.ok(&[
        "psbt",
        "create",
        "--to",
        &format!("{ELSEWHERE}:50000"),
        "-o",
        "unsigned",
    ]);
    program.ok(&["psbt", "sign", "unsigned", "-o", "signed"]);
    let paid = txid(&program.ok(&["tx", "broadcast", "signed"]));
    program.mock.lose_mempool();
    program.ok(&["sync"]);
    assert!(program.mock.chain().has(paid));
}

#[test]
fn amending_a_replaced_payment_names_its_replacement() {
    let program = HotProgram::funded(&[900_000]);
    let first = text(&program.ok(&["send", "--to", &format!("{ELSEWHERE}:50000")])["txid"]);
    let second = text(&program.ok(&["bump", &first, "--fee-rate", "5"])["txid"]);
    for command in ["bump", "cancel"] {
        let (exit, refused) = program.run(program.command(&[command, &first, "--fee-rate", "9"]));
        assert_eq!(exit, 3);
        assert!(text(&refused["error"]["message"]).contains(&second));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_change_of_a_payment_in_flight_is_not_reported_as_held() {
    let running = Running::start().await;
    running.faucet(&[900_000]).await;
    let client = running.client();
    let pay = async {
        for _ in 0..10 {
            client
                .send_payment("faucet", &payment(50_000), None)
                .await
                .expect("paid");
        }
    };
    let find_held = async {
        while json!(client.balance("faucet").await.expect("a balance"))["spendable_sat"] != 0 {}
    };
    tokio::select! {
        () = pay => {}
        () = find_held => panic!("nothing is spendable"),
    }
    running.stop().await;
}
