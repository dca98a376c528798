//! A sealed chain between nodes: headers travel with their proofs, final blocks stay, and who was
//! away for too long says so.

use axum::routing::post;
use bytes::Bytes;
use serde_json::{Value, json};
use synod_chainspec::genesis_block;
use synod_gossip::wire;
use synod_primitives::{Block, Header};
use synod_seal::SealedHeader;
use synod_service_testing::serve;
use synod_testkit::{Author, open_in_memory};

use super::sealed_chain::{BOOTSTRAP, SealedChain, now};
use super::support::{claim_work, headers_on, send, until, until_at};
use crate::rest::support::{NodeBuilder, OCTETS, TestNode, genesis};

pub(crate) async fn start(network: &str, peer: &[&str]) -> TestNode {
    NodeBuilder::new()
        .network(network)
        .peers(peer)
        .start()
        .await
}

/// Posts a block as anybody may; returns status and body.
async fn submit(node: &TestNode, block: &Block) -> (u16, Value) {
    let request = node.http.post(format!("{}/v1/blocks", node.url));
    let request = request
        .bearer_auth(node.token())
        .header("content-type", OCTETS);
    send(request.body(block.raw().clone())).await
}

pub(crate) async fn feed(node: &TestNode, blocks: &[Block]) {
    for block in blocks {
        let (status, body) = submit(node, block).await;
        assert_eq!(status, 200, "{body}");
    }
}

fn encode(page: &[(Header, Bytes)]) -> Vec<u8> {
    let mut body = Vec::new();
    for (header, proof) in page {
        wire::write_header(&mut body, header, proof);
    }
    body
}

/// A peer that answers a question for headers like this, and has no block.
async fn byzantine_peer(page: &[(Header, Bytes)]) -> String {
    let body = encode(page);
    let headers = move || {
        let body = body.clone();
        async move { ([("content-type", OCTETS)], body) }
    };
    let nothing = || async { ([("content-type", OCTETS)], Vec::<u8>::new()) };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(claim_work))
        .route("/p2p/v1/headers", post(headers))
        .route("/p2p/v1/blocks", post(nothing));
    serve(router).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pos_or_dpos_node_catches_up_using_headers_with_seal_proofs() {
    for engine in [("pos", "epoch_slots = 4"), ("dpos", "seats = 4")] {
        let directory = tempfile::tempdir().expect("a directory");
        let mut sealed = SealedChain::new(engine.0, engine.1, 200);
        let network = sealed.network(directory.path());
        sealed.run(1..=20);
        let one = start(&network, &[]).await;
        feed(&one, &sealed.blocks).await;

        // What the wire has: each header with a proof that holds by itself.
        let request = json!({ "locator": [genesis()] });
        let answer = one.http.post(format!("{}/p2p/v1/headers", one.url));
        let answer = answer.json(&request).send().await.expect("an answer");
        let body = answer.bytes().await.expect("a body");
        let page = wire::read_headers(body).expect("headers");
        assert!(!page.has_more);
        assert_eq!(page.headers, sealed.page(&sealed.blocks));
        let chain_id = sealed.author.spec.chain_id().0;
        for (header, proof) in &page.headers {
            let decoded = SealedHeader::decode_proof(*header, proof).expect("a proof");
            decoded.check(&chain_id).expect("sealed");
        }

        let two = start(&network, &[&one.url]).await;
        until_at(&two, one.tip().await).await;
        let finalized = two.client.chain().await.expect("the chain").finalized;
        assert_eq!(
            finalized,
            one.client.chain().await.expect("the chain").finalized
        );
        // New blocks are announced with their proofs, and a node that starts again after it
        // was away hears of those in between.
        let before = sealed.blocks.len();
        sealed.run(21..=22);
        feed(&one, &sealed.blocks[before..]).await;
        until_at(&two, one.tip().await).await;
        let data = two.stop().await;
        let before = sealed.blocks.len();
        sealed.run(23..=40);
        feed(&one, &sealed.blocks[before..]).await;
        let two = NodeBuilder::in_directory(data)
            .network(&network)
            .peers(&[&one.url])
            .start()
            .await;
        until_at(&two, one.tip().await).await;
        two.stop().await;
        one.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_missing_and_mismatched_proofs_penalize_the_peer_and_are_not_stored() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut sealed = SealedChain::pos(200);
    let network = sealed.network(directory.path());
    sealed.run(1..=12);
    let honest = sealed.page(&sealed.blocks);
    let mut unsigned = honest.clone();
    // The last byte of the seal's signature lies somewhere before the branch's length; the
    // coinbase's last output carries it.
    let decoded = SealedHeader::decode_proof(unsigned[8].0, &unsigned[8].1).expect("a proof");
    let mut bytes = unsigned[8].1.to_vec();
    let at = bytes.len() - 1 - 32 * decoded.branch.len() - 5;
    bytes[at] ^= 1;
    unsigned[8].1 = bytes.into();
    let mut bare = honest.clone();
    bare[8].1 = Bytes::new();
    let mut swapped = honest.clone();
    swapped[8].1 = honest[9].1.clone();
    for (name, page) in [
        ("forged", unsigned),
        ("missing", bare),
        ("another's", swapped),
    ] {
        let url = byzantine_peer(&page).await;
        let node = start(&network, &[&url]).await;
        until(async || node.peers().await[0]["misbehavior"].as_u64() >= Some(100)).await;
        let tips = node.client.tips().await.expect("tips");
        assert_eq!((tips.len(), node.tip().await.0), (1, 0), "{name}");
        // The honest chain is not held to what the liar said of it.
        feed(&node, &sealed.blocks).await;
        assert_eq!(node.tip().await.0, BOOTSTRAP + 12, "{name}");
        node.stop().await;
    }
    // Proof of work takes none.
    let mut with_proof = headers_on(genesis_block().hash(), 3);
    let page: Vec<_> = with_proof
        .drain(..)
        .map(|it| (it, honest[0].1.clone()))
        .collect();
    let url = byzantine_peer(&page).await;
    let node = TestNode::with_peers(&[&url]).await;
    until(async || node.peers().await[0]["misbehavior"].as_u64() >= Some(100)).await;
    assert_eq!(node.client.tips().await.expect("tips").len(), 1);
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_announced_block_is_accepted_only_with_its_seal_proof() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut sealed = SealedChain::pos(200);
    let network = sealed.network(directory.path());
    sealed.run(1..=5);
    let node = start(&network, &[]).await;
    let (last, before) = sealed.blocks.split_last().expect("some");
    feed(&node, before).await;
    let proof = sealed.page(std::slice::from_ref(last))[0].1.clone();
    let session = node.session().await;
    let bare = synod_gossip::CompactBlock::of(last, Bytes::new(), 7, 0).encode();
    let (status, body) = node.post_octets(&session, "compact", bare).await;
    assert_eq!(status, 422, "{body}");
    assert_eq!(node.tip().await.0, BOOTSTRAP + 4);
    let session = node.session().await;
    let whole = synod_gossip::CompactBlock::of(last, proof, 7, 0).encode();
    let (status, body) = node.post_octets(&session, "compact", whole).await;
    assert_eq!((status, &body["status"]), (200, &json!("accepted")));
    assert_eq!(node.tip().await.0, BOOTSTRAP + 5);
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn final_blocks_cannot_be_invalidated_and_branches_below_them_are_refused() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut sealed = SealedChain::pos(200);
    let network = sealed.network(directory.path());
    let mut rival = open_in_memory(&sealed.author.spec, 0);
    for block in &sealed.blocks {
        synod_testkit::submit(&mut rival, block, now()).expect("the bootstrap");
    }
    let other = Author::new(sealed.spec.spec(), &[1]).paying(2);
    let early = other.run_slot(&mut rival, 1);
    sealed.run(1..=16);
    let node = start(&network, &[]).await;
    feed(&node, &sealed.blocks).await;
    let chain = node.client.chain().await.expect("the chain");
    let last = chain.finalized.expect("final");
    assert_eq!(last.height, BOOTSTRAP + 8);
    let before = (node.tip().await, node.client.state().await.expect("state"));
    let below = *sealed.blocks[4].hash().as_bytes();
    for hash in [last.hash, synod_api::HashHex::from_internal(below)] {
        let request = node
            .http
            .post(format!("{}/dev/v1/chain/invalidate", node.url));
        let request = request
            .bearer_auth(node.token())
            .json(&json!({ "hash": hash }));
        let answer = request.send().await.expect("an answer");
        assert_eq!(answer.status().as_u16(), 409);
        let body: Value = answer.json().await.expect("json");
        assert_eq!(body["code"], "block-is-final");
    }
    let (status, body) = submit(&node, &early[0]).await;
    assert_eq!(
        (status, &body["code"]),
        (422, &json!("bad-fork-prior-to-finalized"))
    );
    assert_eq!(
        (node.tip().await, node.client.state().await.expect("state")),
        before
    );
    let tips = node.client.tips().await.expect("tips");
    assert_eq!(tips.len(), 1, "nothing of it is kept");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_offline_too_long_reports_needs_trust_until_given_a_trusted_checkpoint() {
    let directory = tempfile::tempdir().expect("a directory");
    // The preset's 256 blocks of 2 s are past.
    let mut sealed = SealedChain::pos(1000);
    let network = sealed.network(directory.path());
    sealed.run(1..=12);
    let trusted = sealed.blocks.last().expect("some").hash();
    let tip = (
        BOOTSTRAP + 12,
        synod_api::HashHex::from_internal(trusted.to_bytes()),
    );
    let old = NodeBuilder::new()
        .network(&network)
        .with(|it| it.trust_checkpoint = vec!["tip".to_owned()]);
    // This one stood by: its operator says so.
    let one = old.start().await;
    feed(&one, &sealed.blocks).await;

    let two = start(&network, &[&one.url]).await;
    let chain = two.client.chain().await.expect("the chain");
    let why = chain.needs_trust.expect("it was away");
    assert!(why.contains("--trust-checkpoint HEIGHT:HASH"), "{why}");
    assert!(chain.initial_sync);
    let ready = two.http.get(format!("{}/health/ready", two.url)).send();
    let ready = ready.await.expect("an answer");
    assert_eq!(ready.status().as_u16(), 503);
    assert!(
        ready
            .text()
            .await
            .expect("text")
            .contains("--trust-checkpoint")
    );
    feed(&two, &sealed.blocks[..BOOTSTRAP as usize]).await;
    let (status, body) = submit(&two, &sealed.blocks[BOOTSTRAP as usize]).await;
    assert_eq!((status, &body["code"]), (422, &json!("needs-trust")));
    assert_eq!(
        two.peers().await[0]["misbehavior"],
        0,
        "its peer did nothing wrong"
    );
    let data = two.stop().await;

    let two = NodeBuilder::in_directory(data)
        .network(&network)
        .peers(&[&one.url])
        .with(|it| it.trust_checkpoint = vec![format!("{}:{}", tip.0, trusted)])
        .start()
        .await;
    until_at(&two, tip).await;
    assert_eq!(
        two.client.chain().await.expect("the chain").needs_trust,
        None
    );
    two.stop().await;
    one.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unverified_claim_stops_holding_validators_back_and_is_reported_with_the_clock() {
    let handshake = |axum::Json(mut greeting): axum::Json<Value>| {
        greeting["time"] = json!(now() + 300);
        greeting["height"] = json!(1_000);
        claim_work(axum::Json(greeting))
    };
    let router = axum::Router::new()
        .route("/p2p/v1/handshake", post(handshake))
        .route("/p2p/v1/headers", post(std::future::pending::<()>));
    let directory = tempfile::tempdir().expect("a directory");
    let network = SealedChain::pos(10).network(directory.path());
    let node = start(&network, &[&serve(router).await]).await;
    let chain = async || node.client.chain().await.expect("the chain");
    until(async || chain().await.initial_sync).await;
    until(async || {
        let chain = chain().await;
        let has = |text| chain.warnings.iter().any(|it| it.contains(text));
        !chain.initial_sync && has("Sync has stalled") && has("date and time")
    })
    .await;
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn finality_resumes_from_the_epoch_after_the_tip_however_far_the_clock_is_ahead() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut sealed = SealedChain::new("pos", "epoch_slots = 4", 200);
    let network = sealed.network(directory.path());
    // Slot 10 is in epoch 2.
    sealed.run(1..=10);
    let node = start(&network, &[]).await;
    feed(&node, &sealed.blocks).await;
    let (data, file) = (node.stop().await, directory.path().join("resumed.toml"));
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_synod-node"))
        .args([
            "recover",
            "--resume-finality",
            "--network",
            &network,
            "--data",
        ])
        .args([data.path(), file.as_path()])
        .output()
        .expect("the program starts");
    assert!(output.status.success(), "{output:?}");
    let spec = std::fs::read_to_string(file).expect("the new spec");
    assert!(spec.contains("justified_epoch = 3\n"), "{spec}");
}
