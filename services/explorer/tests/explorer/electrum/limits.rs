//! Batches, malformed lines, and each limit at its value and one past it.

use std::time::Duration;

use serde_json::{Value, json};
use synod_explorer::ElectrumConfig;

use super::client::{Client, request, script_hash};
use super::serve;
use crate::support::{Chain, FakeNode, p2wpkh};

const LIMIT_ERROR: i32 = -101;

fn pings(count: usize) -> Value {
    let ping = |id| request(id, "server.ping", &json!([]));
    (0..count).map(ping).collect()
}

#[tokio::test]
async fn requests_past_a_limit_are_refused() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    chain.mine_many(4, &p2wpkh(2));
    let node = FakeNode::serve(chain).await;
    let config = ElectrumConfig {
        max_sessions: 2,
        max_subscriptions: 2,
        max_batch: 3,
        max_line_bytes: 500,
        max_batch_response_bytes: 1000,
        max_history: 3,
        ..ElectrumConfig::default()
    };
    let explorer = serve(&node.url(), config).await;
    let mut client = Client::connect(&explorer).await;
    let mut second = Client::connect(&explorer).await;
    second.call("server.ping", json!([])).await;
    let mut third = Client::connect(&explorer).await;
    assert_eq!(third.response().await["error"]["code"], LIMIT_ERROR);
    assert_eq!(third.read().await, None);

    let history = client.of_script("get_history", &p2wpkh(1)).await;
    assert_eq!(history.as_array().map(Vec::len), Some(3));
    let hash = |tag| json!([script_hash(&p2wpkh(tag))]);
    let subscribe = "blockchain.scripthash.subscribe";
    for method in [subscribe, "blockchain.scripthash.get_history"] {
        assert_eq!(client.error(method, hash(2)).await["code"], LIMIT_ERROR);
    }
    for tag in [1, 3, 3] {
        client.call(subscribe, hash(tag)).await;
    }
    assert_eq!(client.error(subscribe, hash(4)).await["code"], LIMIT_ERROR);
    client.of_script("unsubscribe", &p2wpkh(3)).await;
    client.call(subscribe, hash(4)).await;

    client.send(pings(3)).await;
    assert_eq!(client.response().await[2]["id"], 2);
    client.send(pings(4)).await;
    assert_eq!(client.response().await["error"]["code"], LIMIT_ERROR);
    let large = request(0, "blockchain.block.headers", &json!([0, 8]));
    client.send(json!([large, large])).await;
    let responses = client.response().await;
    assert_eq!(responses[0]["result"]["count"], 8);
    assert_eq!(responses[1]["error"]["code"], LIMIT_ERROR);

    let ping = pings(1).to_string();
    client.send(format!("{ping:500}")).await;
    assert_eq!(client.response().await[0]["id"], 0);
    client.send(format!("{ping:501}")).await;
    assert_eq!(client.response().await["error"]["code"], LIMIT_ERROR);
    assert_eq!(client.read().await, None);
    second.call("server.ping", json!([])).await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn each_request_fails_alone_but_a_line_that_is_not_json_ends_the_session() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = serve(&node.url(), ElectrumConfig::default()).await;
    let mut client = Client::connect(&explorer).await;
    let (ping, notification) = (&pings(1)[0], json!({ "method": "server.ping" }));
    let batch = json!([1, notification, { "id": "a" }, ping]);
    let lines = format!("\n{notification}\n[]\n{batch}\r\nPOST / HTTP/1.1\n{ping}");
    client.send(lines).await;
    assert_eq!(client.response().await["error"]["code"], -32600);
    let responses = client.response().await;
    let responses = responses.as_array().expect("a batch").iter();
    let outcomes = responses.map(|it| json!([it["id"], it["error"]["code"]]));
    let expected = json!([[null, -32600], ["a", -32600], [0, null]]);
    assert_eq!(outcomes.collect::<Value>(), expected);
    assert_eq!(client.response().await["error"]["code"], -32700);
    assert_eq!(client.read().await, None);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_idle_session_is_closed() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let config = ElectrumConfig {
        idle_timeout: Duration::from_millis(20),
        ..ElectrumConfig::default()
    };
    let explorer = serve(&node.url(), config).await;
    assert_eq!(Client::connect(&explorer).await.read().await, None);
    explorer.stop().await.expect("a clean stop");
}
