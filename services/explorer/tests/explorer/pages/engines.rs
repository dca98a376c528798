//! What pages show and omit under each engine.

use synod_explorer::{ExplorerConfig, Names};
use synod_primitives::{Transaction, Witness};
use synod_seal::{Mode, OwnerHash, StakeKind, StakeProgram};
use tempfile::TempDir;

use super::words;
use crate::sealed::{members, seal, stake};
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start_with};

const COIN: i64 = 100_000_000;

/// Serves a chain that is final up to block 8 under stake. The keys 1 and 2 are named `key-1` and `key-2`.
pub(super) async fn serve(engine: &'static str, chain: Chain) -> (Running, FakeNode, TempDir) {
    let final_height = chain.height().min(8);
    let node = FakeNode::serve(chain).await;
    match engine {
        "pow" => {}
        "pos" | "dpos" => node.set_stake(stake(engine, &[], final_height)),
        _ => node.set_members(members(engine, &["leader", "follower"])),
    }
    let mut names = Names::default();
    for byte in [1, 2] {
        let key = seal(Mode::Pos, 0, byte).key;
        for id in [key.to_string(), key.delegate_hash().to_string()] {
            names.add_default(&id, &format!("key-{byte}"));
        }
    }
    let data = tempfile::tempdir().expect("a folder");
    let mut config = ExplorerConfig::new(node.url(), data.path());
    config.names = names.into();
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    (explorer, node, data)
}

async fn assert_shows(explorer: &Running, path: &str, phrase: &str) {
    let text = words(&explorer.text(path).await);
    assert!(text.contains(phrase), "{path} lacks {phrase:?}: {text}");
}

#[tokio::test]
async fn sealed_blocks_name_their_proposer_and_omit_the_fields_of_mining() {
    for (engine, mode) in [
        ("pos", Mode::Pos),
        ("dpos", Mode::Dpos),
        ("bft", Mode::Bft),
        ("raft", Mode::Raft),
        ("paxos", Mode::Paxos),
    ] {
        let mut chain = Chain::genesis();
        chain.mine_sealed(&seal(mode, 1, 2));
        let (explorer, _node, _data) = serve(engine, chain).await;
        assert_shows(&explorer, "/block/1", "Proposer key-2").await;
        assert_shows(&explorer, "/blocks", "key-2").await;
        let block = words(&explorer.text("/block/1").await);
        assert!(!block.contains("Nonce") && !block.contains("Difficulty"));
        let home = words(&explorer.text("/").await);
        assert_eq!(home.contains("Recent reorganizations"), !mode.has_members());
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn mined_blocks_show_their_target_and_the_legend_has_only_their_colors() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    // 110 vB, so 20 sat/vB.
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 50 * COIN - 2_200)]);
    chain.mine(p2wpkh(1), vec![payment]);
    let (explorer, _node, _data) = serve("pow", chain).await;
    assert_shows(&explorer, "/block/1", "Nonce").await;
    assert_shows(&explorer, "/", &format!("Target {:0<64}", "7fffff")).await;
    assert_shows(&explorer, "/", "Target 1.0 bit").await;
    for path in ["/", "/blocks"] {
        assert_shows(&explorer, path, "No payments 12–30 sat/vB Color").await;
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn each_epoch_has_a_row_with_its_finality() {
    let mut chain = Chain::genesis();
    // Epochs have 8 slots, so the ninth block is the only one of epoch 1.
    for slot in 1..=9 {
        chain.mine_sealed(&seal(Mode::Pos, slot, 1));
    }
    let (explorer, _node, _data) = serve("pos", chain).await;
    assert_shows(
        &explorer,
        "/",
        "Epoch 0 ✓ Final Epoch 1 Not final yet Epoch 2 Epoch 3",
    )
    .await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn each_term_has_a_row_with_its_leader_and_blocks() {
    let mut chain = Chain::genesis();
    for (term, key) in [(1, 1), (1, 1), (1, 1), (4, 2)] {
        chain.mine_sealed(&seal(Mode::Raft, term, key));
    }
    let (explorer, _node, _data) = serve("raft", chain).await;
    assert_shows(
        &explorer,
        "/",
        "Term 1: key-1 Term 4: key-2 Term 1 1–3 Term 4 4",
    )
    .await;
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn stake_operations_are_summarized_only_on_a_network_with_stake() {
    let bond = |key| StakeProgram {
        kind: StakeKind::Bonded,
        owner: OwnerHash([7; 20]),
        delegate: seal(Mode::Pos, 0, key).key.delegate_hash(),
    };
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let staking = pay(&[chain.coin(1)], &vec![(bond(1).script(), 10 * COIN); 5]);
    let mut cases = vec![(staking.clone(), "50.00000000 BTC staked with key-1, fee")];
    for (tag, script, phrase) in [
        (
            0_u8,
            bond(1).unbonding().script(),
            "9.00000000 BTC unbonded from key-1, fee",
        ),
        (
            1,
            bond(2).script(),
            "9.00000000 BTC redelegated to key-2, fee",
        ),
        (
            2,
            p2wpkh(3),
            "Slashing of key-1, with 10.00000000 BTC at stake;",
        ),
        (
            3,
            p2wpkh(3),
            "10.00000000 BTC unbonded from key-1; 9.00000000 BTC to bcrt1",
        ),
        (4, bond(1).script(), "Registration of key-1 renewed"),
    ] {
        let spend = pay(&[staking.outpoint(tag.into())], &[(script, 9 * COIN)]);
        let mut inputs = spend.inputs().to_vec();
        inputs[0].witness = Witness::from_items(&[&[1_u8; 64][..], &[2; 33][..], &[tag][..]]);
        cases.push((
            Transaction::new(2, inputs, spend.outputs().to_vec(), 0),
            phrase,
        ));
    }
    chain.mine(p2wpkh(1), cases.iter().map(|(tx, _)| tx.clone()).collect());
    for engine in ["dpos", "pow"] {
        let (explorer, _node, _data) = serve(engine, chain.clone()).await;
        for (tx, phrase) in &cases {
            let text = words(&explorer.text(&format!("/tx/{}", tx.txid())).await);
            assert_eq!(text.contains(phrase), engine == "dpos", "{phrase}: {text}");
        }
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn a_search_for_a_members_name_leads_to_a_page_and_a_route_that_exist() {
    let (explorer, _node, _data) = serve("raft", Chain::genesis()).await;
    let found = explorer.json("/v1/search?q=key-1").await;
    assert_eq!(found["items"][0]["kind"], "member");
    for field in ["page", "api"] {
        let path = found["items"][0][field].as_str().expect(field);
        assert_eq!(explorer.get(path).await.status(), 200, "{path}");
    }
    explorer.stop().await.expect("a clean stop");
}
