//! What people type into the search field.

use synod_script::{Address, Network};

use super::{page, words};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

/// Where a question leads, or the words of the page that answers it.
async fn ask(explorer: &Running, question: &str) -> String {
    let url = format!("{}/search", explorer.url);
    let url = reqwest::Url::parse_with_params(&url, [("q", question)]).expect("a URL");
    let response = explorer.client.get(url).send().await.expect("an answer");
    match response.headers().get("location") {
        Some(place) => place.to_str().expect("text").to_owned(),
        None => words(&response.text().await.expect("html")),
    }
}

#[tokio::test]
async fn a_part_of_a_hash_or_address_is_enough() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    let payment = pay(
        &[chain.coin(1)],
        &[(p2wpkh(7), 1000), (p2wpkh(8), 1000), (p2wpkh(9), 1000)],
    );
    let hash = chain.hash(2).to_string();
    let txid = chain.coinbase(2).txid().to_string();
    let node = FakeNode::serve(chain).await;
    node.insert(&payment);
    let explorer = start(&node).await;
    let pending = payment.txid().to_string();
    let body = explorer.json(&format!("/api/tx/{pending}")).await;
    let address = body["vout"][0]["scriptpubkey_address"]
        .as_str()
        .expect("one");
    for (question, place) in [
        (hash[..20].to_owned(), format!("/block/{hash}")),
        (txid[..9].to_owned(), format!("/tx/{txid}")),
        (txid[..63].to_owned(), format!("/tx/{txid}")),
        (
            format!("\"0x{}\"", txid[..12].to_uppercase()),
            format!("/tx/{txid}"),
        ),
        (
            format!("{}…{}", &pending[..10], &pending[56..]),
            format!("/tx/{pending}"),
        ),
        (address[..20].to_owned(), format!("/address/{address}")),
        (format!("Bitcoin:{address}"), format!("/address/{address}")),
    ] {
        assert_eq!(ask(&explorer, &question).await, place, "{question}");
    }
    let several = ask(&explorer, "bcrt1q").await;
    assert!(several.contains("Several results") && several.contains(address));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_id_with_a_typing_error_in_either_half_is_not_found() {
    let chain = Chain::genesis();
    let txid = chain.coinbase(0).txid().to_string();
    let explorer = start(&FakeNode::serve(chain).await).await;
    for wrong in [format!("0{}", &txid[1..]), format!("{}0", &txid[..63])] {
        assert!(ask(&explorer, &wrong).await.contains("No results"));
        assert_eq!(explorer.refusal(&format!("/api/tx/{wrong}")).await.0, 404);
        let status = explorer.json(&format!("/api/tx/{wrong}/status")).await;
        assert_eq!(status["confirmed"], false);
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_part_of_a_hash_may_look_like_a_height() {
    const BLOCKS: u32 = 300;
    let mut chain = Chain::genesis();
    chain.mine_many(BLOCKS, &p2wpkh(1));
    let mut ids = (1..BLOCKS).map(|height| chain.coinbase(height).txid().to_string());
    let is_number = |txid: &String| txid[..7].parse::<u32>().is_ok_and(|it| it > BLOCKS);
    let txid = ids.find(is_number).expect("one of 27 begins so");
    let explorer = start(&FakeNode::serve(chain).await).await;
    assert_eq!(ask(&explorer, &txid[..7]).await, format!("/tx/{txid}"));
    assert_eq!(ask(&explorer, "300").await, "/block/300");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_descriptor_of_many_keys_leads_to_its_addresses() {
    let explorer = start(&FakeNode::serve(Chain::genesis()).await).await;
    let key = |branch| format!("{}/{branch}/*", super::visitors::KEY);
    let descriptor = format!("wsh(multi(2,{},{},{}))", key(0), key(1), key(2));
    let place = ask(&explorer, &descriptor).await;
    let (status, html) = page(&explorer, &place).await;
    assert!(status == 200 && html.contains("/address/bcrt1q"), "{place}");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn what_has_no_page_is_named_with_the_way_on() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let wrong = "bcrt1qw509d6qejxtdg4y5r3zarvary0c5xw7kygt080";
    for (question, expected) in [
        (wrong, "its checksum does not match"),
        ("00ff00ff00", "No results"),
    ] {
        let answer = ask(&explorer, question).await;
        assert!(answer.contains(expected), "{question}: {answer}");
    }
    let (status, html) = page(&explorer, &format!("/address/{wrong}")).await;
    assert!(status == 404 && html.contains("its checksum does not match"));
    let secret = "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA";
    let (status, html) = page(&explorer, &format!("/search?q={secret}")).await;
    assert!(status == 404 && html.contains("This is a secret"));
    assert!(!html.contains(secret), "it is not repeated");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn pages_in_chinese_refuse_in_chinese() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let (status, html) = page(&explorer, "/blocks?lang=zh&from=x").await;
    let shown = words(&html);
    assert!(status == 400 && shown.contains("日期请写作"), "{shown}");
    assert!(!shown.contains("invalid"), "{shown}");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_public_key_or_an_address_in_groups_of_four_leads_to_the_address() {
    // The first receiving key of BIP84's test vector, and its address.
    let key = "0330d54fd0dd420a6e5f8d3624f5f3482cae350f79d5f0753bf5beef9c2d91af3c";
    let mainnet = "bc1qcr8te4kr609gcawutmrza0j4xv80jy8z306fyu";
    let address = Address::parse(mainnet, Network::Main).expect("an address");
    let mut chain = Chain::genesis();
    chain.mine(address.script_pubkey(), Vec::new());
    let explorer = start(&FakeNode::serve(chain).await).await;
    let address = address.format(Network::Regtest);
    let groups: Vec<_> = address
        .as_bytes()
        .chunks(4)
        .map(String::from_utf8_lossy)
        .collect();
    for query in [key, &groups.join(" ")] {
        assert_eq!(ask(&explorer, query).await, format!("/address/{address}"));
    }
    explorer.stop().await.expect("a clean stop");
}
