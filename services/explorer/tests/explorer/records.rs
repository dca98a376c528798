//! Key-value records: the index, the routes and the pages.

mod consistency;
mod pages;
mod pending;
mod reads;
mod storage;
mod watching;

use serde_json::Value;
use synod_primitives::{OutPoint, Script, Transaction};
use synod_records::{Change, Condition, Payload};
use synod_script::{Address, Network};

use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

const STORE: &str = "registry";
const OWNER: u8 = 1;
const WRITER: u8 = 2;
const OUTSIDER: u8 = 3;
/// Coins of each author.
const COINS: u32 = 40;

/// A chain whose block 2 has coins for the three authors, and whose block 3 creates the store with one writer.
struct Ledger {
    chain: Chain,
    funding: Transaction,
    creation: Transaction,
    writes: u32,
}

impl Ledger {
    fn new() -> Self {
        let mut chain = Chain::genesis();
        chain.mine_many(1, &p2wpkh(9));
        let coins =
            (0..COINS).flat_map(|_| [OWNER, WRITER, OUTSIDER].map(|it| (p2wpkh(it), 100_000)));
        let funding = pay(&[chain.coin(1)], &Vec::from_iter(coins));
        chain.mine(p2wpkh(9), vec![funding.clone()]);
        let creation = carrying(funding.outpoint(0), OWNER, &create(STORE, &[WRITER]));
        chain.mine(p2wpkh(9), vec![creation.clone()]);
        Self {
            chain,
            funding,
            creation,
            writes: 0,
        }
    }

    /// Makes a write that spends a confirmed coin of its author.
    fn write(&mut self, author: u8, payload: &Payload) -> Transaction {
        self.writes += 1;
        let coin = self
            .funding
            .outpoint(3 * self.writes + u32::from(author) - 1);
        carrying(coin, author, payload)
    }

    fn put(&mut self, author: u8, key: &str, value: &str) -> Transaction {
        self.write(author, &batch(&[], &[(key, Some(value))]))
    }

    fn mine(&mut self, transactions: &[&Transaction]) {
        let transactions = transactions.iter().copied().cloned().collect();
        self.chain.mine(p2wpkh(9), transactions);
    }

    async fn serve(&self) -> (FakeNode, Running) {
        let node = FakeNode::serve(self.chain.clone()).await;
        let explorer = start(&node).await;
        (node, explorer)
    }

    /// Gives the node this chain, and waits until the explorer shows it with an empty mempool.
    async fn publish(&self, node: &FakeNode, explorer: &Running) {
        node.set_chain(self.chain.clone());
        explorer
            .wait_tip(&self.chain.tip().hash().to_string())
            .await;
        wait_for_mempool(explorer, 0).await;
    }
}

async fn wait_for_mempool(explorer: &Running, count: u64) {
    let has_count = |it| async move { Running::json(it, "/api/mempool").await["count"] == count };
    explorer.wait_until("the mempool", has_count).await;
}

/// A transaction whose first output returns to the author.
fn carrying(coin: OutPoint, author: u8, payload: &Payload) -> Transaction {
    let data = Script::new(payload.to_script().expect("within the limits"));
    pay(&[coin], &[(p2wpkh(author), 1000), (data, 0)])
}

fn scripts(authors: &[u8]) -> Vec<Vec<u8>> {
    authors
        .iter()
        .map(|it| p2wpkh(*it).as_bytes().to_vec())
        .collect()
}

fn create(store: &str, writers: &[u8]) -> Payload {
    Payload::Create {
        store: store.to_owned(),
        writers: scripts(writers),
    }
}

fn set_writers(writers: &[u8]) -> Payload {
    Payload::SetWriters {
        store: STORE.to_owned(),
        writers: scripts(writers),
    }
}

fn batch(conditions: &[(&str, Option<&Transaction>)], changes: &[(&str, Option<&str>)]) -> Payload {
    let condition = |&(key, version): &(&str, Option<&Transaction>)| Condition {
        key: key.to_owned(),
        version: version.map(|it| it.txid().to_bytes()),
    };
    let change = |&(key, value): &(&str, Option<&str>)| Change {
        key: key.to_owned(),
        value: value.map(str::to_owned),
    };
    Payload::Batch {
        store: STORE.to_owned(),
        conditions: conditions.iter().map(condition).collect(),
        changes: changes.iter().map(change).collect(),
    }
}

fn address(author: u8) -> String {
    let address = Address::from_script(p2wpkh(author).as_bytes());
    address.expect("an address").format(Network::Regtest)
}

async fn broadcast(explorer: &Running, transaction: &Transaction) {
    let hex = synod_primitives::hex::encode(transaction.raw());
    assert_eq!(explorer.post("/api/tx", hex).await.0, 200);
}

/// Reads a route of the store.
async fn read(explorer: &Running, route: &str) -> Value {
    explorer.json(&format!("/v1/stores/{STORE}{route}")).await
}

/// Returns the status and code of a problem.
async fn problem(explorer: &Running, path: &str) -> String {
    let (status, text) = explorer.refusal(path).await;
    let body: Value = serde_json::from_str(&text).expect("JSON");
    format!("{status} {}", body["code"].as_str().unwrap_or_default())
}

/// Summarizes versions as `key=value`, or `-key` for a deletion.
fn summary(versions: &Value) -> Vec<String> {
    let text = |it: &Value| {
        let key = it["key"].as_str().expect("a key");
        it["value"]
            .as_str()
            .map_or(format!("-{key}"), |value| format!("{key}={value}"))
    };
    versions
        .as_array()
        .expect("a list")
        .iter()
        .map(text)
        .collect()
}

/// Reads a list whole, and checks that pages of one item add up to the same.
async fn list(explorer: &Running, route: &str) -> Vec<String> {
    let whole = read(explorer, route).await;
    assert!(whole["next_cursor"].is_null());
    let (whole, mut cursor) = (summary(&whole["items"]), String::new());
    for (index, expected) in whole.iter().enumerate() {
        let page = read(explorer, &format!("{route}&limit=1{cursor}")).await;
        assert_eq!(
            summary(&page["items"]),
            std::slice::from_ref(expected),
            "{route}"
        );
        let next = page["next_cursor"].as_str();
        assert_eq!(next.is_none(), index + 1 == whole.len(), "{route}");
        cursor = format!("&cursor={}", next.unwrap_or_default());
    }
    whole
}

/// Returns the outcome and state of each write.
async fn outcomes(explorer: &Running, writes: &[&Transaction]) -> Vec<String> {
    let mut all = Vec::new();
    for write in writes {
        let found = explorer.json(&format!("/v1/writes/{}", write.txid())).await;
        all.push(format!("{} {}", found["outcome"], found["state"]).replace('"', ""));
    }
    all
}
