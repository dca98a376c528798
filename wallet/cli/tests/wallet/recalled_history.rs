//! Lists, events and payouts read single settled transactions instead of loading them all.

use serde_json::{Value, json};
use synod_wallet_core::bitcoin::Address;

use crate::{
    consolidation::call,
    running::Running,
    settled_history::{checkpoint, own, present, request, settle},
    shortcuts::Shortcuts as _,
    support::{TestWallet, foreign, keys, open},
};

async fn funded() -> (Running, Address) {
    let running = Running::start().await;
    running.faucet(&[900_000]).await;
    let issued = ok(&running, "addresses", Some(json!({"label": "alice"}))).await;
    (
        running,
        crate::support::address(issued["address"].as_str().expect("an address")),
    )
}

async fn ok(running: &Running, path: &str, body: Option<Value>) -> Value {
    let (status, response) = call(running, path, body).await;
    assert!(status < 300, "{path}: {response}");
    response
}

/// Returns one field of each item of a list, which must not load the history.
async fn column(running: &Running, path: &str, field: &str) -> Vec<Value> {
    let page = ok(running, path, None).await;
    let wallet = running.wallets.find("faucet").await.expect("open");
    assert!(checkpoint(wallet.hot()).await.is_some(), "{path}");
    let items = page["items"].as_array().expect("a list").iter();
    items.filter_map(|it| it.pointer(field).cloned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_keeps_accounts_without_loading_the_history() {
    let (running, address) = funded().await;
    let payout = json!({"address": foreign(2), "amount_sat": 5000});
    for _ in 0..2 {
        ok(&running, "payouts", Some(payout.clone())).await;
        ok(&running, "payout-queue/flush", Some(json!({}))).await;
        ok(&running, "payments", Some(json!({"recipients": [payout]}))).await;
        settle(&running.mock, &address);
    }
    for list in ["payouts", "withdrawals"] {
        assert_eq!(column(&running, list, "/state").await, ["confirmed"; 2]);
    }
    assert_eq!(
        column(&running, "payments", "/state").await,
        ["confirmed"; 7]
    );
    assert_eq!(
        column(&running, "account-events", "/deposit/state").await,
        ["settled"; 3]
    );
    running.mock.pay(&address, &[7000]);
    assert_eq!(
        column(&running, "payments?state=pending", "/amount_sat").await,
        [7000]
    );
    let labels = column(&running, "history", "/label").await;
    assert_eq!(labels.iter().filter(|it| **it == "alice").count(), 3);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_settled_deposit_follows_a_shorter_chain_only_after_a_rescan() {
    let (running, address) = funded().await;
    settle(&running.mock, &address);
    let events = async || column(&running, "account-events", "/deposit/state").await;
    assert_eq!(events().await, ["settled"; 2]);
    running.mock.reorganize(2);
    let excess = running.mock.chain().tip() as usize - 6;
    running.mock.shorten(excess);
    let (status, refusal) = call(&running, "account-events", None).await;
    assert_eq!((status, &refusal["code"]), (503, &json!("explorer-behind")));
    ok(&running, "rescan", Some(json!({}))).await;
    // The rescan has loaded the history, which `events` forbids.
    let later = async || {
        let page = ok(&running, "account-events", None).await;
        let items = page["items"].as_array().expect("a list").iter().skip(2);
        Vec::from_iter(items.map(|it| it["deposit"]["state"].clone()))
    };
    assert_eq!(later().await, ["confirmed"]);
    running.mock.mine();
    assert_eq!(later().await, ["confirmed", "settled"]);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_webhook_hears_of_what_settles_within_one_sync_and_of_nothing_older() {
    let (running, address) = funded().await;
    settle(&running.mock, &address);
    let webhook = json!({"url": format!("{}/receiver", running.url), "topics": ["payment"], "confirmations": 8});
    let id = ok(&running, "webhooks", Some(webhook)).await["id"].take();
    let deliveries = format!("webhooks/{id}/deliveries");
    for expected in 1..=2 {
        settle(&running.mock, &address);
        ok(&running, "balance", None).await;
        running.mock.mine();
        running.mock.mine();
        ok(&running, "balance", None).await;

        let depths = column(&running, &deliveries, "/payload/data/payment/confirmations").await;
        let deep = Vec::from_iter(
            depths
                .iter()
                .filter_map(Value::as_u64)
                .filter(|depth| *depth >= 8),
        );
        assert_eq!(deep, vec![8; expected]);
    }
    running.stop().await;
}

#[tokio::test]
async fn recalled_transactions_leave_memory_again() {
    let test = TestWallet::new(&[900_000]).await;
    let paid = test
        .wallet
        .pay(&keys(1), Some(&test.explorer), &request("rent", None))
        .await
        .unwrap();
    let large = test.mock.fund_from_many(&own(2), 70_000, 5001);
    settle(&test.mock, &own(1));
    let recent = test.mock.pay(&own(3), &[8000]);
    test.sync().await;
    let wallet = open(test.directory.path()).await;
    let before = present(&wallet).await;
    for (txid, is_in_memory) in [
        (paid.txid, true),
        (large, true),
        (recent, false),
        (paid.txid, true),
    ] {
        assert_eq!(
            wallet.describe_payments(&[txid], None).await.unwrap().len(),
            1
        );
        assert_eq!(
            wallet
                .read_recent(|it| it.is_loaded(paid.txid))
                .await
                .unwrap(),
            is_in_memory
        );
        assert_eq!(present(&wallet).await, before);
    }
}
