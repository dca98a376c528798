//! What visitors may change: names, webhooks; and the forms for developers.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use serde_json::{Value, json};
use synod_explorer::ExplorerConfig;
use synod_primitives::hex;
use tokio::net::TcpListener;
use tokio::time::timeout;

use super::{page, words};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start, start_with};

/// An extended public key.
pub(super) const KEY: &str = "tpubDC8msFGeGuwnKG9Upg7DM2b4DaRqg3CUZa5g8v2SRQ6K4NSkxUgd7HsL2XVWbVm39yBA4LAxysQAm397zwQSQoQgewGiYZqrA9DsP4zbQ1M";
const SOMEBODY: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

async fn send(explorer: &Running, path: &str, fields: &[(&str, &str)]) -> (u16, String, String) {
    let body = url::form_urlencoded::Serializer::new(String::new())
        .extend_pairs(fields)
        .finish();
    let request = explorer.client.post(format!("{}{path}", explorer.url));
    let response = request.body(body).send().await.expect("an answer");
    let place = response.headers().get("location");
    let place = place.map_or("", |it| it.to_str().expect("text")).to_owned();
    let status = response.status().as_u16();
    (status, place, words(&response.text().await.expect("html")))
}

#[tokio::test]
async fn a_name_that_a_visitor_gives_stands_beside_the_address_and_is_found() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_with(ExplorerConfig::new(node.url(), data.path())).await;
    explorer.wait_ready().await;
    let back = format!("/address/{SOMEBODY}");
    let fields = [("ref", SOMEBODY), ("name", "Tea shop"), ("back", &back)];
    let (status, place, _) = send(&explorer, "/names", &fields).await;
    assert_eq!((status, &*place), (303, &*back));
    assert!(page(&explorer, &back).await.1.contains("Tea shop"));
    let found = page(&explorer, "/search?q=tea+sh").await.1;
    assert!(found.contains(SOMEBODY), "found by its name");
    let table = explorer.text("/names.csv").await;
    assert!(table.contains("\nTea shop,addr,"), "{table}");
    let label = explorer.text("/names.jsonl").await;
    assert_eq!(
        label,
        format!("{{\"type\":\"addr\",\"ref\":\"{SOMEBODY}\",\"label\":\"Tea shop\"}}\n")
    );
    let (status, _, text) = send(&explorer, "/names", &[("labels", "x")]).await;
    assert!(status == 422 && text.contains("line 1"), "{text}");
    explorer.stop().await.expect("a clean stop");

    // It is there after a restart, and nobody may change it where visitors come from elsewhere.
    let mut config = ExplorerConfig::new(node.url(), data.path());
    config.access.allowed_hosts = vec!["explorer.example".to_owned()];
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    assert_eq!(explorer.json("/v1/names").await[0]["label"], "Tea shop");
    let (status, _, text) = send(&explorer, "/names", &fields).await;
    assert!(
        status == 422 && text.contains("read-only for visitors"),
        "{text}"
    );
    let (_, html) = page(&explorer, "/developer").await;
    assert!(!html.contains("name=\"url\"") && !html.contains("/developer/mine"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_transaction_is_read_tested_and_sent_from_the_page() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 4_999_990_000)]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let raw = hex::encode(payment.raw());
    let path = "/developer/transaction";
    let (status, _, text) = send(&explorer, path, &[("raw", &raw), ("action", "decode")]).await;
    assert!(status == 200 && text.contains("Fee 10 000 sat"), "{text}");
    let (status, _, text) = send(&explorer, path, &[("raw", &raw), ("action", "test")]).await;
    assert!(status == 200 && text.contains("would accept"), "{text}");
    let (status, _, text) = send(&explorer, path, &[("raw", "zz"), ("action", "send")]).await;
    assert!(
        status == 422 && text.contains("neither a whole transaction"),
        "{text}"
    );
    assert_eq!(
        explorer.json("/api/mempool").await["count"],
        0,
        "nothing was sent"
    );
    let (status, place, _) = send(&explorer, path, &[("raw", &raw), ("action", "send")]).await;
    assert_eq!((status, place), (303, format!("/tx/{}", payment.txid())));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_addresses_of_a_wallet_are_found_by_its_key() {
    // The first receiving address of this key by BIP84.
    let key = KEY;
    let address = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
    let script = synod_script::Address::parse(address, synod_script::Network::Regtest);
    let mut chain = Chain::genesis();
    chain.mine(script.expect("an address").script_pubkey(), Vec::new());
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let led = explorer.get(&format!("/search?q={key}")).await;
    assert_eq!(led.headers()["location"], format!("/wallet?q={key}"));
    let (status, html) = page(&explorer, &format!("/wallet?q={key}")).await;
    let text = words(&html);
    assert!(
        status == 200 && html.contains(address) && text.contains("Used addresses 1"),
        "{text}"
    );
    let descriptor = format!("/wallet.csv?q=wpkh({key}/0/*)");
    let table = explorer.text(&descriptor).await;
    assert!(
        table.contains(&format!(",0,{address},,1,50.00000000")),
        "{table}"
    );
    let (status, html) = page(&explorer, "/wallet?q=wpkh(").await;
    assert!(status == 404 && html.contains("</html>"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_message_that_failed_is_sent_again_although_other_webhooks_come_and_go() {
    let (sender, mut posted) = tokio::sync::mpsc::unbounded_channel();
    let refuse = move |axum::Json(body): axum::Json<Value>| async move {
        let _ = sender.send(body);
        StatusCode::SERVICE_UNAVAILABLE
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}/", listener.local_addr().expect("an address"));
    let router = Router::new().route("/", post(refuse));
    tokio::spawn(async move { axum::serve(listener, router).await });
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let webhooks = format!("{}/v1/webhooks", explorer.url);
    let add = async |url: String| {
        let request = explorer
            .operator()
            .post(&webhooks)
            .json(&json!({ "url": url }));
        assert_eq!(request.send().await.expect("an answer").status(), 201);
    };
    add(url.clone()).await;
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    let next = Duration::from_secs(60);
    let first = timeout(next, posted.recv()).await.expect("a message");
    add(format!("{url}other")).await;
    let removed = explorer
        .operator()
        .delete(format!("{webhooks}/2"))
        .send()
        .await;
    assert_eq!(removed.expect("an answer").status(), 204);
    while posted.try_recv().is_ok() {}
    assert_eq!(timeout(next, posted.recv()).await, Ok(first));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn webhooks_are_told_of_blocks_and_payments() {
    let heard: Arc<Mutex<Vec<(String, Value)>>> = Arc::default();
    let notes = heard.clone();
    let note = move |headers: HeaderMap, axum::Json(body): axum::Json<Value>| async move {
        let secret = headers
            .get("x-synod-secret")
            .map(|it| it.to_str().expect("text").to_owned());
        notes
            .lock()
            .expect("no panic")
            .push((secret.unwrap_or_default(), body));
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}/", listener.local_addr().expect("an address"));
    tokio::spawn(async move { axum::serve(listener, Router::new().route("/", post(note))).await });
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    let receiver = synod_script::Address::from_script(p2wpkh(2).as_bytes()).expect("an address");
    let receiver = receiver.format(synod_script::Network::Regtest);
    for body in [
        json!({ "url": url, "secret": "s3" }),
        json!({ "url": url, "address": receiver }),
    ] {
        let request = explorer
            .operator()
            .post(format!("{}/v1/webhooks", explorer.url))
            .json(&body);
        assert_eq!(request.send().await.expect("an answer").status(), 201);
    }
    let bad = explorer
        .operator()
        .post(format!("{}/v1/webhooks", explorer.url));
    let bad = bad
        .json(&json!({ "url": "ftp://x" }))
        .send()
        .await
        .expect("an answer");
    assert_eq!(bad.status(), 422);
    assert_eq!(
        explorer.json("/v1/webhooks").await.as_array().map(Vec::len),
        Some(2)
    );
    let table = explorer.text("/webhooks.csv").await;
    let columns: Vec<_> = table.lines().map(|it| it.split(',').count()).collect();
    assert_eq!(columns, [4; 3], "no secrets: {table}");
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
    let told = |secret: &'static str, field: &'static str| {
        let heard = heard.clone();
        explorer.wait_until(field, move |_| {
            let heard = heard.clone();
            async move {
                let heard = heard.lock().expect("no panic");
                heard
                    .iter()
                    .any(|(from, body)| from == secret && body.get(field).is_some())
            }
        })
    };
    node.add_to_mempool(&payment);
    told("", "address-transactions").await;
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![payment.clone()]);
    });
    told("s3", "block").await;
    told("", "block-transactions").await;
    let removed = explorer
        .operator()
        .delete(format!("{}/v1/webhooks/1", explorer.url))
        .send()
        .await;
    assert_eq!(removed.expect("an answer").status(), 204);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_unsigned_psbt_has_a_fee_but_no_fee_rate() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 4_999_990_000)]);
    let explorer = start(&FakeNode::serve(chain).await).await;
    let decoded = bitcoin::consensus::deserialize(payment.raw());
    let mut unsigned: bitcoin::Transaction = decoded.expect("a transaction");
    unsigned.input[0].witness.clear();
    let psbt = bitcoin::Psbt::from_unsigned_tx(unsigned).expect("unsigned");
    for (raw, has_rate) in [
        (psbt.to_string(), false),
        (hex::encode(payment.raw()), true),
    ] {
        let fields = [("raw", raw.as_str()), ("action", "decode")];
        let (_, _, text) = send(&explorer, "/developer/transaction", &fields).await;
        assert!(text.contains("Fee 10 000 sat"), "{text}");
        assert_eq!(text.contains("sat/vB"), has_rate, "{text}");
    }
    explorer.stop().await.expect("a clean stop");
}
