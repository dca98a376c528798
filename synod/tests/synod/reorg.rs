//! `synod reorg`: competing branches, as nodes, explorer and wallets see them.

use std::path::Path;

use serde_json::Value;
use synod_api::HashHex;

use crate::support::Network;
use crate::support::cli::{REFUSED, ask, refused, type_in};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn pay(here: &Path) -> String {
    let paid = ask(here, &format!("faucet {SHOP} 10000sat"));
    paid["txid"].as_str().expect("an id").to_owned()
}

fn confirmations(here: &Path, txid: &str) -> u64 {
    let found = ask(here, &format!("wait --tx {txid} --conf 0"));
    found["confirmations"].as_u64().expect("a number")
}

fn hashes(answer: &Value) -> Vec<HashHex> {
    let list = answer.as_array().expect("a list").iter();
    list.map(|it| it.as_str().expect("text").parse().expect("a hash"))
        .collect()
}

#[tokio::test]
async fn all_nodes_and_the_explorer_change_to_the_branch_with_more_work() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let arguments = ["--nodes=2", "--preset=regtest", "--block-time=86400s"];
    let network = Network::start(&here.join(".synod"), &arguments);
    let (first, second) = (pay(here), pay(here));
    let mined = ask(here, "mine 2");

    let answer = ask(here, "reorg --depth 2");
    assert_eq!(answer["replaced"], mined["blocks"]);
    let (old, new) = (hashes(&answer["replaced"]), hashes(&answer["blocks"]));
    assert_eq!(new.len(), 3);
    for node in network.nodes() {
        let chain = node.chain().await.expect("it answers");
        assert_eq!(chain.best_block_hash, new[2]);
        let stale = node.block(old[0]).await.expect("it is known");
        assert_eq!(stale.header.confirmations, 0);
    }
    let explorer = network.explorer();
    assert!(explorer.has_block(new[0]).await.expect("it answers"));
    // The payments are in the new first block, with the same fees for whom it pays.
    assert_eq!(
        [confirmations(here, &first), confirmations(here, &second)],
        [3, 3]
    );
    let node = &network.nodes()[0];
    let fees = |hash| async move { node.block(hash).await.expect("known").fees_sat };
    assert_eq!(fees(new[0]).await, fees(old[0]).await);

    // A dropped payment, and what spends its change, wait for the next block.
    let answer = ask(here, &format!("reorg --depth 3 --drop {first}"));
    assert_eq!(answer["unconfirmed"][0], first.as_str());
    assert_eq!(confirmations(here, &first), 0);
    ask(here, "mine");
    assert_eq!(confirmations(here, &first), 1);

    let third = pay(here);
    ask(here, "mine");
    let answer = ask(here, "reorg --depth 1 --keep-mempool");
    assert_eq!(
        hashes(&answer["unconfirmed"]),
        vec![third.parse().expect("an id")]
    );
    assert_eq!(confirmations(here, &third), 0);
    ask(here, "mine");
    assert_eq!(confirmations(here, &third), 1);

    let (code, text) = refused(here, &format!("reorg --depth 1 --drop {first}"));
    assert!(code == REFUSED && text.contains("are replaced"), "{text}");
    for line in [
        "reorg",
        "reorg --depth 0",
        "reorg --depth 101",
        "reorg --depth 1 --drop 12",
    ] {
        assert_eq!(type_in(here, line).status.code(), Some(2), "{line}");
    }
    network.stop();
}

#[tokio::test]
async fn a_devnet_reorganization_mines_a_longer_replacement_branch() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let network = Network::start(&here.join(".synod"), &["--nodes=1"]);
    let mined = ask(here, "mine 2");
    let last = hashes(&mined["blocks"])[1];
    let block = network.nodes()[0].block(last).await;
    let height = u64::from(block.expect("it is known").header.height);
    let answer = ask(here, "reorg --depth 2");
    let (old, new) = (hashes(&answer["replaced"]), hashes(&answer["blocks"]));
    // The miner goes on meanwhile, so the last two blocks may be its own.
    let fork = answer["fork_height"].as_u64().expect("a height");
    assert!(old.len() >= 2 && fork + 2 >= height, "{answer}");
    assert_eq!(old.contains(&last), fork < height, "{answer}");
    assert!(new.len() > old.len());
    network.stop();
}

#[test]
fn a_reorganization_of_final_blocks_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    // Without slots the tip stays the last bootstrap block, which is final.
    let arguments = [
        "--nodes=1",
        "--engine=dpos",
        "--validators=1",
        "--mine=manual",
    ];
    let network = Network::start(&here.join(".synod"), &arguments);
    let (code, text) = refused(here, "reorg --depth 1");
    assert!(
        code == REFUSED && text.contains("--preset regtest"),
        "{text}"
    );
    network.stop();
}
