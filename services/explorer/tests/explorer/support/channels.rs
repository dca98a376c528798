//! A chain with payment channels, and a Lightning node that is a double and tells their graph.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use synod_api::lightning::{ChannelPolicy, Graph, GraphChannel, GraphNode};
use synod_explorer::ExplorerConfig;
use synod_primitives::{OutPoint, Script, Transaction, TxIn, Witness, hex};
use tokio::net::TcpListener;

use super::{Chain, FakeNode, Running, p2wpkh, pay, start_with};

pub(crate) const ALICE: &str = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
pub(crate) const BOB: &str = "02c6047f9441ed7d6d3045406e95c07cd85c778e4b8cef3ca7abac09b95c709ee5";
/// She has never announced herself.
pub(crate) const CAROL: &str = "02f9308a019258c31049344f85f89d5229b531c845836f99b08601f113bce036f9";

/// Everything that runs.
pub(crate) struct Channels {
    pub(crate) node: FakeNode,
    pub(crate) explorer: Running,
    /// What the Lightning node answers; none while it fails.
    pub(crate) graph: Arc<Mutex<Option<Graph>>>,
    asked: Arc<AtomicUsize>,
}

impl Channels {
    /// Runs an explorer on [`chain`] that asks a node with [`graph`].
    pub(crate) async fn start() -> Self {
        let (graph, asked) = (Arc::new(Mutex::new(Some(graph()))), Arc::default());
        let (told, count): (_, Arc<AtomicUsize>) = (graph.clone(), Arc::clone(&asked));
        let tell = get(move || {
            count.fetch_add(1, Ordering::Relaxed);
            let graph = told.lock().expect("no panic before").clone();
            std::future::ready(graph.map(Json).ok_or(StatusCode::SERVICE_UNAVAILABLE))
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let router = Router::new().route("/v1/graph", tell);
        tokio::spawn(async move { axum::serve(listener, router).await });
        let node = FakeNode::serve(chain()).await;
        let data = tempfile::tempdir().expect("a folder");
        let config = ExplorerConfig::new(node.url(), data.path());
        config.lightning.get_or_init(|| format!("http://{address}"));
        let mut explorer = start_with(config).await;
        explorer.keep(data);
        explorer.wait_ready().await;
        Self {
            node,
            explorer,
            graph,
            asked,
        }
    }

    /// How often the Lightning node was asked.
    pub(crate) fn asked(&self) -> usize {
        self.asked.load(Ordering::Relaxed)
    }
}

fn p2wsh() -> Script {
    Script::new([&[0, 32][..], &[7; 32]].concat())
}

/// Spends an output by a script, with what chooses its branch.
fn spend(prevout: OutPoint, script: &str, choice: &[u8], is_state: bool) -> Transaction {
    let (sequence, lock_time) = match is_state {
        true => (0x8000_0001, 0x2000_0001),
        false => (u32::MAX, 0),
    };
    let script = hex::decode(script).expect("hex");
    let input = TxIn {
        prevout,
        script_sig: Script::default(),
        sequence,
        witness: Witness::from_items(&[&[1; 71][..], choice, &script]),
    };
    let outputs = pay(&[], &[(p2wsh(), 99_000)]).outputs().to_vec();
    Transaction::new(2, vec![input], outputs, lock_time)
}

/// Blocks 3 and 4 open two and three channels. On the next day block 5 closes the three: by agreement, by force, and with an
/// old state, which block 6 punishes.
fn chain() -> Chain {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let outputs = [(p2wsh(), 500_000), (p2wsh(), 300_000), (p2wpkh(1), 1_000)];
    let lasting = pay(&[chain.coin(1)], &outputs);
    let brief = pay(&[chain.coin(2)], &vec![(p2wsh(), 100_000); 3]);
    let both = format!("5221{ALICE}21{CAROL}52ae");
    let closings = [0, 1, 2].map(|vout| spend(brief.outpoint(vout), &both, &[1; 71], vout > 0));
    let delayed = format!("6321{ALICE}67029000b27521{CAROL}68ac");
    let waited = spend(closings[1].outpoint(0), &delayed, &[], false);
    let penalty = spend(closings[2].outpoint(0), &delayed, &[1], false);
    for transactions in [
        vec![lasting],
        vec![brief],
        closings.to_vec(),
        vec![waited, penalty],
    ] {
        chain.mine(p2wpkh(1), transactions);
    }
    chain
}

fn policy(fee_ppm: u32, enabled: bool) -> ChannelPolicy {
    ChannelPolicy {
        fee_base_msat: 1_000,
        fee_ppm,
        cltv_delta_blocks: 72,
        htlc_min_msat: 1,
        htlc_max_msat: 450_000_000,
        enabled,
        last_update: 1_296_692_000,
    }
}

/// The channels of [`chain`], and three that the chain does not bear out.
fn graph() -> Graph {
    let channel = |[height, place, vout]: [u64; 3], [one, two]: [&str; 2]| GraphChannel {
        short_channel_id: (height << 40) | (place << 16) | vout,
        node_one: one.to_owned(),
        node_two: two.to_owned(),
        capacity_sat: None,
        one_to_two: None,
        two_to_one: None,
    };
    let mut channels = vec![
        channel([3, 1, 0], [ALICE, BOB]),
        channel([3, 1, 1], [BOB, CAROL]),
    ];
    channels[0].one_to_two = Some(policy(10, true));
    channels[0].two_to_one = Some(policy(20, true));
    channels[1].one_to_two = Some(policy(60, false));
    channels.extend([0, 1, 2].map(|vout| channel([4, 1, vout], [ALICE, CAROL])));
    // A payment to a key, a block to come, and a place that no block has.
    let untrue = [[3, 1, 2], [70, 1, 0], [2, (1 << 20) + 1, 0]];
    channels.extend(untrue.map(|place| channel(place, [ALICE, BOB])));
    let node = |key: &str, alias: &str, address: &str| GraphNode {
        node_id: key.to_owned(),
        alias: Some(alias.to_owned()),
        colour: Some("#3399ff".to_owned()),
        addresses: vec![address.to_owned()],
        last_update: Some(1_296_692_000),
    };
    let nodes = vec![
        node(ALICE, "Alice", "127.0.0.1:9735"),
        node(BOB, "Bob", "bob.onion:9735"),
    ];
    Graph { nodes, channels }
}
