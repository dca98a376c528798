//! The peer's side of the protocol, for tests that play it by hand.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};
use synod_api::HashHex;
use synod_gossip::wire;
use synod_primitives::{BlockHash, Header};
use synod_service_testing::serve;

use crate::rest::support::{NodeBuilder, OCTETS, TestNode, genesis};

/// A URL that a peer on loopback may not announce, so no node connects to it.
pub(crate) const UNREACHABLE: &str = "http://192.168.77.7:9330";

impl NodeBuilder {
    /// Keeps other nodes from connecting to this one.
    pub(crate) fn outbound_only(self) -> Self {
        self.with(|it| it.announce = Some(UNREACHABLE.to_owned()))
    }
}

impl TestNode {
    pub(crate) async fn peers(&self) -> Vec<Value> {
        let (_, body) = send(self.get("/v1/peers").bearer_auth(self.token())).await;
        body["peers"].as_array().expect("a list").clone()
    }

    /// Adds a peer as the operator; returns the status.
    pub(crate) async fn add_peer(&self, url: &str) -> u16 {
        let request = self.http.post(format!("{}/v1/peers", self.url));
        send(
            request
                .bearer_auth(self.token())
                .json(&json!({ "url": url })),
        )
        .await
        .0
    }

    pub(crate) async fn metrics(&self) -> String {
        let response = self.get("/metrics").send().await;
        response.expect("a response").text().await.expect("text")
    }

    /// Sends the handshake of a new peer, with the fields of `change` replaced.
    pub(crate) async fn handshake(&self, change: Value) -> (u16, Value) {
        let chain = self.client.chain().await.expect("the chain");
        let mut body = json!({
            "protocol_version": synod_api::p2p::PROTOCOL_VERSION,
            "chain_id": chain.chain_id,
            "network": "regtest",
            "agent": "stranger/1",
            "node_id": "ab".repeat(16),
            "height": 0,
            "best_block_hash": genesis(),
            "chainwork": format!("{:064x}", 2),
            "time": 1_700_000_000_u64,
        });
        for (name, value) in change.as_object().expect("an object") {
            body[name] = value.clone();
        }
        let url = format!("{}/p2p/v1/handshake", self.url);
        let (status, body) = send(self.http.post(url).json(&body)).await;
        assert!(body.is_object(), "{status} without JSON");
        (status, body)
    }

    /// Completes a handshake and returns the session.
    pub(crate) async fn session(&self) -> String {
        let (status, body) = self.handshake(json!({})).await;
        assert_eq!(status, 200, "{body}");
        body["session"].as_str().expect("a session").to_owned()
    }

    /// Posts as a peer; returns status and body.
    pub(crate) async fn post(
        &self,
        session: &str,
        route: &str,
        content_type: &str,
        body: impl Into<reqwest::Body>,
    ) -> (u16, Value) {
        let request = self.http.post(format!("{}/p2p/v1/{route}", self.url));
        let request = request.header("x-synod-session", session);
        send(request.header("content-type", content_type).body(body)).await
    }

    pub(crate) async fn post_json(&self, session: &str, route: &str, body: &Value) -> (u16, Value) {
        self.post(session, route, "application/json", body.to_string())
            .await
    }

    pub(crate) async fn post_octets(
        &self,
        session: &str,
        route: &str,
        body: Vec<u8>,
    ) -> (u16, Value) {
        self.post(session, route, OCTETS, body).await
    }

    pub(crate) async fn has_transaction(&self, txid: HashHex) -> bool {
        send(self.get(&format!("/v1/transactions/{txid}"))).await.0 == 200
    }
}

/// Sends a request; returns the status and the body, which is null unless it is JSON.
pub(crate) async fn send(request: reqwest::RequestBuilder) -> (u16, Value) {
    let response = request.send().await.expect("a response");
    let status = response.status().as_u16();
    (status, response.json().await.unwrap_or(Value::Null))
}

/// Waits until a condition holds.
pub(crate) async fn until<F: Future<Output = bool>>(condition: impl FnMut() -> F) {
    synod_harness::until("a condition", condition).await;
}

pub(crate) async fn until_at(node: &TestNode, tip: (u32, HashHex)) {
    synod_harness::until("the tip", async || node.tip().await == tip).await;
}

/// Returns headers with proof of work on top of a block.
pub(crate) fn headers_on(parent: BlockHash, count: u32) -> Vec<Header> {
    let headers = synod_fixtures::headers_on(parent, 1_700_000_000);
    headers.take(count as usize).collect()
}

/// Encodes headers without proofs in the wire format.
pub(crate) fn encode_headers(headers: &[Header]) -> Vec<u8> {
    let mut body = Vec::new();
    for header in headers {
        wire::write_header(&mut body, header, &[]);
    }
    body
}

/// The handshake handler of a fake peer that claims a chain with much work.
pub(crate) async fn claim_work(axum::Json(mut body): axum::Json<Value>) -> axum::Json<Value> {
    body["node_id"] = "cd".repeat(16).into();
    body["session"] = "ef".repeat(16).into();
    body["best_block_hash"] = "aa".repeat(32).into();
    body["chainwork"] = format!("{:064x}", 1_u64 << 40).into();
    axum::Json(body)
}

/// Starts a server that must get no request; returns its URL, and a flag that a request sets.
pub(crate) async fn canary() -> (String, Arc<AtomicBool>) {
    let visited = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&visited);
    let router = axum::Router::new().fallback(move || async move {
        flag.store(true, Ordering::SeqCst);
        "visited"
    });
    (serve(router).await, visited)
}
