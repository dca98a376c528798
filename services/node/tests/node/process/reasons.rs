//! What the log says when something was set up wrongly: the reason, once.

use serde_json::Value;
use synod_harness::until;

use crate::process::support::{Data, PAYOUT, Process, program_on, token};

fn lines_with(node: &Process, text: &str) -> usize {
    let log = node.log();
    log.lines().filter(|it| it.contains(text)).count()
}

#[tokio::test]
async fn a_peer_on_another_chain_is_logged_once_on_both_sides() {
    let (data, other_data) = (Data::new(), Data::new());
    let arguments = ["run", "--listen", "127.0.0.1:0", "--network", "devnet"];
    let other = Process::spawn(&mut program_on(&other_data.path(), &arguments));
    let node = Process::start_with(&data.path(), &["--peer", &other.url]);
    node.until_logged("the peer is on another chain").await;
    other.until_logged("this node is on another chain").await;
    // It greets again and again, and says no more of it.
    let peer = async || {
        let request = node.http.get(format!("{}/v1/peers", node.url));
        let answer = request.bearer_auth(token(&data.path())).send().await;
        let body: Value = answer.expect("an answer").json().await.expect("JSON");
        body["peers"][0].clone()
    };
    let sent = async || peer().await["bytes_sent"].as_u64().expect("a number");
    let one_greeting = sent().await;
    until("two more handshakes", async || {
        sent().await >= 3 * one_greeting
    })
    .await;
    let why = peer().await["last_error"].to_string();
    assert!(why.contains("the peer is on another chain"), "{why}");
    assert_eq!(lines_with(&node, "the peer is on another chain"), 1);
    assert_eq!(lines_with(&other, "this node is on another chain"), 1);
    node.stop();
    other.stop();
}

#[tokio::test]
async fn a_wrong_token_and_a_wrong_payout_address_are_logged_once() {
    let data = Data::new();
    let node = Process::start(&data.path());
    let wrong = PAYOUT.replace("bcrt1", "bc1");
    for _ in 0..3 {
        let request = node.http.get(format!("{}/v1/peers", node.url));
        let answer = request.bearer_auth("x".repeat(64)).send().await;
        let answer: Value = answer.expect("an answer").json().await.expect("JSON");
        let detail = answer["detail"].as_str().expect("a detail");
        assert!(
            detail.contains("does not match this service's operator token"),
            "{detail}"
        );
        let template = format!("/v1/mining/template?payout={wrong}");
        assert_eq!(node.get(&template).await.body["code"], "bad-address");
    }
    node.until_logged("its token is not the operator's").await;
    node.until_logged("a block cannot pay to this address")
        .await;
    assert_eq!(lines_with(&node, "its token is not the operator's"), 1);
    assert_eq!(lines_with(&node, "a block cannot pay to this address"), 1);
    node.stop();
}
