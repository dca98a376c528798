//! An index that went through reorganizations equals one that never saw them.

use synod_explorer_index::index::{BranchSwitch, Indexer};
use synod_explorer_index::snapshot::Snapshots;
use synod_explorer_index::store::{IndexLocation, Store, Tip};
use synod_harness::Random;
use synod_primitives::{Block, OutPoint, Work, sha256};
use tempfile::TempDir;

use crate::support::{Chain, database_for, p2wpkh, pay};

/// Scripts that are paid to and spent from again and again.
const SCRIPTS: u8 = 6;

pub(crate) struct Opened {
    pub(crate) indexer: Indexer,
    pub(crate) snapshots: Snapshots,
    _data: TempDir,
}

/// Opens an empty index whose parts are full after so many transactions.
pub(crate) async fn open(part_transactions: u32) -> Opened {
    let data = tempfile::tempdir().expect("a folder");
    let path = data.path().join("index.sqlite");
    let database = database_for(data.path()).await;
    let place = database
        .as_deref()
        .map_or(IndexLocation::File(&path), IndexLocation::Server);
    let opened = Store::open_in_parts(place, part_transactions).await;
    let (store, writer) = opened.expect("opened");
    let snapshots = Snapshots::new(store);
    Opened {
        indexer: Indexer::new(writer, snapshots.clone()).await.expect("read"),
        snapshots,
        _data: data,
    }
}

/// Outputs that nothing on the chain spends, with their values.
fn coins(chain: &Chain) -> Vec<(OutPoint, i64)> {
    let mut coins = Vec::new();
    for transaction in chain.blocks[1..].iter().flat_map(Block::transactions) {
        let is_spent = |coin: &OutPoint| transaction.inputs().iter().any(|it| it.prevout == *coin);
        coins.retain(|(coin, _)| !is_spent(coin));
        for (vout, output) in (0..).zip(transaction.outputs()) {
            coins.push((transaction.outpoint(vout), output.value.sat()));
        }
    }
    coins
}

/// Mines a block with some payments, of which one may spend another.
fn mine(chain: &mut Chain, random: &mut Random, note: u32) {
    let mut coins = coins(chain);
    let mut payments = Vec::new();
    for _ in 0..random.index(4) {
        if coins.is_empty() {
            break;
        }
        let mut inputs = vec![coins.swap_remove(random.index(coins.len()))];
        if random.index(2) == 0 && !coins.is_empty() {
            inputs.push(coins.swap_remove(random.index(coins.len())));
        }
        let sat: i64 = inputs.iter().map(|(_, sat)| sat).sum();
        let mut script = || p2wpkh(u8::try_from(random.index(SCRIPTS.into())).expect("few"));
        let outputs = [(script(), sat / 3), (script(), sat / 2)];
        let inputs: Vec<OutPoint> = inputs.into_iter().map(|(coin, _)| coin).collect();
        let payment = pay(&inputs, &outputs);
        coins.extend(
            (0..)
                .zip(outputs)
                .map(|(vout, (_, sat))| (payment.outpoint(vout), sat)),
        );
        payments.push(payment);
    }
    chain.mine_with(p2wpkh(1), payments, &note.to_le_bytes());
}

/// Writes down everything that readers find.
async fn contents(snapshots: &Snapshots, chain: &Chain) -> Vec<String> {
    let mut snapshot = snapshots.take().await.expect("a snapshot");
    let scripts = [1, 2].map(|tag| sha256(p2wpkh(tag).as_bytes()));
    let account = snapshot.account(scripts.into(), None).await.expect("read");
    let blocks = snapshot.blocks_of(&(0..i64::MAX)).await.expect("read");
    let totals = snapshot
        .statement_totals(&account, &blocks)
        .await
        .expect("read");
    let (mut found, mut next) = (vec![format!("{totals:?}")], Some(blocks.start));
    while let Some(from) = next {
        let page = snapshot
            .statement_entries(&account, from..blocks.end, 20)
            .await
            .expect("read");
        found.push(format!("{page:?}"));
        next = page.1;
    }
    let mut ranges = snapshot.block_ranges(0).await.expect("read");
    ranges.retain(|range| range.bounds.1 <= chain.height());
    let rewards = snapshot.mean_rewards_sat(&ranges).await.expect("read");
    found.push(format!("{ranges:?} {rewards:?}"));
    let reader = &mut snapshot.reader;
    for tag in 0..=SCRIPTS {
        let script = sha256(p2wpkh(tag).as_bytes());
        let stats = reader.script_stats(&script).await.expect("read");
        let history = reader.script_history(&script, None, 10_000).await;
        let mut unspent = reader.unspent(&script, 10_000).await.expect("read");
        unspent.sort_by_key(|row| (row.number, row.vout));
        let first = reader.script(&script).await.expect("read");
        found.push(format!("{stats:?} {history:?} {unspent:?} {first:?}"));
    }
    for block in &chain.blocks {
        found.push(format!(
            "{:?}",
            reader.block(block.hash()).await.expect("read")
        ));
        for transaction in block.transactions() {
            let stored = reader.transaction(transaction.txid()).await.expect("read");
            let stored = stored.expect("it is on the chain");
            let mut spenders: Vec<_> = reader
                .spenders(&[stored.number])
                .await
                .expect("read")
                .into_iter()
                .map(|(place, spender)| (place, spender.txid, spender.vin, spender.number))
                .collect();
            spenders.sort_unstable();
            let prevouts = transaction.inputs().iter().map(|input| input.prevout);
            let prevouts: Vec<OutPoint> = prevouts.collect();
            let spent = reader.outputs(&prevouts).await.expect("read");
            let spent: Vec<_> = prevouts.iter().map(|it| spent.get(it)).collect();
            let fee_sat = stored.fee_sat;
            found.push(format!(
                "{:?} {fee_sat} {spenders:?} {spent:?}",
                stored.number
            ));
        }
    }
    found
}

#[tokio::test]
async fn the_index_after_random_reorganizations_equals_a_fresh_index() {
    let mut random = Random::new(7);
    let mut chain = Chain::genesis();
    let mut moving = open(7).await;
    moving
        .indexer
        .advance(None, chain.blocks.clone(), 0, false)
        .await
        .expect("indexed");
    for round in 0..90 {
        let back = u32::try_from([0, 0, 1, 3, 12][random.index(5)]).expect("few");
        let height = chain.height().saturating_sub(back);
        let switch = (height < chain.height()).then_some(BranchSwitch {
            is_node_change: false,
            fork_height: height,
            new_tip: Tip {
                height: 0,
                hash: chain.hash(0),
            },
            new_work: Work::ZERO,
        });
        chain = chain.fork_at(height);
        for _ in 0..=random.index(3) + back as usize / 2 {
            mine(&mut chain, &mut random, round);
        }
        let blocks = chain.blocks[height as usize + 1..].to_vec();
        let moved = moving.indexer.advance(switch, blocks, 0, false);
        moved.await.expect("indexed");
        if round % 15 != 14 {
            continue;
        }
        let mut fresh = open(1000).await;
        let added = fresh.indexer.advance(None, chain.blocks.clone(), 0, false);
        added.await.expect("indexed");
        let expected = contents(&fresh.snapshots, &chain).await;
        assert!(
            contents(&moving.snapshots, &chain).await == expected,
            "{round}"
        );
        fresh.indexer.close().await;
    }
    assert!(chain.height() > 40);
    moving.indexer.close().await;
}

/// More rows than fit one statement of either database.
#[tokio::test]
async fn a_large_block_is_connected_and_disconnected_completely() {
    let mut chain = Chain::genesis();
    chain.mine_many(1, &p2wpkh(1));
    let split = pay(&[chain.coin(1)], &vec![(p2wpkh(2), 10); 4_500]);
    chain.mine(p2wpkh(1), vec![split.clone()]);
    // A part for each batch: within one part, a double spend violates a key instead.
    let mut index = open(1).await;
    let added = index.indexer.advance(None, chain.blocks.clone(), 0, false);
    added.await.expect("indexed");
    let before = contents(&index.snapshots, &chain).await;

    let mut longer = chain.clone();
    let inputs: Vec<OutPoint> = (0..4_499).map(|vout| split.outpoint(vout)).collect();
    longer.mine(p2wpkh(1), vec![pay(&inputs, &[(p2wpkh(3), 40_000)])]);
    let added = index
        .indexer
        .advance(None, vec![longer.tip().clone()], 0, false);
    added.await.expect("indexed");
    let mut snapshot = index.snapshots.take().await.expect("a snapshot");
    let script = sha256(p2wpkh(2).as_bytes());
    let unspent = snapshot
        .reader
        .unspent(&script, 10_000)
        .await
        .expect("read");
    assert_eq!(
        unspent.iter().map(|it| it.vout).collect::<Vec<_>>(),
        [4_499]
    );
    drop(snapshot);

    longer.mine(p2wpkh(1), vec![pay(&inputs[..1], &[(p2wpkh(3), 1)])]);
    let twice = index
        .indexer
        .advance(None, vec![longer.tip().clone()], 0, false);
    let error = twice.await.expect_err("a double spend").to_string();
    assert!(error.contains("already spent"), "{error}");

    chain.mine(p2wpkh(SCRIPTS + 1), Vec::new());
    let switch = BranchSwitch {
        is_node_change: false,
        fork_height: 2,
        new_tip: Tip {
            height: 3,
            hash: chain.hash(3),
        },
        new_work: Work::ZERO,
    };
    let moved = index
        .indexer
        .advance(Some(switch), vec![chain.tip().clone()], 0, false);
    moved.await.expect("indexed");
    assert!(contents(&index.snapshots, &chain.fork_at(2)).await == before);
    index.indexer.close().await;
}
