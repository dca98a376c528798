//! Syncing when the explorer's node is down, and on a network that was recreated.

use synod_api::{
    AmountSat,
    wallet::{PaymentRequest, Recipient, TransactionState},
};

use crate::{
    hot_program::HotProgram,
    running::Running,
    support::{ELSEWHERE, TestWallet},
};

fn mine(program: &HotProgram, blocks: usize) {
    for _ in 0..blocks {
        program.mock.mine();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn with_the_node_down_a_wallet_with_an_unsent_payment_is_read_and_sends_it_later() {
    let running = Running::start().await;
    running.faucet(&[500_000]).await;
    running.mock.chain().has_no_node = true;
    let payment = PaymentRequest {
        recipients: vec![Recipient {
            address: ELSEWHERE.to_owned(),
            amount_sat: AmountSat::new(100_000).expect("an amount"),
        }],
        ..PaymentRequest::default()
    };
    let client = running.client();
    let paid = client
        .send_payment("faucet", &payment, None)
        .await
        .expect("stored");
    assert_eq!(paid.state, TransactionState::Unsent);
    client.balance("faucet").await.expect("a balance");
    let history = client.history("faucet", &[]).await.expect("a history");
    assert_eq!(history.items[0].state, TransactionState::Unsent);
    running.mock.chain().has_no_node = false;
    // Longer than the service takes a wallet as synced without asking.
    tokio::time::sleep(synod_wallet_service::SYNC_AGE).await;
    let history = client.history("faucet", &[]).await.expect("a history");
    assert_eq!(history.items[0].state, TransactionState::Pending);
    running.stop().await;
}

#[test]
fn with_the_node_down_the_command_line_shows_the_balance_and_warns() {
    let program = HotProgram::funded(&[500_000]);
    program.mock.chain().has_no_node = true;
    program
        .command(&["send", "--to", &format!("{ELSEWHERE}:100000"), "--yes"])
        .assert()
        .code(11);
    let output = program.command(&["sync"]).assert().success();
    let output = output.get_output();
    assert!(output.stdout.starts_with(b"Synced to height 1;"));
    assert!(String::from_utf8_lossy(&output.stderr).contains("not sent yet"));
}

#[test]
fn change_from_the_old_network_is_gone_on_a_recreated_one() {
    let program = HotProgram::new();
    program.mock.chain().checks_lock_time = true;
    program.ok(&["create", "shop"]);
    // A payment's lock time is at most 100 blocks below the tip.
    mine(&program, 150);
    program.mock.fund(&program.new_address("shop"), &[500_000]);
    for amount in [100_000, 110_000] {
        program.ok(&["send", "--to", &format!("{ELSEWHERE}:{amount}"), "--yes"]);
        program.mock.mine();
    }
    assert_ne!(program.ok(&["balance"])["total_sat"], 0);
    program.mock.start_anew();
    assert_eq!(program.ok(&["balance"])["total_sat"], 0);
}

#[test]
fn coins_of_the_old_network_are_gone_below_the_first_coin_of_the_new_one() {
    let program = HotProgram::funded(&[500_000]);
    program.ok(&["create", "other"]);
    mine(&program, 150);
    program.ok(&["sync", "-w", "shop"]);
    let address = program.ok(&["address", "list", "-w", "shop"])[1]["address"].clone();
    program.mock.start_anew();
    mine(&program, 5);
    program.mock.fund(
        &crate::support::address(&crate::hot_program::text(&address)),
        &[7_000],
    );
    let (exit, refused) = program.run(program.command(&["balance", "-w", "shop"]));
    assert_eq!(exit, 10, "{refused}");
    let synced = program.follow(&refused["error"]["hint"], "sync");
    assert_eq!(synced["balance"]["total_sat"], 7_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deep_reorganization_is_followed_and_an_explorer_that_is_far_behind_is_not() {
    let test = TestWallet::new(&[1_000]).await;
    let address = test.wallet.new_address().await.expect("an address").address;
    test.mock.fund(&address, &[500_000]);
    for _ in 0..120 {
        test.mock.mine();
    }
    test.sync().await;
    test.mock.shorten(121);
    test.mock.lose_mempool();
    let behind = test.wallet.refresh(&test.explorer).await;
    assert_eq!(
        behind.expect_err("refused").code(),
        "chain-does-not-connect"
    );
    for _ in 0..130 {
        test.mock.mine();
    }
    test.sync().await;
    assert_eq!(test.spendable().await, 1_000);
}

#[test]
fn a_wallet_that_knows_only_the_losing_branch_follows_a_deep_reorganization() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    mine(&program, 10);
    program.mock.fund(&program.new_address("shop"), &[500_000]);
    mine(&program, 120);
    assert_eq!(program.ok(&["balance"])["total_sat"], 500_000);
    program.mock.reorganize(125);
    program.mock.lose_mempool();
    assert_eq!(program.ok(&["balance"])["total_sat"], 0);
}
