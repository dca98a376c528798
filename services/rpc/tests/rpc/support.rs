//! A node with the service in front of it, and transactions that need no keys.

use bitcoin::absolute::LockTime;
use bitcoin::consensus::encode::{deserialize_hex, serialize_hex};
use bitcoin::transaction::Version;
use bitcoin::{
    Address, Amount, Block, Network, OutPoint, Script, Sequence, Transaction, TxIn, TxOut, Witness,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use synod_api::NodeClient;
use synod_node::{NodeConfig, app};
use synod_rpc::{Config, Credential, ServiceError};
use synod_service_testing::Service;
use tempfile::TempDir;

pub(crate) const GENESIS: &str = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206";
pub(crate) const UNKNOWN: &str = "00000000000000000000000000000000000000000000000000000000000000ff";
/// The address that Core's tests mine to when nobody should get the coins.
pub(crate) const NOBODY: &str = "bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq3xueyj";
const OP_TRUE: [u8; 1] = [0x51];

pub(crate) struct Rpc {
    pub(crate) service: Service<ServiceError>,
    pub(crate) node: NodeClient,
    pub(crate) node_service: Service<anyhow::Error>,
    pub(crate) http: reqwest::Client,
    _data: TempDir,
}

impl Rpc {
    pub(crate) async fn start() -> Self {
        Self::start_with(|_| ()).await
    }

    pub(crate) async fn start_with(change: impl FnOnce(&mut Config)) -> Self {
        let data = tempfile::tempdir().expect("a directory");
        let config = NodeConfig {
            network: "regtest".to_owned(),
            dev: true,
            threads: Some(1),
            ..NodeConfig::new(data.path().to_owned())
        };
        let opened = app::open(&config).await.expect("the node opens");
        let node_service = Service::start(|it, stop| app::run(config, opened, it, stop)).await;
        let token = std::fs::read_to_string(data.path().join("token")).expect("a token");
        let node = NodeClient::new(&node_service.url).and_then(|it| it.with_token(&token));
        let node = node.expect("a client");
        let mut config = Config::new(node.clone());
        config
            .credentials
            .push(Credential::password("user", "pass:word"));
        change(&mut config);
        Self {
            service: Service::start(|it, stop| synod_rpc::run(config, it, stop)).await,
            node,
            node_service,
            http: synod_service_testing::http_client(),
            _data: data,
        }
    }

    /// Posts a body to a path; returns the status and the response's text.
    pub(crate) async fn post(&self, path: &str, body: impl ToString) -> (u16, String) {
        let request = self.http.post(format!("{}{path}", self.service.url));
        let request = request.basic_auth("user", Some("pass:word"));
        let response = request
            .body(body.to_string())
            .send()
            .await
            .expect("a response");
        (
            response.status().as_u16(),
            response.text().await.expect("text"),
        )
    }

    async fn respond(&self, method: &str, params: Value) -> Value {
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        serde_json::from_str(&self.post("/", request).await.1).expect("JSON")
    }

    pub(crate) async fn call(&self, method: &str, params: Value) -> Value {
        let mut response = self.respond(method, params).await;
        assert_eq!(response.get("error"), None, "{method}");
        response["result"].take()
    }

    /// Calls a method whose result must have exactly the shape `T`.
    pub(crate) async fn shaped<T: DeserializeOwned>(&self, method: &str, params: Value) -> Value {
        let result = self.call(method, params).await;
        if let Err(error) = T::deserialize(&result) {
            panic!("{method}: {error}: {result}");
        }
        result
    }

    /// Expects an error with a code, whose message begins with a text.
    pub(crate) async fn fails(&self, method: &str, params: Value, code: i32, start: &str) {
        let response = self.respond(method, params).await;
        let message = response["error"]["message"].as_str().unwrap_or_default();
        let is_expected = response["error"]["code"] == code && message.starts_with(start);
        assert!(is_expected, "{method}: expected {code} {start}: {response}");
    }

    /// Mines one block and returns its hash.
    pub(crate) async fn mine(&self) -> Value {
        self.call("generatetoaddress", json!([1, NOBODY])).await[0].take()
    }

    pub(crate) async fn block(&self, hash: &Value) -> Block {
        let hex = self.call("getblock", json!([hash, 0])).await;
        deserialize_hex(hex.as_str().expect("hex")).expect("a block")
    }

    /// Mines `count` coinbase transactions that anyone can spend, and 100 blocks on top.
    pub(crate) async fn coinbases(&self, count: u32) -> Vec<Transaction> {
        let hashes = self
            .call("generatetoaddress", json!([count, anyone()]))
            .await;
        self.call("generatetoaddress", json!([100, NOBODY])).await;
        let mut coinbases = Vec::new();
        for hash in hashes.as_array().expect("a list") {
            coinbases.push(self.block(hash).await.txdata.remove(0));
        }
        coinbases
    }

    pub(crate) async fn send(&self, transaction: &Transaction) {
        let sent = self
            .call("sendrawtransaction", json!([hex(transaction)]))
            .await;
        assert_eq!(sent, txid(transaction));
    }
}

/// The address whose coins anyone can spend.
pub(crate) fn anyone() -> Address {
    Address::p2wsh(Script::from_bytes(&OP_TRUE), Network::Regtest)
}

/// Spends the first output of a transaction to [`anyone`]: 96 vB, 381 WU, 99 bytes.
pub(crate) fn spend(parent: &Transaction, fee_sat: u64) -> Transaction {
    Transaction {
        version: Version::TWO,
        lock_time: LockTime::ZERO,
        input: vec![TxIn {
            previous_output: OutPoint::new(parent.compute_txid(), 0),
            sequence: Sequence::MAX,
            witness: Witness::from_slice(&[OP_TRUE]),
            ..TxIn::default()
        }],
        output: vec![TxOut {
            value: parent.output[0].value - Amount::from_sat(fee_sat),
            script_pubkey: anyone().script_pubkey(),
        }],
    }
}

pub(crate) fn hex(transaction: &Transaction) -> String {
    serialize_hex(transaction)
}

pub(crate) fn txid(transaction: &Transaction) -> String {
    transaction.compute_txid().to_string()
}

/// Asserts that `actual` has the members of `expected`, where `null` stands for an absent one.
#[track_caller]
pub(crate) fn assert_has(actual: &Value, expected: &Value) {
    for (name, value) in expected.as_object().expect("an object") {
        let value = Some(value).filter(|it| !it.is_null());
        assert_eq!(actual.get(name), value, "{name} of {actual}");
    }
}
