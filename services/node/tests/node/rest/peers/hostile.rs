//! Peers that answer what no honest peer answers.

use std::convert::Infallible;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::Redirect;
use axum::routing::post;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use serde_json::json;
use synod_api::HashHex;
use synod_api::p2p::TransactionsRequest;
use synod_gossip::CompactBlock;
use synod_gossip::wire::StreamMessage;
use synod_harness::until_some;
use synod_primitives::{Block, Wtxid};
use synod_service_testing::serve;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::support::{UNREACHABLE, canary, claim_work, until};
use crate::rest::support::{OCTETS, TestNode};

/// What a node says of a peer whose answer to a question for headers is this.
async fn verdict_on(answer: axum::routing::MethodRouter) -> (String, u64) {
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(claim_work))
        .route("/p2p/v1/headers", answer);
    let url = serve(router).await;
    let node = TestNode::with_peers(&[&url]).await;
    // The next handshake clears the reason.
    let peer = until_some("the peer", async || {
        let peer = node.peers().await.remove(0);
        peer["last_error"].is_string().then_some(peer)
    })
    .await;
    assert_eq!(node.mine(1).await.len(), 1, "the node lives");
    node.stop().await;
    let why = peer["last_error"].as_str().expect("a reason").to_owned();
    (why, peer["misbehavior"].as_u64().expect("points"))
}

#[tokio::test(flavor = "multi_thread")]
async fn p18_a_redirect_is_not_followed() {
    let (target, visited) = canary().await;
    let redirect = move || async move { Redirect::temporary(&target) };
    let (why, points) = verdict_on(post(redirect)).await;
    assert!(why.starts_with("the peer responded with 307"), "{why}");
    assert_eq!(points, 0, "it is of no use, but breaks no rule");
    assert!(!visited.load(Ordering::SeqCst));
}

#[tokio::test(flavor = "multi_thread")]
async fn p18_a_response_with_the_wrong_content_type_is_rejected() {
    let (why, points) = verdict_on(post(|| async { "<html>" })).await;
    assert!(why.contains("application/octet-stream"), "{why}");
    assert!(points >= 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn p18_an_endless_response_is_aborted_at_the_size_limit() {
    let endless = || async {
        let chunk = Bytes::from(vec![0; 1 << 16]);
        let chunks = stream::repeat_with(move || Ok::<_, Infallible>(chunk.clone()));
        (
            [("content-type", "application/octet-stream")],
            Body::from_stream(chunks),
        )
    };
    let (why, points) = verdict_on(post(endless)).await;
    assert!(why.contains("exceeds the size limit"), "{why}");
    assert!(points >= 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn p18_a_malformed_headers_response_is_misbehavior() {
    let junk = || async { ([("content-type", "application/octet-stream")], vec![7; 100]) };
    let (_, points) = verdict_on(post(junk)).await;
    assert!(points >= 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn p18_a_one_megabyte_error_message_is_truncated() {
    let error = || async { (StatusCode::INTERNAL_SERVER_ERROR, "e".repeat(1 << 20)) };
    let (why, points) = verdict_on(post(error)).await;
    assert!(why.len() < 300, "{why}");
    assert_eq!(points, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn p19_a_connection_to_self_is_detected() {
    let node = TestNode::start().await;
    let itself = json!({ "node_id": "00".repeat(16) });
    let (status, body) = node.handshake(itself).await;
    assert_eq!(status, 200);
    let own = json!({ "node_id": body["node_id"] });
    let (status, body) = node.handshake(own).await;
    assert_eq!((status, &body["code"]), (409, &json!("self-connection")));

    let answer = node
        .http
        .post(format!("{}/v1/peers", node.url))
        .bearer_auth(node.token())
        .json(&json!({ "url": node.url }))
        .send()
        .await;
    assert_eq!(answer.expect("an answer").status().as_u16(), 201);
    let sees_itself = async || {
        let peers = node.peers().await;
        let peer = peers.iter().find(|it| it["is_configured"] == true);
        peer.is_some_and(|it| {
            it["last_error"]
                .as_str()
                .is_some_and(|it| it.contains("itself"))
        })
    };
    until(sees_itself).await;
    assert_eq!(
        node.client.chain().await.expect("the chain").peer_count,
        1,
        "the stranger"
    );
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn p20_peer_timestamps_do_not_adjust_the_node_clock() {
    let node = TestNode::start().await;
    let before = node.client.chain().await.expect("the chain");
    for time in [0, 1, u64::MAX, i64::MAX.unsigned_abs()] {
        let (status, _) = node.handshake(json!({ "time": time })).await;
        assert_eq!(status, 200, "{time}");
    }
    for time in [
        json!(-1),
        json!(i64::MIN),
        json!(1.5),
        json!("1"),
        json!(null),
    ] {
        let (status, _) = node.handshake(json!({ "time": time })).await;
        assert_eq!(status, 422, "{time}");
    }
    let after = node.client.chain().await.expect("the chain");
    assert_eq!(
        (before.median_time, before.height),
        (after.median_time, after.height)
    );
    let block = node.mine(1).await[0];
    let block = node.client.block_raw(block).await.expect("the block");
    let block = synod_primitives::Block::decode(&block).expect("a block");
    let now = std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .expect("after 1970");
    assert!(now.as_secs().abs_diff(block.header().time.into()) < 7200);
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn p24_the_handshake_refuses_another_chain_or_protocol_version() {
    let node = TestNode::start().await;
    let (status, body) = node.handshake(json!({ "chain_id": "11".repeat(32) })).await;
    assert_eq!((status, &body["code"]), (409, &json!("other-chain")));
    for version in [0_u32, 1, 3, u32::MAX] {
        let (status, body) = node.handshake(json!({ "protocol_version": version })).await;
        assert_eq!((status, &body["code"]), (409, &json!("other-version")));
    }
    let (status, _) = node.handshake(json!({ "agent": "a".repeat(65) })).await;
    assert_eq!(status, 400);
    let (status, _) = node.handshake(json!({ "height": -1 })).await;
    assert_eq!(status, 422);
    let (status, _) = node.handshake(json!({ "height": 4_294_967_296_u64 })).await;
    assert_eq!(status, 422);
    assert_eq!(node.peers().await.len(), 0);

    let other = |axum::Json(mut greeting): axum::Json<serde_json::Value>| async move {
        greeting["chain_id"] = "11".repeat(32).into();
        axum::Json(greeting)
    };
    let url = serve(axum::Router::new().route("/p2p/v1/handshake", post(other))).await;
    let two = TestNode::with_peers(&[&url]).await;
    until(async || {
        let why = two.peers().await[0]["last_error"].clone();
        why.as_str().is_some_and(|it| it.contains("another chain"))
    })
    .await;
    two.stop().await;
    node.stop().await;
}

/// A peer whose clock shows so many seconds more, and that has nothing else to say.
async fn peer_with_clock(number: u8, off_s: i64) -> String {
    let greet = move |axum::Json(mut greeting): axum::Json<serde_json::Value>| async move {
        let now = greeting["time"].as_u64().expect("a time");
        greeting["time"] = now.saturating_add_signed(off_s).into();
        greeting["node_id"] = format!("{number:032x}").into();
        greeting["session"] = "ef".repeat(16).into();
        axum::Json(greeting)
    };
    let stream = || async {
        let nothing = stream::pending::<Result<Bytes, Infallible>>();
        (
            [("content-type", "application/octet-stream")],
            Body::from_stream(nothing),
        )
    };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(greet))
        .route("/p2p/v1/stream", axum::routing::get(stream));
    serve(router).await
}

/// Starts a peer on loopback that advertises `claimed`, beside an inbound peer that advertises `inbound`.
/// `None` is the URL of the former. Returns how many marks the node shows it in its second handshake.
async fn marks_shown(claimed: &'static str, inbound: Option<&str>) -> usize {
    let shown = Arc::new(Mutex::new(Vec::new()));
    let counts = Arc::clone(&shown);
    let greet = move |axum::Json(mut greeting): axum::Json<serde_json::Value>| async move {
        let count = greeting["marks"].as_array().map_or(0, Vec::len);
        counts.lock().expect("a lock").push(count);
        greeting["node_id"] = "cd".repeat(16).into();
        greeting["session"] = "ef".repeat(16).into();
        greeting["listen_url"] = claimed.into();
        axum::Json(greeting)
    };
    let url = serve(axum::Router::new().route("/p2p/v1/handshake", post(greet))).await;
    let node = TestNode::start().await;
    let claim = json!({ "listen_url": inbound.unwrap_or(&url) });
    assert_eq!(node.handshake(claim).await.0, 200);
    node.add_peer(&url).await;
    let second = async || shown.lock().expect("a lock").get(1).copied();
    let marks = until_some("a second handshake", second).await;
    node.stop().await;
    marks
}

#[tokio::test(flavor = "multi_thread")]
async fn p21_a_peer_gets_the_marks_of_its_dialed_url_and_not_of_the_one_that_it_claims() {
    assert_eq!(marks_shown(UNREACHABLE, Some(UNREACHABLE)).await, 0);
    assert_eq!(marks_shown(UNREACHABLE, None).await, 1);
}

/// The warnings of a node whose peers' clocks show so many seconds more than its own.
async fn warnings_beside(offsets: &[i64]) -> (Vec<String>, String) {
    let mut urls = Vec::new();
    for (number, off_s) in (1..).zip(offsets) {
        urls.push(peer_with_clock(number, *off_s).await);
    }
    let urls: Vec<&str> = urls.iter().map(String::as_str).collect();
    let node = TestNode::with_peers(&urls).await;
    until(async || {
        let peers = node.peers().await;
        let measured = peers.iter().filter(|it| it["clock_offset_s"].is_i64());
        measured.filter(|it| it["is_connected"] == true).count() == offsets.len()
    })
    .await;
    let warnings = node.client.chain().await.expect("the chain").warnings;
    let metrics = node.metrics().await;
    node.stop().await;
    let line = metrics
        .lines()
        .find(|it| it.starts_with("synod_peers_clock_offset_seconds "));
    (warnings, line.expect("the metric").to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn p20_a_clock_that_most_peers_disagree_with_is_a_warning() {
    let began = synod_node::clock::now_ms() / 1000;
    let (warnings, metric) = warnings_beside(&[4200, 4200, 0]).await;
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].contains("date and time"), "{warnings:?}");
    // Each second that begins during a handshake makes the offset one less.
    let mut offsets = 4200 - (synod_node::clock::now_ms() / 1000 - began)..=4200;
    let is_shown = |it| metric == format!("synod_peers_clock_offset_seconds {it}");
    assert!(offsets.any(is_shown), "{metric}");
    let (warnings, _) = warnings_beside(&[-4200, -660, -5]).await;
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    // Within ten minutes, one that is off among three, and two alone are none.
    for offsets in [&[590, 595, -4200][..], &[i64::MAX, 0, 0], &[4200, 4200]] {
        let (warnings, _) = warnings_beside(offsets).await;
        assert_eq!(warnings, Vec::<String>::new(), "{offsets:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn p02_a_peer_that_claims_work_without_headers_is_penalized_and_does_not_stall_sync() {
    let nothing = || async {
        (
            [("content-type", "application/octet-stream")],
            Vec::<u8>::new(),
        )
    };
    let stream = || async {
        let nothing = stream::pending::<Result<Bytes, Infallible>>();
        (
            [("content-type", "application/octet-stream")],
            Body::from_stream(nothing),
        )
    };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(claim_work))
        .route("/p2p/v1/headers", post(nothing))
        .route("/p2p/v1/stream", axum::routing::get(stream));
    let url = serve(router).await;
    let node = TestNode::with_peers(&[&url]).await;
    until(async || {
        let peer = node.peers().await.remove(0);
        let why = peer["last_error"].as_str().unwrap_or_default().to_owned();
        why.contains("claims more work") && peer["misbehavior"].as_u64() >= Some(10)
    })
    .await;
    let chain = node.client.chain().await.expect("the chain");
    assert!(!chain.initial_sync, "nobody has more to show");
    assert_eq!(node.mine(1).await.len(), 1);
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn consensus_messages_are_processed_while_a_request_to_their_sender_is_pending() {
    // The first handshake opens the session.
    for (slow_route, prompt_responses) in [("addresses", 0), ("handshake", 1)] {
        let (arrived, pending) = (Arc::new(Notify::new()), Arc::new(()));
        let (notice, watched) = (Arc::clone(&arrived), Arc::downgrade(&pending));
        let requests = Arc::new(AtomicUsize::new(0));
        let delay = move |request: Request, next: Next| {
            let is_slow = request.uri().path().ends_with(slow_route)
                && requests.fetch_add(1, Ordering::SeqCst) == prompt_responses;
            let (notice, watched) = (Arc::clone(&notice), watched.clone());
            async move {
                if is_slow {
                    let _until_the_node_gives_up = watched.upgrade();
                    notice.notify_one();
                    std::future::pending::<()>().await;
                }
                next.run(request).await
            }
        };
        // Its penalty shows that the node has processed the message.
        let malformed = || async move {
            let messages = stream::unfold(arrived, async |arrived| {
                let message = match timeout(Duration::from_secs(1), arrived.notified()).await {
                    Ok(()) => StreamMessage::Consensus(Bytes::from_static(b"?")),
                    Err(_) => StreamMessage::Heartbeat,
                };
                Some((Ok::<_, Infallible>(message.encode()), arrived))
            });
            ([("content-type", OCTETS)], Body::from_stream(messages))
        };
        let greet = |axum::Json(mut greeting): axum::Json<serde_json::Value>| async move {
            greeting["node_id"] = "cd".repeat(16).into();
            greeting["session"] = "ef".repeat(16).into();
            axum::Json(greeting)
        };
        let router = axum::Router::new()
            .route("/p2p/v1/handshake", post(greet))
            .route(
                "/p2p/v1/addresses",
                post(|| async { StatusCode::NOT_FOUND }),
            )
            .route("/p2p/v1/stream", axum::routing::get(malformed))
            .layer(axum::middleware::from_fn(delay));
        let node = TestNode::with_peers(&[&serve(router).await]).await;
        until(async || node.peers().await[0]["misbehavior"].as_u64() > Some(0)).await;
        assert_eq!(Arc::strong_count(&pending), 2, "{slow_route} is pending");
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn p05_a_flood_of_transaction_announcements_is_rate_limited() {
    let news = |id: u8| StreamMessage::Transactions(vec![Wtxid::from_bytes([id; 32])]).encode();
    // Looked at one by one, the last is a minute and a half away.
    let all: Bytes = [news(1).repeat(2_000), news(2)].concat().into();
    let announce = || async {
        let all = stream::once(async { Ok::<_, Infallible>(all) });
        let body = Body::from_stream(all.chain(stream::pending()));
        ([("content-type", OCTETS)], body)
    };
    let asked = Arc::new(Mutex::new(Vec::new()));
    let notes = Arc::clone(&asked);
    let deliver_nothing = |axum::Json(request): axum::Json<TransactionsRequest>| async move {
        notes.lock().expect("a list").extend(request.wtxids);
        ([("content-type", OCTETS)], Vec::<u8>::new())
    };
    let nothing = || async { ([("content-type", OCTETS)], Vec::<u8>::new()) };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(claim_work))
        .route("/p2p/v1/headers", post(nothing))
        .route("/p2p/v1/stream", axum::routing::get(announce))
        .route("/p2p/v1/transactions", post(deliver_nothing));
    let url = serve(router).await;
    let node = TestNode::with_peers(&[&url]).await;
    until(async || !asked.lock().expect("a list").is_empty()).await;
    for _ in 0..500 {
        node.tip().await;
    }
    let last = HashHex::from_internal([2; 32]);
    assert!(!asked.lock().expect("a list").contains(&last));
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn p05_header_requests_caused_by_a_flood_of_orphan_blocks_are_rate_limited() {
    let elsewhere = TestNode::start().await;
    let last = elsewhere.mine(2).await[1];
    let raw = elsewhere.client.block_raw(last).await.expect("the block");
    elsewhere.stop().await;
    let block = Block::decode(&raw).expect("a block");
    let compact = CompactBlock::of(&block, Bytes::new(), 7, 0).encode();
    let all: Bytes = StreamMessage::Block(compact.into())
        .encode()
        .repeat(5_000)
        .into();
    let announce = || async {
        let all = stream::once(async { Ok::<_, Infallible>(all) });
        let body = Body::from_stream(all.chain(stream::pending()));
        ([("content-type", OCTETS)], body)
    };
    let questions = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&questions);
    let no_headers = || async move {
        count.fetch_add(1, Ordering::SeqCst);
        ([("content-type", OCTETS)], Vec::<u8>::new())
    };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(claim_work))
        .route("/p2p/v1/headers", post(no_headers))
        .route("/p2p/v1/stream", axum::routing::get(announce));
    let url = serve(router).await;
    let started = Instant::now();
    let node = TestNode::with_peers(&[&url]).await;
    // At once it asks some thirty times, and then twenty times a second.
    until(async || questions.load(Ordering::SeqCst) > 60).await;
    let asked = questions.load(Ordering::SeqCst);
    let most = 40 + started.elapsed().as_millis() / 50;
    assert!(
        asked as u128 <= most,
        "{asked} questions, {most} at the most"
    );
    node.stop().await;
}
