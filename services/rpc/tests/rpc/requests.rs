//! What calls cost the node, counted in requests.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::support::{NOBODY, Rpc, hex, spend, txid};

/// The routes that the service polls by itself.
const POLLED: [&str; 4] = [
    "/health/ready",
    "/metrics",
    "/v1/chain/parameters",
    "/v1/events",
];

async fn requests_by_route(rpc: &Rpc) -> BTreeMap<String, u64> {
    let response = rpc.http.get(format!("{}/metrics", rpc.node_service.url));
    let text = response.send().await.expect("metrics").text().await;
    let mut counts = BTreeMap::new();
    for line in text.expect("text").lines() {
        if line.contains("http_requests_total{") {
            let (_, rest) = line.split_once("route=\"").expect("a route");
            let (route, _) = rest.split_once('"').expect("its end");
            let count: u64 = line
                .rsplit(' ')
                .next()
                .and_then(|it| it.parse().ok())
                .expect("a count");
            *counts.entry(route.to_owned()).or_default() += count;
        }
    }
    counts.retain(|route, _| !POLLED.iter().any(|it| route.starts_with(it)));
    counts
}

/// Returns the result of a call, and the route of each request that it has made.
async fn traced(rpc: &Rpc, method: &str, params: Value) -> (Value, Vec<String>) {
    let before = requests_by_route(rpc).await;
    let result = rpc.call(method, params).await;
    let after = requests_by_route(rpc).await.into_iter();
    let made = after.flat_map(|(route, count)| {
        let count = count - before.get(&route).unwrap_or(&0);
        std::iter::repeat_n(route, count as usize)
    });
    (result, made.collect())
}

#[tokio::test]
async fn a_lookup_or_a_payment_is_one_request_that_reads_no_block() {
    let rpc = Rpc::start().await;
    let payment = spend(&rpc.coinbases(1).await[0], 1000);
    let (_, routes) = traced(&rpc, "sendrawtransaction", json!([hex(&payment)])).await;
    assert_eq!(routes, ["/v1/transactions"]);
    let (block, txid) = (rpc.mine().await, txid(&payment));
    let context = "/v1/transactions/{txid}/context";
    for (method, params, route) in [
        ("getblockcount", json!([]), "/v1/chain"),
        ("getblockchaininfo", json!([]), "/v1/node"),
        ("getindexinfo", json!([]), "/v1/node"),
        ("getdeploymentinfo", json!([]), "/v1/node"),
        ("getblockheader", json!([block]), "/v1/blocks/{hash}/header"),
        ("gettxout", json!([txid, 0]), "/v1/outputs/{txid}/{vout}"),
        ("getrawtransaction", json!([txid, 1]), context),
        ("getrawtransaction", json!([txid, 2]), context),
        ("getrawtransaction", json!([txid, 2, block]), context),
    ] {
        assert_eq!(traced(&rpc, method, params).await.1, [route], "{method}");
    }
}

#[tokio::test]
async fn running_totals_go_back_by_pages_and_only_once() {
    let rpc = Rpc::start().await;
    let payment = spend(&rpc.coinbases(1).await[0], 1000);
    rpc.send(&payment).await;
    let blocks = rpc.call("generatetoaddress", json!([200, NOBODY])).await;
    let (stats, routes) = traced(&rpc, "getchaintxstats", json!([])).await;
    assert_eq!(
        (&stats["txcount"], &stats["window_tx_count"]),
        (&json!(303), &json!(301))
    );
    assert!(routes.len() <= 8, "{routes:?}");
    let (last, routes) = traced(&rpc, "getblockfilter", json!([blocks[199]])).await;
    assert!(routes.len() <= 12, "{routes:?}");
    let next = rpc.mine().await;
    let (_, routes) = traced(&rpc, "getblockfilter", json!([next])).await;
    assert_eq!(routes.len(), 2, "{routes:?}");

    // A second service that is asked for each block in order needs no way back.
    let other = Rpc::start_with(|config| config.node = rpc.node.clone()).await;
    let mut filter = Value::Null;
    for header in rpc.node.headers(0, 302).await.expect("headers").items {
        filter = other.call("getblockfilter", json!([header.hash])).await;
    }
    assert_eq!(filter, last);
}

/// Large blocks, transactions and mempools take another path than small ones.
#[tokio::test]
async fn large_results_are_complete() {
    let rpc = Rpc::start().await;
    let coinbases = rpc.coinbases(40).await;
    let mut payments: Vec<_> = coinbases.iter().map(|it| spend(it, 100_000)).collect();
    let mut output = payments[0].output[0].clone();
    output.value /= 400;
    payments[0].output = vec![output; 400];
    for payment in &payments {
        rpc.send(payment).await;
    }
    let mempool = rpc.call("getrawmempool", json!([true])).await;
    assert_eq!(mempool.as_object().map(serde_json::Map::len), Some(40));
    let template = rpc
        .call("getblocktemplate", json!([{"rules": ["segwit"]}]))
        .await;
    assert_eq!(template["transactions"].as_array().map(Vec::len), Some(40));
    let (hash, large) = (rpc.mine().await, txid(&payments[0]));
    let found = rpc.call("getrawtransaction", json!([large, 2])).await;
    assert_eq!(
        (&found["vout"][399]["n"], &found["fee"]),
        (&json!(399), &json!(0.001))
    );
    let summary = rpc.call("getblock", json!([hash, 1])).await;
    let full = rpc.call("getblock", json!([hash, 3])).await;
    assert_eq!(full["tx"].as_array().map(Vec::len), Some(41));
    let block = rpc.block(&hash).await;
    for shown in [summary, full] {
        assert_eq!(shown["size"], block.total_size());
        assert_eq!(shown["weight"], block.weight().to_wu());
        let stripped: usize = block
            .txdata
            .iter()
            .map(bitcoin::Transaction::base_size)
            .sum();
        assert_eq!(shown["strippedsize"], 81 + stripped);
    }
    let proof = rpc.call("gettxoutproof", json!([[large]])).await;
    assert_eq!(
        rpc.call("verifytxoutproof", json!([proof])).await,
        json!([large])
    );
}
