//! Whether the outputs of a transaction that lost are paid.

use serde_json::{Value, json};
use synod_primitives::Transaction;

use super::{page, words};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

async fn statuses(explorer: &Running, transaction: &Transaction) -> Value {
    let found = explorer
        .json(&format!("/v1/transactions/{}", transaction.txid()))
        .await;
    let outputs = found["outputs"].as_array().expect("outputs");
    outputs
        .iter()
        .map(|output| output["settlement"]["status"].clone())
        .collect()
}

#[tokio::test]
async fn each_output_says_whether_the_winning_transaction_pays_it() {
    let mut base = Chain::genesis();
    base.mine_many(4, &p2wpkh(1));
    let (shop, change) = (|sat| (p2wpkh(2), sat), |sat| (p2wpkh(3), sat));
    let spend = |height, outputs: &[_]| pay(&[base.coin(height)], outputs);
    let bumped = spend(1, &[shop(700), change(9_000)]);
    let child = pay(&[bumped.outpoint(1)], &[shop(700)]);
    let cheated = spend(2, &[shop(700), change(9_000)]);
    let twice = spend(3, &[shop(900), shop(700)]);
    let waiting = spend(4, &[shop(700)]);
    let (mut lost, mut won) = (base.clone(), base.clone());
    lost.mine(
        p2wpkh(9),
        [&bumped, &child, &cheated, &twice, &waiting]
            .map(Clone::clone)
            .into(),
    );
    let bump = spend(1, &[change(8_000), shop(700)]);
    won.mine(
        p2wpkh(8),
        vec![
            bump.clone(),
            spend(2, &[change(9_500)]),
            spend(3, &[shop(700)]),
        ],
    );
    won.mine_many(1, &p2wpkh(8));
    let node = FakeNode::serve(lost).await;
    let explorer = start(&node).await;
    assert_eq!(statuses(&explorer, &bumped).await, json!(["paid", "paid"]));
    node.set_chain(won.clone());
    explorer.wait_tip(&won.tip().hash().to_string()).await;
    let unconfirmed = spend(4, &[shop(700), change(1)]);
    node.add_to_mempool(&unconfirmed);
    let only = json!([unconfirmed.txid().to_string()]);
    explorer
        .wait_until("the mempool", |it| async {
            it.json("/api/mempool/txids").await == only
        })
        .await;

    for (transaction, expected, heading) in [
        (&bumped, json!(["paid", "reduced"]), "Replaced"),
        (&child, json!(["unpaid"]), "Not paid"),
        (
            &cheated,
            json!(["unpaid", "paid"]),
            "Not paid: double spend",
        ),
        (
            &twice,
            json!(["unpaid", "paid"]),
            "Replaced without some outputs",
        ),
        (&waiting, json!(["pending"]), "Replaced"),
    ] {
        assert_eq!(statuses(&explorer, transaction).await, expected);
        let txid = transaction.txid();
        let shown = words(&page(&explorer, &format!("/tx/{txid}")).await.1);
        assert!(
            shown.contains(&format!("Transaction {heading} {txid}")),
            "{shown}"
        );
        assert_eq!(
            shown.contains("Not paid"),
            expected[0] == "unpaid",
            "{shown}"
        );
    }
    let found = explorer
        .json(&format!("/v1/transactions/{}", bumped.txid()))
        .await;
    assert_eq!(
        found["outputs"][0]["settlement"]["txid"],
        bump.txid().to_string()
    );
    explorer.stop().await.expect("a clean stop");
}
