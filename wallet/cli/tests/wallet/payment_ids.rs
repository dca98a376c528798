//! The stable ids of payments, and the filters of their list.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    process::{Command, Stdio},
};

use synod_api::HashHex;
use synod_wallet_core::bitcoin::Amount;

use crate::{
    hot_program::{HotProgram, text},
    paying::payment,
    running::{Running, code},
    support::{ELSEWHERE, address},
};

#[test]
fn fee_bumps_keep_the_id_of_a_payment_without_a_key_and_a_cancellation_does_not() {
    let program = HotProgram::funded(&[900_000]);
    let id = text(&program.ok(&["send", "--to", &format!("{ELSEWHERE}:50000")])["payment_id"]);
    let second = program.ok(&["bump", &id, "--fee-rate", "5"]);
    let third = program.ok(&["bump", &text(&second["txid"]), "--fee-rate", "9"]);
    assert_eq!(third["payment_id"], id);
    let cancellation = program.ok(&["cancel", &text(&third["txid"])]);
    assert_eq!(cancellation["payment_id"], cancellation["txid"]);
    let attempts = program.ok(&["tx", "list", "--payment-id", &id]);
    assert_eq!(attempts.as_array().map(Vec::len), Some(3));
    assert_eq!(program.ok(&["tx", "list", "--state", "replaced"]), attempts);
}

#[tokio::test(flavor = "multi_thread")]
async fn retries_and_bumped_deposits_keep_their_id_and_are_found_by_filters() {
    let running = Running::start().await;
    running.faucet(&[900_000]).await;
    let (client, mock) = (running.client(), &running.mock);
    let pay = async |rate| {
        let mut request = payment(50_000);
        (request.fee_rate_sat_vb, request.retry) = (rate, Some(true));
        client.send_payment("faucet", &request, Some("order")).await
    };
    let list = async |query: &[(&str, &str)]| -> Vec<(HashHex, HashHex)> {
        let page = client.payments("faucet", query).await.expect("a page");
        page.items
            .iter()
            .map(|full| (full.payment_id, full.txid))
            .collect()
    };
    mock.chain().rejects = Some("mempool min fee not met");
    assert_eq!(code(pay(Some(1.0)).await).0, 422);
    mock.chain().rejects = None;
    let paid = pay(Some(3.0)).await.expect("retried").txid;
    assert_eq!(
        code(pay(Some(4.0)).await),
        (409, "request-id-taken".to_owned())
    );
    assert_eq!(pay(None).await.expect("repeated").txid, paid);
    let id = list(&[("state", "failed"), ("limit", "1")]).await[0].1;
    assert_eq!(
        list(&[("request_id", "order")]).await,
        [(id, paid), (id, id)]
    );
    assert_eq!(
        list(&[("payment_id", &id.to_string()), ("state", "pending")]).await,
        [(id, paid)]
    );
    assert!(list(&[("request_id", "other")]).await.is_empty());

    let till = client
        .new_address("faucet", None)
        .await
        .expect("an address")
        .address;
    let mut deposit = mock.transaction(mock.pay(&address(ELSEWHERE), &[70_000, 30_000]));
    deposit.output[0].script_pubkey = address(&till).script_pubkey();
    let mut seen = Vec::new();
    // The sender lowers its change twice, and then the deposit, which makes it another payment.
    for output in [1, 1, 0] {
        deposit.output[output].value -= Amount::from_sat(1_000);
        mock.chain().accept(deposit.clone()).expect("accepted");
        seen.push(list(&[("address", &till), ("state", "pending")]).await[0]);
    }
    assert_ne!(seen[1].1, seen[0].1);
    assert_eq!((seen[1].0, seen[2].0), (seen[0].1, seen[2].1));
    running.stop().await;
}

#[test]
fn status_and_wait_follow_fee_bumps_but_not_a_cancellation() {
    let program = HotProgram::funded(&[900_000]);
    let send = || text(&program.ok(&["send", "--to", &format!("{ELSEWHERE}:50000")])["txid"]);
    let first = send();
    let second = text(&program.ok(&["bump", &first, "--fee-rate", "5"])["txid"]);
    let third = text(&program.ok(&["bump", &second, "--fee-rate", "9"])["txid"]);
    program.mock.mine();
    let cancelled = send();
    let cancellation = text(&program.ok(&["cancel", &cancelled])["txid"]);
    program.mock.mine();
    // With two wallets none is selected.
    program.ok(&["create", "other"]);
    for words in [
        &["tx", "status", &second][..],
        &["tx", "wait", &first, "--timeout", "20"],
    ] {
        let status = program.ok(words);
        assert_eq!(status["txid"], third);
        assert_eq!(status["confirmations"], 2);
    }
    let (exit, result) = program.run(program.command(&["tx", "status", &cancelled]));
    assert!(
        exit == 3 && text(&result["error"]["hint"]).contains(&cancellation),
        "{result}"
    );
}

#[test]
fn status_follows_a_deposit_that_its_sender_has_bumped() {
    let program = HotProgram::funded(&[900_000]);
    let mock = &program.mock;
    let mut deposit = mock.transaction(mock.pay(&address(ELSEWHERE), &[70_000, 30_000]));
    deposit.output[0].script_pubkey = program.new_address("shop").script_pubkey();
    let mut bump = || {
        deposit.output[1].value -= Amount::from_sat(1_000);
        mock.chain()
            .accept(deposit.clone())
            .expect("accepted")
            .to_string()
    };
    let first = bump();
    program.ok(&["sync"]);
    let second = bump();
    assert_eq!(program.ok(&["tx", "status", &first])["txid"], second);
}

#[test]
fn a_payee_file_that_was_paid_needs_a_request_id_in_any_row_order() {
    let program = HotProgram::funded(&[900_000]);
    let send = ["send", "--payees", "payees.csv"];
    program.write(
        "payees.csv",
        format!("{ELSEWHERE},50000\n{ELSEWHERE},60000"),
    );
    program.ok(&["cancel", &text(&program.ok(&send)["txid"])]);
    let paid = text(&program.ok(&send)["txid"]);
    assert_eq!(program.fails(&send, 5), "same-payment-signed");
    program.ok(&["bump", &paid, "--fee-rate", "20"]);
    program.mock.mine();
    program.write(
        "payees.csv",
        format!("{ELSEWHERE},60000\n{ELSEWHERE},50000"),
    );
    assert_eq!(program.fails(&send, 5), "same-payment-signed");
    program.ok(&[&send[..], &["--request-id", "june"]].concat());
    for words in [[&send[..], &["--yes"]], [&["psbt", "create"], &send[1..]]] {
        assert_eq!(program.fails(&words.concat(), 5), "same-payment-signed");
    }
}

#[test]
fn a_payment_that_is_not_known_to_be_sent_is_not_made_again_by_a_retry() {
    let program = HotProgram::funded(&[900_000, 800_000, 700_000]);
    program.ok(&["sync"]);
    let send = ["send", ELSEWHERE, "50000sat"];
    let offline = [&send[..], &["--offline"]].concat();
    assert_eq!(program.run(program.command(&offline)).0, 11);
    for retry in [&offline[..], &send, &send] {
        assert_eq!(program.fails(retry, 5), "same-payment-signed");
    }
    let meant = [&offline[..], &["--allow-repeat"]].concat();
    assert_eq!(program.run(program.command(&meant)).0, 11);
    let (_, refused) = program.run(program.command(&send));
    program.follow(&refused["error"]["hint"], "sync");
    assert_eq!(program.mock.chain().posted.len(), 2);
    program.ok(&send);
}

#[test]
fn a_contract_is_not_funded_again_by_a_retry() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    let key = text(&program.ok(&["contract", "key"])["key"]);
    let key = format!("me={key}");
    program.ok(&["contract", "compile", "pk(me)", "--key", &key, "-o", "own"]);
    let fund = ["contract", "fund", "own", "50000sat"];
    program.ok(&["sync"]);
    let offline = [&fund[..], &["--offline"]].concat();
    assert_eq!(program.run(program.command(&offline)).0, 11);
    assert_eq!(program.fails(&fund, 5), "same-payment-signed");
    program.ok(&[&fund[..], &["--allow-repeat"]].concat());
}

#[test]
fn a_payee_file_that_is_queued_or_out_to_be_signed_is_not_sent_too() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    let send = ["send", "--payees", "payees.csv"];
    let rows = format!("{ELSEWHERE},50000\n{ELSEWHERE},60000");
    program.write("payees.csv", rows);
    let draft = program.ok(&[&["psbt", "create"], &send[1..]].concat());
    assert_eq!(program.fails(&send, 5), "same-payment-signed");
    program.ok(&["utxo", "release", &draft["payment"].to_string()]);

    program.ok(&[&["payout", "add", "--request-id", "may"], &send[1..]].concat());
    assert_eq!(program.fails(&send, 5), "same-payment-signed");
    program.ok(&["payout", "flush"]);
    assert_eq!(program.fails(&send, 5), "same-payment-signed");
    program.ok(&[&send[..], &["--request-id", "june"]].concat());

    program.write("payees.csv", format!("{ELSEWHERE},70000"));
    program.ok(&[&["payout", "add", "--request-id", "bonus"], &send[1..]].concat());
    program.ok(&["payout", "cancel", "3"]);
    program.ok(&send);
}

#[test]
fn a_payee_file_that_another_command_pays_during_the_review_is_paid_once() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    let send = ["send", "--payees", "payees.csv"];
    program.write("payees.csv", format!("{ELSEWHERE},50000"));
    let mut command = Command::new(env!("CARGO_BIN_EXE_synod-wallet"));
    command.env_clear().current_dir(program.path("")).args(send);
    command.env("SYNOD_EXPLORER", program.mock.url());
    command.env("SYNOD_WALLET_DIR", program.path("wallets"));
    command.arg("--password-stdin").stdin(Stdio::piped());
    let mut waiting = command.stderr(Stdio::piped()).spawn().expect("runs");
    let mut review = BufReader::new(waiting.stderr.take().expect("a pipe")).lines();
    assert!(review.any(|line| line.expect("text").starts_with("fee")));
    program.ok(&send);
    writeln!(waiting.stdin.take().expect("a pipe"), "right").expect("written");
    assert_eq!(waiting.wait().expect("ends").code(), Some(5));
    assert_eq!(program.mock.chain().posted.len(), 1);
}

#[test]
fn an_address_of_an_undefined_witness_version_is_paid_only_with_its_flag() {
    use synod_wallet_core::{
        NETWORK,
        bitcoin::{Address, ScriptBuf},
    };
    let program = HotProgram::funded(&[900_000]);
    let script = ScriptBuf::from_hex("6002ffff").expect("hex");
    let address = Address::from_script(&script, NETWORK)
        .expect("version 16")
        .to_string();
    let send = |flag| ["send", &address, "50000sat", flag];
    assert_eq!(program.fails(&send("--yes"), 5), "unknown-script");
    let paid = text(&program.ok(&send("--allow-unspendable"))["txid"]);
    program.ok(&["bump", &paid, "--fee-rate", "10"]);
}
