//! `GET /api/taproot-coins`.

use serde_json::{Value, json};
use synod_primitives::Script;

use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

fn witness_program(version: u8, tag: u8) -> Script {
    Script::new([[version, 32].as_slice(), &[tag; 32]].concat())
}

/// Reads all pages, and orders the coins by their output index.
async fn list(explorer: &Running, query: &str) -> Vec<Value> {
    let (mut coins, mut cursor) = (Vec::new(), String::new());
    for _ in 0..20 {
        let path = format!("/api/taproot-coins?{query}{cursor}");
        let page = explorer.json(&path).await;
        coins.extend(page["items"].as_array().expect("items").iter().cloned());
        let Some(next) = page["next_cursor"].as_str() else {
            coins.sort_by_key(|coin| coin["vout"].as_u64());
            return coins;
        };
        cursor = format!("&cursor={next}");
    }
    panic!("the list does not end");
}

#[tokio::test]
async fn unspent_taproot_outputs_are_listed_by_amount() {
    let taproot = |tag| witness_program(0x51, tag);
    let mut chain = Chain::genesis();
    chain.mine(p2wpkh(1), Vec::new());
    let outputs = [
        (taproot(1), 1000),
        (taproot(1), 2000),
        (taproot(2), 3000),
        (taproot(3), 4000),
        (taproot(4), 999),
        (witness_program(0, 5), 5000),
        (witness_program(0x52, 6), 5000),
    ];
    let payment = pay(&[chain.coin(1)], &outputs);
    let spend = |vout| pay(&[payment.outpoint(vout)], &[(p2wpkh(2), 500)]);
    let coin = |vout: u32, key: &str, amount_sat: u64| {
        let (txid, key) = (payment.txid().to_string(), key.repeat(32));
        json!({"txid": txid, "vout": vout, "key": key, "amount_sat": amount_sat, "height": 2})
    };
    chain.mine(p2wpkh(1), vec![payment.clone()]);
    chain.mine(p2wpkh(1), vec![spend(3)]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let expected = [
        coin(0, "01", 1000),
        coin(1, "01", 2000),
        coin(2, "02", 3000),
    ];
    for limit in [1, 2, 1000] {
        let query = format!("min_sat=1000&limit={limit}");
        assert_eq!(list(&explorer, &query).await, expected, "{limit}");
    }
    assert_eq!(list(&explorer, "min_sat=1001").await, expected[1..]);
    assert_eq!(list(&explorer, "").await.len(), 4);
    node.add_to_mempool(&spend(2));
    explorer
        .wait_until("the spend", |it| async move {
            it.json("/api/mempool").await["count"] == 1
        })
        .await;
    assert_eq!(list(&explorer, "min_sat=1000").await, expected[..2]);
    for query in [
        "limit=0",
        "limit=1001",
        "min_sat=-1",
        "cursor=1.xy.2.3",
        "cursor=1",
    ] {
        let path = format!("/api/taproot-coins?{query}");
        assert_eq!(explorer.refusal(&path).await.0, 400, "{query}");
    }
    explorer.stop().await.expect("a clean stop");
}
