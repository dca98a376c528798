//! The long polls.

use serde_json::json;

use super::*;

async fn watch(explorer: &Running, last: &Value, more: &str) -> Value {
    let after = last["position"].as_str().expect("a position");
    read(explorer, &format!("/watch?after={after}{more}")).await
}

#[tokio::test]
async fn a_watcher_gets_each_change_once_and_learns_of_reorganizations() {
    let mut ledger = Ledger::new();
    let (node, explorer) = ledger.serve().await;
    let start = read(&explorer, "/watch").await;
    let idle = watch(&explorer, &start, "&wait_ms=1").await;
    assert_eq!((&idle["changes"], &idle), (&json!([]), &start));

    let unwatched = [
        ledger.put(OWNER, "b", "1"),
        ledger.put(OUTSIDER, "a1", "forged"),
    ];
    let put = ledger.write(OWNER, &batch(&[], &[("a2", Some("1")), ("a1", Some("1"))]));
    let delete = ledger.write(OWNER, &batch(&[], &[("a1", None)]));
    let (seen, ()) = tokio::join!(watch(&explorer, &start, "&prefix=a"), async {
        for block in [&unwatched.each_ref()[..], &[&put, &delete]] {
            ledger.mine(block);
            ledger.publish(&node, &explorer).await;
        }
    });
    assert_eq!(summary(&seen["changes"]), ["a1=1", "a2=1", "-a1"]);
    assert!(seen["reverted_to"].is_null());

    // Two reorganizations, the second one deeper, before the watcher is back.
    let replacement = ledger.put(OWNER, "a1", "2");
    for fork in [4, 3] {
        ledger.chain = ledger.chain.fork_at(fork);
        ledger.mine(&[&replacement]);
        ledger.chain.mine_many(10 - 2 * fork, &p2wpkh(8));
        ledger.publish(&node, &explorer).await;
    }
    let seen = watch(&explorer, &seen, "&prefix=a").await;
    assert_eq!(seen["reverted_to"], 3);
    assert_eq!(summary(&seen["changes"]), ["a1=2"]);
    let idle = watch(&explorer, &seen, "&wait_ms=0").await;
    assert_eq!(
        [&idle["changes"], &idle["reverted_to"]],
        [&json!([]), &Value::Null]
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_watch_splits_a_block_but_never_a_batch() {
    let mut ledger = Ledger::new();
    let keys: Vec<String> = (0..600).map(|it| it.to_string()).collect();
    let changes: Vec<_> = keys.iter().map(|key| (key.as_str(), Some(""))).collect();
    let writes = [600, 500, 1].map(|count| ledger.write(OWNER, &batch(&[], &changes[..count])));
    ledger.mine(&writes.each_ref());
    let (_node, explorer) = ledger.serve().await;
    let mut last = json!({ "position": "0" });
    for expected in [600, 501, 0] {
        last = watch(&explorer, &last, "&wait_ms=0").await;
        assert_eq!(summary(&last["changes"]).len(), expected);
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_wait_for_a_write_ends_with_its_block_or_its_removal() {
    let mut ledger = Ledger::new();
    let (node, explorer) = ledger.serve().await;
    let [mined, dropped] = ["1", "2"].map(|value| ledger.put(OWNER, "a", value));
    let path = |write: &Transaction| format!("/v1/writes/{}?wait=confirmed", write.txid());
    let (of_mined, of_dropped) = (path(&mined), path(&dropped));
    let (written, refused, ()) = tokio::join!(
        explorer.json(&of_mined),
        problem(&explorer, &of_dropped),
        async {
            broadcast(&explorer, &mined).await;
            broadcast(&explorer, &dropped).await;
            let timed_out = explorer.json(&format!("{of_mined}&wait_ms=50")).await;
            assert_eq!(timed_out["state"], "pending");
            node.remove_from_mempool(dropped.txid());
            ledger.mine(&[&mined]);
            ledger.publish(&node, &explorer).await;
        }
    );
    let expected = json!({
        "version": mined.txid().to_string(), "store": STORE, "writer": address(OWNER),
        "outcome": "applied", "state": "confirmed", "height": 4,
    });
    assert_eq!(
        (written, refused.as_str()),
        (expected, "404 write-not-found")
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_watch_continues_from_the_position_of_a_list() {
    let mut ledger = Ledger::new();
    let [listed, later] = ["a", "b"].map(|key| ledger.put(OWNER, key, "1"));
    ledger.mine(&[&listed]);
    let (node, explorer) = ledger.serve().await;
    let page = read(&explorer, "/records").await;
    assert_eq!(summary(&page["items"]), ["a=1"]);
    ledger.mine(&[&later]);
    ledger.publish(&node, &explorer).await;
    assert_eq!(
        summary(&watch(&explorer, &page, "").await["changes"]),
        ["b=1"]
    );
    explorer.stop().await.expect("a clean stop");
}
