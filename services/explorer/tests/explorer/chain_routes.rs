//! The list of transactions, and the `/v1` routes with the data of the pages.

use serde_json::{Value, json};
use synod_explorer_index::text::iso_time;
use synod_primitives::{Script, Transaction, hex};
use synod_records::Payload;
use synod_seal::Mode;

use crate::sealed::{seal, stake, validator};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

/// Follows the cursors of a route, and returns one field of all items.
async fn read_all(explorer: &Running, path: &str, field: &str) -> Vec<Value> {
    let (mut values, mut url) = (Vec::new(), path.to_owned());
    loop {
        let page = explorer.json(&url).await;
        let items = page["items"].as_array().expect("items");
        values.extend(items.iter().map(|item| item[field].clone()));
        let Some(cursor) = page["next_cursor"].as_str() else {
            return values;
        };
        assert!(!items.is_empty() && values.len() < 1000, "{url}");
        url = format!("{path}&cursor={cursor}");
    }
}

fn newest_first(transactions: &[Transaction]) -> Vec<String> {
    transactions
        .iter()
        .rev()
        .map(|tx| tx.txid().to_string())
        .collect()
}

fn payments(chain: &Chain, heights: std::ops::RangeInclusive<u32>) -> Vec<Transaction> {
    heights
        .map(|height| pay(&[chain.coin(height)], &[(p2wpkh(2), 1_000)]))
        .collect()
}

#[tokio::test]
async fn pages_of_any_size_have_each_block_and_transaction_once() {
    let mut chain = Chain::genesis();
    chain.mine_many(65, &p2wpkh(1));
    let (confirmed, pending) = (payments(&chain, 1..=60), payments(&chain, 61..=65));
    for some in confirmed.chunks(20) {
        chain.mine(p2wpkh(3), some.to_vec());
        chain.mine_many(2, &p2wpkh(1));
    }
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    // Transactions that the explorer fetches together have no order of arrival.
    for (count, tx) in (1_u64..).zip(&pending) {
        node.add_to_mempool(tx);
        explorer
            .wait_until("the mempool", |it| async move {
                it.json("/api/mempool").await["count"] == count
            })
            .await;
    }
    let coinbases: Vec<_> = (0..=74)
        .map(|height| chain.coinbase(height).clone())
        .collect();
    let mut in_block = newest_first(chain.blocks[66].transactions());
    in_block.reverse();
    for limit in [1, 7, 20, 1000] {
        for (route, expected) in [
            ("transactions?", newest_first(&confirmed)),
            ("transactions?kind=coinbase&", newest_first(&coinbases)),
            ("transactions?status=unconfirmed&", newest_first(&pending)),
            ("blocks/66/transactions?", in_block.clone()),
        ] {
            let path = format!("/v1/{route}limit={limit}");
            assert_eq!(read_all(&explorer, &path, "txid").await, expected, "{path}");
        }
        let heights = read_all(&explorer, &format!("/v1/blocks?limit={limit}"), "height").await;
        assert_eq!(heights, (0..=74).rev().collect::<Vec<u32>>());
        assert_eq!(
            read_all(
                &explorer,
                &format!("/v1/miners?limit={limit}"),
                "block_count"
            )
            .await,
            [71, 3]
        );
    }

    // A block between two pages shifts nothing.
    let first = explorer.text("/transactions?kind=&status=&from=&to=").await;
    let tip = chain.mine(p2wpkh(1), pending);
    node.set_chain(chain);
    explorer.wait_tip(&tip.to_string()).await;
    let cursor = first
        .split("\"/transactions?cursor=")
        .nth(1)
        .and_then(|rest| rest.split('"').next())
        .expect("a link");
    let both = first.clone()
        + &explorer
            .text(&format!("/transactions?cursor={cursor}"))
            .await;
    let shown: Vec<&str> = both
        .split("href=\"/tx/")
        .skip(1)
        .map(|rest| &rest[..64])
        .collect();
    assert_eq!(shown, newest_first(&confirmed));
    assert_eq!(explorer.text("/transactions.csv").await.lines().count(), 66);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn transactions_are_filtered_by_kind_and_inclusive_dates() {
    let mut chain = Chain::genesis();
    chain.mine_sealed(&seal(Mode::Pos, 1, 1));
    chain.mine_many(3, &p2wpkh(1));
    let bond = Script::new([&[0x52_u8, 40][..], &[7; 40]].concat());
    let store = Payload::Create {
        store: "shop".to_owned(),
        writers: Vec::new(),
    };
    let record = Script::new(store.to_script().expect("a script"));
    let outputs = [
        (p2wpkh(2), 1_000),
        (bond, 1_000),
        (record, 0),
        (p2wpkh(2), 1_000),
    ];
    let all: Vec<_> = (1..)
        .zip(outputs)
        .map(|(height, output)| pay(&[chain.coin(height)], &[output]))
        .collect();
    // Block 4 is dated 2011-02-02 23:56:42, so these are at 00:00:00 of February 3 to 6.
    chain.spacing_s = 198;
    for (slot, tx) in (2..).zip(&all) {
        chain.mine_sealed_with(&seal(Mode::Pos, slot, 1), Vec::new(), vec![tx.clone()]);
        chain.spacing_s = 86_400;
    }
    assert_eq!(
        iso_time(chain.tip().header().time.into()),
        "2011-02-06T00:00:00Z"
    );
    let node = FakeNode::serve(chain).await;
    node.set_stake(stake("pos", &[], 0));
    let explorer = start(&node).await;
    for (filter, expected) in [
        ("kind=payment", vec![3_usize, 0]),
        ("kind=stake", vec![1]),
        ("kind=record", vec![2]),
        ("from=2011-02-04&to=2011-02-05", vec![2, 1]),
        ("from=2011-02-04T00:00:01Z", vec![3, 2]),
        ("to=2011-02-03T19:00:00-05:00", vec![1, 0]),
        ("kind=payment&to=2011-02-05", vec![0]),
        ("to=2011-02-02", vec![]),
        ("since=2011&until=2011-02", vec![3, 2, 1, 0]),
        ("until=2011-01", vec![]),
        ("since=2011-02-04T00:00&until=2011-02-04T23:59", vec![1]),
        ("from=0001-01-01&to=9999-12-31", vec![3, 2, 1, 0]),
        ("from=2011-02-07", vec![]),
        ("from=1900-01-01&to=2999-01-01", vec![3, 2, 1, 0]),
    ] {
        let expected: Vec<String> = expected
            .iter()
            .map(|index| all[*index].txid().to_string())
            .collect();
        let found = read_all(
            &explorer,
            &format!("/v1/transactions?limit=1&{filter}"),
            "txid",
        )
        .await;
        assert_eq!(found, expected, "{filter}");
        let html = explorer.text(&format!("/transactions?{filter}")).await;
        assert_eq!(
            html.matches("href=\"/tx/").count(),
            expected.len(),
            "{filter}"
        );
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn blocks_and_transactions_have_finality_proposer_and_counterparties() {
    let mut chain = Chain::genesis();
    chain.mine_sealed(&seal(Mode::Dpos, 1, 1));
    chain.mine_sealed(&seal(Mode::Dpos, 2, 2));
    let ids = [1, 2].map(|key| seal(Mode::Dpos, 1, key).key.delegate_hash().to_string());
    let node = FakeNode::serve(chain.clone()).await;
    node.set_stake(
        stake("dpos", &[validator(&ids[0], Some("ada"), "active")], 1).on_chain(&chain, &ids[0]),
    );
    let payment = pay(
        &[chain.coin(1)],
        &[(p2wpkh(2), 300), (p2wpkh(1), 9_000), (p2wpkh(2), 400)],
    );
    node.insert(&payment);
    let explorer = start(&node).await;
    for (height, id, name) in [(1, &ids[0], Some("ada")), (2, &ids[1], None)] {
        let block = explorer
            .json(&format!("/v1/blocks/{}", chain.hash(height)))
            .await;
        let tx = explorer
            .json(&format!(
                "/v1/transactions/{}",
                chain.coinbase(height).txid()
            ))
            .await;
        assert_eq!(block["proposer"], json!({ "id": id, "name": name }));
        assert_eq!(tx["block"]["proposer"], block["proposer"]);
        for body in [block, tx] {
            assert_eq!(body["is_final"], height == 1);
            assert_eq!(body["confirmations"], 3 - height);
        }
    }
    let tx = explorer
        .json(&format!("/v1/transactions/{}", payment.txid()))
        .await;
    assert_eq!(tx["status"], "unconfirmed");
    assert_eq!(
        tx["senders"][0]["script"],
        hex::encode(p2wpkh(1).as_bytes())
    );
    assert_eq!(tx["recipient_count"], 1);
    assert_eq!(tx["recipients"][0]["amount_sat"], 700);
    // The text of the page, which is what a visitor copies, has the whole id of an unnamed proposer.
    let html = explorer.text("/blocks").await;
    let text: String = html
        .split('<')
        .filter_map(|part| Some(part.split_once('>')?.1))
        .collect();
    assert!(text.contains(&ids[1]), "{text}");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_stale_block_has_no_confirmations_and_its_payment_names_the_replacement() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let [lost, won] = [2, 3].map(|tag| pay(&[chain.coin(1)], &[(p2wpkh(tag), 1_000)]));
    let mut branch = chain.clone();
    let stale = chain.mine(p2wpkh(1), vec![lost.clone()]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    branch.mine(p2wpkh(4), vec![won.clone()]);
    let tip = branch.mine(p2wpkh(4), Vec::new());
    node.set_chain(branch);
    explorer.wait_tip(&tip.to_string()).await;
    let block = explorer.json(&format!("/v1/blocks/{stale}")).await;
    assert!(
        block["is_stale"] == true && block["confirmations"] == 0,
        "{block}"
    );
    assert_eq!(
        block["proposer"],
        explorer.json("/v1/blocks/1").await["proposer"]
    );
    let tx = explorer
        .json(&format!("/v1/transactions/{}", lost.txid()))
        .await;
    assert_eq!(tx["status"], "stale");
    assert_eq!(tx["replaced_by"], won.txid().to_string());
    assert_eq!(
        read_all(&explorer, "/v1/transactions?limit=1", "txid").await,
        newest_first(&[won])
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_fee_of_a_stale_payment_is_unknown_once_its_parent_has_left_the_chain() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let mut branch = chain.clone();
    let parent = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
    let child = pay(&[parent.outpoint(0)], &[(p2wpkh(3), 700)]);
    chain.mine(p2wpkh(1), vec![parent]);
    let stale = chain.mine(p2wpkh(1), vec![child.clone()]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let path = format!("/v1/transactions/{}", child.txid());
    assert_eq!(explorer.json(&path).await["fee_sat"], 300);
    let rival = pay(&[branch.coin(1)], &[(p2wpkh(4), 1_000)]);
    branch.mine(p2wpkh(4), vec![rival]);
    branch.mine_many(1, &p2wpkh(4));
    let tip = branch.mine(p2wpkh(4), Vec::new());
    node.set_chain(branch);
    explorer.wait_tip(&tip.to_string()).await;
    let tx = explorer.json(&path).await;
    assert!(
        tx["fee_sat"].is_null() && tx["fee_rate_sat_vb"].is_null(),
        "{tx}"
    );
    let file = explorer
        .text(&format!("/block/{stale}/transactions.csv"))
        .await;
    let row = format!("{},1,1,0.00000700,,{},,", child.txid(), tx["vsize"]);
    assert!(file.contains(&row), "{file}");
    let page = explorer.text(&format!("/tx/{}", child.txid())).await;
    assert!(!page.contains("sat/vB"), "{page}");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn each_search_result_and_its_page_lead_to_json() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let txid = chain.coinbase(1).txid().to_string();
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let mut pages = [
        "/",
        "/blocks",
        "/transactions",
        "/mempool",
        "/charts",
        "/miners",
        "/network",
        "/search?q=none",
    ]
    .map(str::to_owned)
    .to_vec();
    for (query, kind) in [
        ("1", "block"),
        (&txid[..10], "transaction"),
        (&format!("{txid}:0"), "transaction"),
        ("bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "address"),
        (
            "wpkh(0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798)",
            "wallet",
        ),
    ] {
        let found = explorer.json(&format!("/v1/search?q={query}")).await;
        let result = &found["items"][0];
        assert_eq!(result["kind"], kind, "{query}");
        explorer.json(result["api"].as_str().expect("a path")).await;
        pages.push(result["page"].as_str().expect("a path").to_owned());
    }
    for page in pages {
        let html = explorer.text(&page).await;
        let link = html
            .split("class=\"api\" href=\"")
            .nth(1)
            .and_then(|rest| rest.split('"').next());
        explorer.json(link.expect(&page)).await;
        assert!(html.contains("href=\"/docs/\""), "{page}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn errors_name_their_field_or_code_and_repeat_no_secret() {
    const KEY: &str = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA";
    let explorer = start(&FakeNode::serve(Chain::genesis()).await).await;
    for (route, status, expected) in [
        ("blocks/1", 404, "block-not-found"),
        ("blocks?cursor=x", 400, "cursor"),
        (
            &format!("transactions/{}", "11".repeat(32)),
            404,
            "transaction-not-found",
        ),
        ("transactions/11", 400, "txid"),
        ("transactions?kind=gift", 400, "kind"),
        ("transactions?from=2011-02-30", 400, "from"),
        ("charts?span=5y", 400, "span"),
        ("search?q=", 400, "q"),
        (&format!("search?q={KEY}"), 200, "warning"),
        (&format!("wallet?q={KEY}"), 400, "q"),
    ] {
        let (found, body) = explorer.refusal(&format!("/v1/{route}")).await;
        assert_eq!(found, status, "{route}");
        assert!(
            body.contains(&format!("\"{expected}\"")) && !body.contains(KEY),
            "{route}: {body}"
        );
    }
    explorer.stop().await.expect("a clean stop");
}
