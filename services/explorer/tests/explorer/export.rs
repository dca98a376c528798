//! Exports to Parquet over an earlier export.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::support::{Chain, FakeNode, database_for, p2wpkh, start_in};

pub(crate) async fn export(data: &Path, out: &Path, from: &str) {
    let database = database_for(data).await;
    let mut command = Command::new(env!("CARGO_BIN_EXE_synod-explorer"));
    command
        .args(["export", "--from", from, "--data"])
        .arg(data)
        .arg("--out")
        .arg(out);
    command.args(database.iter().flat_map(|url| ["--database", url]));
    // The explorer runs on this thread, and may hold a lock that the export waits for.
    let output = tokio::task::spawn_blocking(move || command.output()).await;
    let output = output.expect("no panic").expect("the program runs");
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
async fn an_export_leaves_no_blocks_of_another_branch() {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let [data, updated, fresh] = [(); 3].map(|()| tempfile::tempdir().expect("a folder"));
    let explorer = start_in(&node, data.path()).await;
    export(data.path(), updated.path(), "0").await;
    // As an export of a longer chain leaves it.
    let above = updated.path().join("outputs/first_height=10000");
    fs::create_dir(&above).expect("a folder");
    fs::write(above.join("part-0.parquet"), "").expect("a file");
    let mut other = chain.fork_at(3);
    other.mine_many(4, &p2wpkh(9));
    node.set_chain(other.clone());
    explorer.wait_tip(&other.tip().hash().to_string()).await;

    export(data.path(), updated.path(), "10005").await;
    export(data.path(), fresh.path(), "0").await;
    let blocks = |out: &Path| fs::read(out.join("blocks/first_height=0/part-0.parquet"));
    assert_eq!(
        blocks(updated.path()).expect("a file"),
        blocks(fresh.path()).expect("a file")
    );
    assert!(!above.exists());
    explorer.stop().await.expect("a clean stop");
}
