//! The history of stake through reorganizations, upgrades and rebuilds. The acceptance tests check it on real networks.

use serde_json::{Value, json};
use synod_explorer::ExplorerConfig;
use synod_fixtures::output;
use synod_primitives::{OutPoint, Script, Transaction, Witness};
use synod_seal::{
    Anchor, DelegateHash, Mode, OwnerHash, PoolRecord, SealKey, StakeKind, StakeProgram,
};

use crate::sealed::{seal, stake, validator};
use crate::statements::{cells, totals};
use crate::support::{Chain, FakeNode, Running, execute, p2wpkh, pay, start, start_in, start_with};

const SUBSIDY: i64 = 5_000_000_000;
const OPERATOR: u8 = 7;
const DELEGATOR: u8 = 0xd8;
/// The last block before the delegator is slashed.
const FORK: u32 = 5;

fn delegate() -> DelegateHash {
    SealKey([2; 32]).delegate_hash()
}

fn bonded(owner: u8) -> StakeProgram {
    StakeProgram {
        kind: StakeKind::Bonded,
        owner: OwnerHash([owner; 20]),
        delegate: delegate(),
    }
}

fn paths() -> [String; 2] {
    [
        format!("/v1/validators/{}", delegate()),
        format!("/v1/owners/{}", bonded(DELEGATOR).owner),
    ]
}

fn registration(percent: u8) -> [(Script, i64); 2] {
    let anchor = Anchor {
        delegate: delegate(),
        anchor: [1; 32],
    };
    [
        (anchor.registration_script("", percent), 0),
        (bonded(OPERATOR).script(), 9_000),
    ]
}

fn spend(coin: OutPoint, tag: u8, outputs: &[(Script, i64)]) -> Transaction {
    let plain = pay(&[coin], outputs);
    let mut inputs = plain.inputs().to_vec();
    inputs[0].witness = Witness::from_items(&[vec![1_u8], vec![2], vec![tag]]);
    Transaction::new(2, inputs, plain.outputs().to_vec(), 0)
}

/// Adds a block of the validator that pays the delegator, on top of the subsidy.
fn propose(chain: &mut Chain, slot: u64, share_sat: i64, transactions: Vec<Transaction>) {
    let share = output(
        share_sat,
        StakeProgram::reward(bonded(DELEGATOR).owner).script(),
    );
    chain.mine_sealed_with(&seal(Mode::Pos, slot, 2), vec![share], transactions);
}

/// Slots 2, 4, 6, 7, 9 and 10 are empty.
async fn node() -> FakeNode {
    let mut chain = Chain::genesis();
    chain.mine_many(2, &p2wpkh(1));
    let bond = pay(&[chain.coin(1)], &registration(5));
    let delegation = pay(&[chain.coin(2)], &[(bonded(DELEGATOR).script(), 4_000)]);
    let renewal = spend(bond.outpoint(1), 4, &registration(9));
    let slashing = spend(
        delegation.outpoint(0),
        2,
        &[(bonded(DELEGATOR).slashed().script(), 3_000)],
    );
    propose(&mut chain, 1, 1, vec![bond]);
    propose(&mut chain, 3, 20, vec![delegation]);
    propose(&mut chain, 5, 300, Vec::new());
    propose(&mut chain, 8, 4_000, vec![renewal, slashing]);
    chain.mine_sealed(&seal(Mode::Pos, 11, 1));
    let node = FakeNode::serve(chain.clone()).await;
    let mut listed = [2, 1].map(|key| {
        validator(
            &SealKey([key; 32]).delegate_hash().to_string(),
            None,
            "active",
        )
    });
    listed[0]["last_vote_epoch"] = 0.into();
    node.set_stake(stake("pos", &listed, 1).on_chain(&chain, &delegate().to_string()));
    node
}

/// Reads one field of a list, two items at a time.
async fn column(explorer: &Running, path: &str, field: &str) -> Value {
    let (mut values, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = explorer.json(&format!("{path}?limit=2{cursor}")).await;
        values.extend(
            page["items"]
                .as_array()
                .expect("items")
                .iter()
                .map(|item| item[field].clone()),
        );
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return values.into(),
        }
    }
}

async fn summary(explorer: &Running) -> Value {
    let [key, owner] = paths();
    let (report, owned) = (explorer.json(&key).await, explorer.json(&owner).await);
    let mut summary = json!({
        "paid": [report["history"]["rewards_sat"], report["history"]["shared_sat"], owned["totals"]["rewards_sat"]],
        "missed": [report["history"]["missed_slots"], report["history"]["missed_in_a_row"], report["unattributed_slots"]],
        "lost": [report["slashed_sat"], owned["totals"]["slashed_sat"]],
        "is_online": report["history"]["is_online"],
    });
    for (path, list, field) in [
        (&key, "blocks", "slot"),
        (&key, "missed-slots", "slot"),
        (&key, "commissions", "percent"),
        (&key, "delegators", "rewards_sat"),
        (&key, "slashings", "amount_sat"),
        (&key, "events", "kind"),
        (&owner, "outputs", "kind"),
        (&owner, "rewards", "amount_sat"),
        (&owner, "income", "total_sat"),
    ] {
        summary[list] = column(explorer, &format!("{path}/{list}"), field).await;
    }
    summary
}

fn after_the_slashing() -> Value {
    json!({
        "paid": [4 * SUBSIDY + 4_321, 4_321, 4_321], "missed": [5, 2, 1], "lost": [1_000, 1_000], "is_online": false,
        "blocks": [8, 5, 3, 1], "missed-slots": [10, 9, 7, 6, 4], "commissions": [9, 5], "delegators": [0],
        "slashings": [1_000], "events": ["slash", "renew", "delegate", "bond"], "outputs": ["remainder"],
        "rewards": [4_000, 300, 20, 1], "income": [1, 21, 321, 4_321, 4_321],
    })
}

#[tokio::test]
async fn a_reorganization_undoes_rewards_missed_slots_commissions_and_slashings() {
    let node = node().await;
    let explorer = start(&node).await;
    assert_eq!(summary(&explorer).await, after_the_slashing());
    let list = explorer.text("/validators").await;
    assert!(list.contains("whose validator is unknown: 1."));
    let mut other = node.chain().fork_at(FORK);
    for slot in [6, 8, 9] {
        propose(&mut other, slot, 10_000, Vec::new());
    }
    node.set_chain(other.clone());
    explorer.wait_tip(&other.tip().hash().to_string()).await;
    let expected = json!({
        "paid": [6 * SUBSIDY + 30_321, 30_321, 30_321], "missed": [2, 0, 1], "lost": [0, 0], "is_online": true,
        "blocks": [9, 8, 6, 5, 3, 1], "missed-slots": [7, 4], "commissions": [5], "delegators": [0, 30_321],
        "slashings": [], "events": ["delegate", "bond"], "outputs": ["delegation"],
        "rewards": [10_000, 10_000, 10_000, 300, 20, 1], "income": [1, 21, 321, 10_321, 20_321, 30_321],
    });
    assert_eq!(summary(&explorer).await, expected);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_history_is_the_same_after_an_upgrade_a_restart_and_a_rebuild() {
    let (node, data) = (node().await, tempfile::tempdir().expect("a folder"));
    start_in(&node, data.path())
        .await
        .stop()
        .await
        .expect("a clean stop");
    let tables = [
        "blocks", "rewards", "earnings", "outputs", "events", "gaps", "misses", "backlog",
    ];
    let dropped = tables
        .map(|table| format!("DROP TABLE stake_{table};"))
        .concat();
    let sqlite = format!("{dropped} DELETE FROM _sqlx_migrations WHERE version = 10");
    let postgres = format!("{dropped} DELETE FROM schema_steps WHERE step >= 6");
    execute(data.path(), [&sqlite, &postgres]).await;
    for reindex in [false, false, true] {
        node.set_pruned(!reindex);
        let mut config = ExplorerConfig::new(node.url(), data.path());
        config.reindex = reindex;
        let explorer = start_with(config).await;
        explorer.wait_ready().await;
        assert_eq!(summary(&explorer).await, after_the_slashing());
        explorer.stop().await.expect("a clean stop");
    }
}

#[tokio::test]
async fn a_validator_that_has_left_keeps_its_page_and_bad_requests_are_refused() {
    let node = node().await;
    node.set_stake(stake("pos", &[], 1));
    let explorer = start(&node).await;
    let [key, owner] = paths();
    for (hash, json, words) in [
        (delegate().to_string(), &key, "Not registered"),
        (
            bonded(DELEGATOR).owner.to_string(),
            &owner,
            "Left after slashing",
        ),
    ] {
        let path = json.replace("/v1", "").replace("s/", "/");
        let found = explorer.text(&format!("/v1/search?q={hash}")).await;
        assert!(found.contains(json.as_str()), "{found}");
        let html = explorer.text(&path).await;
        assert!(
            html.contains(words) && html.contains(&format!("{json}\"")),
            "{path}"
        );
    }
    for (path, status) in [
        (format!("/v1/validators/{}", "cd".repeat(20)), 404),
        (format!("{key}/blocks?cursor=x"), 400),
        (format!("{key}/delegators?cursor=1"), 410),
        (format!("{owner}/rewards?limit=0"), 400),
        ("/v1/owners/x".to_owned(), 400),
        ("/owner/x".to_owned(), 404),
    ] {
        assert_eq!(
            explorer.get(&path).await.status().as_u16(),
            status,
            "{path}"
        );
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn statements_and_lists_of_stake_cover_a_period() {
    let node = node().await;
    let explorer = start(&node).await;
    let [key, owner] = paths();
    assert_eq!(
        column(&explorer, &format!("{owner}/statement"), "kind").await,
        json!(["reward", "reward", "delegate", "reward", "reward", "slash"])
    );
    assert_eq!(
        column(&explorer, &format!("{key}/statement"), "balance_sat").await,
        json!([0, 9_000, 9_000, 13_000, 13_000, 13_000, 13_000, 9_000])
    );
    // Block 5 is the first of that day.
    let (earlier, later) = ("to=2011-02-02", "from=2011-02-03");
    for (path, period, expected) in [
        (&owner, earlier, [0, 21, 4_000, 0, 4_021]),
        (&owner, later, [4_021, 4_300, 0, 1_000, 7_321]),
        (
            &key,
            later,
            [13_000, 2 * SUBSIDY + 4_300, -3_000, 1_000, 9_000],
        ),
    ] {
        assert_eq!(
            totals(&explorer, &format!("{path}/statement?{period}")).await,
            json!(expected)
        );
    }
    let report = explorer.json(&format!("{owner}?{earlier}")).await;
    assert_eq!(report["period"]["rewards_sat"], 21);
    for (path, list, field, period, expected) in [
        (&owner, "rewards", "amount_sat", earlier, &["20", "1"][..]),
        (&owner, "rewards", "amount_sat", "from=2020-01-01", &[]),
        (&owner, "events", "amount_sat", later, &["1000"]),
        (&owner, "outputs", "amount_sat", "", &["3000"]),
        (&key, "blocks", "slot", later, &["8", "5"]),
        (&key, "missed-slots", "slot", earlier, &[]),
        (&key, "slashings", "amount_sat", earlier, &[]),
        (&key, "commissions", "percent", "", &["9", "5"]),
        (&key, "commissions", "percent", earlier, &["5"]),
        (&key, "commissions", "percent", later, &["9"]),
        (&key, "delegators", "bond_sat", "", &["9000"]),
    ] {
        let file = format!(
            "{}/{list}.csv?{period}",
            path.replace("/v1", "").replace("s/", "/")
        );
        assert_eq!(cells(&explorer, &file, field).await, expected, "{file}");
        let page = explorer.json(&format!("{path}/{list}?{period}")).await;
        assert_eq!(
            page["items"].as_array().map(Vec::len),
            Some(expected.len()),
            "{file}"
        );
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn validators_are_sorted_by_their_income_of_1_7_and_31_days() {
    let mut chain = Chain::genesis();
    chain.spacing_s = 86_400;
    for slot in 1..=40 {
        chain.mine_sealed(&seal(Mode::Pos, slot, if slot > 37 { 2 } else { 1 }));
    }
    let node = FakeNode::serve(chain).await;
    let listed = [(1, "old"), (2, "new")].map(|(key, name)| {
        validator(
            &SealKey([key; 32]).delegate_hash().to_string(),
            Some(name),
            "active",
        )
    });
    node.set_stake(stake("pos", &listed, 1));
    let explorer = start(&node).await;
    for (order, blocks) in [
        ("income_1d", [1, 0]),
        ("income_7d", [4, 3]),
        ("income_31d", [28, 3]),
    ] {
        let incomes = cells(
            &explorer,
            &format!("/validators.csv?sort={order}"),
            &format!("{order}_sat"),
        )
        .await;
        assert_eq!(incomes, blocks.map(|count| (count * SUBSIDY).to_string()));
    }
    let path = "/v1/validators?sort=income_1d&limit=1";
    assert_eq!(
        explorer.json(path).await["next_cursor"],
        delegate().to_string()
    );
    let last = explorer
        .json(&format!("{path}&cursor={}", delegate()))
        .await;
    assert_eq!(
        json!([last["validators"][0]["name"], last["next_cursor"]]),
        json!(["old", null])
    );
    let html = explorer.text("/validators?sort=income_1d").await;
    let (_, list) = html.split_once("id=\"list\"").expect("the list");
    assert!(list.find(">new<").expect("new") < list.find(">old<").expect("old"));
    assert_eq!(explorer.get("/v1/validators?sort=luck").await.status(), 400);
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_pool_record_is_ignored_where_rewards_do_not_accrue() {
    let node = node().await;
    let record = PoolRecord {
        before_sat: 1 << 50,
        paid_sat: 0,
        paid_for: delegate(),
        shared_sat: 1 << 50,
        own_sat: 1 << 50,
        payout: p2wpkh(9),
        direct_sat: 0,
    };
    let mut chain = node.chain().fork_at(FORK);
    let hash = chain.mine_sealed_with(&seal(Mode::Pos, 6, 2), vec![record.output()], Vec::new());
    node.set_chain(chain);
    let explorer = start(&node).await;
    let block = explorer.json(&format!("/v1/blocks/{hash}")).await;
    assert_eq!(block["reward_sat"], SUBSIDY);
    let report = explorer.json(&paths()[0]).await;
    assert_eq!(report["history"]["rewards_sat"], 4 * SUBSIDY + 321);
    explorer.stop().await.expect("a clean stop");
}
