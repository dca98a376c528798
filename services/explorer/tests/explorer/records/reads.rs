//! The confirmed state.

use serde_json::json;

use super::*;

#[tokio::test]
async fn writes_take_effect_in_chain_order_however_blocks_are_batched() {
    let mut ledger = Ledger::new();
    let (node, live) = ledger.serve().await;
    let first = ledger.put(WRITER, "a", "1");
    let swap = |value| {
        batch(
            &[("a", Some(&first)), ("b", None)],
            &[("a", Some(value)), (value, Some("x"))],
        )
    };
    let mut elsewhere = batch(&[], &[("a", None)]);
    if let Payload::Batch { store, .. } = &mut elsewhere {
        "nowhere".clone_into(store);
    }
    let one_block = [
        (ledger.put(OUTSIDER, "a", "forged"), "unauthorized"),
        (ledger.write(OWNER, &swap("won")), "applied"),
        (ledger.write(WRITER, &swap("lost")), "conflict"),
        (
            ledger.write(WRITER, &set_writers(&[OUTSIDER])),
            "unauthorized",
        ),
        (ledger.write(OUTSIDER, &create(STORE, &[])), "store_exists"),
        (ledger.write(OWNER, &elsewhere), "no_store"),
        (ledger.write(OWNER, &set_writers(&[])), "applied"),
        (ledger.put(WRITER, "a", "removed"), "unauthorized"),
    ];
    let writes = one_block.each_ref().map(|(write, _)| write);
    let late = ledger.put(WRITER, "a", "still removed");
    for block in [&[&first][..], &writes, &[&late]] {
        ledger.mine(block);
        ledger.publish(&node, &live).await;
    }
    for explorer in [live, start(&node).await] {
        let expected = one_block
            .each_ref()
            .map(|(_, outcome)| format!("{outcome} confirmed"));
        assert_eq!(outcomes(&explorer, &writes).await, expected);
        assert_eq!(list(&explorer, "/records?").await, ["a=won", "won=x"]);
        assert_eq!(list(&explorer, "/history?key=a").await, ["a=won", "a=1"]);
        let record = json!({
            "store": STORE, "key": "a", "value": "won", "version": writes[1].txid().to_string(),
            "writer": address(OWNER), "state": "confirmed", "height": 5,
            "time": ledger.chain.blocks[5].header().time,
        });
        assert_eq!(read(&explorer, "/record?key=a").await, record);
        let store = json!({
            "name": STORE, "owner": address(OWNER), "writers": [],
            "version": writes[6].txid().to_string(), "state": "confirmed",
        });
        assert_eq!(explorer.json("/v1/stores").await["items"], json!([store]));
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn keys_are_bytes_and_requests_have_limits() {
    let mut ledger = Ledger::new();
    let keys = [
        "é",
        "a_",
        "a\0b",
        "a\0",
        "a%",
        "a",
        "B",
        "a\u{10ffff}",
        "b",
        "gone",
    ];
    let put = ledger.write(OWNER, &batch(&[], &keys.map(|key| (key, Some("\0")))));
    let delete = ledger.write(OWNER, &batch(&[], &[("gone", None), ("b", Some(""))]));
    let (longest, large) = ("k".repeat(256), "v".repeat(65_536));
    let values: Vec<_> = (0..17)
        .map(|_| ledger.put(OWNER, &longest, &large))
        .collect();
    ledger.mine(&[&put, &delete]);
    ledger.mine(&Vec::from_iter(&values));
    let (_node, explorer) = ledger.serve().await;

    let sorted = ["a", "a\0", "a\0b", "a%", "a_", "a\u{10ffff}"].map(|key| format!("{key}=\0"));
    assert_eq!(list(&explorer, "/records?prefix=a").await, sorted);
    assert_eq!(list(&explorer, "/records?prefix=a%00").await, sorted[1..3]);
    assert_eq!(list(&explorer, "/records?prefix=a%25").await, sorted[3..4]);
    assert_eq!(list(&explorer, "/records?prefix=b").await, ["b="]);
    assert_eq!(list(&explorer, "/records?prefix=g").await, [""; 0]);
    assert_eq!(
        list(&explorer, "/history?key=gone").await,
        ["-gone", "gone=\0"]
    );
    assert_eq!(
        read(&explorer, &format!("/record?key={longest}")).await["value"],
        large
    );
    // Sixteen values exceed a megabyte.
    let page = read(&explorer, &format!("/history?key={longest}&limit=1000")).await;
    assert_eq!(page["items"].as_array().map(Vec::len), Some(16));
    assert_eq!(page["next_cursor"], values[1].txid().to_string());

    let (too_long, unknown) = (format!("record?key={longest}k"), "ab".repeat(32));
    for (route, expected) in [
        ("record?key=gone", "404 record-not-found"),
        ("record?key=", "400 bad-request"),
        (&too_long, "400 bad-request"),
        ("records?limit=0", "400 bad-request"),
        ("records?limit=1001", "400 bad-request"),
        ("records?cursor=zz", "400 bad-request"),
        (
            &format!("history?key=a&cursor={unknown}"),
            "410 cursor-gone",
        ),
        ("watch?after=0&wait_ms=25001", "400 bad-request"),
        ("watch?after=1", "400 bad-request"),
        (&format!("watch?after={unknown}"), "410 cursor-gone"),
        (
            "record?key=a&consistency=final",
            "409 engine-without-finality",
        ),
        (
            "record?key=a&consistency=linearizable",
            "409 linearizable-unsupported",
        ),
    ] {
        let path = format!("/v1/stores/{STORE}/{route}");
        assert_eq!(problem(&explorer, &path).await, expected, "{route}");
    }
    for path in [
        "/v1/stores/other/record?key=a",
        "/v1/stores/other/watch",
        "/v1/stores/%00",
    ] {
        assert_eq!(problem(&explorer, path).await, "404 store-not-found");
    }
    let payment = format!("/v1/writes/{}", ledger.funding.txid());
    assert_eq!(problem(&explorer, &payment).await, "404 write-not-found");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_reorganization_undoes_writes_and_decides_them_again() {
    let mut ledger = Ledger::new();
    let base = ledger.write(
        OWNER,
        &batch(&[], &[("changed", Some("0")), ("deleted", Some("0"))]),
    );
    let claims = [OWNER, WRITER].map(|it| {
        ledger.write(
            it,
            &batch(&[("new", None)], &[("new", Some(&it.to_string()))]),
        )
    });
    let undone = [
        ledger.write(
            OWNER,
            &batch(
                &[],
                &[
                    ("changed", Some("1")),
                    ("deleted", None),
                    ("added", Some("1")),
                ],
            ),
        ),
        ledger.put(OWNER, "changed", "2"),
        ledger.write(OWNER, &set_writers(&[OUTSIDER])),
        ledger.write(OUTSIDER, &create("other", &[])),
    ];
    ledger.mine(&[&base]);
    ledger.mine(&[&claims[0], &claims[1], &undone[0]]);
    ledger.mine(&[&undone[1], &undone[2], &undone[3]]);
    let (node, explorer) = ledger.serve().await;
    assert_eq!(
        list(&explorer, "/records?").await,
        ["added=1", "changed=2", "new=1"]
    );

    ledger.chain = ledger.chain.fork_at(4);
    for block in [&[&claims[1]][..], &[&claims[0]], &[]] {
        ledger.mine(block);
    }
    ledger.publish(&node, &explorer).await;
    assert_eq!(
        list(&explorer, "/records?").await,
        ["changed=0", "deleted=0", "new=2"]
    );
    assert_eq!(list(&explorer, "/history?key=changed").await, ["changed=0"]);
    let decided = outcomes(&explorer, &claims.each_ref()).await;
    assert_eq!(decided, ["conflict confirmed", "applied confirmed"]);
    assert_eq!(
        read(&explorer, "").await["writers"],
        json!([address(WRITER)])
    );
    assert_eq!(
        problem(&explorer, "/v1/stores/other").await,
        "404 store-not-found"
    );
    explorer.stop().await.expect("a clean stop");
}
