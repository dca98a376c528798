//! Nodes that stop, freeze and start again, and networks that are cut into sides.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::Value;
use synod_api::NodeClient;
use synod_api::node::PeerDirection;

use crate::support::Network;
use crate::support::cli::{REFUSED, ask, refused, type_in};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn start(here: &Path) -> Network {
    let arguments = ["--nodes=3", "--preset=regtest", "--block-time=86400s"];
    Network::start(&here.join(".synod"), &arguments)
}

async fn tip(node: &NodeClient) -> String {
    let chain = node.chain().await.expect("it answers");
    chain.best_block_hash.to_string()
}

fn last(mined: &Value) -> String {
    let blocks = mined["blocks"].as_array().expect("a list");
    let last = blocks.last().and_then(Value::as_str);
    last.expect("a block").to_owned()
}

/// What the explorer shows of each node.
async fn standings(network: &Network) -> Vec<String> {
    let page = format!("{}/reorgs?lang=en", network.endpoints.explorer.url);
    let page = synod_service_testing::http_get(page)
        .await
        .expect("an answer");
    let page = page.text().await.expect("a page");
    let (_, rows) = page.split_once("<tbody>").expect("the nodes");
    let (rows, _) = rows.split_once("</tbody>").expect("their end");
    let badges = rows.split("class=\"badge ").skip(1);
    let words = badges.filter_map(|it| it.split(['>', '<']).nth(1));
    words.map(str::to_owned).collect()
}

#[tokio::test]
async fn both_sides_of_a_partition_mine_and_agree_when_it_ends() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here);
    let nodes = network.nodes();
    let parted = ask(here, "net partition node-1,node-2");
    assert_eq!(parted["nodes"][2]["side"], 1);
    let short = last(&ask(here, "mine"));
    // Another payout address makes these blocks differ, even within the same second.
    let long = last(&ask(here, &format!("mine 2 --node node-3 --to {SHOP}")));
    assert_eq!(
        [tip(&nodes[0]).await, tip(&nodes[1]).await],
        [short.clone(), short]
    );
    assert_eq!(tip(&nodes[2]).await, long);
    let standings = standings(&network).await;
    assert_eq!(
        standings,
        ["Latest block", "Latest block", "On another branch"]
    );

    // A node that starts again stays on its side.
    ask(here, "node stop node-3");
    ask(here, "node start node-3");
    let mined = last(&ask(here, "mine 2 --node node-3"));
    assert_ne!(tip(&nodes[0]).await, mined);

    ask(here, "net heal");
    let synced = ask(here, "wait --synced --timeout 2m");
    assert_eq!(synced["hash"], mined);
    for (line, part) in [
        ("net partition node-1,node-9", "no node node-9"),
        ("net partition node-1,node-2,node-3", "one side"),
        ("net partition node-1/node-1", "twice"),
        ("node stop 9", "node-1, node-2, node-3"),
        ("mine --node node-9", "node-9"),
    ] {
        let (code, text) = refused(here, line);
        assert!(
            code == REFUSED && text.contains(part),
            "{line}: {code} {text}"
        );
    }
    network.stop();
}

#[tokio::test]
async fn a_node_receives_every_block_despite_latency_and_message_loss() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here);
    // Reconnects each time, because a node closes its connections when it stops.
    let third = async || tip(&network.nodes()[2]).await;
    let delayed = ask(here, "net delay node-3 250ms");
    assert_eq!(delayed["nodes"][2]["delay_ms"], 250);
    assert_eq!(delayed["nodes"][0]["delay_ms"], 0);
    // Everybody has the block when the command returns.
    let started = Instant::now();
    let mined = last(&ask(here, "mine"));
    assert!(started.elapsed() >= Duration::from_millis(250));
    assert_eq!(third().await, mined);

    let lossy = ask(here, "net drop node-3 20%");
    let node = &lossy["nodes"][2];
    assert_eq!(node["delay_ms"], 250);
    assert_eq!(node["drop_percent"], 20);
    ask(here, "node stop node-3");
    ask(here, "mine 3");
    ask(here, "node start node-3");
    let mined = last(&ask(here, "mine 2"));
    let synced = ask(here, "wait --synced --timeout 2m");
    assert_eq!(synced["hash"], mined.as_str());
    assert_eq!(third().await, mined);

    let healed = ask(here, "net heal");
    assert_eq!(healed["nodes"][2]["delay_ms"], 0);
    let mined = last(&ask(here, "mine"));
    assert_eq!(third().await, mined);
    let (code, text) = refused(here, "net delay node-9 1s");
    assert!(code == REFUSED && text.contains("no node node-9"), "{text}");
    network.stop();
}

#[tokio::test]
async fn a_stopped_paused_or_killed_node_catches_up_when_it_returns() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here);
    let second = &network.nodes()[1];
    for (leave, comeback) in [("stop", "start"), ("pause", "resume"), ("kill", "start")] {
        let before = tip(second).await;
        ask(here, &format!("node {leave} node-2"));
        let status = ask(here, "status");
        assert_ne!(status["services"][1]["state"], "running", "{leave}");
        ask(here, &format!("faucet {SHOP} 10000sat"));
        let mined = last(&ask(here, "mine"));
        match leave {
            "pause" => assert_eq!(tip(second).await, before),
            _ => assert!(second.chain().await.is_err(), "{leave}"),
        }
        ask(here, &format!("node {comeback} node-2"));
        let synced = ask(here, "wait --synced --timeout 2m");
        assert_eq!(synced["hash"], mined, "{leave}");
        assert_eq!(tip(second).await, mined, "{leave}");
    }
    // A frozen node does not keep the network from stopping.
    ask(here, "node pause node-3");
    network.stop();
}

#[tokio::test]
async fn a_snapshot_restores_chain_mempool_index_and_wallets() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here);
    let waiting = ask(here, &format!("faucet {SHOP} 10000sat"));
    let txid = waiting["txid"].as_str().expect("an id");
    ask(here, &format!("wait --tx {txid} --conf 0"));
    let saved = ask(here, "snapshot save before");
    let before = tip(&network.nodes()[0]).await;
    assert_eq!(saved["best_block_hash"], before.as_str());
    let balance = async || {
        let balance = network.wallets().balance("faucet").await;
        balance.expect("it answers")
    };
    let funds = balance().await;

    ask(here, "mine 3");
    ask(here, &format!("faucet {SHOP} 5btc"));
    ask(here, "mine");
    assert_eq!(ask(here, "snapshot revert before"), saved);
    for node in network.nodes() {
        assert_eq!(tip(&node).await, before);
    }
    assert_eq!(
        ask(here, &format!("wait --tx {txid} --conf 0"))["confirmations"],
        0
    );
    assert_eq!(balance().await, funds);
    let mined = last(&ask(here, "mine"));
    assert_eq!(ask(here, &format!("wait --tx {txid}"))["block_hash"], mined);

    assert_eq!(ask(here, "snapshot list")["snapshots"][0], saved);
    let (code, text) = refused(here, "snapshot save before");
    assert!(code == REFUSED && text.contains("already"), "{text}");
    ask(here, "snapshot delete before");
    for line in [
        "snapshot revert before",
        "snapshot delete before",
        "snapshot save ../x",
    ] {
        assert_eq!(type_in(here, line).status.code(), Some(REFUSED), "{line}");
    }
    network.stop();
}

#[tokio::test]
async fn restarted_and_added_nodes_do_not_bypass_a_delay() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = start(here);
    ask(here, "net delay node-2 100ms");
    ask(here, "node stop node-2");
    ask(here, "node start node-2");
    let added = ask(here, "node add");
    // While these blocks spread, the nodes learn each other's addresses.
    for name in ["node-2", "node-4"].repeat(3) {
        ask(here, &format!("mine --node {name}"));
        ask(here, "wait --synced");
    }
    let nodes = added["nodes"].as_array().expect("a list");
    let urls = Vec::from_iter(nodes.iter().map(|it| it["url"].as_str().expect("a URL")));
    for (from, to) in [(1, 0), (1, 2), (1, 3), (0, 1), (2, 1), (3, 1)] {
        let token = std::fs::read_to_string(here.join(format!(".synod/nodes/{}/token", from + 1)));
        let node = NodeClient::new(urls[from]).expect("a root");
        let node = node.with_token(token.expect("a token").trim());
        let mut peers = node.expect("a client").peers().await.expect("its peers");
        peers.retain(|it| it.direction == PeerDirection::Outbound);
        peers.retain(|it| it.url.as_deref() == Some(urls[to]));
        assert!(peers.is_empty(), "node-{} has {peers:?}", from + 1);
    }
    network.stop();
}
