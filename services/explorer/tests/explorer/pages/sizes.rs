//! What a page weighs on its way to a browser.

use synod_primitives::OutPoint;

use crate::support::{Chain, FakeNode, p2wpkh, pay, start};

/// The greatest size of a page in bytes.
const MAX_PAGE: usize = 30_000;
/// Payments in a block, and as many that wait.
const MANY: u32 = 1_500;

#[tokio::test]
async fn pages_of_full_blocks_and_wide_payments_are_small() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let tag = |index: u32| p2wpkh(u8::try_from(index % 250).expect("it is below 250"));
    let outputs: Vec<_> = (0..2 * MANY).map(|index| (tag(index), 1_000_000)).collect();
    let wide = pay(&[chain.coin(1)], &outputs);
    let spend = |index: u32| {
        let sat = 1_000_000 - 100 * i64::from(index % 400);
        pay(&[wide.outpoint(index)], &[(tag(index + 7), sat)])
    };
    chain.mine(p2wpkh(1), vec![wide.clone()]);
    let payments: Vec<_> = (0..MANY).map(spend).collect();
    chain.mine(p2wpkh(1), payments.clone());
    let coins: Vec<OutPoint> = payments.iter().map(|tx| tx.outpoint(0)).collect();
    let sweep = pay(&coins[..500], &[(p2wpkh(3), 1_000)]);
    chain.mine(p2wpkh(1), vec![sweep.clone()]);
    let node = FakeNode::serve(chain).await;
    (MANY..2 * MANY).for_each(|index| node.insert(&spend(index)));
    let explorer = start(&node).await;
    explorer
        .wait_until("the mempool", |it| async {
            it.json("/api/mempool").await["count"] == MANY
        })
        .await;
    for path in [
        "/".to_owned(),
        "/block/3".to_owned(),
        "/mempool".to_owned(),
        "/mempool/block/0".to_owned(),
        "/charts".to_owned(),
        "/agreement".to_owned(),
        format!("/tx/{}", wide.txid()),
        format!("/tx/{}", sweep.txid()),
    ] {
        let request = explorer.client.get(format!("{}{path}", explorer.url));
        let request = request.header("accept-encoding", "gzip");
        let response = request.send().await.expect("an answer");
        assert_eq!(response.headers()["content-encoding"], "gzip", "{path}");
        let size = response.bytes().await.expect("bytes").len();
        assert!(size <= MAX_PAGE, "{path}: {size} bytes");
    }
    explorer.stop().await.expect("a clean stop");
}
