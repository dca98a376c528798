//! The payout queue.

use std::collections::{BTreeSet, HashMap};

use futures_util::future::join_all;
use serde_json::json;
use synod_api::{
    AmountSat, WalletClient,
    wallet::{ConfigurePayouts, CreatePayout, CreateWallet, Payout, PayoutState as State},
};
use synod_harness::until_some;
use synod_wallet_core::{
    bitcoin::{Amount, TxOut, Txid},
    psbt,
};
use synod_wallet_hot::hot::BatchOptions;
use synod_wallet_hot::request::{Caller, Purpose, Request};
use synod_wallet_hot::store::{MAX_QUEUED_PAYOUTS, NewPayout};

use crate::{
    hot_program::{HotProgram, text},
    paying::{payment, txid},
    running::{Running, code},
    served::Served,
    support::{ELSEWHERE, TestWallet, address, foreign, keys, open},
};

fn request(sat: u64) -> CreatePayout {
    CreatePayout::new(
        ELSEWHERE.to_owned(),
        AmountSat::new(sat).expect("an amount"),
    )
}

fn new_payout(request_id: u32) -> NewPayout {
    NewPayout {
        request_id: Some(request_id.to_string()),
        address: address(ELSEWHERE),
        amount: Amount::from_sat(10_000),
        label: None,
        reference: None,
        metadata: Default::default(),
    }
}

fn add(program: &HotProgram, sat: u64) {
    program.ok(&["payout", "add", "--to", &format!("{ELSEWHERE}:{sat}")]);
}

/// Starts a service whose queue is due only when it has `batch_size` payouts.
async fn start(coins: &[u64], batch_size: u32) -> (Running, WalletClient) {
    let running = Running::start().await;
    running.faucet(coins).await;
    let (client, mut settings) = (running.client(), ConfigurePayouts::default());
    (settings.batch_size, settings.max_age_s) = (Some(batch_size), Some(3600));
    client
        .configure_payouts("faucet", &settings)
        .await
        .expect("configured");
    (running, client)
}

async fn until_pending(client: &WalletClient, wallet: &str, id: i64) -> Payout {
    until_some("the batch", || async {
        let payout = client.payout(wallet, id).await.expect("a payout");
        (payout.state == State::Pending).then_some(payout)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_and_repeated_requests_fill_one_batch_with_an_output_each() {
    let (running, client) = start(&[900_000], 8).await;
    let (keys, body) = (
        Vec::from_iter((0..16).map(|n| (n / 2).to_string())),
        request(10_000),
    );
    let created = join_all(
        keys.iter()
            .map(|key| client.create_payout("faucet", &body, Some(key))),
    )
    .await;
    let ids = BTreeSet::from_iter(created.into_iter().map(|payout| payout.expect("queued").id));
    assert_eq!(ids, BTreeSet::from_iter(1..=8));
    let id = until_pending(&client, "faucet", 8)
        .await
        .payment_id
        .expect("a batch")
        .to_string();
    let outputs = running.mock.transaction(id.parse().expect("a txid")).output;
    running.mock.mine();
    let mut query = vec![
        ("payment_id", id.as_str()),
        ("state", "confirmed"),
        ("limit", "4"),
    ];
    let first = client.payouts("faucet", &query).await.expect("a page");
    query.push(("cursor", first.next_cursor.as_deref().expect("a cursor")));
    let second = client.payouts("faucet", &query).await.expect("a page");
    let vouts = BTreeSet::from_iter(
        first
            .items
            .iter()
            .chain(&second.items)
            .filter_map(|payout| payout.vout),
    );
    assert_eq!(
        (vouts.len(), outputs.len(), second.next_cursor),
        (8, 9, None)
    );
    assert!(
        vouts
            .iter()
            .all(|vout| outputs[*vout as usize].value.to_sat() == 10_000)
    );

    assert_eq!(
        code(client.cancel_payout("faucet", 1).await),
        (409, "payout-batched".to_owned())
    );
    assert_eq!(
        code(client.retry_payout("faucet", 1).await),
        (409, "payout-not-failed".to_owned())
    );
    assert_eq!(
        code(
            client
                .create_payout("faucet", &request(10_001), Some("0"))
                .await
        )
        .0,
        409
    );
    assert_eq!(
        code(
            client
                .send_payment("faucet", &payment(10_000), Some("0"))
                .await
        )
        .0,
        409
    );
    client
        .send_payment("faucet", &payment(10_000), Some("paid"))
        .await
        .expect("paid");
    assert_eq!(
        code(client.create_payout("faucet", &body, Some("paid")).await).0,
        409
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_skips_unaffordable_payouts_and_is_resent_after_the_mempool_chain_limit() {
    let (running, client) = start(&[100_000], 1000).await;
    assert_eq!(
        code(client.create_payout("faucet", &request(293), None).await),
        (422, "dust".to_owned())
    );
    // The second one leaves nothing for the fee.
    for sat in [500_000, 100_000, 294, 20_000, 30_000] {
        client
            .create_payout("faucet", &request(sat), None)
            .await
            .expect("queued");
    }
    client.cancel_payout("faucet", 4).await.expect("cancelled");
    running.mock.chain().chain_limit = Some(0);
    assert_eq!(
        client
            .flush_payouts("faucet")
            .await
            .expect("a batch")
            .payouts,
        [3, 5]
    );
    let unsent = client.payout("faucet", 5).await.expect("a payout");
    assert_eq!(unsent.state, State::Unsent);
    running.mock.chain().chain_limit = None;
    running.mock.mine();
    assert_eq!(until_pending(&client, "faucet", 5).await.txid, unsent.txid);
    assert_eq!(
        code(client.flush_payouts("faucet").await),
        (422, "insufficient-funds".to_owned())
    );
    let queue = client.payout_queue("faucet").await.expect("the queue");
    assert_eq!((queue.queued, queue.queued_sat.to_sat()), (2, 600_000));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_abandoned_psbt_conflicts_with_its_retry_and_pays_the_payout_if_broadcast() {
    let running = Running::start().await;
    let (client, descriptors) = (running.client(), keys(1).descriptors());
    let watched = CreateWallet {
        name: "cold".to_owned(),
        external_descriptor: Some(descriptors.external()),
        internal_descriptor: Some(descriptors.internal()),
        ..CreateWallet::default()
    };
    let own = address(
        &client
            .create(&watched)
            .await
            .expect("created")
            .first_address,
    );
    running.mock.fund(&own, &[900_000]);
    client
        .create_payout("cold", &request(50_000), None)
        .await
        .expect("queued");
    let first = client
        .flush_payouts("cold")
        .await
        .expect("a batch")
        .draft
        .expect("a PSBT");
    assert_eq!(
        client.payout("cold", 1).await.expect("a payout").state,
        State::Draft
    );
    let wallet = running.wallets.find("cold").await.expect("open");
    wallet.hot().release(1).await.expect("abandoned");
    // A first attempt would select this coin.
    running.mock.fund(&own, &[200_000]);
    let second = client
        .retry_payout("cold", 1)
        .await
        .expect("a batch")
        .draft
        .expect("a PSBT");
    let [sent, retry] = [&first, &second].map(|draft| {
        psbt::decode(draft.psbt.as_bytes())
            .expect("a PSBT")
            .unsigned_tx
    });
    assert_eq!(
        sent.input[0].previous_output,
        retry.input[0].previous_output
    );
    running.mock.chain().accept(sent).expect("accepted");
    let payout = client.payout("cold", 1).await.expect("a payout");
    assert_eq!(
        (payout.state, payout.txid),
        (State::Pending, Some(first.txid))
    );
    running.stop().await;
}

#[test]
fn a_payout_follows_a_fee_bump_and_is_retried_only_after_its_cancellation_is_deep() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    add(&program, 50_000);
    let id = text(&program.ok(&["payout", "flush"])["txid"]);
    let bump = text(&program.ok(&["bump", &id, "--fee-rate", "5"])["txid"]);
    assert_eq!(program.ok(&["payout", "show", "1"])["txid"], bump);
    program.ok(&["cancel", &bump]);
    assert_eq!(
        program.ok(&["payout", "list", "--state", "failed"])[0]["id"],
        1
    );
    assert_eq!(program.ok(&["payout", "flush"])["payouts"], json!([]));
    assert_eq!(
        program.fails(&["payout", "retry", "1"], 5),
        "payment-undecided"
    );
    for _ in 0..5 {
        program.mock.mine();
    }
    assert_eq!(
        program.fails(&["payout", "retry", "1"], 5),
        "payment-undecided"
    );
    program.mock.mine();
    let retry = program.ok(&["payout", "retry", "1"]);
    assert_eq!(retry["payment_id"], id);
    assert_eq!(txid(&program.ok(&["payout", "show", "1"])), txid(&retry));
    assert_eq!(
        txid(&program.ok(&["tx", "list", "--payment-id", &id])[0]),
        txid(&retry)
    );
}

#[test]
fn a_failed_payout_is_cancelled_once_its_psbt_cannot_confirm_and_the_retry_omits_it() {
    let program = HotProgram::funded(&[900_000]);
    add(&program, 50_000);
    add(&program, 60_000);
    let cancel = ["payout", "cancel", "1"];
    program.ok(&["payout", "flush", "-o", "lost"]);
    assert_eq!(program.fails(&cancel, 5), "payout-batched");
    program.ok(&["utxo", "release", "1"]);
    assert_eq!(program.fails(&cancel, 5), "payout-batched");
    let own = program.new_address("shop");
    program.ok(&["send", "--to", &format!("{own}:400000")]);
    for _ in 0..5 {
        program.mock.mine();
    }
    assert_eq!(program.fails(&cancel, 5), "payout-batched");
    program.mock.mine();
    assert_eq!(program.ok(&cancel)["state"], "cancelled");

    assert_eq!(
        program.fails(&["payout", "retry", "1"], 5),
        "payout-not-failed"
    );
    let retry = txid(&program.ok(&["payout", "retry", "2"]));
    let mut paid = program.mock.transaction(retry).output;
    paid.retain(|output| output.script_pubkey == address(ELSEWHERE).script_pubkey());
    assert_eq!((paid.len(), paid[0].value.to_sat()), (1, 60_000));
    assert_eq!(program.ok(&cancel)["state"], "cancelled");
    assert_eq!(
        program.fails(&["payout", "cancel", "2"], 5),
        "payout-batched"
    );
}

#[test]
fn a_payout_is_not_cancelled_while_an_identical_abandoned_psbt_can_confirm() {
    // Without change, batches differ only in a lock time that has at most 100 values, so one repeats.
    let program = HotProgram::funded(&[50_200]);
    program.ok(&["payout", "queue", "--fee-rate", "1"]);
    let mut payouts = HashMap::new();
    let repeated = (1..=101).map(|id| id.to_string()).find_map(|id| {
        add(&program, 50_000);
        let batch = program.ok(&["payout", "flush", "-o", &id]);
        program.ok(&["utxo", "release", &id]);
        payouts.insert(txid(&batch), id)
    });
    let id = repeated.expect("two identical batches");
    assert_eq!(
        program.fails(&["payout", "cancel", &id], 5),
        "payout-batched"
    );
}

#[test]
fn a_batch_that_another_program_has_extended_or_reduced_is_not_paid_again() {
    let program = HotProgram::funded(&[900_000, 800_000]);
    add(&program, 50_000);
    add(&program, 60_000);
    let mut replacement = program
        .mock
        .transaction(txid(&program.ok(&["payout", "flush"])));
    replacement.output.sort();
    replacement.output[2].value -= Amount::from_sat(10_000);
    replacement.output.push(TxOut {
        value: Amount::from_sat(5000),
        script_pubkey: foreign(7).script_pubkey(),
    });
    let extended = program
        .mock
        .chain()
        .accept(replacement.clone())
        .expect("accepted");
    let payout = program.ok(&["payout", "show", "2"]);
    assert_eq!(
        (txid(&payout), &payout["state"]),
        (extended, &json!("pending"))
    );

    replacement.output.remove(0);
    program.mock.chain().accept(replacement).expect("accepted");
    for _ in 0..6 {
        program.mock.mine();
    }
    assert_eq!(
        program.fails(&["payout", "retry", "1"], 5),
        "payout-partly-paid"
    );
    assert_eq!(
        program.fails(&["payout", "cancel", "2"], 5),
        "payout-partly-paid"
    );
}

#[test]
fn a_batch_whose_deposit_was_double_spent_can_be_retried() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let own = program.new_address("shop");
    let deposit = program.mock.fund(&own, &[900_000]);
    add(&program, 50_000);
    program.ok(&["payout", "flush"]);
    program.mock.reorganize(1);
    program.mock.take_back(deposit);
    program.mock.fund(&own, &[800_000]);
    assert_eq!(
        program.fails(&["payout", "retry", "1"], 5),
        "payment-undecided"
    );
    for _ in 0..5 {
        program.mock.mine();
    }
    program.ok(&["payout", "retry", "1"]);
    assert_eq!(program.ok(&["payout", "show", "1"])["state"], "pending");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_starting_service_resumes_the_queue_and_a_restored_backup_does_not() {
    let program = HotProgram::funded(&[900_000]);
    program.ok(&["payout", "queue", "--max-age", "1s"]);
    add(&program, 50_000);
    program.ok(&["backup", "-o", "backup"]);
    let mut service = Served::start(&program, &["shop"]);
    let client = service.client(&program).await.expect("it serves");
    until_pending(&client, "shop", 1).await;
    service.stop();
    std::fs::remove_dir_all(program.path("wallets")).expect("removed");
    program.ok(&["restore", "backup"]);
    let queue = program.ok(&["payout", "queue", "--resume"]);
    assert_eq!(
        (&queue["queued"], &queue["due_at"]),
        (&json!(1), &json!(null))
    );
    assert_eq!(program.fails(&["payout", "flush"], 5), "payouts-restored");
    add(&program, 60_000);
    let offline = ["payout", "queue", "--reconciled", "--offline"];
    assert_eq!(program.fails(&offline, 5), "payouts-restored");
    program.ok(&["address", "new", "--min-index", "10"]);
    program.ok(&["reconcile", "--waive-move"]);
    assert_eq!(program.fails(&offline[..3], 5), "restore-open");
    program.ok(&["reconcile", "--approve-payout", "1"]);
    assert!(program.ok(&["payout", "queue", "--reconciled"])["due_at"].is_u64());
    assert_eq!(program.ok(&["payout", "show", "1"])["state"], "pending");
}

#[test]
fn a_signed_psbt_with_a_new_txid_pays_only_its_own_batch() {
    let program = HotProgram::new();
    program.ok(&["create", "shop", "--type", "sh-wpkh"]);
    program.mock.fund(&program.new_address("shop"), &[900_000]);
    add(&program, 50_000);
    program.ok(&["payout", "flush", "-o", "lost"]);
    program.ok(&["utxo", "release", "1"]);
    add(&program, 50_000);
    program.ok(&["payout", "flush", "-o", "psbt"]);
    program.ok(&["psbt", "sign", "psbt", "-o", "signed"]);
    program.ok(&["tx", "broadcast", "signed"]);
    assert_eq!(program.ok(&["payout", "show", "1"])["state"], "failed");
    assert_eq!(program.ok(&["payout", "show", "2"])["state"], "pending");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_is_not_sent_after_another_process_has_cancelled_one_of_its_payouts() {
    let test = TestWallet::new(&[900_000]).await;
    let (wallet, explorer) = (&test.wallet, Some(&test.explorer));
    for key in 0..2 {
        wallet
            .payouts()
            .enqueue(new_payout(key), &Caller::Operator)
            .await
            .expect("queued");
    }
    let batch = wallet
        .payouts()
        .next_batch(explorer, BatchOptions::default())
        .await
        .expect("selected")
        .expect("a batch");
    open(test.directory.path())
        .await
        .payouts()
        .cancel(2, &Caller::Operator, None)
        .await
        .expect("cancelled");
    let posted: Vec<Txid> = test.mock.chain().posted.clone();
    let paid = wallet
        .pay_order(&keys(1), explorer, &batch.order, std::future::pending())
        .await;
    assert_eq!(paid.expect_err("refused").code(), "payouts-changed");
    test.sync().await;
    assert_eq!(test.mock.chain().posted, posted);
    assert_eq!(
        wallet
            .payouts()
            .find(1, None)
            .await
            .expect("a payout")
            .state,
        State::Queued
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_queue_refuses_new_payouts_but_not_repeated_ones() {
    let test = TestWallet::new(&[900_000]).await;
    let add = |key| {
        test.wallet
            .payouts()
            .enqueue(new_payout(key), &Caller::Operator)
    };
    for first in (0..MAX_QUEUED_PAYOUTS).step_by(100) {
        assert!(
            join_all((first..first + 100).map(add))
                .await
                .iter()
                .all(Result::is_ok)
        );
    }
    assert_eq!(
        add(MAX_QUEUED_PAYOUTS).await.expect_err("full").code(),
        "payout-queue-full"
    );
    assert_eq!(add(0).await.expect("repeated").id, 1);
    let sweep = Request::new(Some("0".to_owned()), Purpose::Sweep(String::new()));
    assert!(test.wallet.find_spend(&sweep).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_webhook_message_of_a_batch_has_the_payment_id_of_its_payouts() {
    let (running, client) = start(&[900_000], 1).await;
    // The service responds to this path with 404, so the message stays pending.
    let url = format!("{}/receiver", running.url);
    let id = client
        .add_webhook("faucet", &url, &["payment"], Some(1))
        .await
        .expect("added")
        .id;
    client
        .create_payout("faucet", &request(10_000), None)
        .await
        .expect("queued");
    let payout = until_pending(&client, "faucet", 1).await;
    assert_eq!(
        client.webhooks("faucet").await.expect("a page").items[0].pending,
        1
    );
    let log = client.deliveries("faucet", id, None).await.expect("a page");
    assert_eq!(
        log.items[0].payload["data"]["payment"]["payment_id"],
        json!(payout.payment_id)
    );
    assert_ne!(
        client
            .skip_delivery("faucet", id, 1)
            .await
            .expect("skipped")
            .status,
        "pending"
    );
    assert_eq!(
        client
            .resend_delivery("faucet", id, 1)
            .await
            .expect("resent")
            .sequence,
        1
    );
    client.remove_webhook("faucet", id).await.expect("removed");
    running.stop().await;
}
