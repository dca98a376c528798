//! Paying from the command line and over REST: coin selection, limits, retries, and failures after the signature.

use std::{
    collections::BTreeSet,
    fs::File,
    process::{Command, Stdio},
    sync::mpsc,
    time::Duration,
};

use serde_json::Value;
use synod_api::{
    AmountSat, ClientError,
    wallet::{PaymentRequest, Recipient, TransactionState},
};
use synod_faults::{FaultyDisk, SYNC_ERROR};
use synod_wallet_core::{bitcoin::Txid, psbt};

use crate::{
    hot_program::{HotProgram, text},
    running::Running,
    served::Served,
    support::{ELSEWHERE, address},
};

fn to(sat: u64) -> String {
    format!("{ELSEWHERE}:{sat}")
}

pub(crate) fn txid(paid: &Value) -> Txid {
    text(&paid["txid"]).parse().expect("a txid")
}

pub(crate) fn payment(sat: u64) -> PaymentRequest {
    PaymentRequest {
        recipients: vec![Recipient {
            address: ELSEWHERE.to_owned(),
            amount_sat: AmountSat::new(sat).expect("an amount"),
        }],
        ..PaymentRequest::default()
    }
}

/// Runs a command that fails; returns its exit code, and its message with the hint.
fn error(program: &HotProgram, words: &[&str]) -> (i32, String) {
    let (exit, document) = program.run(program.command(words));
    (
        exit,
        format!(
            "{} {}",
            document["error"]["message"], document["error"]["hint"]
        ),
    )
}

/// A payment as a process of its own.
fn sending(program: &HotProgram, sat: u64) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_synod-wallet"));
    command
        .args(["send", "--yes", "--to", &to(sat)])
        .env("SYNOD_EXPLORER", program.mock.url())
        .env("SYNOD_WALLET_DIR", program.path("wallets"))
        .env("SYNOD_WALLET_PASSWORD_FILE", program.path("password"))
        .env_remove("SYNOD_WALLET");
    command
}

#[test]
fn a_lack_of_funds_names_unconfirmed_incoming_coins_and_the_remedies() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let send = ["send", "--to", &to(50_000)];
    assert!(!error(&program, &send).1.contains("unconfirmed"));
    program.mock.pay(&program.new_address("shop"), &[700_000]);
    for words in [&send[..], &["send", "--max", "--to", ELSEWHERE]] {
        let (exit, message) = error(&program, words);
        assert_eq!(exit, 6);
        for part in ["700000 sat", "next block", "--unconfirmed"] {
            assert!(message.contains(part), "{message}");
        }
    }
    program.ok(&[&send[..], &["--unconfirmed"]].concat());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lack_of_funds_names_unconfirmed_incoming_coins_over_rest() {
    let running = Running::start().await;
    running.faucet(&[1_000]).await;
    let client = running.client();
    let own = client
        .new_address("faucet", None)
        .await
        .expect("an address");
    running.mock.pay(&address(&own.address), &[700_000]);
    let Err(ClientError::Problem(problem)) =
        client.send_payment("faucet", &payment(50_000), None).await
    else {
        panic!("not refused");
    };
    assert_eq!(problem.code, "insufficient-funds");
    let problem = format!("{problem:?}");
    assert!(
        problem.contains("700000 sat") && problem.contains("next block"),
        "{problem}"
    );
    running.stop().await;
}

#[test]
fn coins_with_negative_effective_value_are_not_selected() {
    let program = HotProgram::funded(&[&[10_000_000][..], &[300; 30], &[2_000; 30]].concat());
    let inputs = |words: &[&str]| {
        let review = program.ok(&[&["send", "--dry-run", "--fee-rate", "20"], words].concat());
        review["inputs"].as_array().expect("a list").len()
    };
    assert_eq!(inputs(&["--to", &to(5_000_000)]), 1);
    assert_eq!(inputs(&["--to", &to(9_995_000)]), 1);
    // An input costs 68 vB, which is 1,360 sat.
    assert_eq!(inputs(&["--max", "--to", ELSEWHERE]), 31);
}

#[test]
fn of_equally_cheap_coins_a_confirmed_one_is_spent() {
    let program = HotProgram::funded(&[900_000, 900_000]);
    let first = txid(&program.ok(&["send", "--to", &to(50_000)]));
    let second = txid(&program.ok(&["send", "--to", &to(50_000)]));
    assert_ne!(
        program.mock.transaction(second).input[0]
            .previous_output
            .txid,
        first
    );
}

#[test]
fn an_oversized_payment_is_refused_with_a_way_to_split_it_that_works() {
    let program = HotProgram::new();
    program.ok(&["create", "shop", "--type", "pkh"]);
    let own = program.new_address("shop");
    // 700 inputs of 148 vB are above 100,000 vB.
    for _ in 0..35 {
        program.mock.pay(&own, &[20_000; 20]);
    }
    program.mock.mine();
    let all = ["send", "--max", "--to", ELSEWHERE];
    let (exit, message) = error(&program, &all);
    assert_eq!(exit, 5, "{message}");
    assert!(program.mock.chain().posted.is_empty());
    let (_, hint) = message.split_once("--max-inputs ").expect("a hint");
    let count = hint.split(' ').next().expect("a number");
    let first = program.ok(&[&all[..], &["--max-inputs", count]].concat());
    assert!(program.mock.transaction(txid(&first)).vsize() <= 100_000);
    program.ok(&all);
    assert_eq!(program.ok(&["balance"])["total_sat"], 0);
}

#[test]
fn a_psbt_too_large_for_signers_is_refused_and_reserves_no_coins() {
    // Each of the 400 inputs carries the same previous transaction of 12 kB.
    let program = HotProgram::funded(&[20_000; 400]);
    let all = ["psbt", "create", "--max", "--to", ELSEWHERE];
    let (exit, message) = error(&program, &all);
    assert_eq!(exit, 5, "{message}");
    assert_eq!(program.ok(&["balance"])["held_sat"], 0);
    let (_, hint) = message.split_once("--max-inputs ").expect("a hint");
    let count = hint.split(' ').next().expect("a number");
    let part = program.ok(&[&all[..], &["--max-inputs", count]].concat());
    assert!(psbt::decode(text(&part["psbt"]).as_bytes()).is_ok());
}

#[test]
fn a_rejection_is_explained_and_its_retry_conflicts_with_the_rejected_transaction() {
    let program = HotProgram::funded(&[900_000]);
    let coin = text(&program.ok(&["utxo", "list"])[0]["outpoint"]);
    let send = ["send", "--retry", "--request-id=order", "--to", &to(50_000)];
    program.mock.chain().rejects = Some("too-long-mempool-chain");
    let (exit, message) = error(&program, &send);
    assert!(
        exit == 5 && message.contains("wait for the next block"),
        "{message}"
    );
    program.mock.chain().rejects = None;
    // A first attempt would select this coin.
    program.mock.fund(&program.new_address("shop"), &[200_000]);
    let paid = txid(&program.ok(&send));
    assert_eq!(
        program.mock.transaction(paid).input[0]
            .previous_output
            .to_string(),
        coin
    );
    assert_eq!(txid(&program.ok(&send)), paid);
    assert_eq!(program.mock.chain().posted, [paid]);
}

#[test]
fn a_request_whose_payment_was_dropped_is_paid_again_only_with_retry() {
    let program = HotProgram::funded(&[900_000]);
    program.ok(&["sync"]);
    let to = to(50_000);
    let drop_offline = |send: &[&str]| {
        let (exit, stored) = program.run(program.command(&[send, &["--offline"]].concat()));
        assert_eq!(exit, 11);
        program.ok(&["tx", "drop", &text(&stored["data"]["txid"])]);
    };
    let once = ["send", "--request-id=once", "--to", &to];
    drop_offline(&once);
    assert_eq!(program.fails(&once, 5), "payment-failed");
    let send = ["send", "--retry", "--request-id=order", "--to", &to];
    drop_offline(&send);
    let paid = txid(&program.ok(&send));
    assert_eq!(program.mock.chain().posted, [paid]);
}

/// Every run starts from the same files, and its writes begin to fail one operation later than in the run before.
#[test]
fn whichever_write_fails_a_payment_that_is_made_is_reported_with_its_txid() {
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let program = HotProgram::funded(&[5_000_000]);
    program.ok(&["sync"]);
    program.copy_directory("wallets", "prepared");
    let mut outcomes = BTreeSet::new();
    for at in 1..500 {
        program.copy_directory("prepared", "wallets");
        program.mock.lose_mempool();
        program.mock.chain().posted.clear();
        let mut command = sending(&program, 20_000);
        disk.fail_writes_from(&mut command, &program.path("wallets"), at);
        let output = command.output().expect("runs");
        let is_recorded = program.ok(&["--offline", "tx", "list"])[0]["state"] != "unsent";
        // This sends a payment that was only stored.
        program.ok(&["sync"]);
        let posted = program.mock.chain().posted.clone();
        let paid: String = posted.iter().map(|txid| format!("{txid}\n")).collect();
        assert_eq!(paid.as_bytes(), output.stdout, "{at}: {output:?}");
        let is_paid = !posted.is_empty();
        assert_eq!(
            is_paid,
            matches!(output.status.code(), Some(0 | 11)),
            "{at}: {output:?}"
        );
        outcomes.insert((is_paid, is_recorded));
        if is_paid && is_recorded {
            break;
        }
    }
    assert_eq!(
        outcomes,
        [(false, true), (true, false), (true, true)].into()
    );
}

#[test]
fn a_payment_whose_fsync_fails_is_not_reported_as_unpaid() {
    let program = HotProgram::funded(&[900_000]);
    program.ok(&["sync"]);
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let mut command = sending(&program, 50_000);
    let switch = disk.switch(&mut command, &program.path("wallets"));
    switch.fail(SYNC_ERROR).expect("switched");
    let output = command.arg("--offline").output().expect("runs");
    assert_eq!(output.status.code(), Some(11), "{output:?}");
    assert!(
        String::from_utf8_lossy(&output.stdout)
            .trim()
            .parse::<Txid>()
            .is_ok()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rest_payment_whose_fsync_fails_is_uncertain_and_its_retry_pays_once() {
    let Some(disk) = FaultyDisk::build() else {
        return;
    };
    let program = HotProgram::funded(&[900_000, 800_000]);
    let mut switch = None;
    let service = Served::start_with(&program, &["shop"], |command| {
        switch = Some(disk.switch(command, &program.path("wallets")));
    });
    let mut service = service.expect("it serves");
    let client = service.client(&program).await.expect("it serves");
    // With the wallet synced, the next write is that of the payment.
    client.balance("shop").await.expect("a balance");
    switch.expect("set").fail(SYNC_ERROR).expect("switched");
    let order = payment(50_000);
    let outcome = client.send_payment("shop", &order, Some("order")).await;
    let Err(ClientError::Problem(problem)) = outcome else {
        panic!("no problem document: {outcome:?}");
    };
    assert_eq!(
        (problem.status, problem.code.as_str()),
        (500, "payment-uncertain")
    );
    assert!(program.mock.chain().posted.is_empty());

    // The commit was written, so the next start after a kill recovers it.
    drop(service);
    let mut service = Served::start(&program, &["shop"]);
    let client = service.client(&program).await.expect("it serves");
    let paid = client.send_payment("shop", &order, Some("order")).await;
    let paid = paid.expect("paid").txid.to_string();
    assert_eq!(problem.more["txid"], paid);
    assert_eq!(program.mock.chain().posted, [paid.parse().expect("a txid")]);
    service.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broadcast_that_hangs_over_rest_ends_with_the_txid_before_the_request_times_out() {
    let running = Running::start_with(|config| {
        config.limits.request_timeout = Duration::from_secs(32);
        config.explorer_timeout = Duration::from_secs(3600);
    })
    .await;
    running.faucet(&[900_000]).await;
    let (arrived, arrival) = mpsc::channel();
    running.mock.chain().hangs = Some((arrived, false));
    let client = running.client();
    let request =
        tokio::spawn(async move { client.send_payment("faucet", &payment(50_000), None).await });
    let wait = Duration::from_secs(120);
    arrival.recv_timeout(wait).expect("the request broadcasts");
    // A new block starts a sync, which sends the stored payment too and hangs as well.
    running.mock.mine();
    arrival.recv_timeout(wait).expect("the sync broadcasts");
    let paid = request.await.expect("no panic").expect("accepted");
    assert_eq!(paid.state, TransactionState::Unsent);
    let wallet = running.wallets.find("faucet").await.expect("open");
    let unsent = wallet.hot().unsent().await.expect("a list");
    assert_eq!(unsent, [paid.txid.to_string().parse().expect("a txid")]);
}

#[test]
fn a_payment_whose_result_cannot_be_written_succeeds() {
    let program = HotProgram::funded(&[900_000]);
    let full = File::create("/dev/full").expect("a device");
    let output = sending(&program, 50_000)
        .stdout(full)
        .output()
        .expect("runs");
    assert_eq!(output.status.code(), Some(0));
    let paid = program.mock.chain().posted[0].to_string();
    assert!(String::from_utf8_lossy(&output.stderr).contains(&paid));
}

#[test]
fn a_signal_during_the_broadcast_ends_with_the_txid() {
    let program = HotProgram::funded(&[900_000]);
    for (signal, sat) in [("-INT", 50_000), ("-TERM", 60_000), ("-HUP", 70_000)] {
        let (arrived, arrival) = mpsc::channel();
        program.mock.chain().hangs = Some((arrived, true));
        let mut command = sending(&program, sat);
        command
            .args(["--explorer-timeout", "3600"])
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let child = command.spawn().expect("runs");
        arrival
            .recv_timeout(Duration::from_secs(120))
            .expect("it is sent");
        let signalled = Command::new("kill")
            .args([signal, &child.id().to_string()])
            .status();
        assert!(signalled.expect("kill runs").success());
        let output = child.wait_with_output().expect("ended");
        assert_eq!(output.status.code(), Some(11), "{signal}");
        let paid = program
            .mock
            .chain()
            .posted
            .last()
            .expect("posted")
            .to_string();
        assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), paid);
    }
}

#[test]
fn payees_come_from_a_spreadsheet_and_errors_name_the_line() {
    let program = HotProgram::funded(&[900_000]);
    let file = format!(
        "\u{feff}Name;Address;Amount (BTC)\r\n\"Müller; Jo\";{ELSEWHERE};0,0005\r\n\r\nBo;{ELSEWHERE};0,0006\r\n"
    );
    program.write("bad.csv", file.replace("0,0006", "six"));
    let (exit, message) = error(&program, &["send", "--payees", "bad.csv"]);
    assert!(
        exit == 10 && message.contains("bad.csv, line 4"),
        "{message}"
    );
    program.write("payees.csv", file);
    let paid = txid(&program.ok(&["send", "--payees", "payees.csv"]));
    let mut outputs = program.mock.transaction(paid).output;
    outputs.retain(|output| output.script_pubkey == address(ELSEWHERE).script_pubkey());
    let amounts: BTreeSet<u64> = outputs.iter().map(|output| output.value.to_sat()).collect();
    assert_eq!(amounts, [50_000, 60_000].into());
    assert!(
        program
            .ok(&["history"])
            .to_string()
            .contains("Müller; Jo, Bo")
    );
}

#[test]
fn a_psbt_is_reviewed_in_the_order_of_the_payee_file_and_keeps_its_labels() {
    let payees = [
        ("Ann", 70),
        ("Bo", 20),
        ("Cy", 90),
        ("Di", 20),
        ("Ed", 50),
        ("Flo", 10),
    ];
    let rows = payees.map(|(name, amount)| format!("{ELSEWHERE},{amount}000,{name}\n"));
    // Signing changes the txid of the second type.
    for kind in ["wpkh", "sh-wpkh"] {
        let program = HotProgram::new();
        program.ok(&["create", "shop", "--type", kind]);
        program.mock.fund(&program.new_address("shop"), &[900_000]);
        program.write("payees.csv", rows.concat());
        let created = program
            .command(&["psbt", "create", "--payees", "payees.csv", "-o", "psbt"])
            .assert()
            .success();
        let review = String::from_utf8_lossy(&created.get_output().stderr);
        let mut lines = review.lines().filter(|line| line.starts_with("pays"));
        for (name, amount) in payees {
            let line = lines.next().expect("a line for each payee");
            assert!(
                line.contains(&format!("0.000{amount}000")) && line.contains(name),
                "{review}"
            );
        }
        program.ok(&["psbt", "sign", "psbt", "-o", "signed"]);
        program.ok(&["tx", "broadcast", "signed"]);
        let history = program.ok(&["history"]).to_string();
        assert!(
            history.contains("Ann, Bo, Cy, Di, Ed, Flo"),
            "{kind}: {history}"
        );
    }
}

#[test]
fn new_addresses_and_payments_take_a_label() {
    let program = HotProgram::funded(&[900_000]);
    let new = program.ok(&["address", "new", "--label", "Invoice 17"]);
    program
        .mock
        .fund(&address(&text(&new["address"])), &[20_000]);
    let to = format!("bitcoin:{ELSEWHERE}?amount=0.001&label=Landlord");
    program.ok(&["send", "--to", &to, "--label", "Rent"]);
    let history = program.ok(&["history"]).to_string();
    assert!(
        history.contains("Invoice 17") && history.contains("Rent"),
        "{history}"
    );
    program.ok(&["address", "new", "--label", &"é".repeat(255)]);
    assert_eq!(
        program.fails(&["address", "new", "--label", &"é".repeat(256)], 2),
        "usage"
    );
}
