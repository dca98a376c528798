//! The engine, its health, finality and the pace of blocks.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use reqwest::Response;
use serde_json::json;
use synod_explorer::{ExplorerConfig, Names, Retarget};
use synod_seal::Mode;

use super::{chain_address, page, words};
use crate::fresh::RealNode;
use crate::sealed::{members, seal, stake};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start, start_with};

/// A real node takes up to 13 seconds to count as halted.
const HALT_TIMEOUT: Duration = Duration::from_secs(120);

/// Reloads a page after each `health` event, as a browser does, until it has a text.
async fn await_text(explorer: &Running, events: &mut Response, text: &str) {
    let reloading = async {
        while !explorer.text("/block/0").await.contains(text) {
            let mut received = String::new();
            while !received.contains("event: health") {
                let chunk = events.chunk().await.expect("a chunk").expect("more");
                received.push_str(&String::from_utf8_lossy(&chunk));
            }
        }
    };
    let shown = tokio::time::timeout(HALT_TIMEOUT, reloading).await;
    shown.unwrap_or_else(|_| panic!("no event led to {text:?}"));
}

#[tokio::test]
async fn a_halt_is_announced_without_a_block_and_no_page_promises_one() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1)]);
    let node = FakeNode::serve(chain).await;
    node.set_members(members("bft", &["leader", "follower", "silent", "silent"]));
    let explorer = start(&node).await;
    let events = &mut explorer.get("/v1/events").await;
    await_text(&explorer, events, "BFT, running").await;
    assert!(explorer.text("/").await.contains("Next block"));

    node.set_warning(
        "halted",
        "Block 3 is overdue by 12 s: 2 of 4 members are reachable",
    );
    let notice = "BFT, halted: 2 of 4 members reachable, 3 needed";
    await_text(&explorer, events, notice).await;
    assert_eq!(
        explorer.json("/v1/network/condition").await,
        json!({"state": "halted", "cause": "no_quorum", "detail": notice, "is_halted": true, "is_partitioned": false})
    );
    let assert_halted = async |paths: &[&str]| {
        for path in paths {
            let (_, html) = page(&explorer, path).await;
            assert!(html.contains(notice), "{path}");
            assert!(!html.to_lowercase().contains("next block"), "{path}");
        }
    };
    assert_halted(&["/", "/mempool", "/members", "/nowhere"]).await;
    let (status, txid) = explorer
        .post("/api/tx", synod_primitives::hex::encode(payment.raw()))
        .await;
    assert_eq!(status, 200);
    assert_halted(&["/", "/mempool", "/mempool/block/0", &format!("/tx/{txid}")]).await;
    let chinese = explorer.text("/?lang=zh").await;
    assert!(chinese.contains("BFT，已停止出块：4 名成员中 2 名在线，需要 3 名"));
    assert!(!chinese.contains("下一区块") && !chinese.contains("即将出块"));

    node.clear_warnings();
    await_text(&explorer, events, "BFT, running").await;
    let (_, html) = page(&explorer, &format!("/tx/{txid}")).await;
    assert!(html.contains("expected in the next block") && !html.contains("halted"));
    node.set_away(true);
    await_text(&explorer, events, "The node is unreachable").await;
    assert!(explorer.text("/").await.contains("BFT, status unknown"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn warnings_are_classified_and_never_shown_verbatim() {
    let node = FakeNode::serve(Chain::genesis()).await;
    node.set_stake(stake("dpos", &[], 0));
    let explorer = start(&node).await;
    let events = &mut explorer.get("/v1/events").await;
    for (code, warning, state) in [
        (
            "finality_lag",
            "The last 200 blocks are not final: 192.0.2.7",
            "finality delayed",
        ),
        (
            "isolated",
            "This node has been cut off from its peers for 31 s; http://192.0.2.7",
            "isolated",
        ),
        (
            "missing_recovery",
            "This node's chain is abandoned, according to the peer http://192.0.2.7",
            "abandoned chain",
        ),
        (
            "conflict",
            "Conflicting finality at height 7: 192.0.2.7",
            "conflicting finality",
        ),
        (
            "outdated_peer",
            "A node at 192.0.2.7 is at height 9 without the recovery",
            "node has warnings",
        ),
    ] {
        node.set_warning(code, warning);
        await_text(&explorer, events, &format!("DPoS, {state}")).await;
        assert!(!explorer.text("/").await.contains("192.0.2.7"), "{state}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_code_of_a_warning_decides_whatever_its_words() {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1)]);
    let node = FakeNode::serve(chain).await;
    node.set_stake(stake("dpos", &[], 0));
    let explorer = start(&node).await;
    let events = &mut explorer.get("/v1/events").await;
    for (code, state) in [
        ("finality_lag", "finality delayed"),
        ("of_a_later_release", "node has warnings"),
        ("halted", "halted: the validators are down"),
        ("setting_mismatch", "node has warnings: nodes relay or seal"),
    ] {
        node.set_warning(code, "Conflicting finality");
        await_text(&explorer, events, &format!("DPoS, {state}")).await;
    }
    let raw = synod_primitives::hex::encode(payment.raw());
    let (_, txid) = explorer.post("/api/tx", raw).await;
    let (_, html) = page(&explorer, &format!("/tx/{txid}")).await;
    assert!(html.contains("in the mempool") && !html.contains("expected in the next block"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_real_node_without_miners_validators_or_members_is_not_shown_as_running() {
    let check = async |spec: &str, notice: &str| {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("spec.toml");
        std::fs::write(&file, spec).expect("written");
        let file = file.to_str().expect("UTF-8");
        // No block is due from the members before the bootstrap's end.
        let node = if notice.starts_with("BFT") {
            RealNode::bootstrapped(file).await
        } else {
            RealNode::on(file).await
        };
        let explorer =
            start_with(ExplorerConfig::new(&node.url, folder.path().join("index"))).await;
        let events = &mut explorer.get("/v1/events").await;
        await_text(&explorer, events, notice).await;
        // Members make a block on request; validators with stake wait for their slots.
        let offers_mining = explorer
            .text("/developer")
            .await
            .contains("/developer/mine");
        assert_eq!(offers_mining, !notice.starts_with("PoS"), "{notice}");
        explorer.stop().await.expect("a clean stop");
        node.stop().await;
    };
    let stake = "base = \"sealed\"\n[pos]\nslot_s = 1\nepoch_slots = 2\n";
    let now = SystemTime::UNIX_EPOCH
        .elapsed()
        .expect("after 1970")
        .as_secs();
    let new_stake = format!("{stake}[bootstrap]\ntime = {now}\n");
    let key = synod_testkit::bootstrap_signer().public();
    let members = format!(
        "base = \"sealed\"\nengine = \"bft\"\n[bft]\nblock_time_s = 1\n[bootstrap]\nkey = \"{key}\"\n"
    );
    tokio::join!(
        check(
            "base = \"regtest\"\n[pow]\nretarget = true\nspacing_s = 1\n",
            "PoW, idle",
        ),
        check(&new_stake, "PoS, halted: the validators are down"),
        // The preset's chain began long before its unbonding period.
        check(stake, "PoS, sync stopped: the last final block"),
        check(&members, "BFT, halted: the members decide on no blocks",),
    );
}

#[tokio::test]
async fn mining_is_halted_once_a_transaction_has_waited_for_twelve_intervals() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let node = FakeNode::serve(chain.clone()).await;
    node.insert(&pay(&[chain.coin(1)], &[(p2wpkh(2), 1)]));
    let data = tempfile::tempdir().expect("a folder");
    let mut config = ExplorerConfig::new(node.url(), data.path());
    config.retarget = Some(Retarget {
        interval: 36,
        spacing_s: 1,
    });
    let explorer = start_with(config).await;
    let events = &mut explorer.get("/v1/events").await;
    await_text(&explorer, events, "PoW, halted: transactions have waited").await;
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    await_text(&explorer, events, "PoW, running").await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_block_interval_leaves_out_premined_blocks() {
    let mut chain = Chain::genesis();
    chain.spacing_s = 1;
    chain.mine_many(101, &p2wpkh(1));
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    let home = async || words(&explorer.text("/").await);
    assert!(home().await.contains("Block interval –"));
    node.extend(|chain| {
        chain.spacing_s = 10;
        chain.mine_many(3, &p2wpkh(1));
    });
    explorer
        .wait_tip(&node.chain().tip().hash().to_string())
        .await;
    assert!(home().await.contains("Block interval 10 s"));
    explorer.stop().await.expect("a clean stop");
}

/// The classes of the squares in a part of a page.
fn square_classes<'h>(html: &'h str, begin: &str, end: &str) -> Vec<&'h str> {
    let (_, rest) = html.split_once(begin).expect("the part");
    let (part, _) = rest.split_once(end).expect("its end");
    let classes = part.split("<rect class=\"").skip(1);
    classes.filter_map(|it| it.split('"').next()).collect()
}

#[tokio::test]
async fn each_validator_has_a_color_of_its_own_and_every_missed_slot_is_counted() {
    // The first bytes of the keys are equal modulo 6 and modulo 10.
    let keys = [0, 30, 60, 90];
    let mut chain = Chain::genesis();
    // Slot 42 is open. The first two are missed, as when validators start late.
    for slot in 3..42 {
        chain.mine_sealed(&seal(
            Mode::Pos,
            slot,
            keys[usize::try_from(slot % 4).expect("small")],
        ));
    }
    let node = FakeNode::serve(chain).await;
    let alice = seal(Mode::Pos, 0, 30).key.delegate_hash().to_string();
    node.set_stake(stake(
        "pos",
        &[crate::sealed::validator(&alice, Some("alice"), "active")],
        0,
    ));
    let explorer = start(&node).await;
    let (_, html) = page(&explorer, "/validators").await;
    assert!(words(&html).contains("Slots 1–41: 2 missed"));
    let squares = square_classes(&html, "class=\"slots\"", "</svg>");
    assert_eq!(squares[..2], ["missed"; 2]);
    assert_eq!(
        squares[2..37],
        squares[6..],
        "the same validator, the same color"
    );
    let classes: BTreeSet<&str> = squares.into_iter().collect();
    assert_eq!(classes.len(), 5, "{classes:?}");
    let legend = square_classes(&html, "legend proposers", "</ul>");
    assert_eq!(BTreeSet::from_iter(legend), classes);
    assert!(html.contains("</svg> alice</li>") && html.contains("<title>Slot 5: alice</title>"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn proposers_beyond_the_tenth_share_one_color() {
    let mut chain = Chain::genesis();
    for key in 1..=12 {
        chain.mine_sealed(&seal(Mode::Bft, key.into(), key));
    }
    let node = FakeNode::serve(chain).await;
    node.set_members(members("bft", &["leader"]));
    let explorer = start(&node).await;
    let name = json!([{ "type": "pubkey", "ref": "01".repeat(32), "label": "<b>Bank</b>" }]);
    let naming = explorer.client.post(format!("{}/v1/names", explorer.url));
    assert!(
        naming
            .json(&name)
            .send()
            .await
            .expect("a response")
            .status()
            .is_success()
    );
    let (_, html) = page(&explorer, "/members").await;
    let squares = square_classes(&html, "class=\"slots\"", "</svg>");
    assert_eq!(squares.iter().filter(|it| **it == "others").count(), 2);
    assert_eq!(square_classes(&html, "legend proposers", "</ul>").len(), 11);
    assert!(html.contains("Block 1: &#60;b&#62;Bank") && !html.contains("<b>"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn tiles_and_address_pages_show_finality_where_the_engine_has_it() {
    let mut chain = Chain::genesis();
    chain.mine_many(3, &p2wpkh(1));
    for has_finality in [false, true] {
        let node = FakeNode::serve(chain.clone()).await;
        if has_finality {
            node.set_stake(stake("pos", &[], 2));
        }
        let explorer = start(&node).await;
        let address = format!("/address/{}", chain_address(&explorer).await);
        // An address page lists each block twice: in the history, and for its unspent output.
        for (path, times) in [("/", 1), ("/blocks", 1), (address.as_str(), 2)] {
            let text = words(&page(&explorer, path).await.1);
            let expected = if has_finality { times } else { 0 };
            for state in ["2 ✓ Final", "3 ◔ Not final yet"] {
                assert_eq!(text.matches(state).count(), expected, "{path}: {text}");
            }
        }
        explorer.stop().await.expect("a clean stop");
    }
}

/// The text of the home page's card about consensus, and the page.
async fn step(explorer: &Running) -> (String, String) {
    let (_, html) = page(explorer, "/").await;
    let (_, card) = html.split_once("id=\"step-title\">").expect("the card");
    let (card, _) = card.split_once("</section>").expect("its end");
    (words(card), html)
}

#[tokio::test]
async fn the_home_page_shows_the_step_of_stake_and_colors_tiles_as_their_slots() {
    let mut chain = Chain::genesis();
    // Slot 42 is open, so its block has a tile but no square yet.
    for (slot, key) in [(40, 1), (41, 0x79), (42, 0x79)] {
        chain.mine_sealed(&seal(Mode::Pos, slot, key));
    }
    let alice = seal(Mode::Pos, 0, 0x79).key.delegate_hash().to_string();
    let validators = [crate::sealed::validator(&alice, Some("<alice>"), "active")];
    for (engine, period) in [("pos", "Epoch"), ("dpos", "Round")] {
        let node = FakeNode::serve(chain.clone()).await;
        node.set_stake(stake(engine, &validators, 1));
        let explorer = start(&node).await;
        let (card, html) = step(&explorer).await;
        assert!(
            card.contains(&format!("Slot 42 {period} 3 Next proposer")),
            "{card}"
        );
        assert!(card.contains("Checkpoint votes 3 / 4"), "{card}");
        assert!(!html.contains("<alice>"));
        let squares = square_classes(&html, "class=\"slots\"", "</svg>");
        let tiles = html.split("class=\"proposer\"").skip(1);
        let tiles: Vec<_> = tiles
            .map(|it| square_classes(it, "<svg", "</svg>")[0])
            .collect();
        assert_eq!(tiles, [squares[40], squares[40], squares[39]]);
        assert_ne!(squares[39], squares[40]);
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn the_home_page_shows_term_and_leader_and_loads_without_the_node() {
    let mut chain = Chain::genesis();
    chain.mine_sealed(&seal(Mode::Raft, 7, 1));
    let node = FakeNode::serve(chain).await;
    let mut status = members("raft", &["leader", "follower", "silent"]);
    (status["term"], status["leader"]) = (7.into(), "01".repeat(32).into());
    node.set_members(status);
    let data = tempfile::tempdir().expect("a folder");
    let mut config = ExplorerConfig::new(node.url(), data.path());
    let mut names = Names::default();
    names.add_default(&"01".repeat(32), "node-1");
    config.names = names.into();
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    let (card, html) = step(&explorer).await;
    assert!(card.contains("Term 7 Leader node-1"), "{card}");
    assert!(card.contains("Reachable 2 / 3"), "{card}");
    assert!(html.contains("class=\"proposer\" title=\"node-1\""));
    node.set_away(true);
    assert!(!step(&explorer).await.0.contains("Term"));
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_hash_rate_leaves_out_premined_blocks() {
    let mut chain = Chain::genesis();
    chain.spacing_s = 1;
    chain.mine_many(20, &p2wpkh(1));
    chain.spacing_s = 10;
    chain.mine_many(3, &p2wpkh(2));
    let node = FakeNode::serve(chain).await;
    let data = tempfile::tempdir().expect("a folder");
    let mut config = ExplorerConfig::new(node.url(), data.path());
    config.retarget = Some(Retarget {
        interval: 36,
        spacing_s: 600,
    });
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    let (card, html) = step(&explorer).await;
    // A block of regtest takes two hashes on average.
    assert!(card.contains("Hash rate 0.2 H/s"), "{card}");
    assert!(card.contains("Next adjustment Block 36"), "{card}");
    assert_eq!(square_classes(&html, "legend proposers", "</ul>").len(), 2);
    explorer.stop().await.expect("a clean stop");
}
