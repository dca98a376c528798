//! An address or script: its sums, its history and its coins.

use synod_explorer_index::explore::{CoinCursor, ExploreError, ScriptUse};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::TxNumber;
use synod_primitives::{Script, Txid};

use super::Views;
use super::coins::{self, Coin};
use super::paging::page;
use super::paths::ROWS;

/// Where a page of the history begins. Unconfirmed transactions come first.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum HistoryCursor {
    /// After so many unconfirmed ones.
    Unconfirmed(usize),
    Before(TxNumber),
}

/// What a transaction did to the balance.
pub(crate) struct Change {
    pub(crate) txid: Txid,
    pub(crate) sat: i64,
    /// `None` in the mempool.
    pub(crate) height: Option<u32>,
    /// The Unix time of its block, or else of its arrival in the mempool.
    pub(crate) time: i64,
}

pub(crate) struct AddressView {
    /// `None` for a hash that no output has.
    pub(crate) script: Option<Script>,
    pub(crate) sums: ScriptUse,
    /// The balance over time.
    pub(crate) balances: Vec<(i64, f64)>,
    pub(crate) history: Vec<Change>,
    pub(crate) older_history: Option<HistoryCursor>,
    pub(crate) coins: Vec<Coin>,
    pub(crate) older_coins: Option<CoinCursor>,
    /// The coins on all pages.
    pub(crate) coin_count: u64,
}

impl AddressView {
    /// Returns `None` for a hash that is a mistyped copy of a script's.
    pub(crate) async fn load(
        explorer: &Views,
        key: &[u8; 32],
        script: Option<Script>,
        history_from: HistoryCursor,
        coins_from: CoinCursor,
    ) -> Result<Option<Self>, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let script = match script {
            Some(script) => Some(script),
            None if snapshot.reader.is_mistyped_script(key).await? => return Ok(None),
            None => snapshot.reader.script(key).await?,
        };
        let sums = snapshot.script_use(key).await?;
        let (history, older_history) = history(&mut snapshot, key, history_from).await?;
        let (coins, older_coins) = coins::newest(explorer, &mut snapshot, key, coins_from).await?;
        let confirmed =
            u64::try_from(sums.chain.funded_count - sums.chain.spent_count).unwrap_or(0);
        Ok(Some(Self {
            script,
            sums,
            balances: snapshot.balances(key).await?,
            history,
            older_history,
            coins,
            older_coins,
            coin_count: confirmed + snapshot.pool.sums_of(key).unspent_count.unsigned_abs(),
        }))
    }
}

/// Reads only the sums.
pub(crate) async fn sums(explorer: &Views, key: &[u8; 32]) -> Result<ScriptUse, ExploreError> {
    explorer.snapshot().await?.script_use(key).await
}

async fn history(
    snapshot: &mut Snapshot,
    key: &[u8; 32],
    from: HistoryCursor,
) -> Result<(Vec<Change>, Option<HistoryCursor>), ExploreError> {
    let (mut changes, before) = match from {
        HistoryCursor::Before(number) => (Vec::new(), Some(number)),
        HistoryCursor::Unconfirmed(seen) => {
            let read = |count| {
                std::future::ready(Ok::<_, ExploreError>(unconfirmed(
                    snapshot, key, seen, count,
                )))
            };
            match page(ROWS as u32, read, |_| {
                HistoryCursor::Unconfirmed(seen + ROWS)
            })
            .await?
            {
                // What is confirmed follows when all that is not was shown.
                (changes, None) => (changes, None),
                continued => return Ok(continued),
            }
        }
    };
    let (rows, older) = page(
        ROWS as u32,
        |count| snapshot.script_history(key, before, count),
        |last| HistoryCursor::Before(last.number),
    )
    .await?;
    let views = snapshot
        .txs_at(&Vec::from_iter(rows.iter().map(|row| row.number)))
        .await?;
    changes.extend(rows.iter().zip(&views).map(|(row, view)| Change {
        txid: view.transaction.txid(),
        sat: row.funded_sat - row.spent_sat,
        height: Some(row.number.height()),
        time: view.time().unwrap_or_default(),
    }));
    Ok((changes, older))
}

fn unconfirmed(snapshot: &Snapshot, key: &[u8; 32], seen: usize, count: u32) -> Vec<Change> {
    let entries = snapshot
        .pool
        .of_script(key)
        .rev()
        .skip(seen)
        .take(count as usize);
    let changes = entries.map(|entry| {
        let (funded, spent) = entry.effect_on(key);
        Change {
            txid: entry.transaction.txid(),
            sat: funded.sat - spent.sat,
            height: None,
            time: entry.seen_at,
        }
    });
    changes.collect()
}
