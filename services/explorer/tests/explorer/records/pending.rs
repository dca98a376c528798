//! The mempool's writes.

use super::*;

#[tokio::test]
async fn a_read_after_a_broadcast_sees_the_write_over_the_confirmed_state() {
    let mut ledger = Ledger::new();
    let base = ledger.write(
        OWNER,
        &batch(&[], &["a", "b", "c", "e"].map(|it| (it, Some("0")))),
    );
    ledger.mine(&[&base]);
    let (node, explorer) = ledger.serve().await;
    let swap = |value| {
        batch(
            &[("c", Some(&base))],
            &[
                ("a", None),
                ("b", None),
                ("c", Some(value)),
                ("d", Some(value)),
            ],
        )
    };
    let writes = [
        ledger.put(OUTSIDER, "c", "too early"),
        ledger.write(WRITER, &swap("1")),
        ledger.write(OWNER, &swap("lost")),
        ledger.write(OWNER, &set_writers(&[OUTSIDER])),
        ledger.put(WRITER, "c", "removed"),
        ledger.write(OUTSIDER, &batch(&[("a", None)], &[("c", Some("2"))])),
    ];
    for (write, value) in writes.iter().zip(["0", "1", "1", "1", "1", "2"]) {
        broadcast(&explorer, write).await;
        assert_eq!(read(&explorer, "/record?key=c").await["value"], value);
    }
    let expected = [
        "unauthorized",
        "applied",
        "conflict",
        "applied",
        "unauthorized",
        "applied",
    ];
    let found = outcomes(&explorer, &writes.each_ref()).await;
    assert_eq!(found, expected.map(|it| format!("{it} pending")));
    assert_eq!(list(&explorer, "/records?").await, ["c=2", "d=1", "e=0"]);
    assert_eq!(
        list(&explorer, "/history?key=c").await,
        ["c=2", "c=1", "c=0"]
    );
    assert_eq!(read(&explorer, "/record?key=c").await["state"], "pending");
    let confirmed = list(&explorer, "/records?consistency=confirmed").await;
    assert_eq!(confirmed, ["a=0", "b=0", "c=0", "e=0"]);
    let proof = format!("/v1/stores/{STORE}/record?key=c&proof=true");
    assert_eq!(problem(&explorer, &proof).await, "409 record-pending");

    // Without the first swap the second one succeeds.
    node.remove_from_mempool(writes[1].txid());
    wait_for_mempool(&explorer, 5).await;
    assert_eq!(list(&explorer, "/records?").await, ["c=2", "d=lost", "e=0"]);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_first_pending_creation_takes_a_name() {
    let mut ledger = Ledger::new();
    let (_node, explorer) = ledger.serve().await;
    let creations = [
        (WRITER, "shop"),
        (OUTSIDER, "shop"),
        (OUTSIDER, STORE),
        (OUTSIDER, "0"),
    ];
    let creations = creations.map(|(author, name)| ledger.write(author, &create(name, &[])));
    for creation in &creations {
        broadcast(&explorer, creation).await;
    }
    let expected = ["applied", "store_exists", "store_exists", "applied"];
    let found = outcomes(&explorer, &creations.each_ref()).await;
    assert_eq!(found, expected.map(|it| format!("{it} pending")));
    let mut cursor = String::new();
    for (name, owner, state) in [
        ("0", OUTSIDER, "pending"),
        (STORE, OWNER, "confirmed"),
        ("shop", WRITER, "pending"),
    ] {
        let page = explorer.json(&format!("/v1/stores?limit=1{cursor}")).await;
        let found = ["name", "owner", "state"].map(|it| &page["items"][0][it]);
        assert_eq!(found, [name, &address(owner), state]);
        assert_eq!(page["next_cursor"].is_null(), name == "shop");
        cursor = format!(
            "&cursor={}",
            page["next_cursor"].as_str().unwrap_or_default()
        );
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_write_that_returns_to_the_mempool_precedes_its_child() {
    let mut ledger = Ledger::new();
    let parent = ledger.put(OWNER, "a", "parent");
    let child = carrying(
        parent.outpoint(0),
        OWNER,
        &batch(&[], &[("a", Some("child"))]),
    );
    ledger.mine(&[&parent]);
    let (node, explorer) = ledger.serve().await;
    broadcast(&explorer, &child).await;
    ledger.chain = ledger.chain.fork_at(3);
    ledger.chain.mine_many(2, &p2wpkh(8));
    node.insert(&parent);
    node.set_chain(ledger.chain.clone());
    explorer
        .wait_tip(&ledger.chain.tip().hash().to_string())
        .await;
    assert_eq!(
        list(&explorer, "/history?key=a").await,
        ["a=child", "a=parent"]
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn only_writers_use_up_the_limit_of_pending_operations() {
    let mut ledger = Ledger::new();
    let (_node, explorer) = ledger.serve().await;
    // With the write itself and its change, 1,000 operations.
    let full = |value: &str| batch(&[("absent", None); 998], &[("a", Some(value))]);
    broadcast(&explorer, &ledger.write(OUTSIDER, &full("forged"))).await;
    for number in 1..=21 {
        broadcast(&explorer, &ledger.write(WRITER, &full(&number.to_string()))).await;
    }
    assert_eq!(read(&explorer, "/record?key=a").await["value"], "20");
    let store = read(&explorer, "?pending=true").await;
    assert_eq!(store["pending"].as_array().map(Vec::len), Some(20));
    assert_eq!(store["has_more_pending"], true);
    for path in ["record?key=a", "records", "history?key=a"] {
        let response = explorer.get(&format!("/v1/stores/registry/{path}")).await;
        assert_eq!(response.headers()["x-truncated"], "true", "{path}");
    }
    for path in ["/store/registry", "/store/registry/record?key=a"] {
        let html = explorer.text(path).await;
        assert!(html.contains("too many pending writes"), "{path}");
    }
    broadcast(&explorer, &ledger.write(OWNER, &set_writers(&[]))).await;
    assert_eq!(read(&explorer, "").await["writers"], serde_json::json!([]));
    explorer.stop().await.expect("a clean stop");
}
