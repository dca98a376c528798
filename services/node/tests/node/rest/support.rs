//! A node in this process, and transactions that need no keys.

use bytes::Bytes;
use reqwest::StatusCode;
use reqwest::header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH};
use serde_json::Value;
use synod_api::{HashHex, NodeClient};
use synod_chainspec::genesis_block;
use synod_fixtures::{Draft, address_of, output};
use synod_node::chain::ChainHandle;
use synod_node::{NodeConfig, app};
use synod_primitives::{Block, OutPoint, Script, Transaction, Txid, Witness, sha256};
use synod_script::template;
use synod_service_testing::{Service, listen};
use tempfile::TempDir;
use tokio::net::TcpListener;

pub(crate) const OCTETS: &str = "application/octet-stream";
pub(crate) const IMMUTABLE: &str = "public, max-age=31536000, immutable";
pub(crate) const UNKNOWN: &str = "00000000000000000000000000000000000000000000000000000000000000ff";
pub(crate) const SUBSIDY: u64 = 5_000_000_000;

/// A node's configuration and data directory, before it starts.
pub(crate) struct NodeBuilder {
    config: NodeConfig,
    data: TempDir,
}

impl NodeBuilder {
    /// Configures a regtest node with `--dev` and one thread, in a new directory.
    pub(crate) fn new() -> Self {
        Self::in_directory(tempfile::tempdir().expect("a directory"))
    }

    pub(crate) fn in_directory(data: TempDir) -> Self {
        let config = NodeConfig {
            network: "regtest".to_owned(),
            dev: true,
            threads: Some(1),
            ..NodeConfig::new(data.path().to_owned())
        };
        Self { config, data }
    }

    pub(crate) fn with(mut self, change: impl FnOnce(&mut NodeConfig)) -> Self {
        change(&mut self.config);
        self
    }

    pub(crate) fn network(self, network: &str) -> Self {
        self.with(|it| it.network = network.to_owned())
    }

    pub(crate) fn peers(self, urls: &[&str]) -> Self {
        self.with(|it| it.peer = urls.iter().map(|url| (*url).to_owned()).collect())
    }

    pub(crate) async fn start(self) -> TestNode {
        self.start_on(listen().await).await
    }

    pub(crate) async fn start_on(self, listener: TcpListener) -> TestNode {
        let Self { config, data } = self;
        let opened = app::open(&config).await.expect("the node opens");
        let chain = opened.chain().clone();
        let service = Service::start_on(listener, |listener, shutdown| {
            app::run(config, opened, listener, shutdown)
        });
        TestNode {
            client: NodeClient::new(&service.url).expect("a client"),
            chain,
            http: synod_service_testing::http_client(),
            url: service.url.clone(),
            service,
            data,
        }
    }
}

/// A running node.
pub(crate) struct TestNode {
    pub(crate) client: NodeClient,
    pub(crate) chain: ChainHandle,
    pub(crate) http: reqwest::Client,
    pub(crate) url: String,
    service: Service<anyhow::Error>,
    data: TempDir,
}

impl TestNode {
    pub(crate) async fn start() -> Self {
        NodeBuilder::new().start().await
    }

    pub(crate) async fn with_peers(urls: &[&str]) -> Self {
        NodeBuilder::new().peers(urls).start().await
    }

    /// Stops the node and returns its data directory.
    pub(crate) async fn stop(self) -> TempDir {
        self.service.stop().await;
        self.data
    }

    /// Waits for the node to fail, and returns its error.
    pub(crate) async fn ended(self) -> String {
        format!("{:#}", self.service.ended().await.expect_err("it fails"))
    }

    pub(crate) async fn mine(&self, blocks: u32) -> Vec<HashHex> {
        self.mine_to(blocks, &payout(1)).await
    }

    pub(crate) async fn mine_to(&self, blocks: u32, payout: &Script) -> Vec<HashHex> {
        let mined = self.client.dev_mine(blocks, &address_of(payout)).await;
        mined.expect("mined").blocks
    }

    /// Returns the operator's token.
    pub(crate) fn token(&self) -> String {
        let token = std::fs::read_to_string(self.data.path().join("token"));
        token.expect("a token").trim().to_owned()
    }

    pub(crate) async fn tip(&self) -> (u32, HashHex) {
        let chain = self.client.chain().await.expect("the chain");
        (chain.height, chain.best_block_hash)
    }

    pub(crate) fn get(&self, path: &str) -> reqwest::RequestBuilder {
        self.http.get(format!("{}{path}", self.url))
    }

    /// Reads JSON, and checks that caches must revalidate it and that its ETag gets a 304.
    pub(crate) async fn json(&self, path: &str) -> Value {
        let response = self.get(path).send().await.expect("a response");
        assert_eq!(response.status(), StatusCode::OK, "{path}");
        assert_eq!(response.headers()[CACHE_CONTROL], "no-cache", "{path}");
        let etag = response.headers()[ETAG].clone();
        let again = self
            .get(path)
            .header(IF_NONE_MATCH, etag.clone())
            .send()
            .await;
        let again = again.expect("a response");
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED, "{path}");
        assert_eq!(again.headers()[ETAG], etag, "{path}");
        assert!(again.bytes().await.expect("no body").is_empty(), "{path}");
        response.json().await.expect("json")
    }

    pub(crate) async fn raw(&self, path: &str, control: &str) -> Bytes {
        let response = self
            .get(path)
            .header(ACCEPT, OCTETS)
            .send()
            .await
            .expect("a response");
        assert_eq!(response.status(), StatusCode::OK, "{path}");
        assert_eq!(response.headers()[CONTENT_TYPE], OCTETS, "{path}");
        assert_eq!(response.headers()[CACHE_CONTROL], control, "{path}");
        let etag = response.headers()[ETAG].clone();
        let again = self
            .get(path)
            .header(ACCEPT, OCTETS)
            .header(IF_NONE_MATCH, etag)
            .send();
        assert_eq!(
            again.await.expect("a response").status(),
            StatusCode::NOT_MODIFIED,
            "{path}"
        );
        response.bytes().await.expect("bytes")
    }

    /// Expects a problem document with this status and code.
    pub(crate) async fn problem(&self, path: &str, status: u16, code: &str) {
        let response = self.get(path).send().await.expect("a response");
        assert_eq!(response.status().as_u16(), status, "{path}");
        assert_eq!(
            response.headers()[CONTENT_TYPE],
            "application/problem+json",
            "{path}"
        );
        let body: Value = response.json().await.expect("json");
        assert_eq!(body["code"], code, "{path}: {body}");
        assert_eq!(body["status"], status, "{path}");
        assert!(
            body["request_id"].as_str().is_some_and(|it| !it.is_empty()),
            "{path}"
        );
    }

    pub(crate) async fn submit(&self, transaction: &Transaction) -> HashHex {
        let response = self
            .client
            .forward_transaction(transaction.raw().clone())
            .await;
        response.expect("the mempool takes it").txid
    }

    pub(crate) async fn coinbase_of(&self, block: HashHex) -> Transaction {
        let raw = self.client.block_raw(block).await.expect("the block");
        Block::decode(&raw).expect("a block").transactions()[0].clone()
    }
}

/// A witness script that anyone satisfies; each `mark` from 1 to 16 gives another one.
pub(crate) fn witness_script(mark: u8) -> Vec<u8> {
    vec![0x50 + mark, 0x75, 0x51]
}

/// Pays to [`witness_script`].
pub(crate) fn payout(mark: u8) -> Script {
    template::p2wsh(&sha256(&witness_script(mark)))
}

/// Spends outputs that pay to mark 1, to outputs of the same kind.
pub(crate) fn spend(outpoints: &[OutPoint], values: &[u64]) -> Transaction {
    let mut draft = Draft::new(outpoints, &[]);
    for input in &mut draft.inputs {
        input.witness = Witness::from_items(&[witness_script(1)]);
    }
    let outputs = values
        .iter()
        .map(|sat| output(sat.cast_signed(), payout(1)));
    draft.outputs.extend(outputs);
    draft.build()
}

pub(crate) fn hex_of(txid: Txid) -> HashHex {
    HashHex::from_internal(txid.to_bytes())
}

pub(crate) fn genesis() -> HashHex {
    HashHex::from_internal(genesis_block().hash().to_bytes())
}

/// Mines 101 blocks and returns the first coinbase output, which is then mature.
pub(crate) async fn with_mature_coin(node: &TestNode) -> OutPoint {
    let mined = node.mine(101).await;
    node.coinbase_of(mined[0]).await.outpoint(0)
}
