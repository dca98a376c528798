//! An index that went through reorganisations equals one that never saw them.

use synod_primitives::{Block, OutPoint, Work, sha256};
use tempfile::TempDir;

use super::{BranchSwitch, Indexer};
use crate::snapshot::Snapshots;
use crate::store::{IndexLocation, Store, Tip};

#[path = "../../../tests/explorer/support/chain.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod chain;

use chain::{Chain, p2wpkh, pay};

#[path = "../../../tests/explorer/support/database.rs"]
mod database;

/// Scripts that are paid to and spent from again and again.
const SCRIPTS: u8 = 6;

struct Opened {
    indexer: Indexer,
    snapshots: Snapshots,
    _data: TempDir,
}

/// Opens an empty index whose parts are full after so many transactions.
async fn open(part_transactions: u32) -> Opened {
    let data = tempfile::tempdir().expect("a folder");
    let path = data.path().join("index.sqlite");
    let database = database::database_for(data.path()).await;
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

/// Numbers that are the same in every run.
struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        usize::try_from(self.0 >> 33).expect("31 bits") % sides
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
fn mine(chain: &mut Chain, dice: &mut Dice, note: u32) {
    let mut coins = coins(chain);
    let mut payments = Vec::new();
    for _ in 0..dice.roll(4) {
        if coins.is_empty() {
            break;
        }
        let mut inputs = vec![coins.swap_remove(dice.roll(coins.len()))];
        if dice.roll(2) == 0 && !coins.is_empty() {
            inputs.push(coins.swap_remove(dice.roll(coins.len())));
        }
        let sat: i64 = inputs.iter().map(|(_, sat)| sat).sum();
        let mut script = || p2wpkh(u8::try_from(dice.roll(SCRIPTS.into())).expect("few"));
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
    let reader = &mut snapshot.reader;
    let mut found = Vec::new();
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
async fn reorganisations_leave_nothing_behind_whatever_parts_they_cross() {
    let mut dice = Dice(7);
    let mut chain = Chain::genesis();
    let mut moving = open(7).await;
    moving
        .indexer
        .advance(None, chain.blocks.clone(), 0, false)
        .await
        .expect("indexed");
    for round in 0..90 {
        let back = u32::try_from([0, 0, 1, 3, 12][dice.roll(5)]).expect("few");
        let height = chain.height().saturating_sub(back);
        let switch = (height < chain.height()).then_some(BranchSwitch {
            fork_height: height,
            new_tip: Tip {
                height: 0,
                hash: chain.hash(0),
            },
            new_work: Work::ZERO,
        });
        chain = chain.fork_at(height);
        for _ in 0..=dice.roll(3) + back as usize / 2 {
            mine(&mut chain, &mut dice, round);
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
