//! Reading what was just written at a real node.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, json};
use synod_api::NodeClient;
use synod_explorer::ExplorerConfig;
use synod_node::chain::ChainHandle;
use synod_node::stake::seal_bootstrap;
use synod_node::{NodeConfig, app};
use synod_primitives::{
    Amount, Block, OutPoint, Script, Transaction, TxIn, TxOut, Witness, hex, sha256,
};
use synod_script::{Address, Network, template};
use synod_service::{Shutdown, bind};
use tokio::task::JoinHandle;

use crate::support::{Chain, FakeNode, Running, p2wpkh, start_with};

/// Payments that are made, mined and read one after the other.
const ROUNDS: u32 = 200;
/// Longer than any machine takes: what is read late must fail a test, not the clock.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) struct RealNode {
    pub(crate) client: NodeClient,
    pub(crate) url: String,
    shutdown: Shutdown,
    task: JoinHandle<anyhow::Result<()>>,
    _data: tempfile::TempDir,
}

impl RealNode {
    pub(crate) async fn start() -> Self {
        Self::on("regtest").await
    }

    /// Starts a node on a preset or a chain spec file.
    pub(crate) async fn on(network: &str) -> Self {
        Self::launch(network).await.0
    }

    /// Starts a node on a chain spec file that has the test kit's bootstrap key, and seals the first blocks.
    pub(crate) async fn bootstrapped(file: &str) -> Self {
        let (node, chain) = Self::launch(file).await;
        let sealed = chain.run(|node, now| {
            let signer = synod_testkit::bootstrap_signer();
            let sign = &mut |digest| signer.sign(digest);
            seal_bootstrap(node, signer.public(), &p2wpkh(1), sign, now)
        });
        sealed.await.expect("the job runs").expect("sealed");
        node
    }

    async fn launch(network: &str) -> (Self, ChainHandle) {
        let data = tempfile::tempdir().expect("a directory");
        let config = NodeConfig {
            network: network.to_owned(),
            dev: true,
            threads: Some(1),
            ..NodeConfig::new(data.path().to_owned())
        };
        let opened = app::open(&config).await.expect("the node opens");
        let local = SocketAddr::from(([127, 0, 0, 1], 0));
        let listener = bind(local).await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let (shutdown, chain) = (Shutdown::new(), opened.chain().clone());
        let task = tokio::spawn(app::run(config, opened, listener, shutdown.clone()));
        let client = NodeClient::new(&url).expect("a client");
        let node = Self {
            client,
            url,
            shutdown,
            task,
            _data: data,
        };
        (node, chain)
    }

    pub(crate) async fn mine(&self, blocks: u32, payout: &Script) -> Vec<String> {
        let address = Address::from_script(payout.as_bytes()).expect("it has an address");
        let address = address.format(Network::Regtest);
        let mined = self.client.dev_mine(blocks, &address).await;
        let blocks = mined.expect("mined").blocks;
        blocks.iter().map(ToString::to_string).collect()
    }

    pub(crate) async fn stop(self) {
        self.shutdown.begin();
        let ended = self.task.await.expect("no panic");
        ended.expect("the node stops in order");
    }
}

pub(crate) async fn explorer_of(
    url: &str,
    catch_up_timeout: Duration,
) -> (Running, tempfile::TempDir) {
    let data = tempfile::tempdir().expect("a folder");
    let config = ExplorerConfig {
        catch_up_timeout,
        ..ExplorerConfig::new(url, data.path())
    };
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    (explorer, data)
}

/// Anybody satisfies it; `mark`, 1 to 16, makes others.
pub(crate) fn witness_script(mark: u8) -> Vec<u8> {
    vec![0x50 + mark, 0x75, 0x51]
}

pub(crate) fn payout(mark: u8) -> Script {
    template::p2wsh(&sha256(&witness_script(mark)))
}

/// Moves an output of mark 1 to another one, for a fee.
pub(crate) fn move_on(coin: OutPoint, sat: i64) -> Transaction {
    let input = TxIn {
        prevout: coin,
        script_sig: Script::default(),
        sequence: 0xffff_fffd,
        witness: Witness::from_items(&[witness_script(1)]),
    };
    let output = TxOut {
        value: Amount::from_sat(sat),
        script_pubkey: payout(1),
    };
    Transaction::new(2, vec![input], vec![output], 0)
}

/// Reads beside a busy writer: always an answer, and never an older state than before.
async fn read_beside(explorer: &Running, least: u32) {
    for path in ["blocks/tip/height", "mempool/txids", "blocks"] {
        let answer = explorer.get(&format!("/api/{path}")).await;
        assert_eq!(answer.status(), 200, "{path}");
        if path == "blocks/tip/height" {
            let text = answer.text().await.expect("text");
            let height: u32 = text.parse().expect("a height");
            assert!(height >= least, "{height} after {least}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_read_reflects_what_the_node_has_already_acknowledged() {
    let node = RealNode::start().await;
    let (explorer, _data) = explorer_of(&node.url, TIMEOUT).await;
    let first = node.mine(1, &payout(1)).await;
    let tip = node.mine(100, &payout(2)).await.pop();
    assert_eq!(Some(explorer.text("/api/blocks/tip/hash").await), tip);
    let raw = explorer.get(&format!("/api/block/{}/raw", first[0])).await;
    let block = Block::decode(&raw.bytes().await.expect("bytes")).expect("a block");
    let mut coin = block.transactions()[0].outpoint(0);
    let mut sat = 5_000_000_000;
    let stats = format!(
        "/api/scripthash/{}",
        hex::encode(sha256(payout(1).as_bytes()))
    );
    let utxo = format!("{stats}/utxo");
    for round in 0..ROUNDS {
        sat -= 1000;
        let payment = move_on(coin, sat);
        let txid = payment.txid().to_string();
        let sent = node.client.submit_transaction(payment.raw().clone()).await;
        sent.expect("the mempool takes it");
        let unspent = explorer.json(&utxo).await;
        let expected = json!([
            { "txid": txid, "vout": 0, "status": { "confirmed": false }, "value": sat }
        ]);
        assert_eq!(unspent, expected, "{round}");
        let tx = explorer.json(&format!("/api/tx/{txid}")).await;
        assert_eq!(tx["status"], json!({ "confirmed": false }), "{round}");

        let script = payout(2);
        let (mined, ()) = tokio::join!(node.mine(1, &script), read_beside(&explorer, 101 + round));
        let mined = &mined[0];
        let txids = explorer.json(&format!("/api/block/{mined}/txids")).await;
        assert_eq!(txids[1], txid, "{round}");
        let status = explorer.json(&format!("/api/tx/{txid}/status")).await;
        assert_eq!(status["block_hash"], *mined, "{round}");
        let unspent = explorer.json(&utxo).await;
        assert_eq!(unspent[0]["status"]["block_hash"], *mined, "{round}");
        assert_eq!(unspent.as_array().map(Vec::len), Some(1), "{round}");
        let stats = explorer.json(&stats).await;
        assert_eq!(stats["chain_stats"]["tx_count"], round + 2, "{round}");
        assert_eq!(stats["mempool_stats"]["tx_count"], 0, "{round}");
        coin = payment.outpoint(0);
    }
    // Without its node the explorer answers what it knows.
    node.stop().await;
    let height: Value = explorer.json("/api/blocks").await[0]["height"].clone();
    assert_eq!(height, 101 + ROUNDS);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_read_does_not_wait_for_ever_for_an_event() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    node.tell_newest_event(7);
    let (explorer, _data) = explorer_of(&node.url(), Duration::from_millis(20)).await;
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "3");
    // An event that never comes.
    node.tell_newest_event(8);
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "3");
    node.set_away(true);
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "3");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_retarget_schedule_is_read_from_the_node() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("spec.toml");
    let spec = "base = \"regtest\"\n[pow]\nretarget = true\ninterval = 12\nspacing_s = 7\n";
    std::fs::write(&file, spec).expect("written");
    for (network, next_height) in [(file.to_str().expect("UTF-8"), 12), ("regtest", 0)] {
        let node = RealNode::on(network).await;
        let (explorer, _data) = explorer_of(&node.url, TIMEOUT).await;
        let next = explorer.json("/api/v1/difficulty-adjustment").await;
        assert_eq!(next["nextRetargetHeight"], next_height, "{network}");
        let home = explorer.text("/").await;
        assert_eq!(home.contains("target 7 s"), next_height > 0);
        explorer.stop().await.expect("a clean stop");
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broadcast_that_lacks_its_parent_is_not_accepted_later() {
    let node = RealNode::start().await;
    let (explorer, _data) = explorer_of(&node.url, TIMEOUT).await;
    let blocks = node.mine(102, &payout(1)).await;
    // Only a direct submission to the node is held as an orphan.
    for (hash, is_direct) in blocks.iter().zip([false, true]) {
        let raw = explorer.get(&format!("/api/block/{hash}/raw")).await;
        let block = Block::decode(&raw.bytes().await.expect("bytes")).expect("a block");
        let parent = move_on(block.transactions()[0].outpoint(0), 4_999_999_000);
        let child = move_on(parent.outpoint(0), 4_999_998_000);
        let refusal = if is_direct {
            let result = node.client.submit_transaction(child.raw().clone()).await;
            format!("{result:?}")
        } else {
            explorer.post("/api/tx", hex::encode(child.raw())).await.1
        };
        assert!(refusal.contains("missingorspent"), "{refusal}");
        assert_eq!(
            explorer.post("/api/tx", hex::encode(parent.raw())).await.0,
            200
        );
        let mempool = explorer.text("/api/mempool/txids").await;
        assert_eq!(mempool.contains(&child.txid().to_string()), is_direct);
        assert_eq!(
            explorer.post("/api/tx", hex::encode(child.raw())).await.0,
            200
        );
    }
}
