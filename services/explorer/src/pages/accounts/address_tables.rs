//! `history.csv` and `unspent.csv` of an address or script.

use axum::extract::{Path, State};
use axum::response::Response;
use synod_explorer_index::explore::{Account, StatementEntry};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::TxNumber;
use synod_explorer_index::text;
use synod_primitives::OutPoint;
use synod_references::spreadsheet::Marking;

use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::references::{ReferenceQuery, cell, columns, of_outputs};
use crate::pages::frame::table::{BATCH, Columns, coins, last_of_full, optional, plain, stream};
use crate::state::Explorer;
use crate::views::filter::{Dates, ScriptId};

const HISTORY: Columns<'_, StatementEntry> = &[
    ("time", &|row| text::iso_time(row.time)),
    ("height", &|row| plain(row.height)),
    ("txid", &|row| plain(&row.txid)),
    ("received_btc", &|row| coins(row.funded_sat)),
    ("sent_btc", &|row| coins(row.spent_sat)),
    ("balance_btc", &|row| coins(row.balance_sat)),
];

struct Coin {
    outpoint: OutPoint,
    value_sat: i64,
    /// Its transaction; `None` in the mempool.
    number: Option<TxNumber>,
    reference: Option<String>,
}

impl Coin {
    fn new(outpoint: OutPoint, value_sat: i64, number: Option<TxNumber>) -> Self {
        Self {
            outpoint,
            value_sat,
            number,
            reference: None,
        }
    }
}

const UNSPENT: Columns<'_, Coin> = &[
    ("txid", &|row| plain(row.outpoint.txid)),
    ("output", &|row| plain(row.outpoint.vout)),
    ("value_btc", &|row| coins(row.value_sat)),
    ("height", &|row| optional(row.number.map(TxNumber::height))),
    ("reference", &|row| optional(row.reference.as_ref())),
];

/// `GET /address/{address}/{list}.csv`, and the same for a script's hash.
pub(crate) async fn table(
    State(explorer): State<Explorer>,
    visit: Visit,
    Path((name, list)): Path<(String, String)>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(query): PageQuery<ReferenceQuery>,
) -> Response {
    let t = visit.language.texts();
    let outcome = match (ScriptId::try_from(name), &*list) {
        (Ok(script), "history.csv") => history(&explorer, script.key, &dates).await,
        (Ok(script), "unspent.csv") => unspent(&explorer, script.key, query.marking()).await,
        _ => Ok(not_found_page(
            &explorer,
            &visit,
            t.not_found,
            t.not_found_text,
        )),
    };
    page_or_error(&explorer, &visit, outcome)
}

/// Confirmed transactions, the oldest first.
async fn history(explorer: &Explorer, key: [u8; 32], dates: &Dates) -> PageResult {
    let mut snapshot = explorer.snapshot().await?;
    let account = snapshot.account(vec![key], None).await?;
    let blocks = snapshot.blocks_of(&dates.seconds()).await?;
    let read = move |mut snapshot: Snapshot, (account, from): (Account, TxNumber)| async move {
        let (rows, next) = snapshot
            .statement_entries(&account, from..blocks.end, BATCH)
            .await?;
        Ok((rows, next.map(|next| (account, next))))
    };
    stream(
        explorer,
        "history",
        HISTORY,
        (snapshot, (account, blocks.start)),
        read,
    )
    .await
}

/// Unspent outputs, the oldest first; unconfirmed ones have no height.
async fn unspent(explorer: &Explorer, key: [u8; 32], marking: Option<Marking>) -> PageResult {
    let read = move |mut snapshot: Snapshot, from| async move {
        let confirmed = snapshot.reader.unspent_from(&key, from, BATCH).await?;
        let next = last_of_full(&confirmed).map(|row| (row.number, row.vout + 1));
        let mut rows: Vec<_> = confirmed
            .iter()
            .map(|row| {
                Coin::new(
                    OutPoint::new(row.txid, row.vout),
                    row.value_sat,
                    Some(row.number),
                )
            })
            .filter(|row| snapshot.pool.spender(&row.outpoint).is_none())
            .collect();
        if next.is_none() {
            rows.extend(
                snapshot
                    .pool_unspent(&key)
                    .map(|coin| Coin::new(coin.outpoint, coin.value_sat, None)),
            );
        }
        if marking.is_some() {
            let outputs = Vec::from_iter(rows.iter().map(|row| (row.outpoint, row.number)));
            let references = of_outputs(&mut snapshot, &outputs).await?;
            for row in &mut rows {
                row.reference = cell(references.get(&row.outpoint).map(String::as_str), marking);
            }
        }
        Ok((rows, next))
    };
    let start = (explorer.snapshot().await?, (TxNumber::new(0, 0), 0));
    stream(explorer, "unspent", columns(UNSPENT, marking), start, read).await
}
