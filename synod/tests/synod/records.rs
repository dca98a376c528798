//! Key-value records from the wallet service to the explorer. No test waits: each step shows its result.

mod merging;
mod order;
mod watching;

use std::time::Duration;

use serde_json::{Value, json};
use synod_api::control::{MineNetworkBlocks, ReplaceBlocks};
use synod_api::records::{
    Consistency, CreateStore, Record, RecordQuery, RecordState, RecordWrite, SetWriters,
    WriteRecords,
};
use synod_api::wallet::{FeeBumpKind, MendPayment};
use synod_api::{ClientError, HashHex};

use crate::support::Network;
use crate::support::cli::{REFUSED, StopAtEnd, TIMEOUT, ask, type_in};

const STORE: &str = "registry";

/// A store that `ann` owns and `bob` may write to; `eve` may not.
struct Registry {
    network: Network,
    _folder: tempfile::TempDir,
}

fn put(key: &str, value: &str) -> Value {
    json!({"put": [{"key": key, "value": value}]})
}

fn swap(key: &str, version: Option<HashHex>, value: &str, wait: &str) -> Value {
    let mut body = put(key, value);
    body["conditions"] = json!([{"key": key, "version": version}]);
    body["wait"] = json!(wait);
    body
}

fn refusal<T: std::fmt::Debug>(result: Result<T, ClientError>) -> (u16, String) {
    match result {
        Err(ClientError::Problem(problem)) => (problem.status, problem.code),
        other => panic!("{other:?}"),
    }
}

impl Registry {
    async fn start(options: &[&str]) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let wallets = [
            "--test",
            "--wallet=ann=1btc",
            "--wallet=bob=1btc",
            "--wallet=eve=1btc",
        ];
        let network = Network::start(folder.path(), &[&wallets, options].concat());
        let wallets = network.wallets();
        let store = CreateStore {
            store: STORE.to_owned(),
            writers: vec![wallets.writer("bob").await.expect("an address").address],
            ..CreateStore::default()
        };
        let created = wallets.create_store("ann", &store, None).await;
        created.expect("a store");
        let taken = wallets.create_store("eve", &store, None).await;
        assert_eq!(refusal(taken), (409, "store-exists".to_owned()));
        let registry = Self {
            network,
            _folder: folder,
        };
        registry.mine().await;
        registry
    }

    async fn mine(&self) {
        let request = MineNetworkBlocks {
            blocks: 1,
            to: None,
            node: None,
        };
        self.network.control().mine(&request).await.expect("mined");
    }

    async fn write(&self, wallet: &str, body: Value) -> Result<RecordWrite, ClientError> {
        self.write_once(wallet, body, None).await
    }

    async fn write_once(
        &self,
        wallet: &str,
        body: Value,
        key: Option<&str>,
    ) -> Result<RecordWrite, ClientError> {
        let body: WriteRecords = serde_json::from_value(body).expect("a batch");
        let wallets = self.network.wallets();
        wallets.write_records(wallet, STORE, &body, key).await
    }

    async fn read(&self, key: &str, consistency: Consistency) -> Option<Record> {
        let query = RecordQuery {
            key: key.to_owned(),
            consistency: Some(consistency),
            proof: None,
        };
        match self.network.explorer().record(STORE, &query).await {
            Err(error) if error.code() == Some("record-not-found") => None,
            found => Some(found.expect("a record").record),
        }
    }

    async fn value(&self, key: &str) -> Option<String> {
        self.read(key, Consistency::Confirmed).await?.value
    }
}

async fn records_work_under(engine: &str) {
    let registry = Registry::start(&["--nodes=2", "--engine", engine]).await;
    let (key, value) = ("é/".repeat(85) + "\0", "<b>\0".repeat(16_384));
    assert_eq!((key.len(), value.len()), (256, 65_536));
    let first = registry
        .write("bob", put(&key, &value))
        .await
        .expect("written");
    let pending = registry
        .read(&key, Consistency::Latest)
        .await
        .expect("a record");
    assert_eq!(
        (pending.state, pending.version),
        (RecordState::Pending, first.version)
    );
    assert_eq!(registry.value(&key).await, None);

    registry.mine().await;
    let mined = registry
        .read(&key, Consistency::Latest)
        .await
        .expect("a record");
    let state = match engine {
        "bft" | "raft" | "paxos" => RecordState::Final,
        _ => RecordState::Confirmed,
    };
    assert_eq!(
        (mined.state, mined.value, mined.writer),
        (state, Some(value), first.writer)
    );

    let swapped = swap(&key, Some(first.version), "second", "pending");
    registry
        .write("ann", swapped.clone())
        .await
        .expect("swapped");
    let stale = registry.write("bob", swapped).await;
    assert_eq!(refusal(stale), (409, "record-conflict".to_owned()));
    let outsider = registry.write("eve", put(&key, "third")).await;
    assert_eq!(refusal(outsider), (409, "not-a-writer".to_owned()));
    registry.mine().await;
    assert_eq!(registry.value(&key).await.as_deref(), Some("second"));
    registry.network.stop();
}

macro_rules! under {
    ($($(#[$attribute:meta])* $engine:ident),*) => {$(
        #[tokio::test]
        $(#[$attribute])*
        async fn $engine() {
            records_work_under(stringify!($engine)).await;
        }
    )*};
}

under!(
    pow,
    pos,
    #[ignore = "the sweep engines runs it"]
    dpos,
    #[ignore = "the sweep engines runs it"]
    bft,
    #[ignore = "the sweep engines runs it"]
    raft,
    paxos
);

#[tokio::test]
async fn record_writes_are_ordinary_transactions_and_payments_do_not_spend_their_marker() {
    let registry = Registry::start(&["--nodes=1"]).await;
    let wallets = registry.network.wallets();

    // A later write with a higher fee does not overtake an earlier one.
    for (value, rate) in [("1", 1), ("2", 50), ("3", 5)] {
        let mut body = put("order", value);
        body["fee_rate_sat_vb"] = json!(rate);
        registry.write("bob", body).await.expect("written");
    }
    registry.mine().await;
    assert_eq!(registry.value("order").await.as_deref(), Some("3"));

    // A repeat is recognized although its condition no longer holds.
    let once = || registry.write_once("bob", swap("once", None, "1", "pending"), Some("key"));
    let mut version = once().await.expect("written").version;
    assert_eq!(once().await.expect("repeated").version, version);
    let other = registry
        .write_once("bob", put("once", "2"), Some("key"))
        .await;
    assert_eq!(refusal(other), (409, "request-id-taken".to_owned()));

    // A shuffled replacement would have another author in half of the cases.
    for _ in 0..8 {
        let bump = MendPayment::default();
        let bumped = wallets
            .mend("bob", (version, FeeBumpKind::Bump), &bump)
            .await;
        version = bumped.expect("bumped").txid;
        let record = registry.read("once", Consistency::Latest).await;
        assert_eq!(record.map(|it| it.version), Some(version));
    }
    registry.mine().await;

    let request = ReplaceBlocks {
        depth: 1,
        drop: vec![version],
        keep_mempool: false,
    };
    registry
        .network
        .control()
        .reorg(&request)
        .await
        .expect("reorganized");
    let record = registry.read("once", Consistency::Latest).await;
    assert_eq!(record.map(|it| it.state), Some(RecordState::Pending));
    registry.mine().await;

    let balance = wallets.balance("bob").await.expect("a balance");
    let address = wallets.writer("eve").await.expect("an address").address;
    let pay = |sat: u64| {
        let recipients = json!([{"address": address, "amount_sat": sat}]);
        serde_json::from_value(json!({"recipients": recipients, "fee_from_amount": true}))
            .expect("a payment")
    };
    let total = balance.total_sat.to_sat();
    let everything = wallets.send_payment("bob", &pay(total), None).await;
    assert_eq!(refusal(everything), (422, "insufficient-funds".to_owned()));
    wallets
        .send_payment("bob", &pay(total - 1000), None)
        .await
        .expect("all but the marker");

    let nobody = SetWriters::default();
    let by_writer = wallets.set_writers("bob", STORE, &nobody, None).await;
    assert_eq!(refusal(by_writer), (409, "not-owner".to_owned()));
    wallets
        .set_writers("ann", STORE, &nobody, None)
        .await
        .expect("removed");
    let removed = registry.write("bob", put("order", "4")).await;
    assert_eq!(refusal(removed), (409, "not-a-writer".to_owned()));

    for (body, status, code) in [
        (put(&"k".repeat(257), ""), 422, "key-size"),
        (put("k", &"v".repeat(65_537)), 422, "value-size"),
        (json!({}), 422, "batch-size"),
        (swap("k", None, "v", "final"), 409, "no-finality"),
    ] {
        assert_eq!(
            refusal(registry.write("ann", body).await),
            (status, code.to_owned())
        );
    }
    registry.network.stop();
}

#[tokio::test]
async fn a_write_waits_for_its_permission_grant_to_confirm() {
    let registry = Registry::start(&["--nodes=1"]).await;
    let wallets = registry.network.wallets();
    let writers = SetWriters {
        writers: vec![wallets.writer("eve").await.expect("an address").address],
        ..SetWriters::default()
    };
    let added = wallets.set_writers("ann", STORE, &writers, None).await;
    added.expect("added");

    let mut write = Box::pin(registry.write("eve", put("k", "v")));
    let early = tokio::time::timeout(Duration::from_secs(1), &mut write).await;
    assert!(early.is_err(), "written before the block: {early:?}");
    registry.mine().await;
    write.await.expect("written");
    registry.mine().await;
    assert_eq!(registry.value("k").await.as_deref(), Some("v"));
    registry.network.stop();
}

#[tokio::test]
async fn one_concurrent_compare_and_swap_wins_and_writes_over_the_chain_limit_all_succeed() {
    let registry = Registry::start(&["--engine=raft", "--mine=auto"]).await;
    let mut version = None;
    for round in 0..3 {
        let try_as = |wallet| registry.write(wallet, swap("lock", version, wallet, "final"));
        let (winner, loser) = match tokio::join!(try_as("ann"), try_as("bob")) {
            (Ok(winner), loser) | (loser, Ok(winner)) => (winner, loser),
            neither => panic!("round {round}: {neither:?}"),
        };
        assert_eq!(refusal(loser), (409, "record-conflict".to_owned()));
        version = Some(winner.version);
        let read = registry.read("lock", Consistency::Linearizable).await;
        assert_eq!(read.map(|it| it.version), version);
    }
    // No two of these fit a chain of unconfirmed transactions.
    let large = "v".repeat(60_000);
    let write = |key| registry.write("bob", put(key, &large));
    let (a, b, c) = tokio::join!(write("a"), write("b"), write("c"));
    a.and(b).and(c).expect("written");
    registry.network.stop();
}

#[tokio::test]
async fn the_examples_run_on_regtest_and_a_large_value_names_the_setting() {
    let folder = tempfile::tempdir().expect("a folder");
    let network = Network::start(
        folder.path(),
        &["--preset=regtest", "--nodes=1", "--mine=manual"],
    );
    let (wallets, document) = (network.wallets(), json!(synod_wallet_service::openapi()));
    let example = |path: &str| {
        let operation = &document["paths"][format!("/v1/wallets/{{name}}/stores{path}")]["post"];
        operation["requestBody"]["content"]["application/json"]["example"].to_string()
    };
    let store = serde_json::from_str(&example("")).expect("an example");
    wallets
        .create_store("faucet", &store, None)
        .await
        .expect("created");
    let writers = serde_json::from_str(&example("/{store}/writers")).expect("an example");
    wallets
        .set_writers("faucet", STORE, &writers, None)
        .await
        .expect("set");
    let mut batch: WriteRecords =
        serde_json::from_str(&example("/{store}/records")).expect("an example");
    wallets
        .write_records("faucet", STORE, &batch, None)
        .await
        .expect("written");

    batch.put[0].value = "v".repeat(80);
    let refused = wallets.write_records("faucet", STORE, &batch, None).await;
    let refused = refused.expect_err("too large").to_string();
    assert!(refused.contains("--max-data-bytes"), "{refused}");
    network.stop();
}

#[test]
fn the_cli_preserves_file_contents_and_applies_a_retried_write_once() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let _stop = StopAtEnd(here);
    ask(here, "up --detach --test --nodes 1");
    std::fs::write(here.join("pass"), "a long passphrase").expect("written");
    std::fs::write(here.join("value"), "\u{feff}one\r\n\u{1b}two").expect("written");
    let wallet = |line: &str| format!("wallet --dir wallets --password-file pass {line}");
    ask(here, &wallet("create ann"));
    let address = ask(here, &wallet("record writer"))["address"].clone();
    ask(
        here,
        &format!("faucet {} 1btc", address.as_str().expect("an address")),
    );
    ask(here, "mine");
    ask(here, &wallet("record create s"));

    let put = wallet("record put s k --file value --if-absent --timeout 1s");
    let once = format!("{put} --request-id first");
    assert_eq!(type_in(here, &once).status.code(), Some(TIMEOUT));
    ask(here, "mine");
    assert_eq!(ask(here, &once)["outcome"], "applied");
    assert_eq!(type_in(here, &put).status.code(), Some(REFUSED));

    let history = ask(here, &wallet("record history s k"));
    assert_eq!(history.as_array().map(Vec::len), Some(1));
    assert_eq!(history[0]["value"], "one\r\n\u{1b}two");
    let printed = type_in(here, &wallet("record get s k")).stdout;
    assert_eq!(printed, b"one\r\n\x1btwo");

    ask(here, &wallet("create bob"));
    let bob = ask(here, &wallet("-w bob record writer"))["address"].clone();
    let bob = bob.as_str().expect("an address");
    ask(
        here,
        &wallet(&format!("-w ann record writers s --add {bob}")),
    );
    let no_change = format!("-w ann record writers s --if-version {}", "0".repeat(64));
    assert_eq!(type_in(here, &wallet(&no_change)).status.code(), Some(2));
    let early = type_in(here, &wallet("-w bob record put s k v --timeout 1s"));
    let message = String::from_utf8_lossy(&early.stderr);
    assert_eq!(early.status.code(), Some(REFUSED), "{message}");
    assert!(message.contains("needs a block first"), "{message}");
}
