//! An index of an earlier release is opened whole.

use serde_json::Value;
use synod_explorer::ExplorerConfig;
use synod_primitives::{Block, hex, sha256};

use crate::support;
use crate::support::{Chain, FakeNode, p2wpkh, pay, start, start_in, start_with};

/// A chain that left its branch once: the branch, and where it went.
fn chains() -> (Chain, Chain) {
    let mut base = Chain::genesis();
    base.mine_many(8, &p2wpkh(1));
    let note = synod_primitives::Script::new(vec![0x6a, 1, 7]);
    let many = pay(
        &[base.coin(1), base.coin(2)],
        &[
            (p2wpkh(2), 1000),
            (note, 0),
            (p2wpkh(2), 2000),
            (p2wpkh(1), 3000),
        ],
    );
    let next = pay(&[many.outpoint(2)], &[(p2wpkh(3), 1500)]);
    base.mine(p2wpkh(1), vec![many.clone(), next]);
    let spend = pay(&[many.outpoint(0)], &[(p2wpkh(3), 900), (p2wpkh(4), 50)]);
    base.mine(p2wpkh(2), vec![spend]);
    let (kept, lost) = (
        pay(&[base.coin(3)], &[(p2wpkh(5), 700)]),
        pay(&[many.outpoint(3)], &[(p2wpkh(6), 800)]),
    );
    let mut old = base.clone();
    old.mine(p2wpkh(7), vec![kept.clone(), lost]);
    old.mine(p2wpkh(7), vec![]);
    let mut new = base.clone();
    let double = pay(&[many.outpoint(3)], &[(p2wpkh(8), 600)]);
    new.mine(p2wpkh(9), vec![double, kept]);
    new.mine_many(3, &p2wpkh(9));
    (old, new)
}

/// Makes a data directory with the index that the release before parts wrote for these chains.
async fn first_form() -> tempfile::TempDir {
    let data = tempfile::tempdir().expect("a folder");
    support::execute(data.path(), [include_str!("fixtures/index-1.sql"), ""]).await;
    data
}

/// Indexes of earlier releases were files.
fn is_for_files() -> bool {
    let is_sqlite = std::env::var_os("SYNOD_POSTGRES").is_none();
    if !is_sqlite {
        synod_prerequisites::skip("runs with the tests on SQLite");
    }
    is_sqlite
}

#[tokio::test]
async fn an_index_of_the_first_form_is_taken_over_whole_without_a_node() {
    if !is_for_files() {
        return;
    }
    let (old, new) = chains();
    let node = FakeNode::serve(new.clone()).await;
    node.set_away(true);
    let data = first_form().await;
    let explorer = start_with(ExplorerConfig::new(node.url(), data.path())).await;
    explorer.wait_tip(&new.tip().hash().to_string()).await;
    let fresh_node = FakeNode::serve(new.clone()).await;
    let fresh = start(&fresh_node).await;
    let mut paths = vec!["/api/blocks".to_owned(), "/api/address-prefix/b".to_owned()];
    for tag in 0..10 {
        let script = format!(
            "/api/scripthash/{}",
            hex::encode(sha256(p2wpkh(tag).as_bytes()))
        );
        paths.extend(["", "/txs", "/utxo"].map(|rest| format!("{script}{rest}")));
    }
    for block in &new.blocks {
        paths.push(format!("/api/block/{}", block.hash()));
        let txids = block
            .transactions()
            .iter()
            .map(synod_primitives::Transaction::txid);
        paths.extend(txids.clone().map(|txid| format!("/api/tx/{txid}")));
        paths.extend(txids.map(|txid| format!("/api/tx/{txid}/outspends")));
    }
    for path in paths {
        assert_eq!(
            explorer.json(&path).await,
            fresh.json(&path).await,
            "{path}"
        );
    }
    // What no node gives again.
    for height in [11, 12] {
        let hash = old.hash(height);
        let raw = explorer.get(&format!("/api/block/{hash}/raw")).await;
        let raw = raw.bytes().await.expect("bytes");
        assert_eq!(raw, old.blocks[height as usize].raw());
    }
    let log = explorer.json("/v1/reorgs").await;
    let reorg = &log["items"][0];
    let facts = ["id", "time", "fork_height", "depth", "dropped_count"].map(|it| &reorg[it]);
    assert_eq!(
        facts.map(serde_json::Value::as_i64),
        [1, 1_797_874_730, 10, 2, 2].map(Some)
    );
    let fates: Vec<&Value> = reorg["dropped"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|it| &it["fate"])
        .collect();
    assert_eq!(fates, ["confirmed", "replaced"]);
    // It goes on with its node, and at the next start.
    node.set_away(false);
    explorer.wait_ready().await;
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    explorer
        .wait_tip(&node.chain().tip().hash().to_string())
        .await;
    explorer.stop().await.expect("a clean stop");
    let explorer = start_in(&node, data.path()).await;
    assert_eq!(explorer.text("/api/blocks/tip/height").await, "15");
    explorer.stop().await.expect("a clean stop");
    fresh.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn addresses_of_an_index_without_their_table_are_found_after_its_next_start() {
    if !is_for_files() {
        return;
    }
    let node = FakeNode::serve(chains().1).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    let expected = explorer.json("/api/address-prefix/bcrt1").await;
    assert_eq!(expected.as_array().map(Vec::len), Some(7), "{expected}");
    explorer.stop().await.expect("a clean stop");
    let without = "DROP TABLE addresses; DELETE FROM _sqlx_migrations WHERE version = 4;";
    support::execute(data.path(), [without, ""]).await;
    let explorer = start_in(&node, data.path()).await;
    assert_eq!(explorer.json("/api/address-prefix/bcrt1").await, expected);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn transactions_of_an_index_with_the_earlier_keys_are_found_after_its_next_start() {
    const EARLIER: &str = "DROP TABLE tx_keys; DROP INDEX blocks_head;
        CREATE TABLE txids AS SELECT 1 AS part, substr(txid, 1, 16) AS txid, id AS tx_id FROM transactions;";
    let (old, new) = chains();
    let node = FakeNode::serve(old.clone()).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    explorer.stop().await.expect("a clean stop");
    support::execute(data.path(), support::WEBHOOKS_BEFORE_OUTBOX).await;
    let sqlite = format!("{EARLIER} DELETE FROM _sqlx_migrations WHERE version = 6");
    let postgres = format!("{EARLIER} DELETE FROM schema_steps WHERE step = 2");
    support::execute(data.path(), [&sqlite, &postgres]).await;
    // A reorganization takes rows out that the step has written.
    node.set_chain(new.clone());
    let explorer = start_in(&node, data.path()).await;
    for transaction in new.blocks.iter().flat_map(Block::transactions) {
        let txid = transaction.txid().to_string();
        let found = explorer.get(&format!("/search?q={}", &txid[..12])).await;
        assert_eq!(found.headers()["location"], format!("/tx/{txid}"));
    }
    let lost = format!("/api/tx/{}", old.coinbase(12).txid());
    assert_eq!(explorer.refusal(&lost).await.0, 404);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn references_and_lost_transactions_of_an_earlier_release_are_found() {
    const DROP: &str =
        "DROP TABLE payment_references; DROP TABLE lost_terms; DROP TABLE reference_backlog;
        DROP TABLE left_backlog; DROP INDEX kv_versions_created; DROP INDEX kv_versions_deleted;";
    let mut base = Chain::genesis();
    base.mine_many(3, &p2wpkh(1));
    let invoice = |height, amount_sat| {
        let hash = synod_references::ScriptHash::of(p2wpkh(2).as_bytes());
        let references = [(hash, "INV-1".parse().expect("a reference"))].into();
        let data = synod_primitives::Script::new(synod_references::encode(&references));
        pay(&[base.coin(height)], &[(p2wpkh(2), amount_sat), (data, 0)])
    };
    let (paid, stale, replaced) = (invoice(1, 100), invoice(2, 200), invoice(3, 300));
    let rivals = [2, 3].map(|height| pay(&[base.coin(height)], &[(p2wpkh(3), 50)]));
    base.mine(p2wpkh(1), vec![paid]);
    let mut old = base.clone();
    let stale_block = old.mine(p2wpkh(4), vec![stale.clone()]).to_string();
    let node = FakeNode::serve(old).await;
    node.insert(&replaced);
    let data = tempfile::tempdir().expect("a folder");
    let mut explorer = start_in(&node, data.path()).await;
    base.mine(p2wpkh(1), rivals.to_vec());
    base.mine_many(1, &p2wpkh(1));
    node.set_chain(base.clone());
    explorer.wait_tip(&base.tip().hash().to_string()).await;
    node.remove_from_mempool(replaced.txid());
    for is_upgraded in [false, true] {
        if is_upgraded {
            explorer.stop().await.expect("a clean stop");
            let sqlite =
                format!("{DROP} DELETE FROM _sqlx_migrations WHERE description = 'search'");
            let postgres = format!("{DROP} DELETE FROM schema_steps WHERE step >= 12");
            support::execute(data.path(), [&sqlite, &postgres]).await;
            explorer = start_in(&node, data.path()).await;
        }
        let found = explorer.json("/v1/search?q=INV-1").await;
        let payments = found["items"].as_array().expect("a list").iter();
        let mut states = Vec::from_iter(
            payments
                .map(|it| format!("{} {}", it["payment"]["amount_sat"], it["payment"]["state"])),
        );
        states.sort();
        assert_eq!(
            states,
            [
                r#"100 "confirmed""#,
                r#"200 "replaced""#,
                r#"300 "replaced""#
            ]
        );
        let listed = explorer.json("/v1/payments?reference=INV-1").await;
        assert_eq!(listed["items"].as_array().map(Vec::len), Some(1));
        for id in [
            stale.txid().to_string(),
            replaced.txid().to_string(),
            stale_block.clone(),
        ] {
            let found = explorer.json(&format!("/v1/search?q={}", &id[..12])).await;
            assert_eq!(found["items"][0]["id"], id);
        }
    }
    explorer.stop().await.expect("a clean stop");
}
