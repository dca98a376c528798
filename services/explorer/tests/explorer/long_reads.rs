//! Reads whose work must not grow with the index, and long reads beside others. Work is counted in rows.

use bitcoin::hashes::Hash as _;
use bitcoin::hashes::sha256::Hash as Sha256;
use futures_util::future::try_join_all;
use synod_explorer_index::explore::{ExploreError, hash_history};
use synod_explorer_index::index::BranchSwitch;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{Tip, TxNumber};
use synod_primitives::{Work, merkle, sha256};

use crate::reorganizations::{Opened, open};
use crate::support::{self, Chain, FakeNode, p2wpkh, pay, start_in};

const SUBSIDY: i64 = 50 * 100_000_000;

fn key(tag: u8) -> [u8; 32] {
    sha256(p2wpkh(tag).as_bytes())
}

/// Adds blocks that reward script 1. In each, it pays 100 sat to script 2 and a fee of 7 sat, and takes the change.
fn grow(chain: &mut Chain, blocks: u32) {
    for _ in 0..blocks {
        let outputs = [(p2wpkh(2), 100), (p2wpkh(1), SUBSIDY - 107)];
        let payment = pay(&[chain.coin(chain.height())], &outputs);
        chain.mine(p2wpkh(1), vec![payment]);
    }
}

/// Makes a chain whose blocks from height 2 on have that payment.
fn chain_to(height: u32) -> Chain {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    grow(&mut chain, height - 1);
    chain
}

/// Indexes a chain in several parts.
async fn indexed(chain: &Chain) -> Opened {
    let mut index = open(1000).await;
    for blocks in chain.blocks.chunks(250) {
        let added = index.indexer.advance(None, blocks.to_vec(), 0, false);
        added.await.expect("indexed");
    }
    index
}

async fn snapshot_of(index: &Opened) -> Snapshot {
    index.snapshots.take().await.expect("a snapshot")
}

#[tokio::test]
async fn sums_are_right_and_read_few_rows_on_a_long_chain() {
    let chain = chain_to(1300);
    let index = indexed(&chain).await;

    let mut snapshot = snapshot_of(&index).await;
    for count in [1, 7, 8, 9, 1000] {
        let (_, sums) = snapshot.rewards(count).await.expect("read");
        let count = i64::from(count);
        let found = (sums.reward_sat, sums.fees_sat, sums.tx_count);
        assert_eq!(found, (count * SUBSIDY, count * 7, count * 2));
    }
    assert!(snapshot.reader.work() < 400, "{}", snapshot.reader.work());
    let ranges = snapshot.block_ranges(2).await.expect("read");
    assert_eq!(ranges.len(), 100);
    for range in &ranges {
        let (first, last) = range.bounds;
        assert_eq!(range.payment_count, u64::from(last - first + 1));
    }
    let rewards = snapshot.mean_rewards_sat(&ranges).await.expect("read");
    assert_eq!(rewards, [SUBSIDY as f64; 100]);

    let mut snapshot = snapshot_of(&index).await;
    let account = snapshot.account(vec![key(1)], None).await.expect("read");
    let blocks = TxNumber::new(300, 0)..TxNumber::new(1200, 0);
    let totals = snapshot.statement_totals(&account, &blocks).await;
    let totals = totals.expect("read");
    assert_eq!(
        (totals.rewards_sat, totals.transfers_sat),
        (900 * SUBSIDY, -900 * 107)
    );

    // Each proof finds the roots of the whole subtrees that the earlier ones have read.
    for (height, checkpoint) in [
        (0, 1),
        (5, 511),
        (512, 512),
        (1023, 1023),
        (3, 1024),
        (1299, 1300),
        (600, 1300),
    ] {
        let leaves = Vec::from_iter((0..=checkpoint).map(|at| chain.hash(at).to_bytes()));
        let expected = (
            merkle::root(leaves.clone()).hash,
            merkle::branch(leaves, height as usize),
        );
        let mut snapshot = snapshot_of(&index).await;
        let proof = snapshot.reader.header_proof(height, checkpoint).await;
        assert_eq!(proof.expect("read"), expected, "{height} of {checkpoint}");
        assert!(snapshot.reader.work() < 900);
    }
}

#[tokio::test]
async fn cached_hashes_and_charts_follow_new_blocks_and_reorganizations() {
    let mut chain = chain_to(700);
    let mut index = indexed(&chain).await;
    for fork_height in [700, 701, 650] {
        let mut snapshot = snapshot_of(&index).await;
        snapshot
            .hashed_history(&key(1), 10_000)
            .await
            .expect("read");
        snapshot.balances(&key(1)).await.expect("read");
        drop(snapshot);

        let is_extension = fork_height == chain.height();
        let switch = (!is_extension).then_some(BranchSwitch {
            fork_height,
            new_tip: Tip {
                height: 0,
                hash: chain.hash(0),
            },
            new_work: Work::ZERO,
            is_node_change: false,
        });
        chain = chain.fork_at(fork_height);
        chain.mine_with(p2wpkh(1), Vec::new(), &fork_height.to_le_bytes());
        grow(&mut chain, 2);
        let blocks = chain.blocks[fork_height as usize + 1..].to_vec();
        let moved = index.indexer.advance(switch, blocks, 0, false);
        moved.await.expect("indexed");

        let mut snapshot = snapshot_of(&index).await;
        let hashed = snapshot.hashed_history(&key(1), 10_000).await;
        let hashed = hashed.expect("read").expect("within the limit");
        assert!(!is_extension || snapshot.reader.work() < 100);
        let histories = snapshot.confirmed_histories(&[key(1)], 0, 10_000).await;
        let history = histories.expect("read").expect("within the limit").concat();
        let mut expected = Sha256::engine();
        hash_history(&mut expected, &history);
        assert_eq!(Sha256::from_engine(hashed), Sha256::from_engine(expected));
        let one_less = snapshot.hashed_history(&key(1), history.len() - 1).await;
        assert!(one_less.expect("read").is_none());

        // The highest balance is that between the last coinbase and the last payment.
        let balance_sat = snapshot
            .script_use(&key(1))
            .await
            .expect("read")
            .confirmed_sat();
        let points = snapshot.balances(&key(1)).await.expect("read");
        let highest = points.iter().map(|point| point.1).fold(0.0, f64::max);
        assert_eq!(highest as i64, balance_sat + 107);
        assert_eq!(points.last().map(|point| point.1 as i64), Some(balance_sat));
    }
}

#[tokio::test]
async fn a_refusal_for_size_reads_no_list() {
    let mut chain = chain_to(30);
    let outputs = vec![(p2wpkh(3), 10); 50_001];
    let split = pay(&[chain.coin(30)], &outputs);
    chain.mine(p2wpkh(1), vec![split]);
    let index = indexed(&chain).await;
    let mut snapshot = snapshot_of(&index).await;
    let refused = snapshot.unspent(&key(3)).await;
    assert!(matches!(refused, Err(ExploreError::TooMany { .. })));
    let refused = snapshot.confirmed_histories(&[key(2)], 0, 28).await;
    assert!(refused.expect("read").is_none());
    assert!(snapshot.reader.work() < 50, "{}", snapshot.reader.work());
    let accepted = snapshot.confirmed_histories(&[key(2)], 0, 29).await;
    assert!(accepted.expect("read").is_some());
}

#[tokio::test]
async fn lookups_tasks_and_blocks_find_a_connection_beside_sixteen_long_reads() {
    let mut chain = chain_to(2);
    let mut index = indexed(&chain).await;
    let mut long_reads = Vec::new();
    for _ in 0..16 {
        let mut snapshot = snapshot_of(&index).await;
        // It has joined the long reads, whether or not it has a turn yet.
        tokio::select! {
            biased;
            turn = snapshot.reader.take_turn() => turn.expect("a turn"),
            () = tokio::task::yield_now() => {}
        }
        long_reads.push(snapshot);
    }
    grow(&mut chain, 1);
    let added = index
        .indexer
        .advance(None, vec![chain.tip().clone()], 0, false);
    added.await.expect("indexed");
    let lookups = try_join_all((0..8).map(|_| index.snapshots.take())).await;
    let lookups = lookups.expect("snapshots");
    assert!(lookups.iter().all(|lookup| lookup.tip.height == 3));
    let task = index.snapshots.for_tasks().take().await;
    assert_eq!(task.expect("a snapshot").tip.height, 3);
    let tip = long_reads[0].reader.tip().await.expect("read");
    assert_eq!(tip.map(|tip| tip.height), Some(2));
}

#[tokio::test]
async fn an_index_without_running_totals_gets_them_at_its_next_start() {
    const EARLIER: &str = "ALTER TABLE history DROP COLUMN mined_sat; DROP TABLE block_totals;
        DROP INDEX stake_slashes_owner; DROP INDEX stake_slashes_delegate;";
    let node = FakeNode::serve(chain_to(20)).await;
    let data = tempfile::tempdir().expect("a folder");
    let explorer = start_in(&node, data.path()).await;
    explorer.stop().await.expect("a clean stop");
    let sqlite = format!("{EARLIER} DELETE FROM _sqlx_migrations WHERE version = 15");
    let postgres = format!("{EARLIER} DELETE FROM schema_steps WHERE step >= 11");
    support::execute(data.path(), [&sqlite, &postgres]).await;
    node.extend(|chain| grow(chain, 2));
    let explorer = start_in(&node, data.path()).await;
    for (tag, rewards_sat) in [(1, 22 * SUBSIDY), (2, 0)] {
        let script = synod_primitives::hex::encode(key(tag));
        let statement = explorer
            .json(&format!("/v1/addresses/{script}/statement"))
            .await;
        assert_eq!(statement["totals"]["rewards_sat"], rewards_sat);
    }
    let stats = explorer.json("/api/v1/mining/reward-stats/21").await;
    assert_eq!(stats["totalFee"], "147");
    explorer.stop().await.expect("a clean stop");
}
