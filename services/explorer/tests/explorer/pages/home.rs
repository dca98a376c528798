//! The home page.

use crate::sealed::stake;
use crate::support::{Chain, FakeNode, p2wpkh, pay, start};

#[tokio::test]
async fn the_latest_ten_payments_are_listed_after_any_number_of_empty_blocks() {
    let mut chain = Chain::genesis();
    chain.mine_many(12, &p2wpkh(1));
    let payments: Vec<_> = (1..=12)
        .map(|height| pay(&[chain.coin(height)], &[(p2wpkh(2), 1_000)]))
        .collect();
    for some in payments.chunks(6) {
        chain.mine(p2wpkh(1), some.to_vec());
        chain.mine_many(250, &p2wpkh(1));
    }
    let explorer = start(&FakeNode::serve(chain).await).await;
    let html = explorer.text("/").await;
    let places: Vec<_> = payments
        .iter()
        .rev()
        .map(|it| html.find(&it.txid().to_string()))
        .collect();
    assert!(
        places[0].is_some() && places[..10].is_sorted(),
        "{places:?}"
    );
    assert_eq!(places[10..], [None, None]);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_network_of_the_shared_preset_is_named_after_its_engine() {
    for name in ["regtest", "dpos"] {
        let node = FakeNode::serve(Chain::genesis()).await;
        if name == "dpos" {
            node.set_stake(stake(name, &[], 0));
        }
        let explorer = start(&node).await;
        assert!(
            explorer
                .text("/")
                .await
                .contains(&format!("· {name} · Synod</title>"))
        );
        explorer.stop().await.expect("a clean stop");
    }
}
