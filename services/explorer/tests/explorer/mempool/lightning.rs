//! Announced channels and their nodes, held against the chain.

use std::time::Instant;

use serde_json::{Value, json};

use crate::support::channels::{ALICE, BOB, CAROL, Channels};
use crate::support::{Chain, FakeNode, Running, p2wpkh, start};

/// The two days of the chain begin at these Unix seconds.
const DAYS: [i64; 2] = [1_296_604_800, 1_296_691_200];

async fn ask(explorer: &Running, path: &str) -> Value {
    explorer.json(&format!("/api/v1/lightning/{path}")).await
}

/// The values of some fields, whose names have spaces between them.
fn pick(value: &Value, names: &str) -> Value {
    names.split(' ').map(|name| value[name].clone()).collect()
}

/// One field of each item.
fn column(list: &Value, name: &str) -> Value {
    let items = list.as_array().expect("a list").iter();
    items.map(|it| it[name].clone()).collect()
}

#[tokio::test]
async fn a_channel_has_capacity_and_dates_from_the_chain_and_fees_from_the_graph() {
    let Channels { node, explorer, .. } = Channels::start().await;
    let channel = ask(&explorer, "channels/3298534948864").await;
    assert_eq!(channel, ask(&explorer, "channels/3x1x0").await);
    let funding = node.chain().blocks[3].transactions()[1].txid();
    assert_eq!(
        pick(&channel, "short_id capacity transaction_id created status"),
        json!(["3x1x0", 500_000, funding, "2011-02-02T23:46:42Z", 1])
    );
    let end = "alias channels capacity fee_rate is_disabled";
    let [left, right] = ["node_left", "node_right"].map(|it| pick(&channel[it], end));
    assert_eq!(left, json!(["Alice", 1, 500_000, 10, 0]));
    assert_eq!(right, json!(["Bob", 2, 800_000, 20, 0]));
    assert_eq!(ask(&explorer, "channels/3x1x1").await["status"], 0);
    for untrue in ["3x1x2", "70x1x0", "2x1048577x0", "nothing"] {
        let path = format!("/api/v1/lightning/channels/{untrue}");
        assert_eq!(explorer.refusal(&path).await.0, 404, "{untrue}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_channel_close_is_reported_with_its_reason_until_a_reorganization_reverts_it() {
    let Channels { node, explorer, .. } = Channels::start().await;
    let chain = node.chain();
    let closings = &chain.blocks[5].transactions()[1..];
    for (vout, closing) in closings.iter().enumerate() {
        let channel = ask(&explorer, &format!("channels/4x1x{vout}")).await;
        let fields = "status closing_transaction_id closing_reason closing_fee closing_date";
        assert_eq!(
            pick(&channel, fields),
            json!([2, closing.txid(), vout + 1, 1_000, "2011-02-03T00:06:42Z"])
        );
    }
    let (closing, funding) = (closings[1].txid(), chain.blocks[3].transactions()[1].txid());
    let path = format!("channels/txids?txId[]={closing}&txId[]={funding}");
    let found = ask(&explorer, &path).await;
    assert_eq!(found[0]["inputs"]["0"]["short_id"], "4x1x1");
    assert_eq!(found[1]["outputs"]["1"]["short_id"], "3x1x1");
    assert_eq!([&found[0]["outputs"], &found[1]["inputs"]], [&json!({}); 2]);
    let mut other = chain.fork_at(4);
    other.mine_many(3, &p2wpkh(9));
    node.set_chain(other.clone());
    explorer.wait_tip(&other.tip().hash().to_string()).await;
    let channel = ask(&explorer, "channels/4x1x0").await;
    assert_eq!(pick(&channel, "status closing_reason"), json!([0, null]));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn network_statistics_report_current_and_daily_totals() {
    let explorer = Channels::start().await.explorer;
    let sums = ask(&explorer, "statistics/latest").await;
    let counts = "channel_count node_count total_capacity tor_nodes clearnet_nodes";
    assert_eq!(pick(&sums["latest"], counts), json!([2, 3, 800_000, 1, 1]));
    assert_eq!(pick(&sums["previous"], counts), json!([0, 0, 0, 0, 0]));
    let means = pick(&sums["latest"], "avg_capacity avg_fee_rate med_fee_rate");
    assert_eq!(means, json!([400_000, 30, 20]));
    // The two channels hold 300,000 and 500,000 sat.
    assert_eq!(sums["latest"]["med_capacity"], 400_000);
    let days = ask(&explorer, "statistics/1w").await;
    assert_eq!(column(&days, "added"), json!([DAYS[1], DAYS[0]]));
    assert_eq!(column(&days, "total_capacity"), json!([800_000, 1_100_000]));
    let days = ask(&explorer, &format!("nodes/{ALICE}/statistics")).await;
    assert_eq!(column(&days, "channels"), json!([1, 4]));
    let shares = ask(&explorer, "nodes/networks").await;
    let hidden = pick(&shares["darknet"], "nodes channels capacity");
    assert_eq!(hidden, json!([1, 2, 800_000]));
    let sums = ask(&explorer, "nodes/isp-ranking").await;
    let fields = "clearnetCapacity torCapacity unknownCapacity ispRanking";
    assert_eq!(pick(&sums, fields), json!([500_000, 0, 300_000, []]));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn nodes_are_described_ranked_and_found() {
    let explorer = Channels::start().await.explorer;
    let carol = ask(&explorer, &format!("nodes/{}", CAROL.to_uppercase())).await;
    let fields = "alias capacity active_channel_count opened_channel_count closed_channel_count";
    let expected = json!([&CAROL[..20], "300000", 0, 1, 3]);
    assert_eq!(pick(&carol, fields), expected);
    let ranked = ask(&explorer, "nodes/rankings/liquidity").await;
    assert_eq!(column(&ranked, "publicKey"), json!([BOB, ALICE, CAROL]));
    let both = ask(&explorer, "nodes/rankings").await;
    assert_eq!(both["topByCapacity"], ranked);
    assert_eq!(column(&both["topByChannels"], "channels"), json!([2, 1, 1]));
    for (text, keys, channels) in [
        ("LIC", json!([ALICE]), json!([])),
        ("02c6", json!([BOB]), json!([])),
        ("3x1", json!([]), json!(["3x1x0", "3x1x1"])),
    ] {
        let found = ask(&explorer, &format!("search?searchText={text}")).await;
        assert_eq!(column(&found["nodes"], "public_key"), keys);
        assert_eq!(column(&found["channels"], "short_id"), channels);
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_channels_of_a_node_are_listed_by_their_state() {
    let explorer = Channels::start().await.explorer;
    for (key, query, rates) in [
        (BOB, "open&index=undefined", json!([20, 60])),
        (BOB, "open&index=1", json!([60])),
        (BOB, "active", json!([20])),
        (CAROL, "closed&index=-1", json!([0, 0, 0])),
    ] {
        let path = format!("channels?public_key={key}&status={query}");
        let listed = ask(&explorer, &path).await;
        assert_eq!(column(&listed, "fee_rate"), rates, "{query}");
    }
    let path = format!("/api/v1/lightning/channels?public_key={BOB}&status=open&index=1");
    assert_eq!(explorer.get(&path).await.headers()["x-total-count"], "2");
    assert_eq!(explorer.json(&path).await[0]["node"]["public_key"], CAROL);
    for malformed in [
        format!("channels?public_key={BOB}&status=lost"),
        format!("channels?public_key={BOB}&status=open&index=-2"),
        "channels?status=open".to_owned(),
        "nodes/02".to_owned(),
        "search".to_owned(),
        "statistics/never".to_owned(),
    ] {
        let path = format!("/api/v1/lightning/{malformed}");
        assert_eq!(explorer.refusal(&path).await.0, 400, "{malformed}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_lightning_node_is_queried_on_demand_and_at_most_once_a_second() {
    const PATH: &str = "/api/v1/lightning/nodes/rankings/age";
    let channels = Channels::start().await;
    let explorer = &channels.explorer;
    explorer.text("/").await;
    assert_eq!(channels.asked(), 0);
    let started = Instant::now();
    futures_util::future::join_all((0..10).map(|_| explorer.json(PATH))).await;
    *channels.graph.lock().expect("no panic before") = None;
    let is_refused = |it: &'_ Running| {
        let sent = it.client.get(format!("{}{PATH}", it.url)).send();
        async { sent.await.expect("an answer").status() == 503 }
    };
    explorer.wait_until("the failure shows", is_refused).await;
    let (_, text) = explorer.refusal(PATH).await;
    assert_eq!(text, "the Lightning node is unreachable");
    assert!(channels.asked() as u64 <= started.elapsed().as_secs() + 1);
    channels.explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn without_a_lightning_node_the_network_is_empty() {
    let explorer = start(&FakeNode::serve(Chain::genesis()).await).await;
    let sums = ask(&explorer, "statistics/latest").await;
    let fields = "channel_count avg_capacity med_fee_rate";
    assert_eq!(pick(&sums["latest"], fields), json!([0, 0, 0]));
    for list in [
        "statistics/3y",
        "nodes/rankings/connectivity",
        "nodes/countries",
        "channels-geo",
        &format!("nodes/{BOB}/statistics"),
        &format!("channels?public_key={BOB}&status=open"),
    ] {
        assert_eq!(ask(&explorer, list).await, json!([]), "{list}");
    }
    let path = format!("/api/v1/lightning/nodes/{BOB}");
    assert_eq!(explorer.refusal(&path).await.0, 404);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn there_are_no_accelerations_and_none_is_sold() {
    const SERVICE: &str = "/api/v1/services/accelerator";
    let explorer = start(&FakeNode::serve(Chain::genesis()).await).await;
    for list in ["accelerations", "accelerations/history?timeframe=1w"] {
        assert_eq!(explorer.json(&format!("{SERVICE}/{list}")).await, json!([]));
    }
    let sums = format!("{SERVICE}/accelerations/stats");
    assert_eq!(explorer.json(&sums).await["totalRequested"], 0);
    for (status, text) in [
        explorer.refusal(&format!("{SERVICE}/balance")).await,
        explorer.post(&format!("{SERVICE}/estimate"), "").await,
    ] {
        assert!(status == 403 && text.contains("sells no accelerations"));
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn totals_of_a_graph_at_its_limit_are_marked() {
    for (count, is_truncated) in [(9_999, false), (10_000, true)] {
        let running = Channels::start().await;
        if let Some(graph) = running.graph.lock().expect("no panic before").as_mut() {
            let unfunded = graph.channels.pop().expect("a channel");
            graph.channels.resize(count, unfunded);
        }
        let response = running
            .explorer
            .get("/api/v1/lightning/statistics/latest")
            .await;
        assert_eq!(response.status(), 200);
        assert_eq!(response.headers().contains_key("x-truncated"), is_truncated);
        running.explorer.stop().await.expect("a clean stop");
    }
}
