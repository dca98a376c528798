//! Subscribing, retries, the delivery log, and who may read them.

use serde_json::{Value, json};
use synod_explorer::ExplorerConfig;
use synod_explorer_index::index::Indexer;
use synod_explorer_index::snapshot::Snapshots;
use synod_explorer_index::store::{IndexLocation, Store};
use synod_webhooks::{Attempt, Outcome};

use super::receiver::{Mode, Receiver};
use super::{SHOP, Setup, address, mine, payment, subscribe};
use crate::support::{
    Chain, FakeNode, Running, database_for, execute, p2wpkh, start_in, start_with,
};

const LOG: &str = "/v1/webhooks/1/deliveries";

/// Waits until the first webhook has no pending message.
pub(super) async fn wait_delivered(explorer: &Running) {
    explorer
        .wait_until("delivery", |it| async {
            it.json("/v1/webhooks").await[0]["pending"] == 0
        })
        .await;
}

/// Waits until the first webhook has so many messages, and the oldest was posted; returns that one.
async fn wait_attempted(explorer: &Running, count: usize) -> Value {
    let oldest = async |it: &Running| it.json(LOG).await["items"][count - 1].clone();
    explorer
        .wait_until("an attempt", |it| async {
            oldest(it).await["attempts"].as_u64() > Some(0)
        })
        .await;
    oldest(explorer).await
}

#[tokio::test]
async fn messages_outlast_an_outage_and_a_restart_and_arrive_in_order() {
    let setup = Setup::new().await;
    setup.subscribe_events(1).await;
    let Setup {
        node,
        explorer,
        receiver,
        data,
    } = setup;
    receiver.set_mode(Mode::Down);
    let paid = payment(&node, 1, SHOP, 7_000);
    node.add_to_mempool(&paid);
    let failed = wait_attempted(&explorer, 1).await;
    assert_eq!(
        (&failed["status"], &failed["response_status"]),
        (&json!("pending"), &json!(503))
    );
    mine(&node, &[&paid]);
    wait_attempted(&explorer, 2).await;
    assert_eq!(explorer.json(LOG).await["items"][0]["attempts"], 0);
    explorer.stop().await.expect("a clean stop");

    let later = payment(&node, 2, SHOP, 8_000);
    mine(&node, &[&later]);
    receiver.set_mode(Mode::Up);
    let explorer = start_in(&node, data.path()).await;
    assert_eq!(receiver.next().await.body, failed["payload"]);
    for transaction in [&paid, &later] {
        let confirmed = receiver.event("payment.confirmed").await;
        assert_eq!(confirmed["txid"], json!(transaction.txid()));
    }
    wait_delivered(&explorer).await;
    let page = explorer.json(&format!("{LOG}?limit=2")).await;
    assert_eq!(page["next_before"], 2);
    let page = explorer.json(&format!("{LOG}?limit=2&before=2")).await;
    assert_eq!(page["next_before"], Value::Null);
    let first = &page["items"][0];
    assert_eq!(
        (&first["id"], &first["status"]),
        (&failed["id"], &json!("delivered"))
    );
    assert_eq!(explorer.refusal("/v1/webhooks/2/deliveries").await.0, 404);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_message_is_retried_for_days_while_a_gauge_shows_that_it_is_blocked() {
    let setup = Setup::new().await;
    setup.subscribe_events(1).await;
    let Setup {
        node,
        explorer,
        receiver,
        data,
    } = setup;
    receiver.set_mode(Mode::Down);
    let [first, second] = [1, 2].map(|height| payment(&node, height, SHOP, 7_000));
    mine(&node, &[&first, &second]);
    wait_attempted(&explorer, 2).await;
    let oldest = async || explorer.json(LOG).await["items"][1].clone();
    let age = "UPDATE webhook_messages SET first_attempt_at = first_attempt_at - 3 * 86400";
    execute(data.path(), [age, age]).await;
    // An attempt that was under way may have read the time before.
    let enough = oldest().await["attempts"].as_u64().map(|it| it + 2);
    let is_decided = |it: Value| it["attempts"].as_u64() >= enough || it["status"] == "failed";
    explorer
        .wait_until("attempts", |_| async { is_decided(oldest().await) })
        .await;
    assert_eq!(oldest().await["status"], "pending");
    let blocked_seconds = async || {
        let request = explorer.client.get(format!("{}/metrics", explorer.url));
        let response = request.send().await.expect("a response");
        let text = response.text().await.expect("text");
        let mut lines = text.lines();
        let value = lines.find_map(|it| it.strip_prefix("explorer_webhook_blocked_seconds "));
        value.expect("the gauge").parse::<u64>().expect("a number")
    };
    assert!(blocked_seconds().await >= 3 * 86400);
    receiver.set_mode(Mode::Up);
    for transaction in [&first, &second] {
        let confirmed = receiver.event("payment.confirmed").await;
        assert_eq!(confirmed["txid"], json!(transaction.txid()));
    }
    explorer
        .wait_until("the gauge to fall", |_| async {
            blocked_seconds().await == 0
        })
        .await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_format_mempool_is_signed_and_sends_only_other_secrets_in_the_header() {
    const OWN: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    for (secret, header) in [("", None), ("s3", Some("s3")), (OWN, None)] {
        let setup = Setup::new().await;
        let body = json!({"url": setup.receiver.url, "secret": secret});
        let (status, webhook) = subscribe(&setup.explorer, &body).await;
        assert_eq!(status, 201, "{webhook}");
        let generated = webhook["secret"].as_str();
        assert_eq!(generated.is_none(), secret == OWN);
        mine(&setup.node, &[]);
        let message = setup.receiver.next().await;
        assert!(message.body.get("block").is_some(), "{}", message.body);
        assert!(message.is_signed_with(generated.unwrap_or(OWN)));
        assert_eq!(message.header("x-synod-secret"), header);
        setup.explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn pages_of_other_origins_cannot_read_webhooks() {
    let setup = Setup::new().await;
    setup.subscribe_events(1).await;
    let explorer = &setup.explorer;
    for (path, is_public) in [
        ("/v1/webhooks", false),
        ("/v1/webhooks/", false),
        (LOG, false),
        ("/webhooks.csv", false),
        ("/developer", false),
        ("/api/blocks", true),
    ] {
        let request = explorer.operator().get(format!("{}{path}", explorer.url));
        let sent = request.header("origin", "https://other.example").send();
        let response = sent.await.expect("a response");
        assert_eq!(response.status(), 200, "{path}");
        let is_shared = response
            .headers()
            .contains_key("access-control-allow-origin");
        assert_eq!(is_shared, is_public, "{path}");
    }
    setup.explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn subscriptions_are_validated_and_limited() {
    let setup = Setup::new().await;
    let (url, shop) = (&setup.receiver.url, address(&p2wpkh(SHOP)));
    for body in [
        json!({ "url": url, "address": shop, "format": "events", "confirmations": 0 }),
        json!({ "url": url, "address": shop, "format": "events", "confirmations": 101 }),
        json!({ "url": url, "address": shop, "confirmations": 3 }),
        json!({ "url": url, "format": "events", "confirmations": 3 }),
        json!({ "url": url, "format": "events", "secret": "s3" }),
    ] {
        assert_eq!(subscribe(&setup.explorer, &body).await.0, 422, "{body}");
    }
    for _ in 0..100 {
        setup.subscribe_events(100).await;
    }
    assert_eq!(
        subscribe(&setup.explorer, &json!({ "url": url })).await.0,
        422
    );
    setup.explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_attempt_at_a_message_that_a_failover_lost_does_not_finish_another() {
    let setup = Setup::new().await;
    setup.subscribe_events(1).await;
    setup.receiver.set_mode(Mode::Down);
    setup
        .node
        .add_to_mempool(&payment(&setup.node, 1, SHOP, 7_000));
    wait_attempted(&setup.explorer, 1).await;
    setup.explorer.stop().await.expect("a clean stop");

    let (url, file) = (
        database_for(setup.data.path()).await,
        setup.data.path().join("explorer.sqlite"),
    );
    let location = url
        .as_deref()
        .map_or(IndexLocation::File(&file), IndexLocation::Server);
    let (store, writer) = Store::open(location).await.expect("the index");
    let indexer = Indexer::new(writer, Snapshots::new(store.clone()))
        .await
        .expect("the index");
    let mut reader = store.begin().await.expect("a reader");
    let queued = reader
        .webhook_messages(1, 2, 1)
        .await
        .expect("read")
        .remove(0);
    let mut lost = queued.clone();
    lost.content.id = "msg_lost".to_owned();
    for (message, pending) in [(lost, 1), (queued, 0)] {
        let attempt = Attempt {
            at: 0,
            response_status: Some(204),
            error: None,
        };
        let records = indexer.records();
        records
            .record_attempt(1, &message, attempt, Outcome::Finished)
            .await
            .expect("recorded");
        reader.restart().await.expect("restarted");
        assert_eq!(reader.webhooks().await.expect("read")[0].pending(), pending);
    }
}

#[tokio::test]
async fn explorers_of_one_database_post_each_event_once_and_take_over_from_each_other() {
    let folders = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let Some(database) = database_for(folders[0].path()).await else {
        return synod_prerequisites::skip("runs with the tests on PostgreSQL (SYNOD_POSTGRES)");
    };
    let mut chain = Chain::genesis();
    let nodes = [
        FakeNode::serve(chain.clone()).await,
        FakeNode::serve(chain.clone()).await,
    ];
    let start = async |index: usize| {
        let mut config = ExplorerConfig::new(nodes[index].url(), folders[index].path());
        config.database = Some(database.clone());
        let explorer = start_with(config).await;
        explorer.wait_ready().await;
        explorer
    };
    let receiver = Receiver::start().await;
    let mut expect_block = async |explorer: &Running| {
        let hash = chain.mine(p2wpkh(1), Vec::new());
        for node in &nodes {
            node.set_chain(chain.clone());
        }
        assert_eq!(
            receiver.event("block.connected").await["block_hash"],
            json!(hash)
        );
        wait_delivered(explorer).await;
    };
    let first = start(0).await;
    let body = json!({ "url": receiver.url, "format": "events" });
    assert_eq!(subscribe(&first, &body).await.0, 201);
    // Alone, the first explorer takes both roles.
    expect_block(&first).await;
    let second = start(1).await;
    for _ in 0..3 {
        expect_block(&second).await;
    }
    let names = json!([{ "type": "addr", "ref": address(&p2wpkh(SHOP)), "label": "Shop" }]);
    let request = first.client.post(format!("{}/v1/names", first.url));
    assert_eq!(
        request
            .json(&names)
            .send()
            .await
            .expect("a response")
            .status(),
        200
    );
    second
        .wait_until("the name", |it| async {
            it.json("/v1/names").await == names
        })
        .await;
    nodes[0].set_away(true);
    expect_block(&second).await;
    first.stop().await.expect("a clean stop");
    expect_block(&second).await;

    // A removal through one explorer is effective in the one that posts.
    nodes[0].set_away(false);
    let first = start(0).await;
    let removed = first
        .operator()
        .delete(format!("{}/v1/webhooks/1", first.url));
    assert_eq!(removed.send().await.expect("a response").status(), 204);
    let other = Receiver::start().await;
    assert_eq!(
        subscribe(&first, &json!({ "url": other.url, "format": "events" }))
            .await
            .0,
        201
    );
    for _ in 0..2 {
        mine(&nodes[1], &[]);
        other.event("block.connected").await;
    }
    assert!(receiver.try_next().is_none());
    for explorer in [first, second] {
        explorer.stop().await.expect("a clean stop");
    }
}
