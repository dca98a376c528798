//! The Esplora listener has the routes that wallets request beside the Esplora API.

use serde_json::Value;

use crate::support::{Chain, FakeNode, start};

#[tokio::test]
async fn the_esplora_listener_reports_the_chain_id() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let url = format!("{}/v1/backend-info", explorer.root_url);
    let response = explorer.client.get(url).send().await.expect("a response");
    assert_eq!(response.status(), 200);
    let info: Value = response.json().await.expect("json");
    assert_eq!(info["chain_id"].as_str().map(str::len), Some(64));
    assert_eq!(info, explorer.json("/api/v1/backend-info").await);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_esplora_listener_has_every_extension_that_wallets_use() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let url = format!("{}/openapi.json", explorer.root_url);
    let response = explorer.client.get(url).send().await.expect("a response");
    let document: Value = response.json().await.expect("json");
    for path in [
        "/changes",
        "/scripthashes/sync",
        "/stake",
        "/state",
        "/taproot-coins",
        "/v1/backend-info",
        "/v1/fees/precise",
        "/v1/rewards/{owner}",
        "/v1/rewards/{owner}/outputs",
        "/v1/stores",
        "/v1/stores/{store}",
        "/v1/stores/{store}/history",
        "/v1/stores/{store}/record",
        "/v1/stores/{store}/records",
        "/v1/stores/{store}/watch",
        "/v1/validators",
        "/v1/validators/{validator}",
        "/v1/writes/{txid}",
    ] {
        assert!(document["paths"][path].is_object(), "{path}");
    }
    explorer.stop().await.expect("a clean stop");
}
