//! Several explorers on one database of PostgreSQL. They run where `SYNOD_POSTGRES` names a server, as
//! `testing/acceptance/postgres.sh` does.

use synod_explorer::ExplorerConfig;

use crate::support::{Chain, FakeNode, Running, TIMEOUT, database_for, p2wpkh, pay, start_with};

/// Two explorers on one database, each with a node of its own; none where there is no server.
pub(crate) async fn two(chain: &Chain) -> Option<[(FakeNode, Running); 2]> {
    let database = new_database().await?;
    Some([
        join(&database, chain, false).await,
        join(&database, chain, false).await,
    ])
}

async fn new_database() -> Option<String> {
    let data = tempfile::tempdir().expect("a folder");
    let database = database_for(data.path()).await;
    if database.is_none() {
        synod_prerequisites::skip("runs with the tests on PostgreSQL (SYNOD_POSTGRES)");
    }
    database
}

async fn join(database: &str, chain: &Chain, reindex: bool) -> (FakeNode, Running) {
    let node = FakeNode::serve(chain.clone()).await;
    let own = tempfile::tempdir().expect("a folder");
    let mut config = ExplorerConfig::new(node.url(), own.path());
    config.database = Some(database.to_owned());
    config.reindex = reindex;
    let mut explorer = start_with(config).await;
    explorer.wait_ready().await;
    explorer.keep(own);
    (node, explorer)
}

#[tokio::test]
async fn what_one_explorer_writes_the_other_shows() {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let Some([(first_node, first), (second_node, second)]) = two(&chain).await else {
        return;
    };
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
    for node in [&first_node, &second_node] {
        node.add_to_mempool(&payment);
    }
    let path = format!("/api/tx/{}/status", payment.txid());
    for explorer in [&first, &second] {
        explorer
            .wait_until("the payment", |it| async {
                it.json("/api/mempool").await["count"] == 1
            })
            .await;
    }
    // Only the first one's node has the block at first; the second one reads it from the database all the same.
    chain.mine(p2wpkh(3), vec![payment.clone()]);
    first_node.set_chain(chain.clone());
    for explorer in [&first, &second] {
        explorer.wait_tip(&chain.tip().hash().to_string()).await;
        assert_eq!(explorer.json(&path).await["confirmed"], true);
        assert_eq!(explorer.json("/api/mempool").await["count"], 0);
    }
    second_node.set_chain(chain.clone());
    // Another branch wins: both follow, and the log has it once.
    let mut other = chain.fork_at(5);
    other.mine_many(3, &p2wpkh(4));
    for node in [&second_node, &first_node] {
        node.set_chain(other.clone());
    }
    for explorer in [&first, &second] {
        explorer.wait_tip(&other.tip().hash().to_string()).await;
        let log = explorer.json("/v1/reorgs").await;
        assert_eq!(log["items"].as_array().map(Vec::len), Some(1));
    }
    first.stop().await.expect("a clean stop");
    // The other goes on alone.
    other.mine_many(2, &p2wpkh(4));
    second_node.set_chain(other.clone());
    second.wait_tip(&other.tip().hash().to_string()).await;
    second.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn an_output_that_the_other_explorer_has_moved_can_be_spent() {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let Some([(first_node, first), (second_node, second)]) = two(&chain).await else {
        return;
    };
    let payment = pay(&[chain.coin(1)], &[(p2wpkh(2), 1_000)]);
    chain.mine(p2wpkh(3), vec![payment.clone()]);
    first_node.set_chain(chain.clone());
    first.wait_tip(&chain.tip().hash().to_string()).await;

    // Only the second one writes the reorganization, which confirms the payment a block later.
    let mut other = chain.fork_at(5);
    other.mine_many(1, &p2wpkh(4));
    other.mine(p2wpkh(4), vec![payment.clone()]);
    second_node.set_chain(other.clone());
    second.wait_tip(&other.tip().hash().to_string()).await;
    second.stop().await.expect("a clean stop");

    let spend = pay(&[payment.outpoint(0)], &[(p2wpkh(5), 900)]);
    other.mine(p2wpkh(4), vec![spend.clone()]);
    first_node.set_chain(other.clone());
    first.wait_tip(&other.tip().hash().to_string()).await;
    let path = format!("/api/tx/{}/outspend/0", payment.txid());
    assert_eq!(first.json(&path).await["txid"], spend.txid().to_string());
    first.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn the_right_output_is_spent_after_the_other_explorers_reorganization() {
    spend_after_two_payments_changed_places(false).await;
}

#[tokio::test]
async fn the_right_output_is_spent_after_the_other_explorer_has_reindexed() {
    spend_after_two_payments_changed_places(true).await;
}

async fn spend_after_two_payments_changed_places(reindex: bool) {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let Some(database) = new_database().await else {
        return;
    };
    let (first_node, first) = join(&database, &chain, false).await;
    let [spent, kept] = [1, 2].map(|height| pay(&[chain.coin(height)], &[(p2wpkh(2), 1_000)]));
    chain.mine(p2wpkh(3), vec![spent.clone(), kept.clone()]);
    first_node.set_chain(chain.clone());
    first.wait_tip(&chain.tip().hash().to_string()).await;

    let mut other = chain.fork_at(5);
    other.mine(p2wpkh(4), vec![kept.clone(), spent.clone()]);
    // A reorganization needs more work. A rebuilt index has as many blocks and transactions as before.
    other.mine_many((!reindex).into(), &p2wpkh(4));
    first_node.set_away(true);
    let (_second_node, second) = join(&database, &other, reindex).await;
    second.wait_tip(&other.tip().hash().to_string()).await;
    second.stop().await.expect("a clean stop");

    let spend = pay(&[spent.outpoint(0)], &[(p2wpkh(5), 900)]);
    other.mine(p2wpkh(4), vec![spend]);
    first_node.set_chain(other.clone());
    first_node.set_away(false);
    first.wait_tip(&other.tip().hash().to_string()).await;
    for (payment, is_spent) in [(spent, true), (kept, false)] {
        let path = format!("/api/tx/{}/outspend/0", payment.txid());
        assert_eq!(first.json(&path).await["spent"], is_spent);
    }
    first.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_reorganization_that_the_other_explorer_wrote_is_an_event() {
    let mut chain = Chain::genesis();
    chain.mine_many(5, &p2wpkh(1));
    let Some([(first_node, first), (second_node, second)]) = two(&chain).await else {
        return;
    };
    let mut events = first.get("/v1/events").await;
    let mut other = chain.fork_at(3);
    other.mine_many(3, &p2wpkh(4));
    let tip = other.tip().hash().to_string();
    second_node.set_chain(other.clone());
    second.wait_tip(&tip).await;
    first_node.set_chain(other);

    let mut received = String::new();
    let read = async {
        while !received.contains(&tip) {
            let chunk = events.chunk().await.expect("a stream").expect("more");
            received.push_str(&String::from_utf8_lossy(&chunk));
        }
    };
    let read = tokio::time::timeout(TIMEOUT, read).await;
    read.expect("an event with the new tip");
    let (before_tip, _) = received.split_once(&tip).expect("the new tip");
    let reorgs = before_tip.matches(r#""fork_height":3,"depth":2"#);
    assert_eq!(reorgs.count(), 1, "{received}");
    for explorer in [first, second] {
        explorer.stop().await.expect("a clean stop");
    }
}
