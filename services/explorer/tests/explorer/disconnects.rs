//! Reads that are dropped halfway, as when a visitor leaves a page.

use futures_util::FutureExt as _;
use futures_util::future::try_join_all;
use synod_explorer_index::store::{IndexLocation, Store};

use crate::support::{Chain, FakeNode, database_for, p2wpkh, start_in};

/// The size of the pool.
const CONNECTIONS: usize = 8;

#[tokio::test(flavor = "multi_thread")]
async fn dropped_reads_leave_every_connection_with_isolated_and_current_snapshots() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    let store = match database_for(data.path()).await {
        Some(url) => Store::open(IndexLocation::Server(&url))
            .await
            .map(|(store, _)| store),
        None => Store::read_file(&data.path().join("explorer.sqlite")).await,
    };
    let store = store.expect("the index");
    for _ in 0..200 {
        // Each of these futures is polled once and then dropped.
        store.begin().now_or_never();
        let mut reader = store.begin().await.expect("a reader");
        reader.restart().now_or_never();
        reader = store.begin().await.expect("a reader");
        reader.tip().now_or_never();
    }
    for height in 0..3 {
        let readers = try_join_all((0..CONNECTIONS).map(|_| store.begin())).await;
        let mut readers = readers.expect("all connections");
        let mut heights = async || {
            let mut heights = Vec::new();
            for reader in &mut readers {
                heights.push(reader.tip().await.expect("read").expect("a tip").height);
            }
            heights
        };
        assert_eq!(heights().await, [height; CONNECTIONS]);
        node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
        explorer
            .wait_tip(&node.chain().tip().hash().to_string())
            .await;
        assert_eq!(heights().await, [height; CONNECTIONS]);
    }
}
