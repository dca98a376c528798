//! Damaged data is reported and repaired, and no repair discards the only copy of a block.

use std::path::Path;

use bytes::Bytes;
use reqwest::StatusCode;
use serde_json::json;
use synod_primitives::Block;

use crate::process::operate::damage;
use crate::process::recovery::{Deployment, grow};
use crate::process::support::{Data, Process, assert_fails, assert_succeeds, run, stderr, tool};

const DAMAGED: &str = "/v1/blocks/at/20";

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

/// Mines 40 blocks, with a backup `old` of the first 30, and damages block 20; returns its sound bytes.
async fn damaged_chain() -> (Data, Bytes) {
    let data = Data::new();
    let node = Process::start(&data.path());
    let raw = node.raw(node.mine(30).await[19]).await;
    assert_succeeds(&data.path(), &["backup", text(&data.beside("old"))]);
    node.mine(10).await;
    node.stop();
    damage(&data.path(), &raw[81..160]);
    (data, raw)
}

async fn is_reported(node: &Process) -> bool {
    let warnings = node.json("/v1/chain").await["warnings"].to_string();
    warnings.contains("is damaged")
}

#[tokio::test]
async fn a_lone_node_refuses_to_reindex_away_sound_blocks_until_it_is_repaired() {
    let (data, _) = damaged_chain().await;
    let refusal = Process::try_spawn(&mut run(&data.path(), &["--reindex"])).err();
    let refusal = refusal.expect("it is refused");
    assert!(refusal.contains("from height 20 to 40"), "{refusal}");
    let (bad, old) = (data.beside("bad"), data.beside("old"));
    assert_fails(&data.path(), &["backup", text(&bad)], "failed verification");
    assert_fails(&data.path(), &["repair", text(&bad)], "still damaged: 1");
    let unverified = data.beside("unverified");
    assert_fails(
        &data.path(),
        &["backup", "--no-verify", text(&unverified)],
        "failed verification",
    );
    assert_succeeds(&data.path(), &["repair", text(&old)]);
    let node = Process::start_with(&data.path(), &["--reindex"]);
    assert_eq!(node.height().await, 40);
}

#[tokio::test]
async fn blocks_that_a_reindex_drops_and_no_peer_has_are_recovered_from_the_kept_database() {
    let (data, _) = damaged_chain().await;
    let peer = Process::start(&data.beside("old"));
    let node = Process::start_with(&data.path(), &["--reindex", "--peer", &peer.url]);
    node.until_height(30).await;
    node.stop();
    let (kept, file) = (data.path().join("replaced/1"), data.beside("chain.dat"));
    assert_succeeds(&kept, &["repair", text(&data.path())]);
    assert_succeeds(&kept, &["export", text(&file)]);
    assert_succeeds(&data.path(), &["import", text(&file)]);
    assert_eq!(Process::start(&data.path()).height().await, 40);
}

/// Zeroes the first sector of each page that holds these bytes.
fn damage_page(data: &Path, needle: &[u8]) {
    let path = data.join("node.sqlite");
    let mut bytes = std::fs::read(&path).expect("a database");
    let page_size = usize::from(u16::from_be_bytes([bytes[16], bytes[17]]));
    for page in bytes.chunks_mut(page_size) {
        let is_leaf = page[0] == 13;
        if is_leaf && page.windows(needle.len()).any(|it| it == needle) {
            page[..512].fill(0);
        }
    }
    std::fs::write(&path, bytes).expect("written");
}

#[tokio::test]
async fn a_bad_sector_or_header_is_repaired_from_an_older_backup_without_losing_later_blocks() {
    let data = Data::new();
    let (early, old, full) = (
        data.beside("early"),
        data.beside("old"),
        data.beside("full"),
    );
    let node = Process::start(&data.path());
    assert_succeeds(&data.path(), &["backup", text(&early)]);
    let raw = node.raw(node.mine(130).await[19]).await;
    assert_succeeds(&data.path(), &["backup", text(&old)]);
    let tip = node.raw(node.mine(10).await[9]).await;
    node.stop();
    let [header, last, peered] = ["header", "last", "peered"].map(|name| data.beside(name));
    for copy in [&full, &header, &last, &peered] {
        assert_succeeds(&data.path(), &["backup", text(copy)]);
    }
    damage_page(&data.path(), &raw);
    damage_page(&last, &tip);
    // Both the header's row and the block have these bytes.
    damage(&header, &raw[..80]);
    for (damaged, source) in [(&data.path(), &old), (&header, &old), (&last, &full)] {
        assert_fails(damaged, &["repair", text(source)], "with --reindex");
        assert_fails(
            damaged,
            &["repair", "--reindex", text(&early)],
            "would drop",
        );
        assert_succeeds(damaged, &["repair", "--reindex", text(source)]);
        assert_succeeds(damaged, &["verify"]);
        assert_eq!(Process::start(damaged).height().await, 140);
    }

    damage_page(&peered, &raw);
    let peer = Process::start(&full);
    let node = Process::start_with(&peered, &["--reindex", "--peer", &peer.url]);
    node.until_height(140).await;
}

#[tokio::test]
async fn damage_is_reported_across_restarts_until_the_exact_block_is_submitted() {
    let (data, raw) = damaged_chain().await;
    let node = Process::start(&data.path());
    assert!(node.get("/v1/chain/blocks").await.status.is_server_error());
    assert!(is_reported(&node).await);
    let metrics = node.http.get(format!("{}/metrics", node.url)).send().await;
    let metrics = metrics.expect("a response").text().await.expect("text");
    assert!(metrics.contains(r#"synod_warning{kind="damaged"} 1"#));
    node.stop();

    let node = Process::start(&data.path());
    node.until_logged("is damaged").await;
    // The block ends with the coinbase's witness and four bytes of lock time.
    for (from_end, code) in [(1, "bad-txnmrklroot"), (5, "bad-witness-merkle-match")] {
        let mut mutated = raw.to_vec();
        mutated[raw.len() - from_end] ^= 1;
        assert_eq!(
            node.post("/v1/blocks", mutated.into()).await.body["code"],
            code
        );
    }
    assert!(is_reported(&node).await);
    assert_eq!(node.post("/v1/blocks", raw).await.status, StatusCode::OK);
    assert_eq!(node.get(DAMAGED).await.status, StatusCode::OK);
    node.wait_for("/v1/chain", |it| it["warnings"] == json!([]))
        .await;
    node.kill();
    assert_succeeds(&data.path(), &["verify"]);
}

#[tokio::test]
async fn a_block_that_verify_found_damaged_is_downloaded_at_the_next_start() {
    let (data, _) = damaged_chain().await;
    assert_eq!(tool(&data.path(), &["verify"]).status.code(), Some(1));
    let peer = Process::start(&data.beside("old"));
    let node = Process::start_with(&data.path(), &["--peer", &peer.url]);
    node.until_logged("repaired a damaged block").await;
    assert!(!is_reported(&node).await);
    node.stop();
    assert_succeeds(&data.path(), &["verify"]);
}

#[tokio::test]
async fn a_member_downloads_a_damaged_final_block_again() {
    let deployment = Deployment(Data::new());
    deployment.create("raft", &["a", "b"]);
    let mut nodes = deployment.start(&["a", "b"], "old.toml");
    nodes[1].until_height(20).await;
    let raw = nodes[1].client.block_raw_at(20).await.expect("a block");
    grow(&nodes).await;
    nodes.pop().expect("b").stop();
    // Only the block has the header followed by the coinbase.
    damage(&deployment.0.beside("b"), &raw[70..]);
    let node = Process::spawn(&mut deployment.command("b", "old.toml", &nodes));
    assert!(node.get(DAMAGED).await.status.is_server_error());
    node.until_logged("repaired a damaged block").await;
    assert_eq!(node.client.block_raw_at(20).await.expect("a block"), raw);
}

#[tokio::test]
async fn damaged_coins_are_reported_with_their_remedy() {
    let data = Data::new();
    let node = Process::start(&data.path());
    let block = Block::decode(&node.raw(node.mine(5).await[2]).await).expect("a block");
    node.stop();
    damage(&data.path(), &block.transactions()[0].outpoint(0).encode());
    let _ = std::fs::remove_file(data.path().join("coins.digest"));
    let node = Process::start(&data.path());
    assert!(node.get("/v1/state").await.status.is_server_error());
    node.until_logged("restart the node with --reindex").await;
}

#[tokio::test]
async fn a_pruned_node_with_damaged_coins_is_not_advised_to_reindex() {
    let data = Data::new();
    let node = Process::start(&data.path());
    let block = Block::decode(&node.raw(node.mine(400).await[2]).await).expect("a block");
    node.stop();
    let pruning = ["--prune", "0", "--prune-keep", "0"];
    let node = Process::start_with(&data.path(), &pruning);
    node.wait_for("/v1/chain", |it| it["prune_height"].as_u64() > Some(0))
        .await;
    node.stop();
    damage(&data.path(), &block.transactions()[0].outpoint(0).encode());
    let _ = std::fs::remove_file(data.path().join("coins.digest"));
    let node = Process::start_with(&data.path(), &pruning);
    assert!(node.get("/v1/state").await.status.is_server_error());
    node.until_logged("restore a backup or sync into a new data directory")
        .await;
}

#[test]
fn of_concurrent_backups_into_one_directory_exactly_one_succeeds() {
    let data = Data::new();
    Process::start(&data.path()).stop();
    let copy = data.beside("copy");
    let outputs = std::thread::scope(|scope| {
        [(); 4]
            .map(|()| scope.spawn(|| tool(&data.path(), &["backup", text(&copy)])))
            .map(|thread| thread.join().expect("no panic"))
    });
    let refused = outputs
        .iter()
        .filter(|output| stderr(output).contains("choose another directory"));
    assert_eq!(refused.count(), 3, "{outputs:?}");
    assert_succeeds(&copy, &["verify"]);
}
