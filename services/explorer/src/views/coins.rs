//! The unspent outputs of an address or script.

use std::collections::{BTreeSet, HashMap};

use synod_explorer_index::explore::{CoinCursor, ExploreError, TxStatus};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::TxNumber;
use synod_primitives::{OutPoint, Transaction};

use super::Views;
use super::paging::{BATCH, Batches, page};
use super::paths::ROWS;
use super::transactions::references;

/// The most transactions that are in memory at once.
const STRIDE: usize = 50;

/// An output that no block spends.
pub(crate) struct Coin {
    pub(crate) outpoint: OutPoint,
    pub(crate) value_sat: i64,
    /// Its transaction; `None` in the mempool.
    number: Option<TxNumber>,
    pub(crate) is_final: bool,
    /// Whether a transaction of the mempool spends it.
    pub(crate) is_being_spent: bool,
    /// For the output of a coinbase that the next block cannot spend, the first block that can.
    pub(crate) spendable_height: Option<u32>,
    pub(crate) reference: Option<String>,
}

impl Coin {
    fn new(
        explorer: &Views,
        snapshot: &Snapshot,
        outpoint: OutPoint,
        value_sat: i64,
        number: Option<TxNumber>,
    ) -> Self {
        let mined_at = number.filter(|it| it.position() == 0).map(TxNumber::height);
        let mature_at = mined_at
            .and_then(|height| Some(height.saturating_add(explorer.network()?.coinbase_maturity?)));
        Self {
            outpoint,
            value_sat,
            number,
            is_final: number.is_some_and(|it| Some(it.height()) <= snapshot.pool.final_height),
            is_being_spent: snapshot.pool.spender(&outpoint).is_some(),
            spendable_height: mature_at.filter(|height| *height > snapshot.tip.height + 1),
            reference: None,
        }
    }

    pub(crate) fn height(&self) -> Option<u32> {
        self.number.map(TxNumber::height)
    }
}

/// Reads a page of a script's coins, the newest first.
pub(super) async fn newest(
    explorer: &Views,
    snapshot: &mut Snapshot,
    script: &[u8; 32],
    from: CoinCursor,
) -> Result<(Vec<Coin>, Option<CoinCursor>), ExploreError> {
    let (found, older) = page(
        ROWS as u32,
        |count| snapshot.coins(script, from, count as usize),
        |last| match (last.status, from) {
            (TxStatus::Confirmed { number, .. }, _) => {
                CoinCursor::Confirmed(number, last.outpoint.vout)
            }
            (_, CoinCursor::Unconfirmed(seen)) => CoinCursor::Unconfirmed(seen + ROWS),
            (_, place) => place,
        },
    )
    .await?;
    let mut coins = Vec::from_iter(found.iter().map(|it| {
        let number = match it.status {
            TxStatus::Confirmed { number, .. } => Some(number),
            _ => None,
        };
        Coin::new(explorer, snapshot, it.outpoint, it.value_sat, number)
    }));
    add_references(snapshot, &mut coins).await?;
    Ok((coins, older))
}

/// Reads all coins of a script that the mempool does not spend, the oldest first.
pub(crate) async fn all(
    explorer: &Views,
    script: [u8; 32],
    has_references: bool,
) -> Result<Batches<Coin>, ExploreError> {
    let shared = explorer.clone();
    let read = move |mut snapshot: Snapshot, from| {
        let explorer = shared.clone();
        async move {
            let (rows, next) = page(
                BATCH,
                |count| snapshot.reader.unspent_from(&script, from, count),
                |last| (last.number, last.vout + 1),
            )
            .await?;
            let coin =
                |outpoint, sat, number| Coin::new(&explorer, &snapshot, outpoint, sat, number);
            let confirmed = rows.iter().map(|it| {
                coin(
                    OutPoint::new(it.txid, it.vout),
                    it.value_sat,
                    Some(it.number),
                )
            });
            let mut coins = Vec::from_iter(confirmed.filter(|it| !it.is_being_spent));
            if next.is_none() {
                coins.extend(
                    snapshot
                        .pool_unspent(&script)
                        .map(|it| coin(it.outpoint, it.value_sat, None)),
                );
            }
            if has_references {
                add_references(&mut snapshot, &mut coins).await?;
            }
            Ok((coins, next))
        }
    };
    Batches::read(
        explorer,
        (explorer.snapshot().await?, (TxNumber::new(0, 0), 0)),
        read,
    )
    .await
}

async fn add_references(snapshot: &mut Snapshot, coins: &mut [Coin]) -> Result<(), ExploreError> {
    let mut numbers = Vec::from_iter(coins.iter().filter_map(|it| it.number));
    numbers.dedup();
    let txids = BTreeSet::from_iter(coins.iter().map(|it| it.outpoint.txid));
    let mut wanted: HashMap<_, _> = coins
        .iter_mut()
        .map(|it| (it.outpoint, &mut it.reference))
        .collect();
    let mut add = |transaction: &Transaction| {
        for (vout, reference) in references(transaction) {
            let outpoint = u32::try_from(vout).map(|it| transaction.outpoint(it));
            if let Some(place) = outpoint.ok().and_then(|it| wanted.remove(&it)) {
                *place = Some(reference.to_string());
            }
        }
    };
    for entry in txids.iter().filter_map(|it| snapshot.pool.get(it)) {
        add(&entry.transaction);
    }
    for numbers in numbers.chunks(STRIDE) {
        for stored in snapshot.reader.transactions(numbers).await? {
            add(&stored.transaction);
        }
    }
    Ok(())
}
