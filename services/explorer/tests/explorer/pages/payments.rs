//! What pages say of payments.

use synod_explorer::{ExplorerConfig, Names};
use synod_primitives::{Script, Txid};

use super::{page, words};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start, start_in, start_with};

/// The address of an output.
async fn receiver(explorer: &Running, tx: &str, output: usize) -> String {
    let body = explorer.json(&format!("/api/tx/{tx}")).await;
    let address = body["vout"][output]["scriptpubkey_address"]
        .as_str()
        .expect("an address");
    address.to_owned()
}

#[tokio::test]
async fn a_transaction_summary_states_amounts_recipients_fee_and_status() {
    let mut chain = Chain::genesis();
    chain.mine_many(4, &p2wpkh(1));
    let coin = 5_000_000_000;
    let known = pay(
        &[chain.coin(1)],
        &[(p2wpkh(2), 77_777), (p2wpkh(1), coin - 77_777 - 141)],
    );
    let unknown = pay(
        &[chain.coin(2)],
        &[(p2wpkh(3), coin - 77_777 - 141), (p2wpkh(2), 77_777)],
    );
    let many = pay(
        &[chain.coin(3)],
        &[(p2wpkh(2), 1), (p2wpkh(3), 5), (p2wpkh(4), 1)],
    );
    let own = pay(&[chain.coin(4)], &[(p2wpkh(1), coin - 9)]);
    chain.mine(p2wpkh(9), vec![known.clone(), many.clone()]);
    chain.mine(p2wpkh(9), vec![own.clone()]);
    let coinbase = chain.coinbase(5).txid();
    let node = FakeNode::serve(chain).await;
    node.insert(&unknown);
    let explorer = start(&node).await;
    let (known, unknown) = (known.txid().to_string(), unknown.txid().to_string());
    let payee = receiver(&explorer, &known, 0).await;
    let other = receiver(&explorer, &unknown, 0).await;
    let own_address = receiver(&explorer, &known, 1).await;
    let pays = format!("0.00077777 BTC to {payee}");
    let rest = format!("49.99922082 BTC to {other}");
    for (txid, expected) in [
        (
            known.clone(),
            format!("{pays}, fee 141 sat, 2 confirmations."),
        ),
        (
            unknown.clone(),
            format!(
                "{rest} and {pays} (sum of outputs 49.99999859 BTC), fee 141 sat, expected in the next block."
            ),
        ),
        (
            many.txid().to_string(),
            format!("Sum of outputs 0.00000007 BTC, to {other} and 2 more, fee 4 999 999 993 sat"),
        ),
        (
            own.txid().to_string(),
            format!("49.99999991 BTC stays with {own_address}, fee 9 sat, 1 confirmation."),
        ),
        (
            coinbase.to_string(),
            "Block reward of 50.00000000 BTC to bcrt1qpyys".to_owned(),
        ),
    ] {
        let (status, html) = page(&explorer, &format!("/tx/{txid}")).await;
        assert_eq!(status, 200);
        let shown = words(&html);
        assert!(shown.contains(&expected), "{expected}\n{shown}");
    }
    let (_, list) = page(&explorer, "/").await;
    let list = words(&list);
    assert!(list.contains(&format!("{pays} 141 sat")), "{list}");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_op_return_only_transaction_is_summarized_as_data_without_a_payment() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let data = pay(&[chain.coin(1)], &[(Script::new(vec![0x6a, 1, 65]), 0)]);
    chain.mine(p2wpkh(9), vec![data.clone()]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let (_, html) = page(&explorer, &format!("/tx/{}", data.txid())).await;
    assert!(words(&html).contains("No payment, only data, fee"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_only_output_beside_data_is_not_presented_as_a_certain_payment() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let outputs = [(Script::new(vec![0x6a, 1, 65]), 0), (p2wpkh(2), 1000)];
    let stamp = pay(&[chain.coin(1)], &outputs);
    chain.mine(p2wpkh(9), vec![stamp.clone()]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    for path in [format!("/tx/{}", stamp.txid()), "/transactions".to_owned()] {
        let (_, html) = page(&explorer, &path).await;
        assert!(html.contains("which may be change"), "{path}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_address_page_separates_confirmed_and_unconfirmed_balances() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let paid = pay(&[chain.coin(1)], &[(p2wpkh(2), 30_000_000)]);
    chain.mine(p2wpkh(9), vec![paid.clone()]);
    let more = pay(&[chain.coin(2)], &[(p2wpkh(2), 10_000_000)]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let tx = explorer.json(&format!("/api/tx/{}", paid.txid())).await;
    let address = tx["vout"][0]["scriptpubkey_address"].as_str().expect("one");
    let path = format!("/address/{address}");
    let shown = words(&page(&explorer, &path).await.1);
    assert!(shown.contains("Confirmed 0.30000000 BTC") && !shown.contains("Unconfirmed +"));
    node.add_to_mempool(&more);
    let says_both = |it| {
        let path = path.clone();
        async move {
            let shown = words(&page(it, &path).await.1);
            shown.contains("Confirmed 0.30000000 BTC")
                && shown.contains("Unconfirmed +0.10000000 BTC")
                && !shown.contains("0.40000000")
        }
    };
    explorer.wait_until("both sums", says_both).await;
    explorer.stop().await.expect("a clean stop");
}

/// Waits until a transaction's page has some words.
async fn wait_words(explorer: &Running, txid: Txid, expected: &str) {
    let path = format!("/tx/{txid}");
    let says = |it| {
        let path = path.clone();
        async move { words(&page(it, &path).await.1).contains(expected) }
    };
    explorer.wait_until(expected, says).await;
}

#[tokio::test]
async fn a_replaced_payment_keeps_its_page_over_a_restart() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let coin = 5_000_000_000;
    let first = pay(&[chain.coin(1)], &[(p2wpkh(2), coin - 141)]);
    let child = pay(&[first.outpoint(0)], &[(p2wpkh(3), coin - 400)]);
    let second = pay(&[chain.coin(1)], &[(p2wpkh(2), coin - 999)]);
    let node = FakeNode::serve(chain).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    node.add_to_mempool(&first);
    node.add_to_mempool(&child);
    wait_words(&explorer, child.txid(), "In the mempool").await;
    for gone in [&child, &first] {
        node.remove_from_mempool(gone.txid());
    }
    node.add_to_mempool(&second);
    wait_words(&explorer, first.txid(), "fee 141 sat, replaced by").await;
    explorer.stop().await.expect("a clean stop");
    let explorer = start_in(&node, data.path()).await;
    wait_words(&explorer, second.txid(), "In the mempool").await;
    for (shown, other) in [(&first, &second), (&second, &first)] {
        let (status, html) = page(&explorer, &format!("/tx/{}", shown.txid())).await;
        assert_eq!(status, 200);
        assert!(html.contains(&format!("/tx/{}", other.txid())), "a link");
        let text = words(&html);
        assert!(
            text.contains("141 sat") && text.contains("999 sat"),
            "{text}"
        );
    }
    let (_, html) = page(&explorer, &format!("/tx/{}", child.txid())).await;
    assert!(words(&html).contains("dropped together with"), "{html}");
    let api = explorer.get(&format!("/api/tx/{}", first.txid())).await;
    assert_eq!(api.status(), 404, "for wallets it does not exist");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn every_unspent_output_can_be_reached() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let (wide, waiting) = (vec![(p2wpkh(2), 1000); 120], vec![(p2wpkh(2), 1000); 60]);
    let (wide, waiting) = (
        pay(&[chain.coin(1)], &wide),
        pay(&[chain.coin(2)], &waiting),
    );
    chain.mine(p2wpkh(1), vec![wide.clone()]);
    let node = FakeNode::serve(chain).await;
    node.insert(&waiting);
    let explorer = start(&node).await;
    let tx = explorer.json(&format!("/api/tx/{}", wide.txid())).await;
    let address = tx["vout"][0]["scriptpubkey_address"].as_str().expect("one");
    let mut path = format!("/address/{address}?pending=1");
    let mut seen = Vec::new();
    loop {
        let html = page(&explorer, &path).await.1.replace("&#38;", "&");
        let (_, unspent) = html.split_once("id=\"unspent\"").expect("the list");
        let rows = unspent.split("class=\"s1\"><a href=\"").skip(1);
        let rows: Vec<String> = rows
            .map(|row| row.split('"').next().unwrap_or_default().to_owned())
            .collect();
        assert!(!rows.is_empty() && rows.len() <= 50);
        seen.extend(rows);
        let older = unspent
            .split("href=\"")
            .find(|it| it.contains("coins=") && it.contains("Older"));
        let Some(older) = older.and_then(|it| it.split('#').next()) else {
            break;
        };
        older.clone_into(&mut path);
        assert!(
            path.contains("pending=1&"),
            "the history stays where it is: {path}"
        );
    }
    let all = seen.len();
    seen.sort_unstable();
    seen.dedup();
    assert_eq!((seen.len(), all), (180, 180));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn address_labels_from_a_file_are_shown_html_escaped() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    let address = "bcrt1qqyqszqgpqyqszqgpqyqszqgpqyqszqgpvxat9t";
    let data = tempfile::tempdir().expect("a folder");
    let file = data.path().join("labels.jsonl");
    let label = format!("{{\"type\":\"addr\",\"ref\":\"{address}\",\"label\":\"<b>Mint</b>\"}}");
    std::fs::write(&file, label).expect("written");
    let mut config = ExplorerConfig::new(node.url(), data.path());
    config.names = Names::read(&file).expect("labels").into();
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    let coinbase = chain.coinbase(1).txid();
    for path in [
        format!("/tx/{coinbase}"),
        format!("/address/{address}"),
        "/block/1".to_owned(),
    ] {
        let (_, html) = page(&explorer, &path).await;
        assert!(html.contains("&#60;b&#62;Mint&#60;/b&#62;"), "{path}");
        assert!(html.contains(address), "{path}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn address_history_and_utxos_are_exported_as_csv() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let paid = pay(&[chain.coin(1)], &[(p2wpkh(1), 1_000)]);
    chain.mine(p2wpkh(2), vec![paid.clone()]);
    let first = chain.coinbase(1).txid();
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let address = "bcrt1qqyqszqgpqyqszqgpqyqszqgpqyqszqgpvxat9t";
    let history = explorer
        .get(&format!("/address/{address}/history.csv"))
        .await;
    assert_eq!(history.headers()["content-type"], "text/csv; charset=utf-8");
    let history = history.text().await.expect("text");
    let rows: Vec<&str> = history.lines().collect();
    assert_eq!(rows.len(), 4, "{history}");
    let mined = format!(",1,{first},50.00000000,0.00000000,50.00000000,50.00000000,false");
    assert!(rows[1].ends_with(&mined), "{history}");
    let last = format!(
        ",3,{},0.00001000,50.00000000,50.00001000,-49.99999000,false",
        paid.txid()
    );
    assert!(rows[3].ends_with(&last), "{history}");
    let unspent = explorer
        .text(&format!("/address/{address}/unspent.csv"))
        .await;
    assert!(unspent.contains(&format!("{},0,0.00001000,3,false,\r\n", paid.txid())));
    let (status, _) = page(&explorer, &format!("/address/{address}/other.csv")).await;
    assert_eq!(status, 404);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_whole_mempool_is_listed_in_pages_by_fee_rate() {
    let mut chain = Chain::genesis();
    chain.mine_many(61, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    for height in 1..=61 {
        let fee = i64::from(height) * 1000;
        node.insert(&pay(
            &[chain.coin(height)],
            &[(p2wpkh(2), 5_000_000_000 - fee)],
        ));
    }
    let explorer = start(&node).await;
    let mut fees = Vec::new();
    for (path, rows) in [("/mempool?from=0", 50), ("/mempool?from=50", 11)] {
        let shown = words(&page(&explorer, path).await.1);
        let (_, list) = shown.split_once("in mining order").expect("the list");
        let found: Vec<&str> = list.split(" 000 sat").collect();
        assert_eq!(found.len() - 1, rows, "{list}");
        let fee = |text: &&str| {
            text.rsplit(' ')
                .next()
                .and_then(|it| it.parse::<u32>().ok())
        };
        fees.extend(found[..rows].iter().filter_map(fee));
    }
    assert_eq!(fees, (1..=61).rev().collect::<Vec<_>>());
    let (status, _) = page(&explorer, "/mempool?from=99999999999").await;
    assert_eq!(status, 200);
    explorer.stop().await.expect("a clean stop");
}
