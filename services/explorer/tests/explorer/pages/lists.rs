//! Lists as tables for spreadsheets, and pictures with the lists that say the same.

use super::{page, words};
use crate::support::{Chain, FakeNode, Running, execute, p2wpkh, pay, start, start_in};

async fn table(explorer: &Running, path: &str) -> Vec<String> {
    let response = explorer.get(path).await;
    assert_eq!(response.status(), 200, "{path}");
    let kind = response.headers()["content-type"].clone();
    assert_eq!(kind, "text/csv; charset=utf-8", "{path}");
    let text = response.text().await.expect("text");
    text.lines().map(str::to_owned).collect()
}

/// A chain with a block of payments, and one that the mempool still has.
async fn busy() -> (Chain, FakeNode, Running) {
    let mut chain = Chain::genesis();
    chain.mine_many(12, &p2wpkh(1));
    let payments = (1..=8).map(|height| {
        let fee = 100_000 * i64::from(height);
        pay(&[chain.coin(height)], &[(p2wpkh(2), 5_000_000_000 - fee)])
    });
    let payments: Vec<_> = payments.collect();
    chain.mine(p2wpkh(1), payments);
    let node = FakeNode::serve(chain.clone()).await;
    let waiting = pay(&[chain.coin(9)], &[(p2wpkh(3), 4_999_000_000)]);
    let child = pay(&[waiting.outpoint(0)], &[(p2wpkh(4), 4_990_000_000)]);
    node.insert(&waiting);
    node.insert(&child);
    let explorer = start(&node).await;
    // Both payments have to be there, and laid out as the next block, before a test looks at them.
    explorer
        .wait_until("the mempool", |it| async {
            let next = it.json("/api/v1/fees/mempool-blocks").await;
            next[0]["nTx"] == 2
        })
        .await;
    (chain, node, explorer)
}

#[tokio::test]
async fn lists_are_exported_as_csv() {
    let (chain, _node, explorer) = busy().await;
    let block = chain.hash(13);
    let txid = chain.blocks[13].transactions()[1].txid();
    for (path, rows, begin) in [
        ("/blocks.csv".to_owned(), 14, format!("13,{block},")),
        (
            format!("/block/{block}/transactions.csv"),
            9,
            "0,".to_owned(),
        ),
        (format!("/tx/{txid}/inputs.csv"), 1, "0,".to_owned()),
        (format!("/tx/{txid}/outputs.csv"), 1, "0,bcrt1".to_owned()),
        ("/mempool.csv".to_owned(), 2, "1,".to_owned()),
        ("/miners.csv".to_owned(), 1, "bcrt1".to_owned()),
        ("/charts.csv".to_owned(), 14, "2011-".to_owned()),
    ] {
        let lines = table(&explorer, &path).await;
        assert_eq!(lines.len(), rows + 1, "{path}: {lines:?}");
        assert!(lines[1].starts_with(&begin), "{path}: {}", lines[1]);
        let cells = |line: &str| line.split(',').count();
        assert_eq!(cells(&lines[0]), cells(&lines[1]), "{path}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn block_maps_link_to_their_transactions_and_charts_render() {
    let (chain, _node, explorer) = busy().await;
    let (_, html) = page(&explorer, "/block/13").await;
    assert_eq!(
        html.matches("href=\"/block/13/").count(),
        8,
        "a field for each payment"
    );
    let led = explorer.get("/block/13/3").await;
    let txid = chain.blocks[13].transactions()[3].txid();
    assert_eq!(led.headers()["location"], format!("/tx/{txid}"));
    let (status, html) = page(&explorer, "/mempool/block/0").await;
    assert!(
        status == 200 && html.matches(" sat/vB</title></rect>").count() == 2,
        "both are in the next block"
    );
    assert_eq!(page(&explorer, "/mempool/block/1").await.0, 404);
    let (_, html) = page(&explorer, "/charts").await;
    assert!(html.matches("class=\"chart\"").count() >= 5 && !html.contains("NaN"));
    let key = synod_primitives::hex::encode(synod_primitives::sha256(p2wpkh(1).as_bytes()));
    let (_, html) = page(&explorer, &format!("/scripthash/{key}")).await;
    assert!(
        words(&html).contains("Balance 250 BTC") && html.contains("class=\"chart\""),
        "{}",
        words(&html)
    );
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_transaction_page_shows_descendants_and_the_effective_fee_rate() {
    let (chain, node, explorer) = busy().await;
    let waiting = pay(&[chain.coin(9)], &[(p2wpkh(3), 4_999_000_000)]);
    let child = pay(&[waiting.outpoint(0)], &[(p2wpkh(4), 4_990_000_000)]);
    let (_, html) = page(&explorer, &format!("/tx/{}", waiting.txid())).await;
    let text = words(&html);
    assert!(
        text.contains("Descendant") && html.contains(&format!("/tx/{}", child.txid())),
        "{text}"
    );
    let vsize = (waiting.weight().vsize() + child.weight().vsize()) as f64;
    let rate = format!("Effective fee rate: {:.0} sat/vB", 10_000_000.0 / vsize);
    assert!(text.contains(&rate), "{rate}: {text}");
    drop(node);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_block_is_audited_against_the_projected_template() {
    let (chain, node, explorer) = busy().await;
    let waiting = pay(&[chain.coin(9)], &[(p2wpkh(3), 4_999_000_000)]);
    let stranger = pay(&[chain.coin(10)], &[(p2wpkh(5), 1_000)]);
    node.extend(|chain| {
        chain.mine(p2wpkh(1), vec![waiting.clone(), stranger.clone()]);
    });
    let hash = node.chain().tip().hash().to_string();
    explorer.wait_tip(&hash).await;
    let path = format!("/api/v1/block/{hash}/audit-summary");
    explorer
        .wait_until("the audit", |it| async {
            it.get(&path).await.status() == 200
        })
        .await;
    let audit = explorer.json(&path).await;
    assert_eq!(audit["matchRate"], 50.0);
    assert_eq!(audit["template"].as_array().map(Vec::len), Some(2));
    assert_eq!(audit["missingTxs"].as_array().map(Vec::len), Some(1));
    assert_eq!(audit["freshTxs"][0], stranger.txid().to_string());
    let (_, html) = page(&explorer, &format!("/block/{hash}")).await;
    let text = words(&html);
    assert!(
        text.contains("1 of 2 expected transactions are in the block"),
        "{text}"
    );
    assert!(text.contains("Not in the mempool before"), "{text}");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn reorganization_pages_link_to_stale_blocks_whose_coinbases_keep_their_pages() {
    let mut old = Chain::genesis();
    old.mine_many(4, &p2wpkh(1));
    let lost: Vec<_> = (1..=2)
        .map(|height| pay(&[old.coin(height)], &[(p2wpkh(2), 7)]))
        .collect();
    let mut new = old.fork_at(4);
    old.mine(p2wpkh(3), lost);
    let node = FakeNode::serve(old.clone()).await;
    let explorer = start(&node).await;
    new.mine_many(2, &p2wpkh(5));
    node.set_chain(new.clone());
    explorer.wait_tip(&new.tip().hash().to_string()).await;
    let (_, html) = page(&explorer, "/reorgs").await;
    let stale = format!("/block/{}", old.hash(5));
    assert!(html.contains("class=\"tree\"") && html.contains(&stale));
    assert!(html.contains(&node.url()), "where the node stands");
    // Payments of lost blocks wait again, until the node's mempool is known not to have them.
    explorer
        .wait_until("the mempool", |it| async {
            it.json("/api/mempool").await["count"] == 0
        })
        .await;
    let (status, html) = page(&explorer, "/reorg/1").await;
    assert_eq!(
        (status, html.matches("class=\"dropped\"").count()),
        (200, 1)
    );
    assert_eq!(
        words(&html).matches("Dropped").count(),
        2,
        "{}",
        words(&html)
    );
    assert_eq!(page(&explorer, "/reorg/2").await.0, 404);
    let tips = table(&explorer, "/tips.csv").await;
    assert!(
        tips.len() == 2 && tips[1].split(',').nth(2).map(str::len) == Some(64),
        "{tips:?}"
    );
    let payments = table(&explorer, "/reorg/1/payments.csv").await;
    assert!(payments.len() == 3 && payments[1].ends_with(",gone,,"));
    let coinbase = old.coinbase(5).txid();
    let (status, html) = page(&explorer, &format!("/tx/{coinbase}")).await;
    assert!(status == 200 && html.contains(&old.hash(5).to_string()));
    assert!(words(&html).contains("no longer on the active chain"));
    let tips = explorer.json("/api/v1/stale-tips").await;
    assert_eq!(tips[0]["hash"], old.hash(5).to_string());
    assert_eq!(tips[0]["canonical"]["id"], new.hash(5).to_string());
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_unused_projected_block_does_not_call_the_mempool_empty() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
    let node = FakeNode::serve(chain).await;
    node.insert(&payment);
    let explorer = start(&node).await;
    let (status, html) = page(&explorer, "/mempool/block/1").await;
    assert!(status == 404 && words(&html).contains("do not reach this block"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn chart_rows_are_labeled_with_the_blocks_that_they_cover() {
    let mut chain = Chain::genesis();
    chain.mine_many(9, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let explorer = start(&node).await;
    let fees = explorer.json("/api/v1/mining/blocks/fees/all").await;
    let points = fees.as_array().expect("points").iter();
    let heights: Vec<_> = points.filter_map(|it| it["avgHeight"].as_u64()).collect();
    assert_eq!(heights, Vec::from_iter(0..10));
    let (_, html) = page(&explorer, "/charts").await;
    let card = html
        .split("id=\"mempool\"")
        .nth(1)
        .expect("the mempool card");
    let card = card.split("</section>").next().expect("its end");
    assert!(card.contains("No data yet") || card.contains("<svg"));

    chain.mine_many(290, &p2wpkh(1));
    node.set_chain(chain.clone());
    explorer.wait_tip(&chain.tip().hash().to_string()).await;
    let rows = table(&explorer, "/charts.csv").await;
    assert!(rows[0].ends_with(",first_height,last_height,payments"));
    assert!(rows[100].contains("Z,298,") && rows[100].ends_with(",297,299,0"));
    let (_, html) = page(&explorer, "/charts").await;
    assert!(words(&html).replace(' ', "").contains("297–299"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn charts_show_a_short_mempool_history_and_spans_of_minutes() {
    let mut chain = Chain::genesis();
    chain.spacing_s = 60;
    chain.mine_many(40, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    explorer.stop().await.expect("a clean stop");
    // Three minutes of history, none of them a full hour.
    let now = std::time::UNIX_EPOCH
        .elapsed()
        .expect("after 1970")
        .as_secs();
    let hour = now / 3600 * 3600 - 3600;
    let insert = |empty: &str| {
        let rows = [1, 2, 3].map(|it| format!("({}, {it}7, 0, 0, 0, {empty})", hour + 60 * it));
        format!(
            "INSERT INTO mempool_history (time, tx_count, vsize, fees_sat, arrived, vsizes) VALUES {}",
            rows.join(", ")
        )
    };
    execute(data.path(), [&insert("x''"), &insert("''")]).await;
    let explorer = start_in(&node, data.path()).await;
    for path in ["/charts", "/charts?span=1y", "/charts?span=24h"] {
        let (_, html) = page(&explorer, path).await;
        assert!(html.contains("<title>27 tx · "), "{path}");
    }
    // Block 25 is fifteen minutes older than the tip.
    let rows = table(&explorer, "/charts.csv?span=15min").await;
    assert!(rows[1].ends_with(",25,25,0"), "{}", rows[1]);
    assert_eq!(rows.len(), 1 + 16);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_long_mempool_history_keeps_the_peak_of_one_minute() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    let hour = synod_explorer_index::clock::system_time() / 3600 * 3600;
    let insert = |empty: &str| {
        let row = |minute: i64| {
            let count = if minute == 777 { 5250 } else { 3 };
            format!("({}, {count}, 0, 0, 0, {empty})", hour - 60 * minute)
        };
        let rows: Vec<String> = (60..2000).map(row).collect();
        format!("INSERT INTO mempool_history VALUES {}", rows.join(", "))
    };
    execute(data.path(), [&insert("x''"), &insert("''")]).await;
    let (_, html) = page(&explorer, "/charts").await;
    assert!(html.contains("<span>5250 tx</span>"), "{html}");
    explorer.stop().await.expect("a clean stop");
}
