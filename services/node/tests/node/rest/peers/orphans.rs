//! Transactions whose parents a peer did not name.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use axum::Json;
use axum::body::Body;
use axum::response::IntoResponse;
use axum::routing::{get, post};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use synod_api::HashHex;
use synod_api::p2p::{Announcement, TransactionRequests, TransactionsRequest};
use synod_gossip::wire;
use synod_gossip::wire::StreamMessage;
use synod_primitives::Transaction;
use synod_service_testing::serve;

use super::support::until;
use crate::rest::support::{OCTETS, SUBSIDY, TestNode, spend, with_mature_coin};

/// Three payments, each from the one before.
async fn family(node: &TestNode) -> Vec<Transaction> {
    let mut last = with_mature_coin(node).await;
    let fees = [1000, 2000, 3000].into_iter();
    let payments = fees.map(|fee| {
        let payment = spend(&[last], &[SUBSIDY - fee]);
        last = payment.outpoint(0);
        payment
    });
    payments.collect()
}

fn txid(transaction: &Transaction) -> HashHex {
    HashHex::from_internal(transaction.txid().to_bytes())
}

fn wtxid(transaction: &Transaction) -> HashHex {
    HashHex::from_internal(transaction.wtxid().to_bytes())
}

async fn has_all(node: &TestNode, family: &[Transaction]) -> bool {
    for transaction in family {
        if !node.has_transaction(txid(transaction)).await {
            return false;
        }
    }
    true
}

/// The greeting of a peer that stands where whoever greets it stands.
async fn level(Json(mut greeting): Json<Value>) -> Json<Value> {
    greeting["node_id"] = "cd".repeat(16).into();
    greeting["session"] = "ef".repeat(16).into();
    greeting["listen_url"] = Value::Null;
    Json(greeting)
}

/// A stream that says this and stays open.
fn open_stream(news: Vec<u8>) -> impl IntoResponse {
    let said = stream::once(async { Ok::<_, Infallible>(Bytes::from(news)) });
    let body = Body::from_stream(said.chain(stream::pending()));
    ([("content-type", OCTETS)], body)
}

#[tokio::test(flavor = "multi_thread")]
async fn parents_of_an_orphan_are_requested_from_the_peer_that_posted_it() {
    let node = TestNode::start().await;
    let family = family(&node).await;
    let session = node.session().await;
    let news = json!({ "transactions": [wtxid(&family[2])] });
    node.post_json(&session, "announce", &news).await;
    let post = async |transaction: &Transaction| {
        let mut body = Vec::new();
        wire::write_frame(&mut body, transaction.raw());
        let (status, wanted) = node.post_octets(&session, "push/transactions", body).await;
        assert_eq!(status, 200, "{wanted}");
        wanted["parents"].clone()
    };
    // Each generation is asked for by the one after it.
    assert_eq!(post(&family[2]).await, json!([txid(&family[1])]));
    assert_eq!(post(&family[1]).await, json!([txid(&family[0])]));
    assert_eq!(post(&family[0]).await, json!(null));
    assert!(has_all(&node, &family).await);
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn parents_of_an_orphan_are_requested_from_the_peer_that_streamed_it() {
    let node = TestNode::start().await;
    let family = family(&node).await;
    let news = [
        StreamMessage::Heartbeat.encode(),
        StreamMessage::Transactions(vec![family[2].wtxid()]).encode(),
    ];
    let news = news.concat();
    let known = family.clone();
    let deliver = async move |Json(request): Json<TransactionsRequest>| {
        let mut body = Vec::new();
        for it in &known {
            if request.wtxids.contains(&wtxid(it)) || request.txids.contains(&txid(it)) {
                wire::write_frame(&mut body, it.raw());
            }
        }
        ([("content-type", OCTETS)], body)
    };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(level))
        .route("/p2p/v1/stream", get(async move || open_stream(news)))
        .route("/p2p/v1/transactions", post(deliver));
    assert_eq!(node.add_peer(&serve(router).await).await, 201);
    until(async || has_all(&node, &family).await).await;
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_parents_of_a_relayed_transaction_are_sent_on_request() {
    let node = TestNode::start().await;
    let family = family(&node).await;
    for it in &family {
        let taken = node.client.submit_transaction(it.raw().clone()).await;
        taken.expect("the mempool takes it");
    }
    let [grandparent, parent, child] = family.try_into().expect("three");
    // It wants the last one only, and then what that spends from.
    let wanted = wtxid(&child);
    let announce = async move |Json(news): Json<Announcement>| {
        let is_wanted = |it: &HashHex| *it == wanted;
        Json(TransactionRequests {
            send: news.transactions.into_iter().filter(is_wanted).collect(),
            ..TransactionRequests::default()
        })
    };
    let sent = Arc::new(Mutex::new(Vec::new()));
    let notes = Arc::clone(&sent);
    let take = async move |body: Bytes| {
        let missing = if body.ends_with(child.raw()) {
            vec![txid(&parent)]
        } else if body.ends_with(parent.raw()) {
            vec![txid(&grandparent)]
        } else {
            Vec::new()
        };
        notes.lock().expect("a list").push(body);
        Json(TransactionRequests {
            parents: missing,
            ..TransactionRequests::default()
        })
    };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(level))
        .route(
            "/p2p/v1/stream",
            get(async || open_stream(StreamMessage::Heartbeat.encode())),
        )
        .route("/p2p/v1/announce", post(announce))
        .route("/p2p/v1/push/transactions", post(take));
    assert_eq!(node.add_peer(&serve(router).await).await, 201);
    until(async || sent.lock().expect("a list").len() >= 3).await;
    node.stop().await;
}
