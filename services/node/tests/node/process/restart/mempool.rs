//! The mempool over a restart (attack catalogue M08, M12).

use std::fs;

use serde_json::{Value, json};
use synod_faults::{FaultyDisk, NO_SPACE};
use synod_harness::until;
use synod_primitives::Transaction;

use super::{SUBSIDY, spend, start_saving_every, txid};
use crate::process::support::{Process, run_parallel, token};

const FILE: &str = "mempool.dat";

/// Three payments, each from the one before.
async fn chain_of_three(node: &Process) -> Vec<Transaction> {
    let coin = node.mature_coins(1).await[0];
    let mut chain = vec![spend(&[coin], &[SUBSIDY - 1000])];
    for fee in [2000, 4000] {
        let last = chain.last().expect("one");
        chain.push(spend(&[last.outpoint(0)], &[SUBSIDY - 1000 - fee]));
    }
    for transaction in &chain {
        node.submit(transaction).await;
    }
    chain
}

fn txids(entries: &Value) -> Vec<String> {
    let items = entries["items"].as_array().expect("a list");
    let id = |it: &Value| it["txid"].as_str().expect("an id").to_owned();
    items.iter().map(id).collect()
}

fn count_is(count: u64) -> impl Fn(&Value) -> bool {
    move |status| status["transactions"] == count
}

#[tokio::test(flavor = "multi_thread")]
async fn m12_the_mempool_is_restored_after_a_stop_with_its_order_and_entry_times() {
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let chain = chain_of_three(&node).await;
    let before = node.json("/v1/mempool/entries").await;
    assert_eq!(txids(&before), chain.iter().map(txid).collect::<Vec<_>>());
    node.stop();

    let node = Process::start_parallel(data.path());
    node.wait_for("/v1/mempool", count_is(3)).await;
    assert_eq!(
        node.json("/v1/mempool/entries").await["items"],
        before["items"]
    );
    // What is back can be mined, and is not back once more.
    node.mine(1).await;
    assert_eq!(node.json("/v1/mempool").await["transactions"], 0);
    node.stop();
    let node = Process::start_parallel(data.path());
    let (status, body) = node.post_transaction(&chain[0]).await;
    assert_eq!(
        (status, &body["code"]),
        (422, &json!("bad-txns-inputs-missingorspent"))
    );
    assert_eq!(node.json("/v1/mempool").await["transactions"], 0);
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn m12_a_periodically_saved_mempool_is_restored_after_a_kill() {
    let data = tempfile::tempdir().expect("a folder");
    let node = start_saving_every(1, data.path());
    let chain = chain_of_three(&node).await;
    let path = data.path().join(FILE);
    let content: usize = chain.iter().map(Transaction::size).sum();
    until("the mempool is saved", async || {
        fs::metadata(&path).is_ok_and(|it| it.len() > content as u64)
    })
    .await;
    node.kill();

    let node = Process::start_parallel(data.path());
    node.wait_for("/v1/mempool", count_is(3)).await;
    let entries = node.json("/v1/mempool/entries").await;
    assert_eq!(txids(&entries), chain.iter().map(txid).collect::<Vec<_>>());
    node.stop();
}

/// The entries in the order of their ids: what came in one second has no other.
async fn entries_of(node: &Process, count: usize) -> Vec<Value> {
    let has_all = |it: &Value| it["items"].as_array().is_some_and(|it| it.len() == count);
    let entries = node.wait_for("/v1/mempool/entries", has_all).await;
    let mut entries = entries["items"].as_array().expect("a list").clone();
    entries.sort_by_key(|it| it["txid"].to_string());
    entries
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_transactions_packages_and_priorities_survive_a_kill() {
    let data = tempfile::tempdir().expect("a folder");
    // It is saved right after the start, and then not again.
    let rarely = 100_000;
    let node = start_saving_every(rarely, data.path());
    let coins = node.mature_coins(2).await;
    let payment = spend(&coins[..1], &[SUBSIDY - 1000]);
    node.submit(&payment).await;
    // A parent that pays nothing is there for its child alone.
    let of_version_3 = |it: Transaction| {
        let (inputs, outputs) = (it.inputs().to_vec(), it.outputs().to_vec());
        Transaction::new(3, inputs, outputs, 0)
    };
    let parent = of_version_3(spend(&coins[1..], &[SUBSIDY]));
    let child = of_version_3(spend(&[parent.outpoint(0)], &[SUBSIDY - 5000]));
    let package = [&parent, &child].map(|it| synod_primitives::hex::encode(it.raw()));
    let result = node.client.submit_package(&package).await;
    assert!(result.expect("an answer").accepted);
    let priority = format!("{}/v1/mempool/{}/priority", node.url, txid(&payment));
    let request = node.http.post(priority).bearer_auth(token(data.path()));
    let answer = request.json(&json!({ "fee_delta_sat": 700 })).send().await;
    assert_eq!(answer.expect("an answer").status().as_u16(), 200);
    let before = entries_of(&node, 3).await;
    node.kill();

    // Once from the journal, and once more from what was saved after that.
    for _ in 0..2 {
        let node = start_saving_every(rarely, data.path());
        assert_eq!(entries_of(&node, 3).await, before);
        node.kill();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn payments_submitted_during_periodic_mempool_saves_survive_a_kill() {
    let data = tempfile::tempdir().expect("a folder");
    let node = start_saving_every(1, data.path());
    // Regtest halves the subsidy at block 150. These last for three seconds of payments.
    let coins = node.mature_coins(149).await;
    let path = data.path().join(FILE);
    let saved_at = || fs::metadata(&path).and_then(|it| it.modified()).ok();
    let mut savings = 0;
    let mut last = saved_at();
    let mut count = 0;
    // The last few come after a saving.
    while savings < 2 && count < coins.len() - 5 {
        let payment = spend(&coins[count..=count], &[SUBSIDY - 1000]);
        node.submit(&payment).await;
        count += 1;
        savings += u32::from(saved_at() != last);
        last = saved_at();
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    for coin in &coins[count..count + 5] {
        let payment = spend(&[*coin], &[SUBSIDY - 1000]);
        node.submit(&payment).await;
    }
    node.kill();
    let node = Process::start_parallel(data.path());
    let all = count_is(count as u64 + 5);
    node.wait_for("/v1/mempool", all).await;
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_request_after_a_kill_cannot_displace_an_acknowledged_payment() {
    const PAYMENTS: usize = 1_000;
    const SAT: u64 = SUBSIDY / 2_000;
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let fan_out = spend(&node.mature_coins(1).await, &[SAT; PAYMENTS]);
    node.submit(&fan_out).await;
    node.mine(1).await;
    let coins: Vec<_> = (0..)
        .take(PAYMENTS)
        .map(|it| fan_out.outpoint(it))
        .collect();
    // 21 MB in all, which take longer to restore than a client takes to connect.
    for coin in &coins {
        let payment = spend(&[*coin], &[(SAT - 50_000) / 500; 500]);
        node.submit(&payment).await;
    }
    node.kill();

    let node = Process::start_parallel(data.path());
    let cheaper = spend(&coins[PAYMENTS - 1..], &[SAT - 500]);
    let (status, body) = node.post_transaction(&cheaper).await;
    assert_eq!(status, 422, "{body}");
    assert_eq!(node.json("/v1/mempool").await["transactions"], PAYMENTS);
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_transaction_does_not_displace_a_later_payment_after_a_kill() {
    let data = tempfile::tempdir().expect("a folder");
    let node = start_saving_every(100_000, data.path());
    let coins = node.mature_coins(2).await;
    let payment = spend(&coins[..1], &[SUBSIDY - 1_000]);
    let of_both = spend(&coins, &[2 * SUBSIDY - 10_000]);
    // It frees the first coin, so that the payment is accepted again.
    let of_second = spend(&coins[1..], &[SUBSIDY - 20_000]);
    for transaction in [&payment, &of_both, &of_second, &payment] {
        node.submit(transaction).await;
    }
    node.kill();

    let node = Process::start_parallel(data.path());
    let mut found = txids(&node.json("/v1/mempool/entries").await);
    let mut expected = [&payment, &of_second].map(txid);
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payment_is_not_acknowledged_while_the_disk_is_full() {
    let Some(shim) = FaultyDisk::build() else {
        return;
    };
    let data = tempfile::tempdir().expect("a folder");
    let (node, disk) = Process::with_disk(&shim, data.path(), run_parallel(data.path(), &[]));
    let coin = node.mature_coins(1).await[0];
    let payment = spend(&[coin], &[SUBSIDY - 1000]);
    disk.fail(NO_SPACE).expect("the disk is full");
    for _ in 0..2 {
        let (status, body) = node.post_transaction(&payment).await;
        assert_eq!((status, &body["code"]), (503, &json!("storage-full")));
    }
    disk.mend().expect("there is room");
    while node.post_transaction(&payment).await.0 != 200 {
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    node.kill();
    let node = Process::start_parallel(data.path());
    node.wait_for("/v1/mempool", count_is(1)).await;
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn m12_a_corrupt_mempool_file_does_not_prevent_startup() {
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let chain = chain_of_three(&node).await;
    node.stop();
    let path = data.path().join(FILE);
    let mut bytes = fs::read(&path).expect("saved");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&path, bytes).expect("written");

    let node = Process::start_parallel(data.path());
    // The file is looked at once; then a saving takes its place.
    let (status, body) = node.post_transaction(&chain[1]).await;
    assert_eq!((status, &body["orphan"]), (422, &json!(true)), "{body}");
    assert_eq!(node.json("/v1/mempool").await["transactions"], 0);
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_fee_estimate_outbids_large_transactions_that_leave_space_in_their_block() {
    // About 93,800 vB each: ten fill 94% of a block, and the eleventh does not fit.
    const OUTPUTS: u64 = 2_180;
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    for (sat_vb, coin) in (10..).zip(node.mature_coins(12).await) {
        let each = (SUBSIDY - sat_vb * 94_000) / OUTPUTS;
        let large = spend(&[coin], &[each; OUTPUTS as usize]);
        node.submit(&large).await;
    }
    let fees = node.client.fees().await.expect("estimates").estimates;
    // The cheapest transaction of the next block pays 12 sat/vB.
    assert!(fees[&1] > 12.0 && fees[&2] == 1.0, "{fees:?}");
    node.stop();
}

const EXPIRY_S: u64 = 336 * 3600;

async fn set_time(node: &Process, unix: u64) {
    let request = node.http.post(format!("{}/dev/v1/time", node.url));
    let answer = request.json(&json!({ "unix": unix })).send().await;
    assert_eq!(answer.expect("an answer").status().as_u16(), 204);
}

#[tokio::test(flavor = "multi_thread")]
async fn m12_transactions_expire_after_336_hours_also_while_the_node_is_down() {
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let now = std::time::UNIX_EPOCH
        .elapsed()
        .expect("after 1970")
        .as_secs();
    let start = now - 3 * EXPIRY_S;
    set_time(&node, start).await;
    let coins = node.mature_coins(4).await;
    let pay = |index: usize| spend(&[coins[index]], &[SUBSIDY - 1000]);
    let entries = async |node: &Process| txids(&node.json("/v1/mempool/entries").await);

    node.submit(&pay(0)).await;
    // At the limit it stays, a second later it goes; a newcomer has the old ones looked at.
    set_time(&node, start + EXPIRY_S).await;
    node.submit(&pay(1)).await;
    assert_eq!(entries(&node).await, [txid(&pay(0)), txid(&pay(1))]);
    set_time(&node, start + EXPIRY_S + 1).await;
    node.submit(&pay(2)).await;
    assert_eq!(entries(&node).await, [txid(&pay(1)), txid(&pay(2))]);
    node.stop();

    // The next start is on the real clock, on which these two are too old and a new one is not.
    let node = Process::start_parallel(data.path());
    node.submit(&pay(3)).await;
    let only_the_new = |list: &Value| txids(list) == [txid(&pay(3))];
    node.wait_for("/v1/mempool/entries", only_the_new).await;
    node.stop();
    let node = Process::start_parallel(data.path());
    node.wait_for("/v1/mempool/entries", only_the_new).await;
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn m08_a_submitted_orphan_is_reported_and_accepted_when_its_parent_arrives() {
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let coin = node.mature_coins(1).await[0];
    let parent = spend(&[coin], &[SUBSIDY - 1000]);
    let child = spend(&[parent.outpoint(0)], &[SUBSIDY - 2000]);
    let grandchild = spend(&[child.outpoint(0)], &[SUBSIDY - 3000]);
    for orphan in [&grandchild, &child] {
        let (status, body) = node.post_transaction(orphan).await;
        assert_eq!(status, 422);
        assert_eq!(body["code"], "bad-txns-inputs-missingorspent");
        assert_eq!(body["orphan"], true);
        assert!(
            body["hint"]
                .as_str()
                .is_some_and(|it| it.contains("20 minutes"))
        );
    }
    assert_eq!(node.json("/v1/mempool").await["transactions"], 0);
    node.submit(&parent).await;
    let entries = node.json("/v1/mempool/entries").await;
    let family = [&parent, &child, &grandchild];
    assert_eq!(txids(&entries), family.map(txid));
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_mined_in_one_request_include_each_payment_once_and_survive_a_kill() {
    const BLOCKS: u32 = 400;
    let data = tempfile::tempdir().expect("a folder");
    let node = Process::start_parallel(data.path());
    let chain = chain_of_three(&node).await;
    let before = node.json("/v1/chain").await["height"]
        .as_u64()
        .expect("a height");
    node.mine(BLOCKS).await;
    node.kill();

    let node = Process::start_parallel(data.path());
    let height = before + u64::from(BLOCKS);
    assert_eq!(node.json("/v1/chain").await["height"], height);
    let first = node.json(&format!("/v1/blocks/at/{}", before + 1)).await;
    let held = first["transactions"].as_array().expect("a list")[1..].iter();
    let held: Vec<&str> = held.filter_map(Value::as_str).collect();
    assert_eq!(held, chain.iter().map(txid).collect::<Vec<_>>());
    for other in [before + 2, height] {
        let block = node.json(&format!("/v1/blocks/at/{other}")).await;
        assert_eq!(block["transaction_count"], 1, "{other}");
    }
    assert_eq!(node.json("/v1/mempool").await["transactions"], 0);
    node.stop();
}
