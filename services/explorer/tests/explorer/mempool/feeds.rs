//! News of many transactions and of the whole mempool over the websocket.

use serde_json::json;

use super::websocket::{Socket, network};
use crate::support::{p2wpkh, pay};

#[tokio::test]
async fn a_client_hears_of_all_that_enters_and_leaves_the_mempool() {
    let (node, explorer) = network().await;
    let [first, second] =
        [2_000, 1_000].map(|sat| pay(&[node.chain().coin(1)], &[(p2wpkh(2), sat)]));
    let (mut ids, mut whole) = (Socket::open(&explorer).await, Socket::open(&explorer).await);
    ids.send(&json!({ "track-mempool-txids": true })).await;
    whole.send(&json!({ "track-mempool": true })).await;
    ids.ping().await;
    whole.ping().await;
    node.add_to_mempool(&first);
    assert_eq!(
        ids.receive("mempool-txids").await,
        json!({ "sequence": 1, "added": [first.txid()], "removed": [], "mined": [], "replaced": [] })
    );
    let news = whole.receive("mempool-transactions").await;
    assert_eq!(news["added"][0]["vout"][0]["value"], 2_000);
    node.add_to_mempool(&second);
    let news = ids.receive("mempool-txids").await;
    let replaced = json!([{ "replaced": first.txid(), "by": second.txid() }]);
    assert_eq!(news["replaced"], replaced);
    assert_eq!(news["removed"], json!([first.txid()]));
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![second.clone()]);
    });
    let mined = [node.chain().coinbase(6).txid(), second.txid()];
    assert_eq!(
        ids.receive("mempool-txids").await,
        json!({ "sequence": 3, "added": [], "removed": [], "mined": mined, "replaced": [] })
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_client_follows_up_to_a_hundred_transactions() {
    let (node, explorer) = network().await;
    let [first, second] =
        [2_000, 1_000].map(|sat| pay(&[node.chain().coin(1)], &[(p2wpkh(2), sat)]));
    let [old, new] = [&first, &second].map(|it| it.txid().to_string());
    let sent = explorer.post("/api/tx", synod_primitives::hex::encode(first.raw()));
    assert_eq!(sent.await.0, 200);
    let mut socket = Socket::open(&explorer).await;
    let mut txids: Vec<String> = (0..99).map(|it| format!("{it:064}")).collect();
    txids.extend([old.clone(), new.clone()]);
    socket.send(&json!({ "track-txs": txids })).await;
    let refusal = socket.receive("track-txs-error").await;
    assert_eq!(refusal, "at most 100 transactions can be tracked");
    socket.send(&json!({ "track-txs": txids[1..] })).await;
    let states = socket.receive("tracked-txs").await;
    assert_eq!(states[&old]["position"]["block"], 0);
    assert_eq!(states[&new], json!({ "confirmed": false }));
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![second.clone()]);
    });
    assert_eq!(
        socket.receive("tracked-txs").await,
        json!({ old: { "confirmed": false, "replacedBy": &new }, &new: { "confirmed": true } })
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_client_gets_the_newest_point_of_the_chart() {
    let (node, explorer) = network().await;
    let has_point = async || explorer.text("/api/v1/statistics/2h").await != "[]";
    explorer.wait_until("a point", |_| has_point()).await;
    let mut socket = Socket::open(&explorer).await;
    let want = json!({ "action": "want", "data": ["live-2h-chart", "stats"] });
    socket.send(&want).await;
    assert_eq!(socket.receive("live-2h-chart").await["count"], 0);
    node.add_to_mempool(&pay(&[node.chain().coin(1)], &[(p2wpkh(2), 1_000)]));
    assert!(socket.receive("vBytesPerSecond").await.is_u64());
    explorer.stop().await.expect("a clean stop");
}
