//! Replacements: of stake transactions and contract spends, repeated ones, and payments that are lost with one.

use serde_json::{Value, json};
use synod_wallet_core::bitcoin::{ScriptBuf, Txid};

use crate::{
    hot_program::{HotProgram, text},
    parties::{funded, parties, spend},
    paying::{payment, txid},
    running::Running,
    support::{ELSEWHERE, address},
};

/// Bumps a transaction twice; checks that it is replaced by one with the same first output, and returns the last.
fn bump(program: &HotProgram, paid: &Value) -> Txid {
    let first_script = |txid| -> ScriptBuf {
        program
            .mock
            .transaction(txid)
            .output
            .remove(0)
            .script_pubkey
    };
    let mut old = txid(paid);
    let script = first_script(old);
    for rate in [10, 20] {
        let new = txid(&program.ok(&[
            "bump",
            &old.to_string(),
            "--fee-rate",
            &rate.to_string(),
            "--yes",
        ]));
        assert!(!program.mock.chain().has(old));
        let (fee, size) = program.mock.package(&[new]);
        assert!(fee + rate >= rate * size, "{fee} sat for {size} vB");
        assert!(first_script(new) == script || script.is_p2wpkh());
        let again = [
            "bump",
            &new.to_string(),
            "--fee-rate",
            &rate.to_string(),
            "--yes",
        ];
        assert_eq!(program.fails(&again, 5), "fee-too-low");
        old = new;
    }
    assert_eq!(program.ok(&["tx", "list"])[1]["state"], "replaced");
    old
}

#[test]
fn stake_transactions_are_fee_bumped() {
    let program = HotProgram::funded(&[5_000_000]);
    program.mock.chain().has_stake = true;
    let (key, anchor) = ("07".repeat(20), "ab".repeat(32));
    let bond = [
        "stake",
        "bond",
        "2000000",
        "--delegate",
        &key,
        "--anchor",
        &anchor,
        "--yes",
    ];
    let bond = bump(&program, &program.ok(&bond));
    program.mock.mine();
    let stake = program.ok(&["stake", "status"]);
    assert_eq!(stake["stake"][0]["kind"], "bond");
    assert_eq!(stake["bonded_sat"], 2_000_000);
    let confirmed = ["bump", &bond.to_string(), "--fee-rate", "30"];
    assert_eq!(program.fails(&confirmed, 5), "tx-confirmed");
    bump(
        &program,
        &program.ok(&["stake", "unbond", &format!("{bond}:1"), "--yes"]),
    );
    for _ in 0..7 {
        program.mock.mine();
    }
    bump(&program, &program.ok(&["stake", "withdraw", "--yes"]));
    program.mock.mine();
    assert_eq!(program.ok(&["stake", "status"])["stake"], json!([]));
    assert!(program.ok(&["balance"])["confirmed_sat"].as_u64() > Some(4_980_000));
}

/// Funds a swap whose receiver is the wallet; returns what `contract fund` has shown.
fn funded_swap(program: &HotProgram) -> String {
    let key = |name: &str| format!("{name}={}", text(&program.ok(&["contract", "key"])["key"]));
    let hash = text(&program.ok(&["contract", "secret", "secret"])["sha256"]);
    let (receiver, sender) = (key("receiver"), key("sender"));
    program.ok(&[
        "contract",
        "compile",
        "--template",
        "swap",
        "--key",
        &receiver,
        "--key",
        &sender,
        "--hash",
        &hash,
        "--timeout",
        "200",
        "-o",
        "swap",
    ]);
    let fund = ["contract", "fund", "swap", "500000", "--yes"];
    let output = program.command(&fund).output().expect("runs");
    assert!(output.status.success(), "{output:?}");
    program.mock.mine();
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn funding_a_contract_shows_its_terms() {
    let program = HotProgram::funded(&[2_000_000]);
    let confirmed = funded_swap(&program);
    let previewed = program.ok(&["contract", "fund", "swap", "500000", "--dry-run"]);
    for terms in [confirmed, previewed["notes"].to_string()] {
        assert!(
            terms.contains("sender signs, 200 blocks after") && terms.contains("shows the secret"),
            "{terms}"
        );
    }
}

#[test]
fn a_contract_spend_is_fee_bumped_and_outbid_through_another_branch() {
    let program = HotProgram::funded(&[2_000_000]);
    funded_swap(&program);
    let spend = ["contract", "spend", "swap", "--to", ELSEWHERE];
    let last = bump(
        &program,
        &program.ok(&[&spend[..], &["--preimage-file", "secret"]].concat()),
    );
    assert_eq!(
        program.mock.transaction(last).output[0].script_pubkey,
        address(ELSEWHERE).script_pubkey()
    );
    program.mock.lose_mempool();
    for _ in 0..200 {
        program.mock.mine();
    }
    // The delay of 200 blocks is the contract's own, so it needs no confirmation.
    let refund = txid(&program.ok(&spend));
    let race = [
        &spend[..],
        &[
            "--preimage-file",
            "secret",
            "--branch",
            "receiver",
            "--fee-rate",
            "30",
        ],
    ]
    .concat();
    assert_eq!(program.fails(&race, 6), "contract-empty");
    program.ok(&[&race[..], &["--allow-replacement"]].concat());
    assert!(!program.mock.chain().has(refund));
}

#[test]
fn a_payment_that_is_lost_with_its_replaced_parent_is_reported() {
    let program = HotProgram::funded(&[2_000_000]);
    let first = txid(&program.ok(&["send", "--to", &format!("{ELSEWHERE}:500000")]));
    let original = program.mock.transaction(first);
    program.ok(&["bump", &first.to_string(), "--fee-rate", "5"]);
    let later = [
        "send",
        "--request-id",
        "later",
        "--to",
        &format!("{ELSEWHERE}:100000"),
    ];
    let lost = text(&program.ok(&later)["txid"]);
    program.mock.lose_mempool();
    program.mock.chain().accept(original).expect("accepted");
    program.mock.mine();
    let warnings = || {
        String::from_utf8_lossy(&program.command(&["balance"]).output().expect("runs").stderr)
            .into_owned()
    };
    let warned = warnings();
    assert!(
        warned.contains(&lost) && warned.lines().count() == 1,
        "{warned}"
    );
    assert_eq!(warnings(), "");
    let listed = program.follow(&warned.into(), "tx list");
    let states: Vec<String> = (0..3).map(|at| text(&listed[at]["state"])).collect();
    assert_eq!(states, ["failed", "replaced", "confirmed"]);
    assert_eq!(program.fails(&later, 5), "payment-failed");
}

/// Sends a request below `/v1/wallets` with an idempotency key; one without a body is a GET.
pub(crate) async fn call(
    running: &Running,
    path: &str,
    key: &str,
    body: Option<Value>,
) -> (u16, Value) {
    let (client, url) = (
        synod_service_testing::http_client(),
        format!("{}/v1/wallets/{path}", running.url),
    );
    let request = match body {
        Some(body) => client
            .post(url)
            .header("content-type", "application/json")
            .body(body.to_string()),
        None => client.get(url),
    };
    let request = request
        .bearer_auth(running.token())
        .header("idempotency-key", key);
    let response = request.send().await.expect("a response");
    let status = response.status().as_u16();
    (
        status,
        serde_json::from_slice(&response.bytes().await.expect("a body")).expect("JSON"),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replacement_that_is_repeated_with_its_key_gets_the_first_response() {
    let running = Running::start().await;
    running.faucet(&[2_000_000]).await;
    let paid = running
        .client()
        .send_payment("faucet", &payment(300_000), None)
        .await;
    let mut last = paid.expect("paid").txid.to_string();
    for (verb, rate) in [("bump", 5), ("cancel", 10), ("cpfp", 20)] {
        let path = format!("faucet/payments/{last}/{verb}");
        let body = |rate: u32| Some(json!({"fee_rate_sat_vb": rate}));
        let first = call(&running, &path, verb, body(rate)).await;
        assert_eq!(first.0, 201, "{first:?}");
        assert_eq!(call(&running, &path, verb, body(rate)).await, first);
        assert_eq!(call(&running, &path, verb, body(rate + 1)).await.0, 409);
        last = text(&first.1["txid"]);
    }
    assert_eq!(running.mock.chain().posted.len(), 4);
    let (_, page) = call(&running, "faucet/payments", "-", None).await;
    let states: Vec<String> = (0..4).map(|at| text(&page["items"][at]["state"])).collect();
    assert_eq!(states, ["pending", "pending", "replaced", "replaced"]);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_spend_is_fee_bumped_and_replaced_over_rest() {
    let running = Running::start().await;
    let wanted = synod_api::wallet::CompileContract {
        policy: Some("pk(owner)".to_owned()),
        keys: parties(&running, &["owner"]).await,
        ..Default::default()
    };
    let mut spend = json!(spend(&funded(&running, &wanted).await));
    let (_, first) = call(
        &running,
        "owner/contracts/spend",
        "first",
        Some(spend.clone()),
    )
    .await;
    let path = format!("owner/payments/{}/bump", txid(&first));
    let (status, bumped) = call(&running, &path, "bump", Some(json!({}))).await;
    assert_eq!(status, 201, "{bumped}");
    assert!(!running.mock.chain().has(txid(&first)));
    assert_eq!(
        call(&running, &path, "bump", Some(json!({}))).await.1,
        bumped
    );
    spend["fee_rate_sat_vb"] = json!(20);
    let (status, last) = call(
        &running,
        "owner/contracts/spend?replace=true",
        "last",
        Some(spend),
    )
    .await;
    assert_eq!(status, 201, "{last}");
    assert!(!running.mock.chain().has(txid(&bumped)));
    running.stop().await;
}
