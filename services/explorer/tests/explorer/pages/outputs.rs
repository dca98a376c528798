//! Links to outputs, and their types.

use synod_primitives::{Script, hex, sha256};

use crate::sealed::stake;
use crate::support::{Chain, FakeNode, p2wpkh, pay, start};

#[tokio::test]
async fn an_outpoint_opens_the_page_that_has_its_output() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &vec![(p2wpkh(2), 1_000); 300]);
    let txid = payment.txid();
    chain.mine(p2wpkh(1), vec![payment]);
    let explorer = start(&FakeNode::serve(chain).await).await;
    for vout in [0, 299] {
        let response = explorer.get(&format!("/tx/{txid}:{vout}")).await;
        let location = response.headers()["location"].to_str().expect("text");
        assert!(location.ends_with(&format!("#output-{vout}")), "{location}");
        assert!(
            explorer
                .text(location)
                .await
                .contains(&format!("id=\"output-{vout}\""))
        );
    }
    assert_eq!(explorer.get(&format!("/tx/{txid}:x")).await.status(), 404);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn stake_is_named_in_outputs_inputs_and_scripts_only_on_a_network_with_stake() {
    for (has_stake, version, name) in [
        (true, 2, "Bonded stake"),
        (true, 3, "Unbonding stake"),
        (false, 2, "Bonded stake"),
    ] {
        let script = Script::new([&[0x50 + version, 40][..], &[7_u8; 40]].concat());
        let mut chain = Chain::genesis();
        chain.mine_many(1, &script);
        let spender = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
        let paths = [
            format!("/tx/{}", chain.coinbase(1).txid()),
            format!("/tx/{}", spender.txid()),
            format!("/scripthash/{}", hex::encode(sha256(script.as_bytes()))),
        ];
        chain.mine(p2wpkh(1), vec![spender]);
        let node = FakeNode::serve(chain).await;
        if has_stake {
            node.set_stake(stake("pos", &[], 0));
        }
        let explorer = start(&node).await;
        for path in paths {
            let html = explorer.text(&path).await;
            assert_eq!(html.contains(name), has_stake, "{path}");
            assert_eq!(
                html.contains("Unknown witness program"),
                !has_stake,
                "{path}"
            );
        }
        explorer.stop().await.expect("a clean stop");
    }
}
