//! A seeded model of a shop that keeps its books from events alone, on a real node.
//!
//! Payments, replacements, reorganizations, kills of the explorer and outages of the shop come in random order. At
//! every checkpoint the books must come to equal what the node has. `SYNOD_SHOP_SEEDS=N` runs more seeds.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::json;
use synod_api::HashHex;
use synod_explorer::ExplorerConfig;
use synod_harness::{Process, Random};
use synod_primitives::{Amount, Block, OutPoint, Script, Transaction, TxIn, TxOut, Witness};
use tempfile::TempDir;

use super::receiver::{Mode, Receiver};
use super::{address, subscribe};
use crate::fresh::{RealNode, payout, witness_script};
use crate::support::{TIMEOUT, database_for, p2wpkh, start_with};

const STEPS: u32 = 60;
/// Confirmations that the shop asks for.
const DEPTH: usize = 3;
/// The marks of the scripts of customers and of the shop.
const CUSTOMER: u8 = 1;
const SHOP: u8 = 3;

/// By txid: the effect on the shop's balance in satoshis, confirmations up to [`DEPTH`], and the block.
type Books = BTreeMap<String, (i64, u64, Option<String>)>;

/// The receiver's side: it knows nothing but the events.
#[derive(Default)]
struct Shop {
    books: Books,
    /// The ids of the events that were processed, in order.
    ids: Vec<String>,
    kinds: BTreeSet<String>,
}

impl Shop {
    fn process(&mut self, receiver: &Receiver, secret: &str) {
        while let Some(received) = receiver.try_next() {
            assert!(received.is_signed_with(secret));
            let (event, data) = (&received.body, &received.body["data"]);
            let id = received.header("webhook-id").expect("an id").to_owned();
            if self.ids.last() == Some(&id) {
                continue;
            }
            self.ids.push(id);
            assert_eq!(event["sequence"], self.ids.len(), "{event}");
            let number = |name: &str| data[name].as_i64().expect("a number");
            let entry = (
                number("received_sat") - number("sent_sat"),
                number("confirmations").unsigned_abs(),
                data["block_hash"].as_str().map(str::to_owned),
            );
            let txid = data["txid"].as_str().expect("a txid").to_owned();
            let kind = event["type"].as_str().expect("a type");
            let was_confirmed = self.books.get(&txid).map(|it| it.1 > 0);
            match kind {
                "payment.seen" => assert_eq!(was_confirmed, None, "{event}"),
                "payment.unconfirmed" => assert_eq!(was_confirmed, Some(true), "{event}"),
                "payment.confirmed" => {}
                _ => assert_ne!(was_confirmed, Some(true), "{event}"),
            }
            match kind {
                "payment.replaced" | "payment.double_spent" | "payment.dropped" => {
                    self.books.remove(&txid)
                }
                _ => self.books.insert(txid, entry),
            };
            self.kinds.insert(kind.to_owned());
        }
    }
}

struct Model {
    random: Random,
    node: RealNode,
    data: TempDir,
    explorer: Option<Process>,
    receiver: Receiver,
    secret: String,
    shop: Shop,
    /// The hashes of the node's blocks since the subscription.
    blocks: Vec<String>,
    /// Coins of customers that nothing has spent.
    fresh_coins: Vec<OutPoint>,
    /// All transactions that the node accepted, and all their outputs.
    sent: Vec<Transaction>,
    outputs: HashMap<OutPoint, TxOut>,
}

impl Model {
    async fn new(seed: u64) -> Self {
        let node = RealNode::start().await;
        let mut outputs = HashMap::new();
        let mut fresh_coins = Vec::new();
        for hash in node.mine(STEPS, &payout(CUSTOMER)).await {
            let coinbase = block(&node, &hash).await.transactions()[0].clone();
            outputs.insert(coinbase.outpoint(0), coinbase.outputs()[0].clone());
            fresh_coins.push(coinbase.outpoint(0));
        }
        node.mine(100, &p2wpkh(0)).await;
        let (data, receiver) = (
            tempfile::tempdir().expect("a folder"),
            Receiver::start().await,
        );
        let explorer = start_with(ExplorerConfig::new(&node.url, data.path())).await;
        explorer.wait_ready().await;
        let body = json!({ "url": receiver.url, "address": address(&payout(SHOP)),
            "format": "events", "confirmations": DEPTH });
        let (_, webhook) = subscribe(&explorer, &body).await;
        explorer.stop().await.expect("a clean stop");
        Self {
            random: Random::new(seed),
            secret: webhook["secret"].as_str().expect("a secret").to_owned(),
            explorer: None,
            shop: Shop::default(),
            blocks: Vec::new(),
            sent: Vec::new(),
            node,
            data,
            receiver,
            fresh_coins,
            outputs,
        }
    }

    async fn start_explorer(&mut self) {
        if self.explorer.is_some() {
            return;
        }
        let database = database_for(self.data.path()).await;
        let mut command = Command::new(env!("CARGO_BIN_EXE_synod-explorer"));
        command.args(["--listen", "127.0.0.1:0", "--esplora-listen", "127.0.0.1:0"]);
        command
            .args(["--node", &self.node.url, "--data"])
            .arg(self.data.path());
        command.args(database.iter().flat_map(|url| ["--database", url]));
        self.explorer = Some(Process::spawn(&mut command).expect("the explorer starts"));
    }

    /// Spends a coin: `sat` to a mark and the rest to a customer. The fee grows, so that it replaces its conflicts.
    async fn spend(&mut self, coin: OutPoint, mark: u8, sat: i64) {
        let spent = self.outputs[&coin].clone();
        let owner = if spent.script_pubkey == payout(SHOP) {
            SHOP
        } else {
            CUSTOMER
        };
        let input = TxIn {
            prevout: coin,
            script_sig: Script::default(),
            sequence: 0xffff_fffd,
            witness: Witness::from_items(&[witness_script(owner)]),
        };
        let count = i64::try_from(self.sent.len()).expect("few") + 1;
        let outputs = [
            (mark, sat),
            (CUSTOMER, spent.value.sat() - sat - 300 * count * count),
        ];
        let outputs = outputs.map(|(mark, sat)| TxOut {
            value: Amount::from_sat(sat),
            script_pubkey: payout(mark),
        });
        let transaction = Transaction::new(2, vec![input], outputs.to_vec(), 0);
        // The node refuses it if the coin is gone, or spent in a block.
        if self
            .node
            .client
            .submit_transaction(transaction.raw().clone())
            .await
            .is_ok()
        {
            self.outputs
                .extend((0..).map(|vout| transaction.outpoint(vout)).zip(outputs));
            self.sent.push(transaction);
        }
    }

    /// Picks one of the last transactions.
    fn recent(&mut self) -> Option<Transaction> {
        let back = self.random.index(3);
        self.sent.iter().rev().nth(back).cloned()
    }

    async fn pay(&mut self) {
        let coin = self.fresh_coins.pop().expect("a coin for each step");
        let sat = 100_000_000 + i64::try_from(self.random.index(1_000_000)).expect("small");
        self.spend(coin, SHOP, sat).await;
    }

    /// Spends an output of a recent transaction: the shop's to a supplier, or change to the shop.
    async fn spend_output(&mut self) {
        if let Some(parent) = self.recent() {
            let (vout, mark) = [(0, CUSTOMER), (1, SHOP)][self.random.index(2)];
            self.spend(parent.outpoint(vout), mark, 10_000_000).await;
        }
    }

    /// Bumps the fee of a recent transaction, or cancels it.
    async fn replace(&mut self) {
        if let Some(old) = self.recent() {
            let mark = [SHOP, CUSTOMER, CUSTOMER][self.random.index(3)];
            self.spend(old.inputs()[0].prevout, mark, old.outputs()[0].value.sat())
                .await;
        }
    }

    /// Mines blocks; the tag makes them differ from those of another branch.
    async fn mine(&mut self, count: usize, tag: u8) {
        let count = u32::try_from(count).expect("few");
        self.blocks
            .extend(self.node.mine(count, &p2wpkh(tag)).await);
    }

    async fn reorganize(&mut self, tag: u8) {
        let depth = (1 + self.random.index(DEPTH + 2)).min(self.blocks.len());
        if let Some(first) = self.blocks.split_off(self.blocks.len() - depth).first() {
            let invalidated = self
                .node
                .client
                .dev_invalidate(first.parse().expect("a hash"));
            invalidated.await.expect("invalidated");
        }
        // A shared index does not follow a node to a chain with less work.
        if self.random.index(3) == 0 && database_for(self.data.path()).await.is_none() {
            self.checkpoint().await;
        }
        self.replace().await;
        self.mine(depth + 1, tag).await;
    }

    /// Computes the books from the node's blocks and mempool.
    async fn true_books(&self) -> Books {
        let mut books = Books::new();
        let mut enter =
            |transaction: &Transaction, confirmations: usize, block: Option<&String>| {
                let is_shops = |it: &&TxOut| it.script_pubkey == payout(SHOP);
                let spent = transaction
                    .inputs()
                    .iter()
                    .filter_map(|it| self.outputs.get(&it.prevout));
                let sent: i64 = spent.filter(is_shops).map(|it| it.value.sat()).sum();
                let received: i64 = transaction
                    .outputs()
                    .iter()
                    .filter(is_shops)
                    .map(|it| it.value.sat())
                    .sum();
                if received + sent > 0 {
                    let entry = (
                        received - sent,
                        confirmations.min(DEPTH) as u64,
                        block.cloned(),
                    );
                    books.insert(transaction.txid().to_string(), entry);
                }
            };
        for (confirmations, hash) in (1..).zip(self.blocks.iter().rev()) {
            for transaction in block(&self.node, hash).await.transactions() {
                enter(transaction, confirmations, Some(hash));
            }
        }
        let mempool = self.node.client.mempool_entries(None, 1_000).await;
        for entry in mempool.expect("the mempool").items {
            let raw = self.node.client.transaction_raw(entry.txid).await;
            enter(
                &Transaction::decode(&raw.expect("bytes")).expect("a transaction"),
                0,
                None,
            );
        }
        books
    }

    /// Ends all faults and waits until the shop's books equal the node's.
    async fn checkpoint(&mut self) {
        self.start_explorer().await;
        self.receiver.set_mode(Mode::Up);
        let (expected, started) = (self.true_books().await, Instant::now());
        self.shop.process(&self.receiver, &self.secret);
        while self.shop.books != expected && started.elapsed() < 2 * TIMEOUT {
            tokio::time::sleep(Duration::from_millis(10)).await;
            self.shop.process(&self.receiver, &self.secret);
        }
        assert_eq!(self.shop.books, expected);
    }

    async fn step(&mut self, tag: u8) {
        match self.random.index(16) {
            0..=3 => self.pay().await,
            4 | 5 => self.spend_output().await,
            6..=8 => self.replace().await,
            9 | 10 => {
                let count = 1 + self.random.index(2);
                self.mine(count, tag).await;
            }
            11 | 12 => self.reorganize(tag).await,
            13 => self.explorer = None,
            14 => self.receiver.set_mode(Mode::Down),
            _ => self.receiver.set_mode(Mode::LosesAcknowledgements),
        }
        if self.random.index(3) == 0 {
            self.checkpoint().await;
        } else {
            // Faults hit the explorer at any point of its work.
            tokio::time::sleep(Duration::from_millis(self.random.index(200) as u64)).await;
        }
    }
}

async fn block(node: &RealNode, hash: &str) -> Block {
    let hash: HashHex = hash.parse().expect("a hash");
    Block::decode(&node.client.block_raw(hash).await.expect("bytes")).expect("a block")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_books_that_a_shop_keeps_from_events_equal_the_chain() {
    let mut kinds = BTreeSet::new();
    for seed in synod_harness::sweep_seeds("SYNOD_SHOP_SEEDS", 1..3) {
        println!("seed {seed}");
        let mut model = Model::new(seed).await;
        model.start_explorer().await;
        for tag in (1..).take(STEPS as usize - 1) {
            model.step(tag).await;
        }
        // Events are ordered, so none of the steps can arrive after this payment's last one.
        model.pay().await;
        model.mine(DEPTH, u8::MAX).await;
        model.checkpoint().await;
        kinds.append(&mut model.shop.kinds);
        model.explorer = None;
        model.node.stop().await;
    }
    for kind in [
        "seen",
        "confirmed",
        "unconfirmed",
        "replaced",
        "double_spent",
    ] {
        assert!(
            kinds.contains(&format!("payment.{kind}")),
            "no {kind} in {kinds:?}"
        );
    }
}
