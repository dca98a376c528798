//! Webhooks: their events, their delivery, and a shop that keeps its books by them.

mod delivery;
mod events;
mod receiver;
mod shop;

use serde_json::{Value, json};
use synod_primitives::{Script, Transaction};
use synod_script::{Address, Network};
use tempfile::TempDir;

use self::receiver::Receiver;
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start_in};

/// The tag of the shop's script.
const SHOP: u8 = 2;

fn address(script: &Script) -> String {
    let address = Address::from_script(script.as_bytes()).expect("an address");
    address.format(Network::Regtest)
}

/// Returns the status and the body of the response to a subscription.
async fn subscribe(explorer: &Running, body: &Value) -> (u16, Value) {
    let request = explorer
        .operator()
        .post(format!("{}/v1/webhooks", explorer.url));
    let response = request.json(body).send().await.expect("a response");
    (
        response.status().as_u16(),
        response.json().await.expect("json"),
    )
}

/// A node with five blocks, its explorer, and a receiver.
struct Setup {
    node: FakeNode,
    explorer: Running,
    receiver: Receiver,
    data: TempDir,
}

impl Setup {
    async fn new() -> Self {
        let mut chain = Chain::genesis();
        chain.mine_many(5, &p2wpkh(1));
        let node = FakeNode::serve(chain).await;
        let data = tempfile::tempdir().expect("a folder");
        Self {
            explorer: start_in(&node, data.path()).await,
            receiver: Receiver::start().await,
            node,
            data,
        }
    }

    /// Subscribes the receiver to events of the shop's address; returns the response.
    async fn subscribe_events(&self, confirmations: u32) -> Value {
        let body = json!({ "url": self.receiver.url, "address": address(&p2wpkh(SHOP)),
            "format": "events", "confirmations": confirmations });
        let (status, webhook) = subscribe(&self.explorer, &body).await;
        assert_eq!(status, 201, "{webhook}");
        webhook
    }
}

/// Spends the coinbase of a block to the script of a tag.
fn payment(node: &FakeNode, height: u32, tag: u8, sat: i64) -> Transaction {
    pay(&[node.chain().coin(height)], &[(p2wpkh(tag), sat)])
}

fn mine(node: &FakeNode, transactions: &[&Transaction]) {
    node.extend(|chain| {
        chain.mine(p2wpkh(1), transactions.iter().copied().cloned().collect());
    });
}

/// Replaces the blocks above height 5 by a longer branch that begins with these transactions.
fn reorganize(node: &FakeNode, transactions: &[&Transaction]) {
    let old = node.chain();
    let mut other = old.fork_at(5);
    other.mine(p2wpkh(9), transactions.iter().copied().cloned().collect());
    other.mine_many(old.height() - 5, &p2wpkh(9));
    node.set_chain(other);
}
